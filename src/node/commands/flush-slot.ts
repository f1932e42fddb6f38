/**
 * CLUSTER FLUSHSLOT from Valkey 9.0. It is journaled as one DEL per key, which every server version understands. A
 * large slot is emptied over several time slices. Writes are paused meanwhile, so that no newly written key is deleted
 * along with the old ones; reads continue.
 */
import { isNamed } from "../../acl/selector.ts";
import { slotDeletionMs } from "../../base/limits.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { error, ok, type ReplyValue } from "../../base/redis/reply.ts";
import type { HostReply } from "../host-command.ts";
import type { Node } from "../node.ts";
import { type HostCall, outOfMemory, subcommandSyntaxError, syntaxError } from "./host-call.ts";

export function flushSlot(call: HostCall): HostReply {
  if (call.count > 4) return subcommandSyntaxError(call);
  const slot = call.integer(2) ?? -1;
  if (slot < 0 || slot >= SLOT_COUNT) return error("ERR Invalid or out of range slot");
  if (call.count === 4 && !["sync", "async"].includes(call.word(3))) return syntaxError;
  const barred = refusalWithoutFlushAll(call, "cluster|flushslot");
  if (barred !== undefined) return barred;
  const { node, client } = call;
  const obeys = client.kind === "master";
  const refusal = obeys ? undefined : node.cluster?.migrations.refusalOfChange(slot);
  if (refusal !== undefined) return error(refusal);
  // A transaction, a script and the stream of a primary cannot wait.
  const reply = deleteKeys(node, slot, obeys || call.insideExec ? Infinity : slotDeletionMs);
  return reply ?? { kind: "later", begin: (answer) => continueInSlices(call, slot, answer) };
}

/** `rename-command` takes FLUSHALL away from clients as an ACL rule does: see `src/acl/counterparts.ts`. */
export function refusalWithoutFlushAll(
  { node, client }: HostCall,
  name: string,
): ReplyValue | undefined {
  if (client.kind === "master" || client.user === undefined) return undefined;
  if (node.commands.lookup("flushall")?.name === "flushall") return undefined;
  if (node.access.user(client.user)?.selectors.some((each) => isNamed(each, name)))
    return undefined;
  return error(
    `NOPERM FLUSHALL is renamed or disabled, so this command needs the ACL rule +${name}`,
  );
}

/** Returns the reply, or undefined if the time is over and keys are left. */
function deleteKeys(
  { engine, clock, journal }: Node,
  slot: number,
  limitMs: number,
): ReplyValue | undefined {
  const endMs = clock.monotonicMs() + limitMs;
  while (engine.slots.countKeys(slot) > 0) {
    if (clock.monotonicMs() >= endMs) return undefined;
    // This frees space in the journal.
    journal.take();
    if (engine.slots.deleteKeys(slot, clock.nowMs(), true) === 0) return outOfMemory;
  }
  return ok;
}

const interrupted = error(
  "ERR The slot is being moved, or this node has become a replica. Only some of the slot's keys were deleted.",
);

function continueInSlices(
  { node, client }: HostCall,
  slot: number,
  answer: (reply: ReplyValue) => void,
): void {
  const { pauses, replication, system } = node;
  const step = (): void => {
    const isLost =
      replication.isReplica || node.cluster?.migrations.refusalOfChange(slot) !== undefined;
    // These promise that no data changes.
    const mustWait = pauses.has("client") || pauses.has("failover") || pauses.has("durable");
    if (mustWait && !isLost) return void system.after(pausePollMs, step);
    const reply = isLost ? interrupted : deleteKeys(node, slot, slotDeletionMs);
    node.execution.afterChanges();
    if (reply === undefined) return void system.soon(step);
    client.writeOffset = replication.updateOffset();
    pauses.end("flush");
    answer(reply);
  };
  pauses.begin("flush", "write", Number.MAX_SAFE_INTEGER);
  system.soon(step);
}

const pausePollMs = 10;
