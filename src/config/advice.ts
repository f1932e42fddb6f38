/** Explains mistakes in the lines of a configuration: where they are, their likely cause, and what was meant. */
import { closestName } from "../base/text/spelling.ts";
import { characterSlip, typingSlip } from "../base/text/typing-slips.ts";
import { directiveEntries, findDirective } from "./directives.ts";
import type { ConfigError, Place } from "./errors.ts";
import { splitArguments } from "./quoting.ts";
import { fileOnlyNames } from "./rewrite.ts";

export function placeText({ origin, file, lineNumber, line }: Place): string {
  return origin === "options" ? `the option --${nameOf(line)}` : `line ${lineNumber} of ${file}`;
}

/** Returns the directive's name, also of `port=7000` or `"port" 7000`. */
function nameOf(line: string): string {
  return /[a-z][\w-]*/i.exec(line)?.[0].toLowerCase() ?? "";
}

/** Returns the end of a sentence about a typing slip in the line, if it has one. */
export function slipAt({ origin, line }: Place): string | undefined {
  if (origin !== "options") return typingSlip(line);
  // The shell has removed the user's quotes and comments. The quotes in the line are those of `parseCommandLine`.
  return characterSlip(splitArguments(line)?.join(" ") ?? line);
}

/** Returns sentences about the likely cause of an error. */
export function lineAdvice(place: Place, error: ConfigError): string[] {
  if (error.code === "zero-byte") return [];
  const slip = slipAt(place);
  const isOption = place.origin === "options";
  if (slip !== undefined) return [`The ${isOption ? "option" : "line"} ${slip}`];
  const advice = (isOption ? optionAdvice(place.line) : undefined) ?? nameAdvice(place, error);
  return advice === undefined ? [] : [advice];
}

function optionAdvice(line: string): string | undefined {
  const words = splitArguments(line) ?? [];
  // `parseCommandLine` quotes all words that are not the name of an option.
  const strays = words.slice(line.startsWith('"') ? 0 : 2);
  if (strays.some((word) => /\.conf$/.test(word))) {
    return "Only the first argument can be a configuration file.";
  }
  if (!line.startsWith('"') && !strays.some((word) => /^-[a-z]/i.test(word))) return undefined;
  return "Options of the server have two dashes and a full name, such as --port 7000.";
}

function nameAdvice({ origin, line }: Place, { code }: ConfigError): string | undefined {
  const written = nameOf(line);
  const name = meantName(written);
  if (name === undefined) return undefined;
  const shown = origin === "options" ? `--${name}` : name;
  const isAssigned = /^[\w-]+(?:[=:]|\s+"?=(?:"|\s|\d|yes|no))/.test(line);
  if (isAssigned) return `Write a space between name and value, and no = or : ('${shown} value').`;
  const isUnknown = code === "bad-directive" || code === "module-setting";
  return isUnknown && (name !== written || line.startsWith("-"))
    ? `Did you mean '${shown}'?`
    : undefined;
}

function meantName(written: string): string | undefined {
  const dashed = written.replaceAll("_", "-");
  const known = [written, dashed].find(
    (name) => findDirective(name) !== undefined || fileOnlyNames.has(name),
  );
  return known ?? closestName(dashed, [...directiveEntries.keys(), ...fileOnlyNames]);
}

/** Returns the line without its passwords, or undefined if it has none. */
export function redacted(line: string): string | undefined {
  const written = nameOf(line);
  const name = meantName(written) ?? "";
  if (findDirective(name)?.directive.flags.sensitive === true) {
    const end = line.toLowerCase().indexOf(written) + written.length;
    return end === line.length ? undefined : `${line.slice(0, end)} (redacted)`;
  }
  // The secret of the bus belongs into a file, but other servers have a directive for it.
  if (/^cluster.bus.secret$/.test(written)) return `${written} (redacted)`;
  // The first value of `auth-pass` is the password if the name was forgotten.
  const secret =
    /^\S+\s+"?(?:auth.?pass\w*"?(?:\s+\S+)?|(?:sentinel.?|require)pass\w*"?)(?=\s)/i.exec(line);
  if (secret !== null) return `${secret[0]} (redacted)`;
  // The end of a password is not known in a line with a mistake.
  const password = name === "user" ? line.search(/[<>]/) : -1;
  return password < 0 ? undefined : `${line.slice(0, password + 1)}(redacted)`;
}

/** Returns the error without the word that it blames, if that may be part of a password. */
export function redactedError(line: string, error: ConfigError): ConfigError {
  if (error.code !== "user-declaration") return error;
  const { argument } = error;
  const words = splitArguments(line) ?? [];
  // A password with a space in it continues in the next word.
  const isSecret = [argument, words[words.indexOf(argument) - 1] ?? ""].some((word) =>
    /[<>]/.test(word),
  );
  const isRule = /^(?:[+-]@?[\w.|-]+|db=[\d,]*|resetdbs)$/i.test(argument);
  return isSecret && !isRule ? { ...error, argument: "(redacted)" } : error;
}

/** Returns sentences about the likely cause of a file that cannot be read. `reason` is the system's text. */
export function pathAdvice(path: string, reason: string): string[] {
  if (reason === "Is a directory") {
    return ["Docker creates a directory where the file of a mount is missing."];
  }
  const slip = characterSlip(path.replaceAll("/", " "));
  return slip === undefined ? [] : [`The path ${slip}`];
}
