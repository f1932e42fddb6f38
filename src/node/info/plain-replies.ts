/**
 * The replies to INFO, ROLE and CONFIG GET for plain (cluster-unaware) clients, which make the node look like a
 * standalone primary. They give the number of replicas, but no addresses: libraries such as Lettuce and Predis would
 * connect to those regular ports, and get MOVED.
 */
import { array, bulk, emptyArray, integer, type ReplyValue } from "../../base/redis/reply.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { Client } from "../clients/client.ts";
import type { Node } from "../node.ts";
import { type Section, sections } from "./sections.ts";

export function plainSections({ link }: Client): Section[] {
  const port = /:([1-9]\d*)$/.exec(link.localAddress)?.[1];
  const changes: Readonly<Record<string, (text: string, node: Node) => string>> = {
    server: (text) =>
      text
        .replace("redis_mode:cluster", "redis_mode:standalone")
        .replace(/^tcp_port:\d+/m, (line) => (port === undefined ? line : `tcp_port:${port}`)),
    clients: (text) => text.replace(/^cluster_connections:\d+/m, "cluster_connections:0"),
    replication: (text, { cluster }) =>
      `role:master\r\nconnected_slaves:${cluster?.plainReplicaCount.value ?? 0}\r\n` +
      text.slice(text.indexOf("master_failover_state:")),
    // The second field lets the cluster tools explain why they cannot use this port.
    cluster: () => "cluster_enabled:0\r\nplain_client:1\r\n",
  };
  return sections.map((section) => {
    const change = changes[section.name];
    if (change === undefined) return section;
    return { ...section, text: (node, nowMs) => change(section.text(node, nowMs), node) };
  });
}

export function plainRole({ journal, replication }: Node): ReplyValue {
  journal.take();
  return array([bulk("master"), integer(replication.core.role().offset), emptyArray]);
}

/** Returns the names and values that CONFIG GET shows for these patterns. */
export function plainDirectives(
  configuration: Configuration,
  patterns: readonly string[],
): (readonly [string, string])[] {
  const shown = new Map([
    ["cluster-enabled", "no"],
    ["databases", configuration.text("cluster-databases")],
  ]);
  return configuration
    .matching(patterns)
    .map(([name, value]) => [name, shown.get(name.toLowerCase()) ?? value]);
}
