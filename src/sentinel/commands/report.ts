/** What a sentinel says about itself in INFO and ROLE. */
import { array, bulk, bulks, type ReplyValue } from "../../base/redis/reply.ts";
import type { Context } from "../context.ts";
import type { Group } from "../state.ts";

/** The section `Sentinel`, without its title. */
export function infoLines(context: Context): string[] {
  const { groups, tiltSinceMs, scripts, crashes } = context.state;
  const tiltSeconds = context.isTilted ? Math.floor((context.nowMs - tiltSinceMs) / 1000) : -1;
  return [
    `sentinel_masters:${groups.size}`,
    `sentinel_tilt:${Number(context.isTilted)}`,
    `sentinel_tilt_since_seconds:${tiltSeconds}`,
    `sentinel_running_scripts:${scripts.filter((job) => job.isRunning).length}`,
    `sentinel_scripts_queue_length:${scripts.length}`,
    `sentinel_simulate_failure_flags:${Number(crashes.afterElection) + 2 * Number(crashes.afterPromotion)}`,
    ...[...groups.values()].map((group, index) => {
      const { name, primary, replicas, peers } = group;
      const address = `${context.hostOf(primary.address)}:${primary.address.port}`;
      return (
        `master${index}:name=${name},status=${statusOf(group)},address=${address},slaves=${replicas.length},` +
        `sentinels=${peers.length + 1}`
      );
    }),
  ];
}

export function statusOf({ agreedDownSinceMs, primary }: Group): string {
  return agreedDownSinceMs ? "odown" : primary.downSinceMs ? "sdown" : "ok";
}

export function roleReply({ state }: Context): ReplyValue {
  return array([bulk("sentinel"), bulks([...state.groups.keys()])]);
}
