/** The option table of `atoll up`, and the parsing of those options that work the same with and without `--join`. */

import { isIP } from "node:net";
import {
  BadArgument,
  type CommandTable,
  count,
  flag,
  grouped,
  parseCount,
  text,
  type ValuesOf,
} from "../../base/tools/option-rows.ts";
import { commonOptions, siteOptions } from "../../box/option-table.ts";
import { BOX_PORT_DISTANCE } from "../../box/options.ts";
import { durableShapeProblem } from "../../keeper/durable.ts";
import type { Shape } from "../../keeper/site.ts";
import { DIRECTORY, NODES_MAX } from "../../supervisor/directory.ts";

const localOptions = grouped("On one machine", {
  sentinel: flag(
    "instead of a cluster, start a primary and two replicas on the ports 7050 to 7052, " +
      'and three sentinels on 7053 to 7055, which call the primary "mymaster"',
  ),
  nodes: count("N", "the number of nodes (default 6, or what --shards needs)", 1, NODES_MAX),
  host: text("ADDRESS", "the IP address to listen on and to announce (default 127.0.0.1)"),
  tls: flag("use only TLS, with certificates that are created in <dir>/tls"),
  verbose: flag("print each step, with the IDs of the nodes"),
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
box, in any order. They form the cluster, keep each shard on different boxes, and take in a
box that comes later. To begin with one box, list only that one, and run atoll found once.
The boxes talk to each other on --port + ${BOX_PORT_DISTANCE}.`,
  options: { ...commonOptions, ...localOptions, ...siteOptions },
  notes: `Options after "--" are passed to every server: atoll up -- --maxmemory 100mb
They apply to this start only. Permanent settings belong in <dir>/<port>/redis.conf, and those of a
box's nodes in <dir>/site.conf. With --sentinel these options are stored, because a failover
rewrites the files anyway. The password of --requirepass is then also that of the sentinels.

atoll status    shows the nodes of ./${DIRECTORY}, or of --dir PATH
atoll down      saves their data and stops them
atoll restart   restarts this box when that is safe, with the currently installed executable
atoll reshape   changes the numbers of shards and replicas of a running site
atoll durable   switches a running site to durable writes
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

export function checkDurable({ durable }: OptionValues, shape: Shape): void {
  const problem = durable ? durableShapeProblem(shape) : undefined;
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
