/** Generates docs/reference/commands.md from the command table, and the list of commands that only Atoll has. */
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
/** Atoll's additions to commands of Redis or Valkey, as far as the syntax in the command table does not mark them. */
const ownParts: Readonly<Record<string, string>> = {
  "cluster|failover": "`LOSE-DATA`",
  "cluster|meet": "a host name in place of the address",
  "ts.alter": "`HIDDEN`",
  replconf:
    "`durable`, `unverified` and the options that begin with `atoll-`, which only Atoll nodes send to each other",
  debug: "`TURN-LENGTH`",
  "cluster|syncslots": "the arguments, which only Atoll nodes send to each other",
};

/** Leaves out the commands that do nothing without a subcommand. */
function listedRows(): CommandRow[] {
  return originalRows()
    .filter((row) => row.subcommands.length === 0 || row.arity === -1)
    .sort((left, right) => (nameOf(left) < nameOf(right) ? -1 : 1));
}

export function ownCommandsTable(): string {
  const own = listedRows().filter(
    (row) => row.source.since === ownVersion && !row.fullName.endsWith("|help"),
  );
  return table(
    ["command", "what it does"],
    own.map((row) => [code(nameOf(row)), row.source.summary]),
  );
}

export function ownArgumentsTable(): string {
  const rows = listedRows().map((row) => [code(nameOf(row)), ownPartOf(row)]);
  return table(
    ["command", "addition"],
    rows.filter(([, part]) => part !== ""),
  );
}

function ownPartOf({ fullName, source: { syntax = "" } }: CommandRow): string {
  const ownIn = (list: readonly Argument[]): string[] =>
    list.flatMap((each) =>
      each.since === ownVersion ? [code(each.token ?? each.name)] : ownIn(each.arguments),
    );
  return ownIn(parseSyntax(syntax))
    .concat(ownParts[fullName] ?? [])
    .join(", ");
}

export function commandsPage(): string {
  const rows = listedRows();
  const lost = rows.find((row) => titles[row.group] === undefined);
  if (lost !== undefined) throw new Error(`the group "${lost.group}" of commands has no title`);
  const bodies = Object.entries(titles).map(([group, title]): [string, string] => {
    const lines = rows.filter((row) => row.group === group).map(lineOf);
    return [title, table(["command", "what it does", "from"], lines)];
  });
  const sharedNames = namesSharedWithSentinel.map((name) => code(name.toUpperCase())).join(", ");
  return `# Commands

${generatedNote}

Atoll has every command of Redis 7.0. The column "from" is empty for these. \
It names the version for commands of a later Redis or
Valkey, and marks what is **Atoll's own**. [Differences](differences.md) says what behaves differently and what is
missing. \`atoll cli help <command>\` shows a command in the terminal.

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

function originOf(row: CommandRow): string {
  if (row.source.since === ownVersion) return "**Atoll's own**";
  const part = ownPartOf(row);
  return [laterVersionOf(row), part && `**Atoll's own**: ${part}`].filter(Boolean).join("; ");
}

function laterVersionOf({ fullName, source: { since } }: CommandRow): string {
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
