/**
 * Moves many slots with one atomic slot migration. Valkey 9 and Redis 8.4 have different commands for this, and Atoll
 * supports both sets.
 */

import { type ManagedNode, slotRanges } from "../../../remote/managed-node.ts";
import { poll } from "../../../remote/poll.ts";
import { infoKeyCount, infoVersion } from "../../../resp/info-fields.ts";
import { recordsIn } from "../../../resp/reply.ts";
import { forEachDatabase } from "../manager/databases.ts";
import type { ClusterManager } from "../manager/manager.ts";

/** Between two nodes of one family, slots can move in one step. */
type Family = "atoll" | "valkey" | "redis";

export interface AtomicMove {
  readonly family: Family;
  readonly source: ManagedNode;
  readonly target: ManagedNode;
  readonly slots: readonly number[];
}

const POLL_MS = 100;
const IMPORT_ENDS_WITHIN_MS = 5000;
/**
 * The target's errors for a login (a password that is wrong, missing or not needed), and for missing rights. Redis,
 * Valkey and Atoll each quote them inside a sentence of their own, and give no code.
 */
const DENIED = /auth|WRONGPASS|NOPERM/i;

/** Returns undefined if the two nodes can only move key by key. */
export async function commonFamily(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
): Promise<Family | undefined> {
  const from = await familyOf(manager, source);
  const to = await familyOf(manager, target);
  return from === to ? from : undefined;
}

async function familyOf(manager: ClusterManager, node: ManagedNode): Promise<Family | undefined> {
  const info = (await manager.tryCall(node, "INFO", "server"))?.text ?? "";
  if (infoVersion(info, "atoll") !== undefined) return "atoll";
  const valkey = infoVersion(info, "valkey");
  if (valkey !== undefined) return valkey >= 900 ? "valkey" : undefined;
  return (infoVersion(info, "redis") ?? 0) >= 804 ? "redis" : undefined;
}

/**
 * Returns when the target owns the slots. Ctrl-C cancels the move: nothing has changed then. "denied": one node cannot
 * log in to the other, or lacks rights there.
 */
export async function moveAtOnce(
  manager: ClusterManager,
  move: AtomicMove,
): Promise<"moved" | "failed" | "denied"> {
  const { source, target, slots } = move;
  let isCancelled = false;
  const cancel = (): void => {
    isCancelled = true;
  };
  // This comes first: otherwise an early Ctrl-C would end the tool and leave the migration running.
  // A second one does end it, because the node may not answer.
  process.once("SIGINT", cancel);
  try {
    const job = await (move.family === "redis" ? startImport : startExport)(manager, move);
    if (typeof job === "string") return failure(manager, move, job);
    const keysBefore = await countKeys(manager, target);
    const keysToMove = manager.progress === undefined ? 0 : await countKeysOf(manager, move);
    for (;;) {
      const { state, reason } = await job.status();
      if (state === "done") break;
      if (state === "failed") return failure(manager, move, reason);
      if (isCancelled || manager.progressLines?.isStopping) await job.cancel();
      else if (keysToMove > 0) {
        const moved = (await countKeys(manager, target)) - keysBefore;
        manager.progress?.showPart(slots.length, moved / keysToMove);
      }
      await Bun.sleep(POLL_MS);
    }
  } finally {
    process.off("SIGINT", cancel);
  }
  for (const slot of slots) {
    source.slots.delete(slot);
    target.slots.add(slot);
  }
  return "moved";
}

async function failure(
  manager: ClusterManager,
  move: AtomicMove,
  reason: string,
): Promise<"failed" | "denied"> {
  const isDenied = DENIED.test(reason);
  const text = `*** Moving slots from ${move.source.address} has failed: ${reason}\n`;
  manager.log(isDenied ? "warning" : "error", text);
  if (!isDenied) return "failed";
  // The keys move one by one next. The target refuses that until it notices that the source has given up.
  await poll(async () => !(await isImporting(manager, move)), IMPORT_ENDS_WITHIN_MS);
  return "denied";
}

async function isImporting(
  manager: ClusterManager,
  { source, target }: AtomicMove,
): Promise<boolean> {
  return recordsIn(await manager.tryCall(target, "CLUSTER", "GETSLOTMIGRATIONS"))
    .filter((job) => job.get("source_node") === source.id)
    .some((job) => describe(job, "success", "message").state === "running");
}

interface Job {
  readonly status: () => Promise<{
    readonly state: "running" | "done" | "failed";
    readonly reason: string;
  }>;
  readonly cancel: () => Promise<unknown>;
}

/**
 * CLUSTER MIGRATESLOTS of Valkey 9. It is sent to the source, and does not return a name. Returns the job or an error.
 */
async function startExport(manager: ClusterManager, move: AtomicMove): Promise<Job | string> {
  const { source, target, slots } = move;
  const jobs = async (): Promise<Map<string, string>[]> =>
    recordsIn(await manager.call(source, "CLUSTER", "GETSLOTMIGRATIONS"));
  const known = await manager.tryCall(source, "CLUSTER", "GETSLOTMIGRATIONS");
  if (known?.type === "error") return known.text;
  const earlier = new Set(recordsIn(known).map((job) => job.get("name")));
  const args = ["SLOTSRANGE", ...rangeWords(slots), "NODE", target.id];
  const started = await manager.tryCall(source, "CLUSTER", "MIGRATESLOTS", ...args);
  if (started?.type !== "status") return started?.text ?? "no reply";
  return {
    status: async () => {
      const job = (await jobs()).find((each) => !earlier.has(each.get("name")));
      return describe(job, "success", "message");
    },
    cancel: () => manager.tryCall(source, "CLUSTER", "CANCELSLOTMIGRATIONS"),
  };
}

/** CLUSTER MIGRATION of Redis 8.4. It is sent to the target. Returns the job or an error. */
async function startImport(manager: ClusterManager, move: AtomicMove): Promise<Job | string> {
  const { source, target, slots } = move;
  const started = await manager.tryCall(
    target,
    "CLUSTER",
    "MIGRATION",
    "IMPORT",
    ...rangeWords(slots),
  );
  if (started === undefined || started.type === "error") return started?.text ?? "no reply";
  const id = started.text;
  const ask = async (node: ManagedNode) => {
    const reply = await manager.tryCall(node, "CLUSTER", "MIGRATION", "STATUS", "ID", id);
    return describe(recordsIn(reply)[0], "completed", "last_error");
  };
  return {
    status: async () => {
      const status = await ask(target);
      // The source deletes the keys when it knows of the end.
      return status.state === "done" && (await ask(source)).state === "running"
        ? { state: "running", reason: "" }
        : status;
    },
    cancel: () => manager.tryCall(target, "CLUSTER", "MIGRATION", "CANCEL", "ID", id),
  };
}

function describe(
  job: ReadonlyMap<string, string> | undefined,
  success: string,
  reasonField: string,
): Awaited<ReturnType<Job["status"]>> {
  const state = job?.get("state");
  if (state === success) return { state: "done", reason: "" };
  if (state !== undefined && !["failed", "cancelled", "canceled"].includes(state)) {
    return { state: "running", reason: "" };
  }
  return {
    state: "failed",
    reason: job?.get(reasonField) || state || "the node has no record of the migration",
  };
}

function rangeWords(slots: readonly number[]): string[] {
  return slotRanges(slots).flatMap(({ first, last }) => [String(first), String(last)]);
}

/** Unlike DBSIZE, INFO counts keys that have arrived but are not served yet. */
async function countKeys(manager: ClusterManager, node: ManagedNode): Promise<number> {
  const info = (await manager.tryCall(node, "INFO", "keyspace"))?.text ?? "";
  return infoKeyCount(info);
}

async function countKeysOf(
  manager: ClusterManager,
  { source, slots }: AtomicMove,
): Promise<number> {
  const counts = await forEachDatabase(manager, source, () =>
    manager.callForEach(source, ["CLUSTER", "COUNTKEYSINSLOT"], slots.map(String)),
  );
  return counts?.flat().reduce((sum, { text }) => sum + Number(text), 0) ?? 0;
}
