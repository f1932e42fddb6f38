/**
 * Determines the name under which the backups of a server, cluster or site are stored in the backup folder or bucket.
 */
import { hostname } from "node:os";
import type { Address } from "../base/net/address.ts";
import { isLoopback } from "../base/net/ip.ts";
import { readText } from "../io/files/disk.ts";
import { type Shard, settingOf } from "./shards.ts";
import type { BackupTool } from "./tool.ts";

export interface SourceName {
  readonly name: string;
  /** Set if a server of another network may have the same name: a digest of this machine's ID. */
  readonly origin?: string | undefined;
}

export async function nameOf(
  tool: BackupTool,
  { host, port }: Address,
  [shard]: readonly Shard[],
): Promise<SourceName> {
  const siteId = shard && (await settingOf(tool, shard.node, "cluster-bus-site"));
  if (siteId) return { name: siteName(siteId) };
  const id = readText("/etc/machine-id");
  const digest = id.ok && id.value ? Bun.SHA256.hash(id.value, "hex") : undefined;
  if (!isLoopback(host) && host !== "localhost")
    return { name: validName(`${host.toLowerCase()}-${port}`), origin: digest?.slice(0, 16) };
  // Many machines have the same host name.
  const machine = digest === undefined ? hostname() : `${hostname()}-${digest.slice(0, 6)}`;
  return { name: validName(`${machine.toLowerCase()}-${port}`) };
}

export function siteName(siteId: string): string {
  return validName(`site-${siteId}`);
}

/** Returns the name for a source whose usual one another machine has taken. */
export function secondName({ name, origin }: SourceName): string {
  return validName(`${name}-${origin?.slice(0, 6)}`);
}

export function salvagedName(name: string): string {
  return validName(`${name}-salvaged`);
}

function validName(text: string): string {
  return text.slice(-100).replace(/^\W|[^\w.-]/g, "_");
}
