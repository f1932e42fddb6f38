/** WAIT and WAITAOF: a client waits until its writes are on replicas, or on disk. */
import { Command } from "../../../assembly/command-ids.ts";
import { array, error, integer, type ReplyValue } from "../../base/redis/reply.ts";
import { forcingWaitAof, forwarderPrefix } from "../clients/plain-client.ts";
import type { WaitProgress } from "../clients/waits.ts";
import type { HostReply } from "../host-command.ts";
import { type Handler, type HostCall, notAnInteger } from "./host-call.ts";

export const waitHandlers: ReadonlyMap<Command, Handler> = new Map<Command, Handler>([
  [Command.Wait, wait],
  [Command.WaitAof, waitAof],
]);

function wait(call: HostCall): HostReply {
  const { replication } = call.node;
  if (replication.isReplica) {
    return error(
      "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a " +
        "replica is configured to be writable (which is not the default) writes to replicas are just " +
        "local and are not propagated.",
    );
  }
  const replicas = call.integer(1);
  if (replicas === undefined) return notAnInteger;
  const timeoutMs = timeoutOf(call, 2);
  if (typeof timeoutMs !== "number") return timeoutMs;
  const offset = ownOffset(call);
  return waitUntil(call, timeoutMs, () => {
    const acknowledged = replication.countStoring(offset);
    return { reached: acknowledged >= replicas, reply: integer(acknowledged) };
  });
}

/** WAITAOF of Redis 7.2: how many append-only files, here and on replicas, have this client's writes on disk. */
function waitAof(call: HostCall): HostReply {
  const { replication, appendOnly } = call.node;
  const local = call.integer(1);
  if (local === undefined) return notAnInteger;
  if (local < 0 || local > 1) {
    return error("ERR value is out of range, value must between 0 and 1");
  }
  const replicas = call.integer(2);
  if (replicas === undefined || replicas < 0) {
    return error("ERR value is out of range, must be positive");
  }
  const timeoutMs = timeoutOf(call, 3);
  if (typeof timeoutMs !== "number") return timeoutMs;
  if (replication.isReplica) {
    return error(
      "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are " +
        "just local and are not propagated.",
    );
  }
  if (local > 0 && appendOnly.fsyncedOffset() === undefined) return noAppendOnlyFile;
  const { client } = call;
  const offset = ownOffset(call);
  const result = waitUntil(call, timeoutMs, () => {
    const synced = appendOnly.fsyncedOffset();
    // The append-only file may have been turned off meanwhile.
    if (local > 0 && synced === undefined) return { reached: true, reply: noAppendOnlyFile };
    const here = synced !== undefined && synced >= offset ? 1 : 0;
    const there = replication.countFsynced(offset);
    return {
      reached: here >= local && there >= replicas,
      reply: array([integer(here), integer(there)]),
    };
  });
  // Redisson confirms each lock with WAITAOF and a timeout of one second. If it had to wait for the periodic syncs, a
  // lock would take about that long, or fail. The regular port keeps the behaviour of Redis.
  const isForwarded = client.name.startsWith(forwarderPrefix) && call.text(0) === forcingWaitAof;
  const forcesSync = client.plain !== undefined || isForwarded;
  if (result.kind === "later" && forcesSync) {
    if (local > 0) appendOnly.syncSoon();
    if (replicas > 0) replication.requestFsyncs();
  }
  return result;
}

const noAppendOnlyFile = error(
  "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.",
);

function timeoutOf(call: HostCall, index: number): number | ReplyValue {
  const timeoutMs = call.integer(index);
  if (timeoutMs === undefined) return error("ERR timeout is not an integer or out of range");
  return timeoutMs < 0 ? error("ERR timeout is negative") : timeoutMs;
}

/**
 * Returns the replication offset after this client's last write. Writes from the same input chunk may still be in the
 * journal. It stays there, so that all clients of a turn share one write to the file.
 */
function ownOffset(call: HostCall): number {
  const { node } = call;
  if (node.clients.call.chunkCommands > 0 && node.engine.journal.length > 0)
    node.journal.schedule(call.client);
  return call.client.writeOffset;
}

function waitUntil(call: HostCall, timeoutMs: number, progress: () => WaitProgress): HostReply {
  const { node, client } = call;
  const { reached, reply } = progress();
  if (reached || call.insideExec) return reply;
  const untilMs = timeoutMs === 0 ? Infinity : node.clock.steadyMs() + timeoutMs;
  return {
    kind: "later",
    begin: (answer) => {
      node.clients.waits.add({ client, untilMs, progress, answer });
      node.replication.requestAcknowledgements();
    },
  };
}
