/**
 * What the primary of a site does before any reply leaves, so that the death of its process loses no confirmed write
 * and needs no timeout (`src/cluster/failover/death.ts`).
 *
 * 1. It gives the stream to its replicas' sockets. Otherwise a busy primary would often die with confirmed writes that
 *    no replica has.
 * 2. During a sync, the append-only file keeps new writes in memory, so that clients do not wait for the disk. That is
 *    allowed only while those writes have left the machine for a replica. A shard without a current replica is exempt:
 *    it is at risk anyway, and waiting for a slow disk could cost the remaining primaries their leases.
 * 3. It writes its offset on the page that it shares with its box.
 *
 * The durable mode needs only the last step, and its fresh reads rely on the stream being sent at the end of a turn.
 */
import { historyTagOf } from "../../base/redis/deaths.ts";
import type { NodePage } from "./box-heartbeat.ts";
import type { ClusterRuntime } from "./cluster.ts";

/** `unsentBytes` returns how much of a socket's output the kernel has not sent yet. */
export function guardConfirmedWrites(
  cluster: ClusterRuntime,
  page: NodePage | undefined,
  unsentBytes: (descriptor: number) => number | undefined,
): void {
  const { journal, replication, appendOnly } = cluster.node;
  const handOverWrites = (): void => {
    replication.sendStream();
    const { writer } = appendOnly;
    if (writer === undefined || writer.bufferBytes === 0 || writer.hasFailed) return;
    const hasLeft = replication.servedDescriptors().some((each) => unsentBytes(each) === 0);
    if (!hasLeft && cluster.core.queries.siteFacts.currentIds.length > 0) writer.writeHeld();
  };
  let recordedId = "";
  let historyTag = 0;
  let recordedOffset = 0;
  journal.barrier.runBeforeReplies(() => {
    const { isReplica, replicationId, streamOffset } = replication;
    if (isReplica || (streamOffset === recordedOffset && replicationId === recordedId)) return;
    if (cluster.durable === undefined) handOverWrites();
    if (replicationId !== recordedId) historyTag = historyTagOf(replicationId);
    recordedId = replicationId;
    recordedOffset = replication.streamOffset;
    page?.confirm(historyTag, recordedOffset);
  });
}
