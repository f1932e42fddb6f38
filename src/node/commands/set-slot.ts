import { replicaViewPollMs } from "../../base/limits.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { error, type ReplyValue, simple } from "../../base/redis/reply.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import type { HostReply } from "../host-command.ts";
import type { HostCall } from "./host-call.ts";
import { isSlotNotice } from "./slot-notices.ts";

/**
 * CLUSTER SETSLOT slot action [node-id] [TIMEOUT milliseconds]. With TIMEOUT (Valkey 8.0), the reply waits until our
 * replicas know who owns the slot. If this node fails after that, the replica that replaces it serves the slot.
 */
export function setSlot(cluster: ClusterRuntime, call: HostCall): HostReply {
  // Valkey passes the command on to its replicas. Ours learn of owners by the bus.
  if (isSlotNotice(call)) return simple("OK");
  const words = call.textsFrom(3);
  const at = words.findIndex((word) => word.toLowerCase() === "timeout");
  const timeoutMs = at < 0 ? undefined : parseTimeout(words[at + 1]);
  if (typeof timeoutMs === "string") return error(timeoutMs);
  const action = at < 0 ? words : words.toSpliced(at, 2);
  const slot = call.integer(2);
  const valid = slot !== undefined && slot >= 0 && slot < SLOT_COUNT;
  const refusal = valid ? cluster.migrations.refusalOfChange(slot) : undefined;
  if (refusal !== undefined) return error(refusal);
  const keysInSlot = valid ? cluster.slotDeletions.countKeys(slot) : 0;
  // A move that has begun must be able to end, or the slot's keys would stay on two nodes.
  const isMigrating = valid && action[0]?.toLowerCase() === "migrating";
  const begins = isMigrating && cluster.core.queries.slot(slot).migratingTo === null;
  const hidden = begins ? cluster.migrations.refusalWhileHiding() : undefined;
  if (hidden !== undefined) return error(hidden);
  const informsReplicas = timeoutMs !== undefined;
  const done = cluster.admin({
    kind: "setSlot",
    slot: call.text(2),
    action,
    keysInSlot,
    informsReplicas,
  });
  if (done.kind === "error") return error(done.text);
  if (timeoutMs === undefined || !valid || call.insideExec) return simple(done.text);
  return { kind: "later", begin: (answer) => awaitReplicas(cluster, slot, timeoutMs, answer) };
}

function parseTimeout(text: string | undefined): number | string {
  if (text === undefined) return "ERR Missing timeout value";
  const value = Number(text);
  if (!/^-?\d+$/.test(text) || !Number.isSafeInteger(value)) {
    return "ERR timeout is not an integer or out of range";
  }
  return value < 0 ? "ERR timeout is negative" : value;
}

/** As in Valkey, 0 means the default, two node timeouts. */
function awaitReplicas(
  { core, node }: ClusterRuntime,
  slot: number,
  timeoutMs: number,
  answer: (reply: ReplyValue) => void,
): void {
  const { clock, system } = node;
  const limitMs = timeoutMs || 2 * node.configuration.get("cluster-node-timeout");
  const untilMs = clock.monotonicMs() + limitMs;
  const check = (): void => {
    if (core.queries.replicasKnowOwner(slot)) answer(simple("OK"));
    else if (clock.monotonicMs() < untilMs) system.after(replicaViewPollMs, check);
    else answer(error("NOREPLICAS Not enough good replicas to write."));
  };
  check();
}
