/** Generates the configuration files for the nodes of `atoll up`. The strings hold one character per byte. */

import { join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { fromByteText, toByteText } from "../../base/bytes/bytes.ts";
import { plainDatabases } from "../../base/limits.ts";
import { isLoopback } from "../../base/net/ip.ts";
import { parseCommandLine } from "../../config/command-line.ts";
import { splitArguments } from "../../config/quoting.ts";
import { diskAppendFiles } from "../../io/files/append-files.ts";
import { voidMarkerPath } from "../../persistence/manifest.ts";
import { directoryLine, readEditedConfig, writeConfig } from "../../supervisor/config-file.ts";
import type { NodePlace } from "../../supervisor/node.ts";
import { SENTINEL_SETUP } from "./options.ts";
import type { Shape } from "./shape.ts";
import { tlsDirectives } from "./tls.ts";

/** After a failed attempt, sentinels wait twice as long for the next. Their default would make that six minutes. */
const FAILOVER_TIMEOUT_MS = 30_000;

const APPEND_ONLY = "appendonly yes";

export const BUS_SECRET_FILE = "bus.key";

/** Returns true for a cluster node whose bus other machines could otherwise join. */
export function needsBusSecret({ host, kind, tls }: NodePlace): boolean {
  return kind === undefined && tls === undefined && !isLoopback(host);
}

export function configText(place: NodePlace, shape: Shape, nodeTimeoutMs: number): string {
  const { host, port, kind } = place;
  const lines = [
    "# Created by atoll up. You can edit this file: it is read at every start. To start only this node:",
    `# atoll ${kind ?? "server"} <this file>`,
    ...(place.tls === undefined ? [`port ${port}`] : tlsDirectives(port, kind === undefined)),
    ...plainPortLines(place),
    ...(place.plainPort === undefined ? [] : [`cluster-databases ${plainDatabases}`]),
    `bind ${host}`,
    // Nodes learn each other's address from their connections, which on this network would all come from 127.0.0.1.
    ...(host.startsWith("127.") && host !== "127.0.0.1" ? [`bind-source-addr ${host}`] : []),
    ...(needsBusSecret(place)
      ? [
          "# No password protects the cluster bus. Nodes that you add need this secret, too.",
          `cluster-bus-secret-file ../${BUS_SECRET_FILE}`,
        ]
      : []),
    directoryLine(place),
    // `atoll up`, `status` and `down` find the process by this file, even if it was started by hand.
    "pidfile atoll.pid",
    ...(kind === undefined ? clusterLines(shape, nodeTimeoutMs) : []),
    ...(kind === "sentinel"
      ? sentinelLines(host, shape.port, nodeTimeoutMs)
      : [
          APPEND_ONLY,
          "double-format shortest",
          "# Synchronize new replicas at once: until then they cannot take over.",
          "repl-diskless-sync-delay 0",
        ]),
  ];
  return `${lines.join("\n")}\n`;
}

export function plainDirective({ tls }: NodePlace): string {
  return tls === undefined ? "cluster-plain-port" : "cluster-plain-tls-port";
}

function plainPortLines(place: NodePlace): string[] {
  return place.plainPort === undefined ? [] : [`${plainDirective(place)} ${place.plainPort}`];
}

/** Adds, changes or removes the plain port in a node's file. All other lines are kept. */
export function writePlainPort(place: NodePlace): void {
  const others = readEditedConfig(place).filter(
    (line) => splitArguments(line)?.[0]?.toLowerCase() !== plainDirective(place),
  );
  writeConfig(place, [...others, ...plainPortLines(place)]);
}

/**
 * Updates `appendonly` in a server's file before its start. A start prefers even an outdated append-only file to the
 * RDB file, so that setting is never turned on where such a file may exist:
 *
 * - `--appendonly no` is stored, and the file is marked as void, because it becomes outdated during this run.
 * - A configuration from before 0.6.0 gets `appendonly yes` if the node has only an RDB file, from which it then
 *   continues. The line comes first, so that included files override it.
 */
export function updateAppendOnly(place: NodePlace, serverArguments: readonly string[]): void {
  if (place.kind === "sentinel") return;
  // A node with an unreadable file says so when it starts.
  const lines = attempt(() => readEditedConfig(place));
  if (lines === undefined) return;
  const given = parseCommandLine(serverArguments).options.split("\n");
  const choice = given.findLast((line) => /^appendonly\b/i.test(line));
  if (splitArguments(choice ?? "")?.[1]?.toLowerCase() === "no") {
    const updated = lines.map((line) => (line === APPEND_ONLY ? "appendonly no" : line));
    // A durable node refuses to start with that option, so its file stays current.
    if (!lines.includes(APPEND_ONLY) || lines.includes("cluster-durable yes")) return;
    markVoid(place, [...lines, ...given]);
    writeConfig(place, updated);
    return;
  }
  if ([...lines, ...given].some((line) => /^\s*append(?:only|dirname|filename)\b/i.test(line)))
    return;
  const logs = new Bun.Glob("**/*.{aof,manifest}").scanSync(place.directory);
  // A full disk must not keep the node from starting as before.
  if (logs.next().done) attempt(() => writeConfig(place, [APPEND_ONLY, ...lines]));
}

/** The marker must be on disk before the file becomes outdated, as when the server itself writes it. */
function markVoid(place: NodePlace, lines: readonly string[]): void {
  const setting = lines
    .map(splitArguments)
    .findLast((words) => /^appenddirname$/i.test(words?.[0] ?? ""));
  const folder = join(toByteText(place.directory), setting?.[1] ?? "appendonlydir");
  if (!diskAppendFiles.exists(folder)) return;
  const marker = voidMarkerPath(folder);
  const failure = diskAppendFiles.replaceNow(marker, "");
  if (failure !== undefined) throw new Error(`Cannot write ${fromByteText(marker)}: ${failure}`);
}

function clusterLines({ shards, durable }: Shape, nodeTimeoutMs: number): string[] {
  return [
    "cluster-enabled yes",
    "cluster-config-file nodes.conf",
    `cluster-node-timeout ${nodeTimeoutMs}`,
    ...(shards === 1 ? ["cluster-replicas-vote yes"] : []),
    ...(durable ? ["cluster-durable yes"] : []),
  ];
}

function sentinelLines(host: string, primaryPort: number, downAfterMs: number): string[] {
  const { name, quorum } = SENTINEL_SETUP;
  return [
    `sentinel announce-ip ${host}`,
    `sentinel monitor ${name} ${host} ${primaryPort} ${quorum}`,
    `sentinel down-after-milliseconds ${name} ${downAfterMs}`,
    `sentinel failover-timeout ${name} ${FAILOVER_TIMEOUT_MS}`,
  ];
}
