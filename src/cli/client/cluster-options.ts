/**
 * The options of the cluster manager, by their names in redis-cli without `--cluster-`. The aliases are Valkey's names.
 * `parse-options.ts` reads them by the rules of redis-cli, and `atoll cluster help` describes them.
 */
import {
  duration,
  flag,
  type OptionRows,
  text,
  withDefault,
} from "../../base/tools/option-rows.ts";

export const clusterRows: OptionRows = {
  replicas: text("N", "the number of replicas for each primary (default 0)"),
  shards: text("N", "the number of primaries, which may be 1; all other nodes become replicas"),
  yes: flag("do not ask for confirmation"),
  progress: flag("print the progress as lines of JSON, and then the result as --json does"),
  "search-multiple-owners": flag("also look for slots with keys on several nodes"),
  "fix-with-unreachable-masters": flag(
    "give the slots of lost primaries to others; their keys are lost",
    { aliases: ["fix-with-unreachable-primaries"] },
  ),
  from: text("ID,...", "the primaries to take slots from, or 'all'"),
  to: text("ID", "the primary that receives the slots"),
  slots: text("N", "how many slots to move"),
  timeout: withDefault("60s", duration("the time limit for each MIGRATE", { bareUnit: "ms" })),
  pipeline: text("N", "the number of keys to move with each MIGRATE (default 10)"),
  replace: flag("overwrite keys that already exist on the target"),
  "use-atomic-slot-migration": flag("fail if the slots cannot be migrated atomically"),
  weight: text(
    "ID=WEIGHT ...",
    "a primary's relative share of the slots (default 1); 0 moves all its slots away",
  ),
  "use-empty-masters": flag("also give slots to primaries that have none", {
    aliases: ["use-empty-primaries"],
  }),
  simulate: flag("only show what would move"),
  threshold: text(
    "PERCENT",
    "move nothing if every primary is within this percentage of its share (default 2)",
  ),
  slave: flag("add the node as a replica", { aliases: ["replica"] }),
  // Valkey's help says `primaries-id`, but it takes only `primary-id`.
  "master-id": text(
    "ID",
    "the primary of the new replica (default: the one with the fewest replicas)",
    {
      aliases: ["primary-id", "primaries-id"],
    },
  ),
  force: flag("fail over without the primary; writes that the replica lacks are lost"),
  takeover: flag("fail over without an election; use it if most nodes are permanently lost"),
  "only-masters": flag("send the command only to primaries", { aliases: ["only-primaries"] }),
  "only-replicas": flag("send the command only to replicas"),
  "from-user": text("NAME", "the user name for the source server"),
  "from-pass": text("PASSWORD", "the password for the source server"),
  "from-askpass": flag("ask for the password of the source server"),
  "allow-incomplete": flag(
    "continue even if rules of time series stop, or most keys of a backup have expired",
  ),
  copy: flag("copy the keys, instead of removing them from the source server"),
};

export interface ClusterOption {
  /** The name in redis-cli. */
  readonly name: string;
  readonly hasValue: boolean;
}

/** The options by each of their names. */
export const clusterOptions: ReadonlyMap<string, ClusterOption> = new Map(
  Object.entries(clusterRows).flatMap(([name, { aliases = [], placeholder }]) =>
    [name, ...aliases].map(
      (each) => [each, { name, hasValue: placeholder !== undefined }] as const,
    ),
  ),
);
