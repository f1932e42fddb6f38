/**
 * Moves a key for `atoll cluster import` through the tool's own connections. MIGRATE would hand the cluster's login to
 * the source, which sends it and the data without the tool's TLS.
 */

import { messageOf } from "../../../base/attempt.ts";
import { importAttemptsMax } from "../../../base/limits.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import type { Reply } from "../../../resp/reply.ts";

export interface Relay {
  readonly source: ManagedNode;
  readonly target: ManagedNode;
  /** The source keeps the key. */
  readonly copies: boolean;
  readonly replaces: boolean;
  readonly timeoutMs: number;
}

/**
 * The source deletes the key only after the target has confirmed it, and only if nobody has changed it meanwhile.
 * Otherwise the key is sent again. Throws with the reason if that fails.
 */
export async function relayKey(relay: Relay, key: string): Promise<void> {
  const { source, target, copies, replaces, timeoutMs } = relay;
  const call = (node: ManagedNode, ...words: string[]): Promise<Reply> =>
    callWithin(timeoutMs, node, words);
  let isSent = false;
  for (let count = 0; count < importAttemptsMax; count++) {
    const [, payload, life] = await Promise.all([
      call(source, "WATCH", key),
      call(source, "DUMP", key),
      call(source, "PTTL", key),
    ]);
    const lifeMs = Number(life.text);
    if (payload.type === "nil" || lifeMs === -2) {
      if (isSent) await call(target, "DEL", key);
      await call(source, "UNWATCH");
      return;
    }
    // RESTORE takes 0 for a key without a deadline.
    const ttl = String(lifeMs < 0 ? 0 : Math.max(1, lifeMs));
    await call(
      target,
      "RESTORE",
      key,
      ttl,
      payload.text,
      ...(replaces || isSent ? ["REPLACE"] : []),
    );
    isSent = true;
    if (copies) {
      await call(source, "UNWATCH");
      return;
    }
    // Not in one pipeline: if MULTI were refused, DEL would run without the check.
    await call(source, "MULTI");
    const [, outcome] = await Promise.all([call(source, "DEL", key), call(source, "EXEC")]);
    if (outcome.type !== "nil") return;
  }
  throw new Error(
    `The key has changed during each of ${importAttemptsMax} attempts, so the cluster has an older value. ` +
      `Stop the clients of ${source.address}, and repeat the import with --replace`,
  );
}

async function callWithin(
  timeoutMs: number,
  { address, connection }: ManagedNode,
  words: readonly string[],
): Promise<Reply> {
  if (connection === undefined) throw new Error(`The connection to ${address} is lost`);
  const reply = await connection.callWithin(timeoutMs, words).catch((error) => {
    throw new Error(`${address}: ${messageOf(error)}`);
  });
  if (reply.type === "error")
    throw new Error(`${address} replied to ${words[0]} with: ${reply.text}`);
  return reply;
}
