/** The two ways to migrate slots, for `upheaval.ts`. Both tolerate a cluster that is temporarily down. */

import { ReplyError } from "../../support/clients/resp-client.ts";
import type { ClusterMember } from "../../support/cluster/cluster.ts";
import { pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { hasMoved } from "../cluster/accidents.ts";

const MOVED_WITHIN_MS = 60_000;

/** Moves a few keys at a time, so that clients often find a slot in both nodes. Both nodes must stay primaries. */
export async function moveKeyByKey(
  source: ClusterMember,
  target: ClusterMember,
  slots: readonly number[],
): Promise<void> {
  for (const slot of slots) {
    await target.must("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
  }
  for (const slot of slots) {
    let reply: unknown;
    const isEmpty = async (): Promise<boolean> => {
      const keys = (await source.must("CLUSTER", "GETKEYSINSLOT", slot, 10)) as string[];
      if (keys.length === 0) return true;
      reply = await source.call("MIGRATE", target.host, target.port, "", 0, 5000, "KEYS", ...keys);
      if (reply instanceof ReplyError && !reply.message.includes("CLUSTERDOWN")) throw reply;
      return false;
    };
    await until(isEmpty, MOVED_WITHIN_MS, () => `the keys of slot ${slot} to move: ${reply}`);
    await target.must("CLUSTER", "SETSLOT", slot, "NODE", target.id);
    await source.must("CLUSTER", "SETSLOT", slot, "NODE", target.id);
    await pace(10);
  }
}

/** A failover of either node may let it fail. Returns whether the source has accepted the request. */
export async function moveAtomically(
  source: ClusterMember,
  target: ClusterMember,
  slots: readonly number[],
): Promise<boolean> {
  const ranges = slots.flatMap((slot) => [slot, slot]);
  const reply = await source
    .call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...ranges, "NODE", target.id)
    .catch(() => null);
  await until(
    () => hasMoved(source),
    MOVED_WITHIN_MS,
    () => `${source.port} to end its move to ${target.port}`,
  );
  return reply === "OK";
}
