/** The page of commands, from the command table. */
import type { CommandRow } from "../../src/commands/row.ts";
import { namesSharedWithSentinel } from "../../src/commands/sentinel.ts";
import { type Argument, parseSyntax } from "../../src/commands/syntax.ts";
import { originalRows } from "../../src/commands/table.ts";
import { code, generatedNote, sections, table } from "./markdown.ts";

const titles: Readonly<Record<string, string>> = {
  generic: "Keys",
  string: "Strings",
  hash: "Hashes",
  list: "Lists",
  set: "Sets",
  "sorted-set": "Sorted sets",
  stream: "Streams",
  bitmap: "Bitmaps",
  hyperloglog: "HyperLogLog",
  geo: "Geo",
  json: "JSON",
  timeseries: "Time series",
  bf: "Bloom filters",
  pubsub: "Publish and subscribe",
  transactions: "Transactions",
  scripting: "Scripts and functions",
  connection: "Connection",
  server: "Server",
  cluster: "Cluster",
  sentinel: "Sentinel",
};

/** The `since` of a command that neither Redis nor Valkey has. */
const ownVersion = "255.255.255";
/** Commands whose `since` is a version of Valkey. */
const fromValkey = [
  /^(clusterscan|commandlog|delifeq|hotkeys)/,
  /^client\|(capa|import-source)/,
  /^cluster\|(flushslot|slot-stats|migrateslots|\w+slotmigrations|syncslots)/,
  /^script\|show/,
  /^sentinel\|.*primar/,
];
/** What is Atoll's own in a command that others have, too. */
const ownParts: Readonly<Record<string, string>> = {
  "xinfo|stream": "`BRIEF`",
  debug: "`TURN-LENGTH`",
  "cluster|syncslots": "the arguments, which only Atoll nodes send to each other",
};

export function commandsPage(): string {
  const rows = originalRows()
    // A command that needs a subcommand does nothing by itself.
    .filter((row) => row.subcommands.length === 0 || row.arity === -1)
    .sort((left, right) => (nameOf(left) < nameOf(right) ? -1 : 1));
  const lost = rows.find((row) => titles[row.group] === undefined);
  if (lost !== undefined) throw new Error(`the group "${lost.group}" of commands has no title`);
  const bodies = Object.entries(titles).map(([group, title]): [string, string] => {
    const lines = rows.filter((row) => row.group === group).map(lineOf);
    return [title, table(["command", "what it does", "from"], lines)];
  });
  const sharedNames = namesSharedWithSentinel.map((name) => code(name.toUpperCase())).join(", ");
  return `# Commands

${generatedNote}

Atoll has every command of Redis 7.0. The column "from" is empty for these. It names the version for commands of a later Redis or
Valkey, and marks what is **Atoll's own**. Which options are later ones, what behaves differently and what is missing is in
[differences.md](differences.md). \`atoll cli help <command>\` shows a command in the terminal.

Only a sentinel has \`SENTINEL\`. Of the other commands it has ${sharedNames}.

${sections(bodies)}
`;
}

function nameOf(row: CommandRow): string {
  return row.fullName.replace("|", " ").toUpperCase();
}

function lineOf(row: CommandRow): string[] {
  const { syntax = "", summary, deprecated } = row.source;
  const usage = [nameOf(row), ...parseSyntax(syntax).map(usageOf)].join(" ");
  const advice = deprecated === undefined ? "" : `. Deprecated: use ${deprecated[1]}`;
  return [code(usage), summary + advice, originOf(row)];
}

function originOf({ fullName, source: { since } }: CommandRow): string {
  if (since === ownVersion) return "**Atoll's own**";
  const part = ownParts[fullName];
  if (part !== undefined) return `**Atoll's own**: ${part}`;
  if (Bun.semver.order(since, "7.1.0") < 0) return "";
  const family = fromValkey.some((names) => names.test(fullName)) ? "Valkey" : "Redis";
  return `${family} ${since.replace(/\.0$/, "")}`;
}

function usageOf(argument: Argument): string {
  const { type, token, optional, multiple, multipleToken } = argument;
  const inner = argument.arguments.map(usageOf);
  let value = argument.name;
  if (type === "pure-token") value = "";
  else if (type === "block") value = inner.join(" ");
  else if (type === "oneof") {
    const isAlone = optional && token === undefined && !multiple;
    value = isAlone ? inner.join(" | ") : `<${inner.join(" | ")}>`;
  }
  const once = [token === "" ? '""' : token, value].filter(Boolean).join(" ");
  const usage = multiple ? `${once} [${multipleToken ? once : value} ...]` : once;
  return optional ? `[${usage}]` : usage;
}
