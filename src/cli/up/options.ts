/** Parses the arguments of `atoll up`. */
import { PORT_MAX } from "../../base/net/ip.ts";
import { BadArgument } from "../../base/tools/option-rows.ts";
import { siteOptions } from "../../box/option-table.ts";
import { type BoxOptions, DEFAULT_PORT } from "../../box/options.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import { durableReplicasMin } from "../../keeper/limits.ts";
import { NODES_MAX } from "../../supervisor/directory.ts";
import { PRIMARIES_MIN } from "../cluster/members/formation.ts";
import { type BadArguments, parseArguments } from "../shared/option-table.ts";
import { boxOptionsOf } from "./box-options.ts";
import {
  checkDurable,
  type OptionValues,
  parseAddress,
  parsePort,
  parseShared,
  upTable,
} from "./option-values.ts";
import { clusterProblem, primariesOf, type Shape, sizeForShards } from "./shape.ts";

export interface UpOptions extends Shape {
  readonly host: string;
  readonly tls: boolean;
  /** A primary, its replicas and sentinels instead of a cluster. */
  readonly sentinel?: true;
  readonly directory: string;
  readonly nodeTimeoutMs: number;
  /** Exit when the cluster is running, and leave the nodes running. */
  readonly detach: boolean;
  /** Print each step, with the IDs of the nodes. */
  readonly verbose?: true;
  /** Appended to the command line of every server. */
  readonly serverArguments: readonly string[];
  /** The layout options that were given. All others have their defaults. */
  readonly given: ReadonlySet<LayoutOption>;
}

/** Options that must match an existing directory. */
const LAYOUT_OPTIONS = ["shards", "nodes", "replicas", "port", "host"] as const;
export type LayoutOption = (typeof LAYOUT_OPTIONS)[number];

export type UpArguments =
  | { readonly kind: "options"; readonly options: UpOptions }
  | { readonly kind: "box"; readonly options: BoxOptions }
  | { readonly kind: "help" }
  | BadArguments;

/**
 * With --sentinel: a primary, its replicas, and then the sentinels. Steps of 100 from 7000 are for further clusters.
 */
export const SENTINEL_SETUP = {
  nodes: 6,
  replicas: 2,
  sentinels: 3,
  quorum: 2,
  port: 7050,
  name: "mymaster",
} as const;

/** Returns the value of the last --requirepass in the servers' arguments, or undefined. */
export function passwordOf(serverArguments: readonly string[]): string | undefined {
  return lastValue(serverArguments, "--requirepass");
}

/** Returns true if the servers' arguments turn protected mode off. */
export function asksForOpenAccess(serverArguments: readonly string[]): boolean {
  return lastValue(serverArguments, "--protected-mode")?.toLowerCase() === "no";
}

function lastValue(serverArguments: readonly string[], option: string): string | undefined {
  const at = serverArguments.lastIndexOf(option);
  return at < 0 ? undefined : serverArguments[at + 1];
}

/** Adds `masterauth` when there is a password and `masterauth` is not given, because replicas need it too. */
export function withPrimaryPassword(serverArguments: readonly string[]): readonly string[] {
  const password = passwordOf(serverArguments);
  const isGiven = serverArguments.some((word) => /^--(master|primary)auth$/.test(word));
  if (password === undefined || isGiven) return serverArguments;
  return [...serverArguments, "--masterauth", password];
}

/** Parses and checks the arguments. Does not check ports and files. */
export function parseUpArguments(argv: readonly string[]): UpArguments {
  const split = argv.indexOf("--");
  const own = split < 0 ? argv : argv.slice(0, split);
  const serverArguments = split < 0 ? [] : argv.slice(split + 1);
  const parsed = parseArguments(upTable, own);
  if (parsed.kind === "help") return parsed;
  if (parsed.kind === "error") {
    const isForServer = parsed.unknownOption?.startsWith("--");
    const otherwise = isForServer ? 'Options for the servers follow "--".' : "";
    return { kind: "error", reason: parsed.reason, advice: parsed.advice || otherwise };
  }
  const { values, given } = parsed;
  try {
    return given.has("join")
      ? { kind: "box", options: boxOptionsOf(values, given, serverArguments) }
      : localOptionsOf(values, given, serverArguments);
  } catch (error) {
    if (error instanceof BadArgument) return failure(error.message);
    throw error;
  }
}

function localOptionsOf(
  values: OptionValues,
  given: ReadonlySet<string>,
  serverArguments: readonly string[],
): UpArguments {
  const { sentinel, nodes } = values;
  const forBox = Object.keys(siteOptions).find((name) => given.has(name));
  if (forBox !== undefined) {
    const hint = forBox === "bind" ? "; on a single machine, --host sets the address" : "";
    return failure(`--${forBox} needs --join with the list of the boxes${hint}`);
  }
  if (sentinel && (values.nodes ?? values.replicas) !== undefined) {
    return failure(
      "--nodes and --replicas are for a cluster; --sentinel starts a primary, two replicas and three sentinels",
    );
  }
  if (sentinel && (values.shards ?? values["plain-port"]) !== undefined) {
    return failure("--shards and --plain-port are for a cluster, not for --sentinel");
  }
  if (sentinel && values.durable) return failure("--durable is for a cluster, not for --sentinel");
  const preset = sentinel ? SENTINEL_SETUP : { nodes: 6, replicas: 1, port: DEFAULT_PORT };
  const portMax = sentinel ? PORT_MAX - preset.nodes + 1 : PORT_MAX - busPortIncrement;
  const { shards, replicas, ...shared } = parseShared(values);
  const size =
    shards === undefined
      ? { nodes: nodes ?? preset.nodes, replicas: replicas ?? preset.replicas }
      : { shards, ...sizeForShards(shards, nodes, replicas) };
  checkDurable(values, size);
  // Without boxes, nobody names voters apart from the copies.
  if (values.durable && shards !== 1)
    return failure("durable writes need --shards 1, except in a site (--join)");
  if (values.durable && size.replicas < durableReplicasMin)
    return failure(
      `durable writes need --replicas ${durableReplicasMin} or more, not ${size.replicas}`,
    );
  return check({
    ...shared,
    ...size,
    ...(values.durable && { durable: true }),
    port: parsePort("--port", values.port, portMax) ?? preset.port,
    host: parseAddress("--host", values.host ?? "127.0.0.1"),
    tls: values.tls,
    ...(sentinel ? { sentinel } : {}),
    ...(values.verbose ? { verbose: true } : {}),
    serverArguments: withPrimaryPassword(serverArguments),
    given: new Set(LAYOUT_OPTIONS.filter((name) => given.has(name))),
  });
}

/** Returns why such a cluster or Sentinel setup is not possible, or undefined. */
export function layoutProblem(layout: Shape & Pick<UpOptions, "sentinel">): string | undefined {
  if (!layout.sentinel) return clusterProblem(layout);
  const { nodes, replicas, port } = layout;
  const isUsual = nodes === SENTINEL_SETUP.nodes && replicas === SENTINEL_SETUP.replicas;
  return isUsual && port + nodes - 1 <= PORT_MAX ? undefined : "not a Sentinel setup";
}

function failure(reason: string): UpArguments {
  return { kind: "error", reason, advice: "" };
}

function check(options: UpOptions): UpArguments {
  const { nodes, shards, serverArguments } = options;
  if (nodes > NODES_MAX) {
    return failure(`--shards ${shards} makes ${nodes} nodes; at most ${NODES_MAX} are possible`);
  }
  const plain = serverArguments.find(
    (word, at) => /^--cluster-plain-(tls-)?port$/.test(word) && serverArguments[at + 1] !== "0",
  );
  if (plain !== undefined && nodes > 1) {
    return failure(`${plain} would give all nodes the same port; use --plain-port before "--"`);
  }
  const reason = layoutProblem(options);
  if (reason === undefined) return { kind: "options", options };
  const isSmall = shards === undefined && primariesOf(options) < PRIMARIES_MIN;
  return { kind: "error", reason, advice: isSmall ? "--shards 1 makes a single primary." : "" };
}
