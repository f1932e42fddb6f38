/** Turns the reply of COMMAND DOCS into help, completions and hints, for `atoll cli` and the dashboard's console. */
import { splitArguments } from "../config/quoting.ts";
import type { Reply } from "../resp/reply.ts";

export interface CommandHelp {
  /** In capitals, with the subcommand: `CLIENT LIST`. */
  readonly name: string;
  /** The arguments, as in `key [NX|XX]`. */
  readonly syntax: string;
  readonly summary: string;
  readonly since: string;
  readonly group: string;
}

/** Returns the commands of a reply to COMMAND DOCS, by name. */
export function helpOfDocs(docs: Reply): CommandHelp[] {
  const commands = pairs(docs).flatMap(([name, details]) => describe(name, details));
  return commands.sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** Returns the pairs of a map. In RESP2 it is an array in which keys and values alternate. */
function pairs({ items }: Reply): [key: string, value: Reply][] {
  const found: [string, Reply][] = [];
  for (let at = 0; at + 1 < items.length; at += 2) found.push([items[at]!.text, items[at + 1]!]);
  return found;
}

/** Subcommands are named `client|list`. */
function describe(name: string, details: Reply): CommandHelp[] {
  const fields = new Map(pairs(details));
  const textOf = (field: string): string => fields.get(field)?.text ?? "";
  const syntax = fields.get("arguments")?.items.map(argumentSyntax).join(" ") ?? "";
  const own: CommandHelp = {
    name: name.replace("|", " ").toUpperCase(),
    syntax,
    summary: textOf("summary"),
    since: textOf("since"),
    group: textOf("group"),
  };
  const subcommands = fields.get("subcommands");
  if (subcommands === undefined) return [own];
  return [own, ...pairs(subcommands).flatMap(([each, inner]) => describe(each, inner))];
}

function argumentSyntax(argument: Reply): string {
  const fields = new Map(pairs(argument));
  const type = fields.get("type")?.text;
  const flags = fields.get("flags")?.items.map(({ text }) => text) ?? [];
  const inner = fields.get("arguments")?.items ?? [];
  const token = fields.get("token");
  const isToken = type === "pure-token";
  const tokenText = token === undefined ? "" : (token.text || '""') + (isToken ? "" : " ");
  let value = "";
  if (type === "oneof") value = inner.map(argumentSyntax).join("|");
  else if (type === "block") value = inner.map(argumentSyntax).join(" ");
  else if (!isToken) value = fields.get("name")?.text || '""';
  const again = flags.includes("multiple_token") ? tokenText : "";
  const repeated = flags.includes("multiple") ? ` [${again}${value} ...]` : "";
  const syntax = tokenText + value + repeated;
  return flags.includes("optional") ? `[${syntax}]` : syntax;
}

/** Returns the lines that the tab key offers: command names, and after `help` also groups. */
export function completionsOf(line: string, commands: readonly CommandHelp[]): string[] {
  const [, help = "", start = ""] = /^(help\s+)?(.*)$/is.exec(line) ?? [];
  const groups = help === "" ? [] : [...new Set(commands.map(({ group }) => `@${group}`))].sort();
  return [...groups, ...commands.map(({ name }) => name)]
    .filter((name) => name.toLowerCase().startsWith(start.toLowerCase()))
    .map((name) => help + name);
}

/** Returns the arguments that are still missing, with a blank before them if the line has none at its end. */
export function hintFor(line: string, commands: readonly CommandHelp[]): string {
  const words = splitArguments(line);
  if (words === undefined || words.length === 0) return "";
  const command = findCommand(words, commands);
  if (command === undefined) return "";
  const { syntax } = command;
  let given = words.length - command.name.split(" ").length;
  let start = 0;
  // Optional arguments can come in any order, so all of them stay.
  while (given > 0 && start < syntax.length && syntax[start] !== "[") {
    if (syntax[start] === " ") given--;
    start++;
  }
  const missing = syntax.slice(start);
  return /\s$/.test(line) ? missing : ` ${missing}`;
}

/** Returns the command whose name has the most words in common with the line. */
export function findCommand(
  words: readonly string[],
  commands: readonly CommandHelp[],
): CommandHelp | undefined {
  const [first = "", second = ""] = words.map((word) => word.toUpperCase());
  return (
    commands.find(({ name }) => name === `${first} ${second}`) ??
    commands.find(({ name }) => name === first)
  );
}
