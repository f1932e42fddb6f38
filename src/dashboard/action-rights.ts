/**
 * Lists the commands that each dashboard action sends. If the user's ACL rules forbid any of them, the page hides the
 * button and the node refuses the job.
 */

import type { Fleet } from "../deployment/fleet.ts";
import type { Action, Words } from "./protocol.ts";

/** Only a rule for all keys matches it. */
const anyKey = "\x01any key\x02";

const cluster = (line: string): Words => ["CLUSTER", ...line.split(" ")];

const looking: readonly Words[] = [["INFO"], cluster("NODES")];

/** Of all ways, because the versions of two nodes decide how slots move between them. */
const moving: readonly Words[] = [
  ...looking,
  cluster("INFO"),
  ["CONFIG", "GET", "cluster-databases"],
  cluster("MIGRATESLOTS SLOTSRANGE 0 0 NODE id"),
  cluster("GETSLOTMIGRATIONS"),
  cluster("CANCELSLOTMIGRATIONS"),
  cluster("MIGRATION STATUS ALL"),
  cluster("SETSLOT 0 STABLE"),
  cluster("COUNTKEYSINSLOT 0"),
  cluster("GETKEYSINSLOT 0 1"),
  cluster("SLOTS"),
  ["SELECT", "0"],
  ["MIGRATE", "host", "1", anyKey, "0", "0"],
  ["RESTORE-ASKING", anyKey, "0", "value"],
  ["FUNCTION", "LIST"],
  ["FUNCTION", "LOAD", "code"],
];

const save: readonly Words[] = [["INFO"], ["BGSAVE"]];

/** An action that is not listed does not exist on such a fleet. */
export const actionCommands: Readonly<
  Record<Fleet["kind"], Partial<Record<Action["kind"], readonly Words[]>>>
> = {
  cluster: {
    failover: [...looking, cluster("FAILOVER")],
    "add-node": [
      ...looking,
      cluster("INFO"),
      cluster("MEET host 1"),
      cluster("REPLICATE id"),
      cluster("FLUSHSLOTS"),
      ["FUNCTION", "LIST"],
      ["FUNCTION", "DUMP"],
      ["FUNCTION", "RESTORE", "payload"],
    ],
    "remove-node": [...moving, cluster("FORGET id"), cluster("REPLICATE id"), cluster("RESET")],
    rebalance: moving,
    save,
  },
  servers: { failover: [["INFO"], ["FAILOVER"], ["REPLICAOF", "NO", "ONE"]], save },
  sentinel: {
    "sentinel-failover": [
      ["SENTINEL", "FAILOVER", "name"],
      ["SENTINEL", "MASTER", "name"],
    ],
  },
};

/** Returns the name by which an ACL rule gives the right: `cluster|meet`. */
export function rightName([name = "", second]: Words): string {
  const hasSubcommands = ["CLUSTER", "CONFIG", "FUNCTION", "SENTINEL"].includes(name);
  const right = (hasSubcommands ? `${name}|${second}` : name).toLowerCase();
  return /^(?:MIGRATE|RESTORE)/.test(name) ? `${right} for all keys` : right;
}
