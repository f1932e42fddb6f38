/** Clients with CLIENT TRACKING, and the keys that were invalidated for them. Null stands for all keys. */

import { until } from "../servers/server.ts";
import { type Argument, type Reply, RespClient } from "./resp-client.ts";

export async function trackingClient(port: number, ...options: Argument[]): Promise<RespClient> {
  const client = await RespClient.connect({ port });
  await client.must("HELLO", 3);
  await client.must("CLIENT", "TRACKING", "on", ...options);
  return client;
}

function received(client: RespClient): Reply[] {
  return client.pushes.flatMap(({ items }) => items[1] ?? null);
}

/** Returns all keys that the server has invalidated so far. */
export async function invalidated(client: RespClient): Promise<Reply[]> {
  await client.must("PING");
  return received(client);
}

/** Waits for these keys, without sending anything. */
export function untilInvalidated(client: RespClient, ...keys: (string | null)[]): Promise<void> {
  const what = (): string => `${JSON.stringify(keys)} in ${JSON.stringify(received(client))}`;
  return until(() => keys.every((key) => received(client).includes(key)), 20_000, what);
}
