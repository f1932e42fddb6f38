/** `atoll config`: shows and changes the users and settings that all boxes of a site share. */

import { existsSync, openSync, readSync } from "node:fs";
import { isatty } from "node:tty";
import { messageOf } from "../../base/attempt.ts";
import { fromByteText, toByteText } from "../../base/bytes/bytes.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import { type CommandTable, flag } from "../../base/tools/option-rows.ts";
import { askForOverview } from "../../box/control-socket.ts";
import { holdsBox } from "../../box/paths.ts";
import { type EditRefusal, findSetting } from "../../box/share/line-edits.ts";
import { splitArguments } from "../../config/quoting.ts";
import { askForShare } from "../../io/net/box-socket.ts";
import { sharedConfigBytesMax } from "../../keeper/limits.ts";
import type { ShareReply, ShareRequest } from "../../resp/site-instructions.ts";
import { writeText } from "../../terminal/visible.ts";
import { readLine } from "../client/input.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "./command.ts";
import { type Subject, valueLines } from "./config-get.ts";

export const configTable = {
  name: "config",
  usage: [
    "show [--dir PATH]",
    "get NAME",
    "set NAME VALUE... [--dry-run] [--yes]",
    "unset NAME... [--dry-run] [--yes]",
    "apply FILE [--dry-run] [--yes]",
  ],
  about: `Shows or changes the users and settings of all boxes of a site, in the syntax of redis.conf. Run it
on any box. A change is checked first, and needs the majority of the boxes.

get shows the value in effect on each box, and where it comes from. set and unset change only what
they name. For a user, write "user NAME" in place of NAME. apply removes whatever the file does not
name, so begin with the output of show.

"-" in place of FILE or VALUE reads it from standard input, which keeps a password out of the
shell's history.`,
  options: {
    "dry-run": flag("only check the change, and say what it would do"),
    yes: flag(
      "do not ask before a change that deletes keys or backups, stops writes, gives a user incomplete rules, " +
        "or makes the uplink send everything again",
    ),
    ...directoryOption,
  },
  notes: `A value may begin with one dash, as -1 and -@all do. Write -- before one that looks like an option.`,
  wordsMax: Infinity,
} satisfies CommandTable;

type Change = Extract<ShareRequest, { isTrial: boolean }>;

type Action =
  | Change
  | { readonly kind: "show" }
  | { readonly kind: "get"; readonly subject: Subject }
  | EditRefusal;

/** Comments are not stored, so a file may be longer than the text. */
const fileBytesMax = 4 * sharedConfigBytesMax;

/** Returns the exit code. */
export async function config(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(configTable, withValuesLast(argv));
  if (typeof command === "number") return command;
  const { directory, values, words } = command;
  const action = actionOf(words, values["dry-run"], values.yes);
  if (action.kind === "refused") return fail(action.reason);
  if (!holdsBox(directory))
    return fail(`there is no box in ${directory}; set its directory with --dir`);
  if (action.kind === "show") return report(await askForShare(directory, action), []);
  if (action.kind === "apply") return change(directory, action, isatty(0) && words[1] !== "-");
  const site = await askForOverview(directory);
  if ("problem" in site) return fail(site.problem);
  if (action.kind === "get") return print(await valueLines(site, action.subject));
  const warning = action.kind === "set" ? pathWarning(action.words) : undefined;
  if (warning !== undefined) reportError("config", `warning: ${warning}`);
  return change(directory, action, isatty(0));
}

/** The box does not check this itself, because a network folder that hangs would block it. */
export function pathWarning([name = "", value = ""]: readonly string[]): string | undefined {
  const takesPath = /^(?:backup-target|(?:backup|uplink)-\w+-file)$/i.test(name);
  if (!takesPath || !value.startsWith("/") || existsSync(fromByteText(value))) return undefined;
  return `the path of ${name} was not found on this box. Create or mount it on each box`;
}

/** Moves the words of `set` behind a `--`, so that values such as -1 and -@all are not taken for options. */
export function withValuesLast(argv: readonly string[]): readonly string[] {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const options: string[] = [];
  const words: string[] = [];
  for (const [at, word] of argv.slice(0, end).entries()) {
    const optionPattern = words.length < 2 ? /^-/ : /^--|^-[a-z]$/i;
    const isOption = optionPattern.test(word) || argv[at - 1] === "--dir";
    (isOption ? options : words).push(word);
  }
  return words[0] === "set" ? [...options, "--", ...words, ...argv.slice(end + 1)] : argv;
}

export function actionOf(
  typed: readonly string[],
  isTrial: boolean,
  isConfirmed: boolean,
  read = readSource,
): Action {
  const [kind, ...rest] = typed;
  const words = rest.map(toByteText);
  if (kind === "show" && words.length === 0) return { kind };
  if (kind === "get" && (isTrial || isConfirmed))
    return refused("get changes nothing, so it takes neither --dry-run nor --yes");
  if (kind === "get" && words.length > 0) return getActionOf(words);
  if (kind === "set" && words.length < 2)
    return refused('set takes a name and a value as separate arguments. "" is the empty value');
  if (kind === "set" && words.includes("-"))
    return withInput({ kind, words, isTrial, isConfirmed }, read);
  if ((kind === "set" || kind === "unset") && words.length > 0)
    return { kind, words, isTrial, isConfirmed };
  const [file, extra] = rest;
  if (kind !== "apply" || file === undefined || extra !== undefined)
    return refused(
      "expected show, get NAME, set NAME VALUE, unset NAME or apply FILE; see atoll config --help",
    );
  const source = read(file);
  return source.kind === "refused" ? source : { kind, text: source.text, isTrial, isConfirmed };
}

/** Replaces the value "-" by the line on standard input. Only the rules of a user are split into words. */
function withInput(change: Extract<Change, { words: unknown }>, read: typeof readSource): Action {
  const isUser = change.words[0]?.toLowerCase() === "user";
  const names = change.words.slice(0, isUser ? 2 : 1);
  if (change.words.slice(names.length).join() !== "-")
    return refused('"-" reads the whole value from standard input, so give no other value');
  const source = read("-");
  if (source.kind === "refused") return source;
  const line = cleanText(source.text).replace(/\r?\n$/, "");
  if (line === "" || line.includes("\n"))
    return refused("standard input must contain the value, on exactly one line");
  const values = isUser ? splitArguments(line) : [line];
  if (values === undefined) return refused("the rules on standard input have unbalanced quotes");
  return { ...change, words: [...names, ...values] };
}

function readSource(file: string): { readonly kind: "read"; readonly text: string } | EditRefusal {
  if (file === "-" && isatty(0)) writeText(2, "Type the text, then press Enter and Ctrl-D.\n");
  try {
    const text = readStart(file, fileBytesMax + 1);
    if (text.length <= fileBytesMax) return { kind: "read", text };
    return refused(`${file} is larger than ${fileBytesMax / 1024} KB`);
  } catch (error) {
    return refused(`cannot read ${file}: ${messageOf(error)}`);
  }
}

function getActionOf([word = "", ...rest]: readonly string[]): Action {
  const found = findSetting(word);
  if (found.kind === "refused") return found;
  if (rest.length !== (found.name === "user" ? 1 : 0))
    return refused("get takes the name of one setting, or user and the name of one user");
  // A site stores requirepass as the password of the user default.
  const user = found.name === "requirepass" ? "default" : rest[0];
  const subject: Subject =
    user === undefined ? { kind: "setting", name: found.name } : { kind: "user", name: user };
  return { kind: "get", subject };
}

function refused(reason: string): EditRefusal {
  return { kind: "refused", reason };
}

function readStart(file: string, bytesMax: number): string {
  const bytes = Buffer.alloc(bytesMax);
  const descriptor = file === "-" ? 0 : openSync(file, "r");
  let length = 0;
  for (let read = 1; read > 0 && length < bytes.length; length += read)
    read = readSync(descriptor, bytes, length, bytes.length - length, null);
  return bytes.toString("latin1", 0, length);
}

async function change(directory: string, request: Change, mayAsk: boolean): Promise<number> {
  let reply = await askForShare(directory, request);
  if (mayAsk && reply.refusal !== undefined && reply.dangers?.length) {
    const { lines } = await askForShare(directory, { ...request, isTrial: true });
    const question = `Careful: ${reply.dangers.join("; ")}.\nApply it? (type 'yes' to accept): `;
    writeText(2, fromByteText([...lines, question].join("\n")));
    if ((await readLine()).trim() !== "yes")
      return fail("the change was not confirmed. Nothing was changed");
    reply = await askForShare(directory, { ...request, isConfirmed: true });
  }
  if (request.isTrial)
    for (const danger of reply.dangers ?? []) reportError("config", `warning: ${danger}`);
  const done = request.isTrial
    ? `The ${request.kind === "apply" ? "file" : "change"} is valid. It was not applied.`
    : "A majority of the boxes has stored the change.";
  return report(reply, [reply.lines.length === 0 ? "Nothing changes." : done]);
}

async function report(reply: ShareReply, lastLines: readonly string[]): Promise<number> {
  for (const warning of reply.warnings) reportError("config", fromByteText(warning));
  if (reply.refusal !== undefined) return fail(fromByteText(reply.refusal));
  return print([...reply.lines, ...lastLines]);
}

async function print(lines: readonly string[]): Promise<number> {
  writeText(1, `${fromByteText(lines.join("\n"))}\n`);
  // The exit would drop what a pipe has not taken yet, and a cut text deletes users when it is applied.
  await new Promise<void>((resolve) => process.stdout.end(resolve));
  return 0;
}

function fail(reason: string): number {
  return reportError("config", reason);
}
