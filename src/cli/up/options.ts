/** Parses the arguments of `atoll up`. */
import { PORT_MAX } from "../../base/net/ip.ts";
import { BOX_PORT_DISTANCE, type BoxOptions } from "../../box/options.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import { DIRECTORY, NODES_MAX } from "../../supervisor/directory.ts";
import { PRIMARIES_MIN } from "../cluster/members/formation.ts";
import { type BadArguments, isBad, readOptions } from "../shared/own-options.ts";
import { boxOptionsOf } from "./box-options.ts";
import { LOCAL_ACCESS_OPTIONS } from "./local-access.ts";
import {
  BadArgument,
  checkDurable,
  OPTIONS,
  type OptionValues,
  parseAddress,
  parseCount,
  parseShared,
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
  | ({ readonly kind: "error" } & BadArguments);

/** With --sentinel: a primary, its replicas, and then the sentinels. Steps of 100 from 7000 are for further clusters. */
export const SENTINEL_SETUP = {
  nodes: 6,
  replicas: 2,
  sentinels: 3,
  quorum: 2,
  port: 7050,
  name: "mymaster",
} as const;

export const UP_HELP = `usage: atoll up [options] [-- server options]
       atoll up --join BOXES --secret-file FILE [options] [-- server options]

Starts a cluster on this machine, shows its status, and restarts nodes that have died. Ctrl-C saves
the data and stops all nodes. The next start with the same directory starts the same cluster again.
Nodes that are still running are kept.

  --sentinel           instead of a cluster: a primary and two replicas on the ports 7050 to 7052,
                       and three sentinels on 7053 to 7055, which call the primary "mymaster"
  --durable            one shard of three nodes, which confirms a write when two have it on disk
  --shards N           number of primaries, which share the slots (default 3)
  --replicas N         replicas of each primary (default 1; with --shards 1 it is 2)
  --nodes N            number of nodes (default 6, or what --shards needs)
  --port P             port of the first node; the others use the following ports (default 7000);
                       the cluster bus uses the same ports + ${busPortIncrement}
  --plain-port P       a second port for each node, from P on, for clients without a cluster mode;
                       can be changed at a later start; 0 removes these ports
  --dashboard-port P   port of the first node's dashboard, always on 127.0.0.1 and without TLS; the
                       others use the following ports (default: --port + 21000; off with --tls);
                       can be changed at a later start; 0 turns the dashboard off
  --host ADDRESS       IP address to listen on and to announce (default 127.0.0.1)
  --tls                use only TLS, with certificates that are created in <dir>/tls
  --dir PATH           directory for the files of the nodes (default ./atoll-data)
  --node-timeout MS    cluster-node-timeout, or down-after-milliseconds (default 5000)
  -d, --detach         exit when the cluster is running; the nodes continue in the background
  --verbose            print each step, with the IDs of the nodes
  --help               show this text

Options after "--" are passed to every server: atoll up -- --maxmemory 100mb
They apply to this start only. Permanent settings belong in <dir>/<port>/redis.conf.
With --sentinel they are stored there, because a failover rewrites these files anyway. The password
of --requirepass is then also that of the sentinels.

atoll status           shows the nodes of ./${DIRECTORY}, or of --dir PATH
atoll down             saves their data and stops them

With --join, this machine is one box of a cluster on several machines. Run the same command on each
box, in any order. They form the cluster, keep each shard on different boxes, and give slots to a
box that comes later.

  --join A,B,C         names or addresses of the boxes; A:P if the --port of a box differs from ours
  --secret-file FILE   the same file on each box; atoll secret > FILE creates one
  --bind ADDRESS       use only this address of the machine (default: all)
  --require-tls        refuse clients of other machines that connect without TLS
  --probe-port P       answer /healthz and /readyz for this box, as Kubernetes asks them
  --sentinel-port P    tell clients in Sentinel mode which plain port to use; usually 26379
  --sentinel-name NAME the name for which these clients ask (default mymaster)
  --plain-socket PATH  a unix socket that works like the plain port, for programs on this box
  --socket-permissions MODE
                       the permissions of that socket (default 660)
  --socket-group GROUP the group of the system that owns that socket
  --socket-user NAME   log the clients of that socket in as this user of the site
  --loopback-user NAME the same for clients of the plain port at 127.0.0.1 or ::1; beware that a
                       proxy on this box makes remote clients look local
  --durable            found a site of one shard that loses no confirmed write with any one box
  --witness            this box holds no data and only votes, as the third beside two others
  --shards N           number of primaries (default: one for each box)
  --replicas N         replicas of each primary, each on another box (default as above)
  -d, --detach         continue in the background; if all boxes answer, wait for the cluster first

--port, --plain-port, --dashboard-port, --dir and --node-timeout are as above. The boxes talk to
each other on --port + ${BOX_PORT_DISTANCE}. Permanent settings of a box's nodes belong in <dir>/site.conf.

atoll restart          restarts this box when that is safe, with the executable that is there now
atoll durable          switches a running site of one shard to durable writes
atoll leave            moves this box's data to the others, and takes the box out of the cluster
`;

/** Returns the value of the last --requirepass in the servers' arguments, or undefined. */
export function passwordOf(serverArguments: readonly string[]): string | undefined {
  const at = serverArguments.lastIndexOf("--requirepass");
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
  const values = readOptions("up", own, OPTIONS);
  if (isBad(values)) {
    const isForServer = values.unknownOption?.startsWith("--");
    const otherwise = isForServer ? 'Options for the servers follow "--".' : "";
    return { kind: "error", reason: values.reason, advice: values.advice || otherwise };
  }
  if (values.help) return { kind: "help" };
  try {
    return values.join === undefined
      ? localOptionsOf(values, serverArguments)
      : { kind: "box", options: boxOptionsOf(values, serverArguments) };
  } catch (error) {
    if (error instanceof BadArgument) return failure(error.message);
    throw error;
  }
}

function localOptionsOf(values: OptionValues, serverArguments: readonly string[]): UpArguments {
  const { sentinel } = values;
  const forBox = (
    [
      "secret-file",
      "bind",
      "witness",
      "require-tls",
      "probe-port",
      "sentinel-port",
      "sentinel-name",
      ...LOCAL_ACCESS_OPTIONS,
    ] as const
  ).find((name) => name in values);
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
  const preset = sentinel ? SENTINEL_SETUP : { nodes: 6, replicas: 1, port: 7000 };
  const portMax = sentinel ? PORT_MAX - preset.nodes + 1 : PORT_MAX - busPortIncrement;
  const { shards, replicas, ...shared } = parseShared(values);
  const nodes = parseCount("--nodes", values.nodes, 1, NODES_MAX);
  const size =
    shards === undefined
      ? { nodes: nodes ?? preset.nodes, replicas: replicas ?? preset.replicas }
      : { shards, ...sizeForShards(shards, nodes, replicas) };
  checkDurable(values, size);
  return check({
    ...shared,
    ...size,
    ...(values.durable && { durable: true }),
    port: parseCount("--port", values.port, 1, portMax) ?? preset.port,
    host: parseAddress("--host", values.host ?? "127.0.0.1"),
    tls: values.tls ?? false,
    ...(sentinel ? { sentinel } : {}),
    ...(values.verbose ? { verbose: true } : {}),
    serverArguments: withPrimaryPassword(serverArguments),
    given: new Set(LAYOUT_OPTIONS.filter((name) => values[name] !== undefined)),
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
