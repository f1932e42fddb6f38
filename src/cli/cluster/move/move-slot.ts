/** Moves a slot with its keys from one node to another, while both continue to serve clients. */

import { migrateLogin } from "../../../remote/login.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { parseClusterSlots } from "../../../remote/slot-map.ts";
import type { Reply } from "../../../resp/reply.ts";
import { forEachDatabase } from "../manager/databases.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { copyLibraries, reportLibraries } from "./libraries.ts";
import { warnOfSecondShard } from "./second-shard.ts";
import { closeSlot, setSlot } from "./slots.ts";

export const MIGRATE_TIMEOUT_MS = 60_000;
const KEYS_PER_MIGRATE = 10;
const SERVED_WITHIN_MS = 5000;
const POLL_MS = 100;
/** DEBUG DIGEST-VALUE returns this for a key that does not exist. */
const NO_DIGEST = "0".repeat(40);
/** The replies of a node that became a replica because it has lost its last slot. */
const IS_REPLICA_NOW = /^(?:ERR Please use SETSLOT only with masters|LOADING)/;

export interface MoveOptions {
  /** Moves only keys. The owner of the slot does not change. */
  readonly onlyKeys?: boolean;
  /** Prints a line with a dot for each key. */
  readonly isShown?: boolean;
  /** The caller has called `copyLibraries`. */
  readonly hasLibraries?: boolean;
}

export async function moveSlot(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
  slot: number,
  { onlyKeys = false, isShown = true, hasLibraries = false }: MoveOptions = {},
): Promise<boolean> {
  const { output } = manager;
  if (!onlyKeys) await warnOfSecondShard(manager, target);
  // A node with stray keys may also have libraries that the others have deleted.
  if (onlyKeys) await reportLibraries(manager, source, target);
  else if (!hasLibraries) await copyLibraries(manager, source, target);
  if (isShown) output.print(`Moving slot ${slot} from ${source.address} to ${target.address}: `);
  output.flush();
  if (!onlyKeys) {
    if (!(await setSlot(manager, target, slot, "importing", source))) return false;
    if (!(await setSlot(manager, source, slot, "migrating", target))) {
      await closeSlot(manager, target, slot);
      return false;
    }
  }
  const moved = await forEachDatabase(manager, source, (database) =>
    moveKeys(manager, { source, target, database }, slot, isShown),
  );
  const hasMoved = moved !== undefined;
  if (isShown) output.print("\n");
  if (!hasMoved || onlyKeys) return hasMoved;
  if (!(await announceOwner(manager, source, target, slot))) return false;
  source.slots.delete(slot);
  target.slots.add(slot);
  return true;
}

/**
 * The target is the first to learn that it is the owner: if it fails before, the source still serves the slot. The
 * other nodes would learn it from the target, but later.
 */
async function announceOwner(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
  slot: number,
): Promise<boolean> {
  if (!(await setSlot(manager, target, slot, "node", target))) return false;
  const args = ["CLUSTER", "SETSLOT", String(slot), "node", target.id];
  const others = manager.primaries.filter((node) => node !== source && node !== target);
  for (const node of [source, ...others]) {
    const reply = await manager.tryCall(node, ...args);
    if (reply === undefined) return false;
    if (reply.type === "error" && !IS_REPLICA_NOW.test(reply.text)) {
      manager.printReplyError(node, reply.text);
      return false;
    }
  }
  return true;
}

/**
 * Moves the keys that a node has of a slot to the slot's owner. In the importing state, a node does not redirect
 * MIGRATE for keys that it still has.
 */
export async function moveStrayKeys(
  manager: ClusterManager,
  source: ManagedNode,
  owner: ManagedNode,
  slot: number,
): Promise<boolean> {
  return (
    (await setSlot(manager, source, slot, "node", owner)) &&
    (await setSlot(manager, source, slot, "importing", owner)) &&
    (await moveSlot(manager, source, owner, slot, { onlyKeys: true })) &&
    (await closeSlot(manager, source, slot))
  );
}

interface Way {
  readonly source: ManagedNode;
  readonly target: ManagedNode;
  /** Selected at the source. */
  readonly database: number;
}

/** Returns undefined after a failure. */
async function moveKeys(
  manager: ClusterManager,
  way: Way,
  slot: number,
  isShown: boolean,
): Promise<true | undefined> {
  const { source } = way;
  // With a count of 0, the slot would seem empty, and change its owner without its keys.
  const count = String(Math.max(1, Math.trunc(manager.number("pipeline", KEYS_PER_MIGRATE))));
  for (;;) {
    const found = await manager.call(source, "CLUSTER", "GETKEYSINSLOT", String(slot), count);
    if (found === undefined) return undefined;
    const keys = found.items.map(({ text }) => text);
    if (keys.length === 0) return true;
    let reply = await migrate(manager, way, keys);
    if (reply?.type === "error") {
      const remedy = await remedyFor(manager, way, slot, keys, reply.text);
      if (remedy === "give up") return undefined;
      if (remedy !== undefined) reply = await migrate(manager, way, keys, remedy === "replace");
    }
    if (reply === undefined || reply.type === "error") {
      manager.output.print("\n");
      if (reply !== undefined) manager.printReplyError(source, reply.text);
      return undefined;
    }
    if (isShown) manager.output.print(".".repeat(keys.length));
    manager.output.flush();
  }
}

/** After a change of slots, nodes refuse commands until they know all owners. */
async function migrate(
  manager: ClusterManager,
  { source, target, database }: Way,
  keys: readonly string[],
  isReplacing = false,
): Promise<Reply | undefined> {
  const timeout = String(Math.trunc(manager.number("timeout", MIGRATE_TIMEOUT_MS)));
  const args = ["MIGRATE", target.host, String(target.port), "", String(database), timeout];
  const options = [...(isReplacing ? ["REPLACE"] : []), ...migrateLogin(manager.options)];
  const deadline = Date.now() + SERVED_WITHIN_MS;
  for (;;) {
    const reply = await manager.tryCall(source, ...args, ...options, "KEYS", ...keys);
    const isDown = reply?.type === "error" && reply.text.includes("CLUSTERDOWN");
    if (!isDown || Date.now() > deadline) return reply;
    await Bun.sleep(POLL_MS);
  }
}

/**
 * Removes the cause of an error if it can: a slot without an owner, or keys that the target has already. Returns
 * undefined for other errors, and "give up" if it has explained the problem.
 */
async function remedyFor(
  manager: ClusterManager,
  { source, target }: Way,
  slot: number,
  keys: readonly string[],
  error: string,
): Promise<"retry" | "replace" | "give up" | undefined> {
  if (!error.includes("BUSYKEY")) {
    const owners = await manager.call(source, "CLUSTER", "SLOTS");
    const isServed =
      owners && parseClusterSlots(owners).some(({ first, last }) => slot >= first && slot <= last);
    if (isServed !== false) return undefined;
    if (!manager.isFixing) return "retry";
    manager.log("warning", `*** Slot was not served, setting owner to node ${target.address}.\n`);
    return (await setSlot(manager, source, slot, "node", target)) ? "retry" : "give up";
  }
  manager.log("warning", "\n*** Target key exists\n");
  if (!manager.clusterOptions.has("replace")) {
    manager.log("warning", "*** Checking key values on both nodes...\n");
    if (!(await haveSameValues(manager, source, target, keys))) return "give up";
  }
  manager.log("warning", "*** Replacing target keys...\n");
  return "replace";
}

async function haveSameValues(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
  keys: readonly string[],
): Promise<boolean> {
  const [here, there] = await Promise.all(
    [source, target].map((node) => manager.call(node, "DEBUG", "DIGEST-VALUE", ...keys)),
  );
  if (here === undefined || there === undefined) return manager.refuse("*** Value check failed!\n");
  const different = keys.filter((_, index) => {
    const digests = [here.items[index]?.text, there.items[index]?.text];
    return !digests.includes(NO_DIGEST) && digests[0] !== digests[1];
  });
  if (different.length === 0) return true;
  return manager.refuse(
    `*** Found ${different.length} key(s) in both source node and target node having different values.\n` +
      `    Source node: ${source.address}\n    Target node: ${target.address}\n    Keys(s):\n` +
      different.map((key) => `    - ${key}\n`).join("") +
      "Please fix the above key(s) manually and try again or relaunch the command \n" +
      "with --cluster-replace option to force key overriding.\n",
  );
}
