/** The option table of `atoll up`, and the parsing of those options that work the same with and without `--join`. */

import { isIP } from "node:net";
import { upNodeTimeoutMs } from "../../base/limits.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import { BOX_PORT_DISTANCE } from "../../box/options.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import { durableShapeProblem } from "../../keeper/durable.ts";
import type { Shape } from "../../keeper/site.ts";
import { DIRECTORY, NODES_MAX } from "../../supervisor/directory.ts";
import {
  BadArgument,
  type CommandTable,
  count,
  duration,
  flag,
  grouped,
  parseCount,
  repeated,
  text,
  type ValuesOf,
  withDefault,
} from "../shared/option-rows.ts";

const REPLICAS_MAX = 10;
const NODE_TIMEOUT_MS_MAX = 600_000;

const commonOptions = {
  shards: count(
    "N",
    "the number of primaries, which share the slots (default 3; with --join, one for each box)",
    1,
    NODES_MAX,
  ),
  replicas: count(
    "N",
    "the number of replicas for each primary (default 1; with --shards 1 it is 2)",
    0,
    REPLICAS_MAX,
  ),
  durable: flag(
    "start one shard that confirms a write only when the majority of its nodes has it on disk",
  ),
  port: text(
    "PORT",
    `the port of the first node; the others use the following ports, and the cluster bus uses each port + ${busPortIncrement} (default 7000)`,
  ),
  "plain-port": count(
    "PORT",
    "a second port for each node, starting at this number, for clients without cluster support; can be changed at a later start; 0 removes these ports",
    0,
    PORT_MAX,
  ),
  "dashboard-port": count(
    "PORT",
    "the port of the first node's dashboard, always on 127.0.0.1 and without TLS; the others use the following ports; can be changed at a later start; 0 turns the dashboard off (default: --port + 21000; off with --tls)",
    0,
    PORT_MAX,
  ),
  dir: text("PATH", `the directory for the files of the nodes (default ./${DIRECTORY})`),
  "node-timeout": withDefault(
    `${upNodeTimeoutMs / 1000}s`,
    duration("treat a node as failed if it does not respond for this long", {
      bareUnit: "ms",
      maxMs: NODE_TIMEOUT_MS_MAX,
    }),
  ),
  detach: flag(
    "exit when the cluster is running, and leave it in the background; a box waits for the cluster only if all boxes answer",
    { short: "d" },
  ),
};

const localOptions = grouped("On one machine", {
  sentinel: flag(
    'instead of a cluster, start a primary and two replicas on the ports 7050 to 7052, and three sentinels on 7053 to 7055, which call the primary "mymaster"',
  ),
  nodes: count("N", "the number of nodes (default 6, or what --shards needs)", 1, NODES_MAX),
  host: text("ADDRESS", "the IP address to listen on and to announce (default 127.0.0.1)"),
  tls: flag("use only TLS, with certificates that are created in <dir>/tls"),
  verbose: flag("print each step, with the IDs of the nodes"),
});

export const boxOptions = grouped("For a box of a site", {
  join: repeated(
    "A,B,C",
    "the names or addresses of the boxes; write A:PORT if the --port of a box differs from that of this one",
  ),
  "secret-file": text("FILE", "the site's secret, the same on each box; atoll secret prints one"),
  bind: text("ADDRESS", "use only this address of the machine (default: all)"),
  witness: flag("this box holds no data and only votes, as a tie-breaker between two other boxes"),
  "require-tls": flag("refuse clients on other machines that connect without TLS"),
  "probe-port": count(
    "PORT",
    "serve /healthz and /readyz for this box on this port, for example for Kubernetes probes",
    1,
    PORT_MAX,
  ),
  "sentinel-port": count(
    "PORT",
    "tell clients in Sentinel mode which plain port to use; usually 26379",
    1,
    PORT_MAX,
  ),
  "sentinel-name": text(
    "NAME",
    "the name of the primary that Sentinel clients ask for (default mymaster)",
  ),
  "plain-socket": text(
    "PATH",
    "a unix socket that works like the plain port, for programs on this box",
  ),
  "socket-permissions": text("MODE", "the file permissions of --plain-socket (default 660)"),
  "socket-group": text(
    "GROUP",
    "the group that owns --plain-socket (default: the group of the process)",
  ),
  "socket-user": text("NAME", "log the clients of --plain-socket in as this user of the site"),
  "loopback-user": text(
    "NAME",
    "log clients of the plain port in as this user if they connect from 127.0.0.1 or ::1; beware that a proxy on this box makes remote clients look local",
  ),
});

export const upTable = {
  name: "up",
  usage: [
    "[options] [-- server options]",
    "--join BOXES --secret-file FILE [options] [-- server options]",
  ],
  about: `Starts a cluster on this machine, shows its status, and restarts nodes that have died. Ctrl-C saves
the data and stops all nodes. The next start with the same directory starts the same cluster again.
Nodes that are still running are kept.

With --join, this machine is one box of a cluster on several machines. Run the same command on each
box, in any order. They form the cluster, keep each shard on different boxes, and give slots to a
box that comes later. The boxes talk to each other on --port + ${BOX_PORT_DISTANCE}.`,
  options: { ...commonOptions, ...localOptions, ...boxOptions },
  notes: `Options after "--" are passed to every server: atoll up -- --maxmemory 100mb
They apply to this start only. Permanent settings belong in <dir>/<port>/redis.conf, and those of a
box's nodes in <dir>/site.conf. With --sentinel these options are stored, because a failover
rewrites the files anyway. The password of --requirepass is then also that of the sentinels.

atoll status    shows the nodes of ./${DIRECTORY}, or of --dir PATH
atoll down      saves their data and stops them
atoll restart   restarts this box when that is safe, with the currently installed executable
atoll durable   switches a running site of one shard to durable writes
atoll leave     moves this box's data to the others, and takes the box out of the cluster`,
} satisfies CommandTable;

export type OptionValues = ValuesOf<typeof upTable.options>;

export function parseShared(values: OptionValues) {
  return {
    shards: values.shards ?? (values.durable ? 1 : undefined),
    replicas: values.replicas,
    plainPort: values["plain-port"],
    dashboardPort: values["dashboard-port"],
    directory: values.dir ?? DIRECTORY,
    nodeTimeoutMs: values["node-timeout"],
    detach: values.detach,
  };
}

export function checkDurable({ durable, witness }: OptionValues, shape: Shape): void {
  const problem = durable ? durableShapeProblem(shape, witness) : undefined;
  if (problem !== undefined) throw new BadArgument(problem);
}

/** The table cannot check a first port, because the highest one depends on what is started. */
export function parsePort(
  subject: string,
  typed: string | undefined,
  max: number,
): number | undefined {
  return typed === undefined ? undefined : parseCount(subject, typed, 1, max);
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
