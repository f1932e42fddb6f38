/** Hands a primary's slots to one of its replicas, before a shutdown or when its disk fails. */
import { stepDownAloneMsMax, stepDownMsMax, stepDownPollMs } from "../../base/limits.ts";
import type { Connect } from "../../resp/link.ts";
import { isStatus } from "../../resp/reply.ts";
import { callPeer } from "../migration/peer.ts";
import type { SlotOwner } from "../migration/slot-owner.ts";

/**
 * Lets a replica take over from this primary. The primary sends CLUSTER FAILOVER to the replica with the most data, as
 * an operator would, so this also works with Redis replicas. No write is lost, because the replica first catches up.
 * `occasion` is a phrase that is appended to the log lines.
 *
 * Returns false if no replica can take over. Otherwise it calls `done` when this node has become a replica, or has
 * failed to in time.
 */
export function stepDown(
  cluster: SlotOwner,
  connect: Connect,
  occasion: string,
  done: () => void,
): boolean {
  const { node } = cluster;
  const { queries } = cluster.core;
  const { clock, system } = node;
  const successors = queries.successors();
  if (successors.length === 0) return false;
  let untilMs = clock.monotonicMs() + stepDownMsMax;

  const askNext = (): void => {
    const next = successors.shift();
    if (next === undefined) {
      node.log.warning(`No replica was able to take over ${occasion}.`);
      done();
      return;
    }
    const address = `${next.host}:${next.port}`;
    node.log.notice(`Asking replica ${address} to take over ${occasion}.`);
    callPeer(node, connect, next, ["CLUSTER", "FAILOVER"], (reply) => {
      if (isStatus(reply, "OK")) awaitRole();
      else {
        node.log.warning(
          `Replica ${address} did not accept the request to take over: ${reply.text}`,
        );
        askNext();
      }
    });
  };
  const awaitRole = (): void => {
    const nowMs = clock.monotonicMs();
    // If no replica is connected any more, wait only briefly. A replica disconnects when it takes over, but also when
    // the whole cluster is being stopped.
    const isAlone = node.replication.replicaLags(0).length === 0;
    if (isAlone) untilMs = Math.min(untilMs, nowMs + stepDownAloneMsMax);
    if (!queries.isPrimary) done();
    else if (nowMs > untilMs) askNext();
    else system.after(stepDownPollMs, awaitRole);
  };
  askNext();
  return true;
}
