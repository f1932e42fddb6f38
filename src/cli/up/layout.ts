/**
 * The directory of an `atoll up` cluster. `atoll-up.json` describes the cluster. Each node has a directory with its
 * port as the name, which contains `redis.conf` or `sentinel.conf`, its data, `atoll.log` and `atoll.pid`.
 */

import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { splitArguments } from "../../config/quoting.ts";
import { newSecretText } from "../../secret/secret.ts";
import {
  directoryLine,
  readEditedConfig,
  writeAtomically,
  writeConfig,
} from "../../supervisor/config-file.ts";
import { probeDisk, RECORD } from "../../supervisor/directory.ts";
import { configName, type NodePlace } from "../../supervisor/node.ts";
import { addedPortsProblem } from "../../supervisor/port-ranges.ts";
import { BUS_SECRET_FILE, configText, needsBusSecret, writePlainPort } from "./config-file.ts";
import { layoutProblem, type UpOptions } from "./options.ts";
import { primariesOf, type Shape } from "./shape.ts";
import { clientOptions, writeCertificates } from "./tls.ts";

export interface Layout extends Shape {
  readonly host: string;
  readonly tls?: true;
  /** The first node and `replicas` more are servers, and the others sentinels. */
  readonly sentinel?: true;
  /** False from the time the first file is written until all nodes have joined the cluster. */
  readonly formed: boolean;
  /** The absolute path at which the files were written. The `dir` of each node's configuration is inside it. */
  readonly home?: string | undefined;
  /** The same without symbolic links, as a node writes it when it rewrites its configuration. */
  readonly realHome?: string | undefined;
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

export function nounOf({ sentinel }: Pick<Layout, "sentinel">): string {
  return sentinel ? "Sentinel setup" : "cluster";
}

/**
 * Returns what to start: the existing cluster of the directory, or a new one. Options that were given must match an
 * existing cluster; the others are taken from it. Only --plain-port and --dashboard-port may change it. Writes
 * nothing except a test file.
 */
export function readLayout(options: UpOptions): LayoutResult {
  const found = matchDirectory(options);
  if (!found.ok) return found;
  const { plainPort, dashboardPort } = options;
  const layout = {
    ...found.layout,
    ...(plainPort !== undefined && { plainPort: plainPort || undefined }),
    ...(dashboardPort !== undefined && { dashboardPort }),
  };
  const reason = addedPortsProblem(layout);
  return reason === undefined ? { ...found, layout } : { ok: false, reason };
}

function matchDirectory(options: UpOptions): LayoutResult {
  const directory = resolve(options.directory);
  const unwritable = probeDisk(directory);
  if (unwritable !== undefined) return { ok: false, reason: unwritable };

  const { nodes, replicas, shards, port, host } = options;
  const asked: Layout = {
    nodes,
    replicas,
    shards,
    port,
    host,
    formed: false,
    ...(options.tls && { tls: true }),
    ...(options.durable && { durable: true }),
    ...(options.sentinel && { sentinel: true }),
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

  const contains = `${directory} contains a ${nounOf(found)}`;
  if (found.sentinel !== asked.sentinel) {
    const remedy = found.sentinel ? "add --sentinel" : "omit --sentinel";
    return {
      ok: false,
      reason: `${contains}, not a ${nounOf(asked)}; ${remedy} or choose another --dir`,
    };
  }
  const added = (["tls", "durable"] as const).find((name) => options[name] && !found[name]);
  if (added !== undefined) {
    return {
      ok: false,
      reason: `${contains} that was created without --${added}; choose another --dir`,
    };
  }
  const created = { ...found, shards: primariesOf(found) };
  const differing = [...options.given].filter((name) => created[name] !== asked[name]);
  if (differing.length > 0) {
    const was = differing.map((name) => `--${name} ${created[name]}`).join(" ");
    const wanted = differing.map((name) => `--${name} ${asked[name]}`).join(" ");
    return {
      ok: false,
      reason: `${contains} that was created with ${was}, not ${wanted}; omit these options or choose another --dir`,
    };
  }
  const missing = portsOf(found).find((each) => !existsSync(join(directory, String(each))));
  if (missing !== undefined) {
    return {
      ok: false,
      reason: `${contains}, but the directory of its node ${missing} is missing`,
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
  return portsOf(layout).map((port, index) => ({
    ...(layout.sentinel && { kind: index > layout.replicas ? "sentinel" : "server" }),
    tls,
    host: layout.host,
    port,
    ...(layout.plainPort && { plainPort: layout.plainPort + index }),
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
  const places = placesOf(directory, layout);
  if (places.some(needsBusSecret))
    writeFileSync(join(directory, BUS_SECRET_FILE), newSecretText(), { mode: 0o600, flush: true });
  for (const place of places) {
    mkdirSync(place.directory, { recursive: true });
    const text = configText(place, layout, nodeTimeoutMs);
    // CONFIG REWRITE stores passwords there.
    writeFileSync(join(place.directory, configName(place)), text, {
      encoding: "latin1",
      mode: 0o600,
    });
  }
}

/**
 * Corrects `dir` in the nodes' configuration after the directory was moved or copied. It still has the old path, and
 * the files there must not be changed. Lines that the user has changed are kept.
 */
export function updateDirectories(directory: string, layout: Layout): void {
  const { home, realHome } = layout;
  if (home === directory && (realHome === undefined || realHome === realpathSync(directory)))
    return;
  for (const place of placesOf(directory, layout)) {
    const lines = readEditedConfig(place);
    const old = [home ?? [], realHome ?? []]
      .flat()
      .map((each) => toByteText(nodeDirectory(each, place.port)));
    const isDirectory = (line: string, value?: string): boolean => {
      const [name, found] = splitArguments(line) ?? [];
      return name?.toLowerCase() === "dir" && (value === undefined || found === value);
    };
    const updated = lines.map((line) =>
      old.some((each) => isDirectory(line, each)) ? directoryLine(place) : line,
    );
    if (!updated.some((line) => isDirectory(line))) updated.unshift(directoryLine(place));
    writeConfig(place, updated);
  }
  saveRecord(directory, layout);
}

/** Writes the plain ports of an existing cluster. The record is last, so that an interrupted change can be repeated. */
export function updatePlainPorts(directory: string, layout: Layout): void {
  for (const place of placesOf(directory, layout)) writePlainPort(place);
  saveRecord(directory, layout);
}

export function saveRecord(directory: string, layout: Layout): void {
  const realHome = layout.sentinel && realpathSync(directory);
  const record = JSON.stringify({ ...layout, home: directory, realHome }, null, 2);
  writeAtomically(join(directory, RECORD), toByteText(`${record}\n`));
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

function parseRecord(text: string): Layout | undefined {
  const value: unknown = attempt(() => JSON.parse(text));
  if (typeof value !== "object" || value === null) return undefined;
  const record = value as Record<string, unknown>;
  const { nodes, replicas, shards, port, plainPort, host, formed, home, realHome, tls } = record;
  if (!isCount(nodes) || !isCount(replicas) || !isCount(port)) return undefined;
  if (typeof host !== "string" || typeof formed !== "boolean") return undefined;
  if (shards !== undefined && !isCount(shards)) return undefined;
  if (plainPort !== undefined && !isCount(plainPort)) return undefined;
  const { dashboardPort } = record;
  if (dashboardPort !== undefined && !isCount(dashboardPort)) return undefined;
  const kind = record["sentinel"] === true ? ({ sentinel: true } as const) : {};
  const shape = { nodes, replicas, shards, port, plainPort, dashboardPort, ...kind };
  if ((layoutProblem(shape) ?? addedPortsProblem(shape)) !== undefined) return undefined;
  return {
    ...shape,
    host,
    formed,
    home: typeof home === "string" ? home : undefined,
    ...(typeof realHome === "string" && { realHome }),
    ...(tls === true && { tls }),
    ...(record["durable"] === true && { durable: true }),
  };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
