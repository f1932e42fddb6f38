/** Records which commands a differential run has sent successfully, and lists those that are missing. */
import { CommandTable } from "../../../src/commands/table.ts";
import type { LaterServer } from "../../support/servers/later-servers.ts";
import { type Form, forms, formsIn } from "./later/forms.ts";
import type { Step } from "./step.ts";

/** Commands of Redis 7.0 that no run sends, with the reason. */
const leftOut: Readonly<Record<string, string>> = {
  "acl|genpass": "random: test/src/acl/acl.test.ts",
  "acl|help": "also lists RESTTOKEN: test/src/commands/introspect.slow.test.ts",
  "acl|log": "shows times and addresses: test/src/acl/acl.test.ts",
  subscribe: "its replies are pushes: test/src/node/pubsub/publisher.slow.test.ts",
  unsubscribe: "as subscribe",
  punsubscribe: "as subscribe",
  sunsubscribe: "as subscribe",
  bgrewriteaof:
    "what it answers depends on the rewrite before: test/src/node/persistence/append-only.slow.test.ts",
  bgsave: "what it answers depends on the save before: test/src/node/commands/server.test.ts",
  migrate: "needs another server: test/src/node/commands/migrate.slow.test.ts",
  monitor: "shows the time of each command: test/src/node/clients/monitors.test.ts",
  "latency|doctor": "words of our own: docs/contributing/redis-differences.md",
  "latency|graph": "shows how long commands took: test/src/node/commands/latency.slow.test.ts",
  "latency|histogram": "as latency|graph",
  "latency|history": "as latency|graph",
  "latency|latest": "as latency|graph",
  "latency|reset": "as latency|graph",
  "latency|help": "as latency|graph",
  psync: "makes the client a replica: test/compat/manual-sync.test.ts",
  sync: "as psync",
  replconf: "as psync",
  slaveof: "another name of replicaof",
  "slowlog|len": "how many calls are slow is chance",
  "memory|doctor": "words of our own: docs/contributing/redis-differences.md",
  "memory|malloc-stats": "words of our own: docs/contributing/redis-differences.md",
  "memory|stats": "what allocators hold: docs/contributing/redis-differences.md",
  "memory|purge": "has no reply worth comparing",
  "memory|help":
    "HELP names the subcommands that there are: docs/contributing/redis-differences.md",
  "client|help": "as memory|help",
  "module|help": "words of our own: docs/contributing/redis-differences.md",
  "cluster|help": "as memory|help",
  "script|debug": "must not be a part of a pipeline: test/src/lua/lua.slow.test.ts",
  "function|dump": "has the code uncompressed: test/src/node/scripts/scripts.slow.test.ts",
  "function|restore": "as function|dump",
  "script|help": "also lists SHOW: test/src/commands/table.test.ts",
  "cluster|bumpepoch": "epochs follow from when pings come: test/src/cluster",
};

/** Commands that belong to special steps. */
const stepCommands: Readonly<Record<string, readonly string[]>> = {
  scan: ["scan"],
  randomkey: ["keys", "randomkey"],
  dump: ["dump", "restore"],
  digest: ["debug"],
  counters: ["info"],
};

const table = new CommandTable();

/** Returns the full names of the commands that a step sends. */
export function commandsOf(step: Step): readonly string[] {
  if (!("args" in step)) return stepCommands[step.kind] ?? [];
  const row = table.lookupLine(step.args.slice(0, 2).map((arg) => Buffer.from(arg, "latin1")));
  return row === undefined ? [] : [row.fullName];
}

export class Coverage {
  private readonly met = new Set<string>();
  private readonly metForms = new Set<Form>();

  /** Records the command of a step that was generated or has succeeded. */
  note(step: Step): void {
    for (const name of commandsOf(step)) this.met.add(name);
    if ("args" in step) for (const form of formsIn(step.args)) this.metForms.add(form);
  }

  /** Returns the names of missing commands: of all commands, or only of those that the engine runs. */
  missing(of: "all" | "data"): string[] {
    const rows = table.rows.flatMap((row) =>
      row.subcommands.length > 0 ? row.subcommands : [row],
    );
    return rows
      .filter(({ source }) => isOf70(source.since))
      .filter(({ host, group }) => of === "all" || (!host && group !== "cluster"))
      .map(({ fullName }) => fullName)
      .filter((name) => leftOut[name] === undefined && !this.met.has(name));
  }

  /** Returns the names of the server's later commands and options that are missing: those for a cluster, or all others. */
  missingLater(server: LaterServer, cluster: boolean): string[] {
    return forms
      .filter(({ needsCluster = false }) => needsCluster === cluster)
      .filter((form) => form.servers.includes(server) && !this.metForms.has(form))
      .map(({ name }) => name);
  }

  /** Returns the names in `leftOut` that are not needed any more. */
  needless(): string[] {
    return Object.keys(leftOut).filter(
      (name) => this.met.has(name) || table.lookup(name) === undefined,
    );
  }
}

function isOf70(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major < 7 || (major === 7 && minor === 0);
}
