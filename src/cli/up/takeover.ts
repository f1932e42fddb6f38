/**
 * Helpers that promote a replica in place of a dead primary. `atoll up` uses them for both clusters and Sentinel
 * setups.
 */

import { RespClient } from "../../remote/resp-client.ts";
import { infoNumber } from "../../resp/info-fields.ts";
import type { NodePlace } from "../../supervisor/node.ts";

type Target = Pick<NodePlace, "host" | "port" | "tls">;

export const TAKEOVER_POLL_MS = 200;
/** In node timeouts. An election, if there is one, is complete long before that. */
export const TAKEOVER_TIMEOUTS_MAX = 10;

export function connectTo(
  target: Target,
  password: string | undefined,
): Promise<RespClient | undefined> {
  return RespClient.connect({ ...target, password }).catch(() => undefined);
}

/** Returns "" for a node that does not answer. */
export async function replicationInfo(
  target: Target,
  password: string | undefined,
): Promise<string> {
  const client = await connectTo(target, password);
  const info = await client?.text("INFO", "replication").catch(() => "");
  client?.close();
  return info ?? "";
}

/** Sends `command` to the replica with the greatest replication offset. */
export async function promoteFreshest(
  replicas: readonly Target[],
  password: string | undefined,
  command: readonly string[],
): Promise<void> {
  let best: Target | undefined;
  let most = 0;
  for (const replica of replicas) {
    const offset = infoNumber(await replicationInfo(replica, password), "slave_repl_offset") ?? 0;
    if (offset > most) {
      best = replica;
      most = offset;
    }
  }
  const client = best && (await connectTo(best, password));
  // The command may fail, or the node may already be a primary. The caller's next poll shows the result.
  await client?.call(...command).catch(() => undefined);
  client?.close();
}
