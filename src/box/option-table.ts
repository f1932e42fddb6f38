/**
 * One row for each option of a box. Besides its parsing and help, a row decides how the option is stored, which
 * directive it replaces, what the nodes are told, and how its ports are checked.
 */
import { resolve } from "node:path";
import { upNodeTimeoutMs } from "../base/limits.ts";
import { PORT_MAX } from "../base/net/ip.ts";
import {
  count,
  duration,
  flag,
  grouped,
  type OptionRow,
  repeated,
  text,
  withDefault,
} from "../base/tools/option-rows.ts";
import { busPortIncrement } from "../cluster/limits.ts";
import type { DirectiveName } from "../config/directives.ts";
import { shortName } from "../keeper/site.ts";
import { DIRECTORY, NODES_MAX } from "../supervisor/directory.ts";
import { type BoxOptions, DEFAULT_PORT } from "./options.ts";

export interface BoxRow extends OptionRow {
  /** Returns the value to give the option when this box is started again. Undefined and false leave the option out. */
  readonly valueIn: (box: BoxOptions) => string | number | boolean | undefined;
  /** The directive that the option replaces, and that the operator therefore may not set. */
  readonly directive?: {
    readonly name: DirectiveName;
    /** The nodes that get the value on their command line. The first node is the only one that a box always has. */
    readonly passedTo?: "first-node" | "all-nodes";
    /** What to tell an operator who sets the directive, if "use this option" is not enough. */
    readonly advice?: string;
  };
  /**
   * Set if the option opens ports in addition to those that follow from `--port`.
   * - "range": each node gets a port, counting up from the value.
   * - "single": one port, which must differ from all other ports that the box reserves.
   * - "spare": one port, which may lie in a reserved range as long as no node uses it.
   */
  readonly ports?: "range" | "single" | "spare";
}

type BoxRows = Readonly<Record<string, BoxRow>>;

export const REPLICAS_MAX = 10;
const NODE_TIMEOUT_MS_MAX = 600_000;

/** For an option that concerns only one start, or the place where the options are stored. */
const notStored = (): undefined => undefined;

/** These options also work without `--join`. */
export const commonOptions = {
  shards: {
    ...count(
      "N",
      "the number of primaries, which share the slots (default 3; with --join, one for each box, " +
        "or 1 if a box has a plain port or socket)",
      1,
      NODES_MAX,
    ),
    valueIn: (box) => box.shape.shards,
  },
  replicas: {
    ...count(
      "N",
      "the number of replicas for each primary (default 1; with --shards 1 it is 2)",
      0,
      REPLICAS_MAX,
    ),
    valueIn: (box) => box.shape.replicas,
  },
  durable: {
    ...flag("confirm a write only when it is on enough disks; without --shards, start one shard"),
    valueIn: (box) => box.wantsDurable,
    directive: {
      name: "cluster-durable",
      advice: "use atoll durable, or --durable of atoll up for a new site",
    },
  },
  port: {
    ...text(
      "PORT",
      "the port of the first node; the others use the following ports, " +
        `and the cluster bus uses each port + ${busPortIncrement} (default ${DEFAULT_PORT})`,
    ),
    valueIn: (box) => (box.port === DEFAULT_PORT ? undefined : box.port),
    directive: { name: "port", advice: "use --port of atoll up for a new box" },
  },
  "plain-port": {
    ...count(
      "PORT",
      "a second port for each node, starting at this number, for clients without cluster support; " +
        "can be changed at a later start; 0 removes these ports",
      0,
      PORT_MAX,
    ),
    valueIn: (box) => box.plainPort,
    directive: { name: "cluster-plain-port" },
    ports: "range",
  },
  "dashboard-port": {
    ...count(
      "PORT",
      "the port of the first node's dashboard, always on 127.0.0.1 and without TLS; " +
        "the others use the following ports; can be changed at a later start; 0 turns the dashboard off (default: " +
        "--port + 21000; off with --tls)",
      0,
      PORT_MAX,
    ),
    valueIn: (box) => box.dashboardPort,
    ports: "range",
  },
  dir: {
    ...text("PATH", `the directory for the files of the nodes (default ./${DIRECTORY})`),
    valueIn: notStored,
    directive: { name: "dir" },
  },
  "node-timeout": {
    ...withDefault(
      `${upNodeTimeoutMs / 1000}s`,
      duration("treat a node as failed if it does not respond for this long", {
        bareUnit: "ms",
        maxMs: NODE_TIMEOUT_MS_MAX,
      }),
    ),
    valueIn: (box) => (box.hasDefaultTimeout ? undefined : box.nodeTimeoutMs),
    directive: { name: "cluster-node-timeout" },
  },
  detach: {
    ...flag(
      "exit when the cluster is running, and leave it in the background; " +
        "a box waits for the cluster only if all boxes answer",
      { short: "d" },
    ),
    valueIn: notStored,
    directive: { name: "daemonize" },
  },
} satisfies BoxRows;

export const siteOptions = grouped("For a box of a site", {
  join: {
    ...repeated(
      "A,B,C",
      "the names or addresses of the boxes; write A:PORT if the --port of a box differs from that of this one",
    ),
    valueIn: (box) => box.list.map((name) => shortName(name, box.port)).join(),
  },
  "secret-file": {
    ...text("FILE", "the site's secret, the same on each box; atoll secret prints one"),
    valueIn: (box) => resolve(box.secretFile),
  },
  bind: {
    ...text("ADDRESS", "use only this address of the machine (default: all)"),
    valueIn: (box) => box.bind,
    directive: { name: "bind" },
  },
  witness: {
    ...flag("this box holds no data and only votes, as a tie-breaker between two other boxes"),
    valueIn: (box) => box.isWitness,
    directive: { name: "cluster-witness", advice: "use --witness of atoll up for a new box" },
  },
  "require-tls": {
    ...flag("refuse clients on other machines that connect without TLS"),
    valueIn: (box) => box.requiresTls,
    directive: { name: "cluster-require-tls" },
  },
  "probe-port": {
    ...count(
      "PORT",
      "serve /healthz and /readyz for this box on this port, for example for Kubernetes probes",
      1,
      PORT_MAX,
    ),
    valueIn: (box) => box.probePort,
    ports: "spare",
  },
  "sentinel-port": {
    ...count(
      "PORT",
      "tell clients in Sentinel mode which plain port to use; usually 26379",
      1,
      PORT_MAX,
    ),
    valueIn: (box) => box.sentinelPort,
    directive: { name: "cluster-sentinel-port", passedTo: "first-node" },
    ports: "single",
  },
  "sentinel-name": {
    ...text("NAME", "the name of the primary that Sentinel clients ask for (default mymaster)"),
    valueIn: (box) => box.sentinelName,
    directive: { name: "cluster-sentinel-name", passedTo: "first-node" },
  },
  "plain-socket": {
    ...text("PATH", "a unix socket that works like the plain port, for programs on this box"),
    valueIn: (box) => box.plainSocket?.path,
    directive: { name: "cluster-plain-socket", passedTo: "first-node" },
  },
  "socket-permissions": {
    ...text("MODE", "the file permissions of --plain-socket (default 660)"),
    valueIn: (box) => box.plainSocket?.permissions.toString(8),
    directive: { name: "cluster-plain-socket-permissions", passedTo: "first-node" },
  },
  "socket-group": {
    ...text("GROUP", "the group that owns --plain-socket (default: the group of the process)"),
    valueIn: (box) => box.plainSocket?.group,
    directive: { name: "cluster-plain-socket-group", passedTo: "first-node" },
  },
  "socket-user": {
    ...text("NAME", "log the clients of --plain-socket in as this user of the site"),
    valueIn: (box) => box.plainSocket?.user,
    directive: { name: "cluster-plain-socket-user", passedTo: "first-node" },
  },
  "loopback-user": {
    ...text(
      "NAME",
      "log clients of the plain port in as this user if they connect from 127.0.0.1 or ::1; " +
        "beware that a proxy on this box makes remote clients look local",
    ),
    valueIn: (box) => box.loopbackUser,
    directive: { name: "cluster-plain-loopback-user", passedTo: "all-nodes" },
  },
} satisfies BoxRows);

const { join, "secret-file": secretFile, ...optional } = siteOptions;

/** All rows with their names, in the order for a command line, which begins with the two required options. */
export const boxRows: readonly (readonly [name: string, row: BoxRow])[] = Object.entries({
  join,
  "secret-file": secretFile,
  ...commonOptions,
  ...optional,
});

/** Returns the options as they are written on the command line. */
export function wordsOf(options: BoxOptions): string[] {
  return boxRows.flatMap(([name, row]) => {
    const value = row.valueIn(options);
    if (value === undefined || value === false) return [];
    return value === true ? [`--${name}`] : [`--${name}`, String(value)];
  });
}
