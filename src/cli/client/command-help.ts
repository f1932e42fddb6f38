/** What the server's COMMAND DOCS says about its commands. Used by `help`, by completion and by hints. */
import type { Reply } from "../../resp/reply.ts";
import type { Session } from "./session.ts";

export interface CommandHelp {
  /** In capitals, with the subcommand: `CLIENT LIST`. */
  readonly name: string;
  /** The arguments, as in `key [NX|XX]`. */
  readonly syntax: string;
  readonly summary: string;
  readonly since: string;
  readonly group: string;
}

/** Returns the commands by name: those of the connected server, or else those of Atoll. */
export async function loadCommandHelp(session: Session): Promise<readonly CommandHelp[]> {
  let docs = await session.connection?.call("COMMAND", "DOCS").catch(() => undefined);
  if (docs === undefined || docs.type === "error") {
    docs = (await import("./own-commands.ts")).ownCommandDocs();
  }
  if (docs === undefined) return [];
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
