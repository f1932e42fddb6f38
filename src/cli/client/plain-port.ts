import type { ServerConnection } from "./connection.ts";

/** For a server whose INFO denies the cluster mode. Through a plain port, only the configuration shows the truth. */
export async function isPlainPort(connection: ServerConnection | undefined): Promise<boolean> {
  const reply = await connection?.call("CONFIG", "GET", "cluster-enabled").catch(() => undefined);
  return reply?.items[1]?.text === "yes";
}
