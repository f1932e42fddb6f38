/**
 * The directory of an `atoll up` cluster. `atoll-up.json` describes the cluster. Each node has a directory with its
 * port as the name, which contains `redis.conf`, `nodes.conf`, `atoll.log` and `atoll.pid`.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes.ts";
import { isLoopback } from "../../base/ip.ts";
import { cleanText } from "../../base/saved-text.ts";
import { quote, splitArguments } from "../../config/quoting.ts";
import { runNow } from "../../io/files/disk-steps.ts";
import { replaceContent } from "../../io/files/replace-file.ts";
import type { NodePlace } from "./node.ts";
import { layoutProblem, type UpOptions } from "./options.ts";
import { clientOptions, tlsDirectives, writeCertificates } from "./tls.ts";

export interface Layout {
  readonly nodes: number;
  readonly replicas: number;
  readonly port: number;
  readonly host: string;
  readonly tls?: true;
  /** False from the time the first file is written until all nodes have joined the cluster. */
  readonly formed: boolean;
  /** The absolute path at which the files were written. The `dir` of each node's configuration is inside it. */
  readonly home?: string | undefined;
}

export type LayoutResult =
  | {
      readonly ok: true;
      /** An absolute path. */
      readonly directory: string;
      readonly layout: Layout;
      /** The files are from an earlier start that failed before the cluster was created. */
      readonly isUnfinished: boolean;
    }
  | { readonly ok: false; readonly reason: string };

const RECORD = "atoll-up.json";
const CONFIG = "redis.conf";

/**
 * Returns what to start: the existing cluster of the directory, or a new one. Options that were given must match an
 * existing cluster; the others are taken from it. Writes nothing except a test file.
 */
export function readLayout(options: UpOptions): LayoutResult {
  const directory = resolve(options.directory);
  const unwritable = probeDisk(directory);
  if (unwritable !== undefined) return { ok: false, reason: unwritable };

  const { nodes, replicas, port, host } = options;
  const asked: Layout = {
    nodes,
    replicas,
    port,
    host,
    formed: false,
    ...(options.tls && { tls: true }),
  };
  const path = join(directory, RECORD);
  if (!existsSync(path)) {
    const names = [...portsOf(asked), ...(options.tls ? ["tls"] : [])];
    const existing = names.find((each) => existsSync(join(directory, String(each))));
    if (existing === undefined) return { ok: true, directory, layout: asked, isUnfinished: false };
    return {
      ok: false,
      reason: `${join(directory, String(existing))} exists, but ${path} does not: this is not a directory of atoll up`,
    };
  }
  const found = parseRecord(readFileSync(path, "utf8"));
  if (found === undefined) return { ok: false, reason: `${path} is damaged` };
  if (!found.formed) return { ok: true, directory, layout: asked, isUnfinished: true };

  if (options.tls && !found.tls) {
    return {
      ok: false,
      reason: `${directory} contains a cluster that was created without --tls; choose another --dir`,
    };
  }
  const differing = [...options.given].filter((name) => found[name] !== asked[name]);
  if (differing.length > 0) {
    const was = differing.map((name) => `--${name} ${found[name]}`).join(" ");
    const wanted = differing.map((name) => `--${name} ${asked[name]}`).join(" ");
    return {
      ok: false,
      reason: `${directory} contains a cluster that was created with ${was}, not ${wanted}; omit these options or choose another --dir`,
    };
  }
  const missing = portsOf(found).find((each) => !existsSync(join(directory, String(each))));
  if (missing !== undefined) {
    return {
      ok: false,
      reason: `${directory} contains a cluster, but the directory of its node ${missing} is missing`,
    };
  }
  return { ok: true, directory, layout: found, isUnfinished: false };
}

/** Returns the ports of the nodes, in order. */
function portsOf(layout: Pick<Layout, "port" | "nodes">): number[] {
  return Array.from({ length: layout.nodes }, (_, index) => layout.port + index);
}

export function placesOf(directory: string, layout: Layout): NodePlace[] {
  const tls = layout.tls && clientOptions(directory);
  return portsOf(layout).map((port) => ({
    tls,
    host: layout.host,
    port,
    directory: nodeDirectory(directory, port),
  }));
}

/** Returns the cluster of a directory, or undefined when there is none. Writes nothing. */
export function findLayout(directory: string): Layout | undefined {
  return attempt(() => parseRecord(readFileSync(join(directory, RECORD), "utf8")));
}

/** Returns the directory of the node at this port. */
function nodeDirectory(directory: string, port: number): string {
  return join(directory, String(port));
}

/** Writes `atoll-up.json` and the nodes' configuration files. Throws the file system's errors. */
export function writeLayout(directory: string, layout: Layout, nodeTimeoutMs: number): void {
  saveRecord(directory, layout);
  if (layout.tls) writeCertificates(directory, layout.host);
  for (const place of placesOf(directory, layout)) {
    mkdirSync(place.directory, { recursive: true });
    writeFileSync(join(place.directory, CONFIG), configText(place, nodeTimeoutMs), "latin1");
  }
}

/**
 * Corrects `dir` in the nodes' configuration after the directory was moved or copied. It still has the old path, and
 * the files there must not be changed. Lines that the user has changed are kept.
 */
export function updateDirectories(directory: string, layout: Layout): void {
  const { home } = layout;
  if (home === directory) return;
  for (const place of placesOf(directory, layout)) {
    const path = join(place.directory, CONFIG);
    const lines = cleanText(readFileSync(path, "latin1")).split("\n");
    const old = home === undefined ? undefined : toByteText(nodeDirectory(home, place.port));
    const isDirectory = (line: string, value?: string): boolean => {
      const [name, found] = splitArguments(line) ?? [];
      return name?.toLowerCase() === "dir" && (value === undefined || found === value);
    };
    const updated = lines.map((line) =>
      old !== undefined && isDirectory(line, old) ? directoryLine(place) : line,
    );
    if (!updated.some((line) => isDirectory(line))) updated.unshift(directoryLine(place));
    writeAtomically(path, updated.join("\n"));
  }
  saveRecord(directory, layout);
}

function directoryLine(place: NodePlace): string {
  return `dir ${quote(toByteText(place.directory))}`;
}

export function saveRecord(directory: string, layout: Layout): void {
  const record = JSON.stringify({ ...layout, home: directory }, null, 2);
  writeAtomically(join(directory, RECORD), toByteText(`${record}\n`));
}

/** Writes a file completely or not at all, so that it is readable after a crash. */
function writeAtomically(path: string, text: string): void {
  runNow(replaceContent(toByteText(path), Buffer.from(text, "latin1"), ".tmp"));
}

/** Deletes the nodes' files of a cluster that was never completed and therefore has no data. */
export function clearUnfinished(directory: string): void {
  const path = join(directory, RECORD);
  const found = parseRecord(readFileSync(path, "utf8"));
  if (found === undefined || found.formed) return;
  for (const port of portsOf(found)) {
    rmSync(nodeDirectory(directory, port), { recursive: true, force: true });
  }
  rmSync(path, { force: true });
}

function configText(place: NodePlace, nodeTimeoutMs: number): string {
  const { host, port } = place;
  const lines = [
    "# Created by atoll up. You can edit this file: it is read at every start. To start only this node:",
    "# atoll server <this file>",
    ...(place.tls === undefined ? [`port ${port}`] : tlsDirectives(port)),
    `bind ${host}`,
    // Nodes learn each other's address from their connections, which on this network would all come from 127.0.0.1.
    ...(host.startsWith("127.") && host !== "127.0.0.1" ? [`bind-source-addr ${host}`] : []),
    // Protected mode would refuse clients that do not use the loopback interface.
    ...(isLoopback(host) ? [] : ["protected-mode no"]),
    directoryLine(place),
    // `atoll up`, `status` and `down` find the process by this file, even if it was started by hand.
    "pidfile atoll.pid",
    "cluster-enabled yes",
    "cluster-config-file nodes.conf",
    `cluster-node-timeout ${nodeTimeoutMs}`,
    "# Synchronize new replicas at once: until then they cannot take over.",
    "repl-diskless-sync-delay 0",
  ];
  return `${lines.join("\n")}\n`;
}

function parseRecord(text: string): Layout | undefined {
  const value: unknown = attempt(() => JSON.parse(text));
  if (typeof value !== "object" || value === null) return undefined;
  const { nodes, replicas, port, host, formed, home, tls } = value as Record<string, unknown>;
  if (!isCount(nodes) || !isCount(replicas) || !isCount(port)) return undefined;
  if (typeof host !== "string" || typeof formed !== "boolean") return undefined;
  if (layoutProblem({ nodes, replicas, port }) !== undefined) return undefined;
  return {
    nodes,
    replicas,
    port,
    host,
    formed,
    home: typeof home === "string" ? home : undefined,
    ...(tls === true && { tls }),
  };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Creates the directory and writes a test file. Returns the reason when that fails. */
function probeDisk(directory: string): string | undefined {
  const probe = join(directory, `.atoll-probe-${process.pid}`);
  try {
    mkdirSync(directory, { recursive: true });
    writeFileSync(probe, Buffer.alloc(4096), { flush: true });
    rmSync(probe);
    return undefined;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return `cannot write to ${directory}: ${WRITE_ERRORS[code ?? ""] ?? message}`;
  }
}

const WRITE_ERRORS: Record<string, string> = {
  EACCES: "permission denied",
  EDQUOT: "the disk quota is exceeded",
  EEXIST: "a file with this name exists",
  ENOSPC: "no space left on the device",
  ENOTDIR: "a part of the path is not a directory",
  EPERM: "operation not permitted",
  EROFS: "the file system is read-only",
};
