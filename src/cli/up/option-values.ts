/** The options of `atoll up`, and the values that mean the same with and without --join. */

import { isIP } from "node:net";
import type { parseArgs } from "node:util";
import { PORT_MAX } from "../../base/net/ip.ts";
import { durableShapeProblem } from "../../keeper/durable.ts";
import type { Shape } from "../../keeper/site.ts";
import { DIRECTORY, NODES_MAX } from "../../supervisor/directory.ts";

const REPLICAS_MAX = 10;
const NODE_TIMEOUT_MS_MAX = 600_000;

export const OPTIONS = {
  sentinel: { type: "boolean" },
  shards: { type: "string" },
  nodes: { type: "string" },
  replicas: { type: "string" },
  port: { type: "string" },
  "plain-port": { type: "string" },
  "plain-socket": { type: "string" },
  "socket-permissions": { type: "string" },
  "socket-group": { type: "string" },
  "socket-user": { type: "string" },
  "loopback-user": { type: "string" },
  "dashboard-port": { type: "string" },
  "probe-port": { type: "string" },
  "sentinel-port": { type: "string" },
  "sentinel-name": { type: "string" },
  host: { type: "string" },
  tls: { type: "boolean" },
  dir: { type: "string" },
  "node-timeout": { type: "string" },
  detach: { type: "boolean", short: "d" },
  verbose: { type: "boolean" },
  help: { type: "boolean", short: "h" },
  join: { type: "string", multiple: true },
  "secret-file": { type: "string" },
  bind: { type: "string" },
  "require-tls": { type: "boolean" },
  durable: { type: "boolean" },
  witness: { type: "boolean" },
} as const;

export type OptionValues = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>["values"];

/** The functions here throw it. Its message is for the user. */
export class BadArgument extends Error {}

export function parseShared(values: OptionValues) {
  return {
    shards: parseCount("--shards", values.shards, 1, NODES_MAX) ?? (values.durable ? 1 : undefined),
    replicas: parseCount("--replicas", values.replicas, 0, REPLICAS_MAX),
    plainPort: parseCount("--plain-port", values["plain-port"], 0, PORT_MAX),
    dashboardPort: parseCount("--dashboard-port", values["dashboard-port"], 0, PORT_MAX),
    directory: values.dir ?? DIRECTORY,
    nodeTimeoutMs:
      parseCount("--node-timeout", values["node-timeout"], 1, NODE_TIMEOUT_MS_MAX) ?? 5000,
    detach: values.detach ?? false,
  };
}

export function checkDurable({ durable, witness = false }: OptionValues, shape: Shape): void {
  const problem = durable ? durableShapeProblem(shape, witness) : undefined;
  if (problem !== undefined) throw new BadArgument(problem);
}

export function parseCount(
  name: string,
  text: string | undefined,
  min: number,
  max: number,
): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (!/^\d+$/.test(text) || value < min || value > max) {
    throw new BadArgument(`${name} must be a whole number from ${min} to ${max}, not "${text}"`);
  }
  return value;
}

export function parseAddress(name: string, host: string): string {
  if (isIP(host) === 0) throw new BadArgument(`${name} must be an IP address, not "${host}"`);
  if (host === "0.0.0.0" || host === "::") {
    throw new BadArgument(
      `${name} must be an address that nodes and clients can connect to, not ${host}`,
    );
  }
  return host;
}
