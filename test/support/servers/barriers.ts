/** Waits until a server has had the chance to act, so that a test can show what it has not done. */

import type { Caller } from "../clients/resp-client.ts";
import type { ClusterMember } from "../cluster/cluster.ts";
import { until } from "./server.ts";
import { turnsWith } from "./turns.ts";

const timeoutMs = 20_000;

/**
 * Returns when the server of `witness` has read what other connections have sent so far, and its replies have arrived.
 * Both sides read their connections in any order, so that takes three round trips: the first may overtake the input,
 * and the reply to the second may overtake the other replies.
 */
export async function settle(witness: Caller): Promise<void> {
  for (let trip = 0; trip < 3; trip++) await witness.call("PING");
}

/** Waits until so many clients are blocked. */
export function untilBlocked(witness: Caller, count: number): Promise<void> {
  const line = `\nblocked_clients:${count}\r`;
  const isReached = async () => String(await witness.call("INFO", "clients")).includes(line);
  return until(isReached, timeoutMs, () => `${count} blocked clients`);
}

/** Waits until a node has received `count` more PONGs, with their gossip. Its cron has sent a PING for each. */
export async function untilPongs(member: ClusterMember, count: number): Promise<void> {
  const pongs = async (): Promise<number> =>
    Number((await member.fields("cluster")).get("cluster_stats_messages_pong_received") ?? 0);
  const wanted = (await pongs()) + count;
  await until(
    async () => (await pongs()) >= wanted,
    timeoutMs,
    () => `${count} PONGs at ${member.port}`,
  );
}

/** Waits until Atoll's cron has run `count` times. Needs `enable-debug-command`. */
export async function untilCronRuns(client: Caller, count: number): Promise<void> {
  await client.call("DEBUG", "TURN-LENGTH", "START");
  // Each run calls this function of the engine, and nothing else does.
  await until(
    async () => (await turnsWith(client, "resizeTables")) >= count,
    timeoutMs,
    () => `${count} runs of the cron`,
  );
  await client.call("DEBUG", "TURN-LENGTH", "STOP");
}
