/**
 * Lets a box learn how far its primary had confirmed writes when it died (`src/cluster/failover/death.ts`). Before any
 * reply leaves, the primary writes its offset on the page that it shares with the box.
 *
 * Before that, it gives the stream to its replicas' sockets, which the kernel goes on sending after the process has
 * ended. Otherwise a busy primary would often die with confirmed writes that no replica has. The durable mode needs no
 * such order, and its fresh reads rely on the stream being sent only at the end of a turn.
 */
import { historyTagOf } from "../../base/redis/deaths.ts";
import type { NodePage } from "./box-heartbeat.ts";
import type { ClusterRuntime } from "./cluster.ts";

export function recordConfirmedWrites(cluster: ClusterRuntime, page: NodePage): void {
  const { journal, replication } = cluster.node;
  let recordedId = "";
  let historyTag = 0;
  let recordedOffset = 0;
  journal.barrier.runBeforeReplies(() => {
    const { isReplica, replicationId, streamOffset } = replication;
    if (isReplica || (streamOffset === recordedOffset && replicationId === recordedId)) return;
    if (cluster.durable === undefined) replication.sendStream();
    if (replicationId !== recordedId) historyTag = historyTagOf(replicationId);
    recordedId = replicationId;
    recordedOffset = replication.streamOffset;
    page.confirm(historyTag, recordedOffset);
  });
}
