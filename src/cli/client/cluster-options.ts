/**
 * The options of the cluster manager, by their names in redis-cli without `--cluster-`. The aliases are Valkey's names.
 * `parse-options.ts` reads them by the rules of redis-cli, and `atoll cluster help` describes them.
 */
import { duration, flag, type OptionRows, text, withDefault } from "../shared/option-rows.ts";

export const clusterRows: OptionRows = {
  replicas: text("N", "the replicas of each primary (default 0)"),
  shards: text("N", "the number of primaries, also 1; all other nodes are replicas"),
  yes: flag("do not ask before the change"),
  progress: flag("print the progress as lines of JSON, and then the result as --json does"),
  "search-multiple-owners": flag("also look for slots with keys on several nodes"),
  "fix-with-unreachable-masters": flag(
    "give the slots of lost primaries to others; their keys are lost",
    { aliases: ["fix-with-unreachable-primaries"] },
  ),
  from: text("ID,...", "the primaries that give slots, or 'all'"),
  to: text("ID", "the primary that gets them"),
  slots: text("N", "how many slots to move"),
  timeout: withDefault("60s", duration("the time limit for each MIGRATE", { bareUnit: "ms" })),
  pipeline: text("N", "the keys for each MIGRATE (default 10)"),
  replace: flag("overwrite keys that the target has already"),
  "use-atomic-slot-migration": flag("fail if the slots cannot move in one step"),
  weight: text("ID=WEIGHT ...", "the share of a primary (default 1); 0 takes all its slots"),
  "use-empty-masters": flag("also give slots to primaries that have none", {
    aliases: ["use-empty-primaries"],
  }),
  simulate: flag("only show what would move"),
  threshold: text("PERCENT", "move nothing if all are this close to their share (default 2)"),
  slave: flag("add the node as a replica", { aliases: ["replica"] }),
  // Valkey's help says `primaries-id`, but it takes only `primary-id`.
  "master-id": text("ID", "its primary (default: one with the fewest replicas)", {
    aliases: ["primary-id", "primaries-id"],
  }),
  force: flag("fail over without the primary; writes that the replica lacks are lost"),
  takeover: flag("also without the votes of other nodes, if most are lost for good"),
  "only-masters": flag("send the command only to primaries", { aliases: ["only-primaries"] }),
  "only-replicas": flag("send the command only to replicas"),
  "from-user": text("NAME", "the user on that server"),
  "from-pass": text("PASSWORD", "the password on that server"),
  "from-askpass": flag("ask for that password"),
  copy: flag("leave the keys on that server, too"),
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
