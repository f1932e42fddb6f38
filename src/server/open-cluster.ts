import { existsSync } from "node:fs";
import { NodeFlag } from "../cluster/bus/message.ts";
import type { PolledLoop } from "../io/epoll/loop.ts";
import type { EventLoop } from "../io/event-loop.ts";
import { ClusterFile } from "../io/files/cluster-file.ts";
import { readBack } from "../io/files/read-back.ts";
import { BusGuard } from "../io/net/bus-guard.ts";
import { TcpClusterBus } from "../io/net/cluster-bus.ts";
import type { ServerTls } from "../io/net/server-tls.ts";
import { unsentBytes } from "../io/net/unsent-bytes.ts";
import { HeartbeatPage } from "../io/process/heartbeat-page.ts";
import { BoxHeartbeat } from "../node/cluster/box-heartbeat.ts";
import { ClusterRuntime } from "../node/cluster/cluster.ts";
import { guardConfirmedWrites } from "../node/cluster/confirmed-writes.ts";
import { clusterOptions, durableObstacle, tlsProblem } from "../node/cluster/options.ts";
import { reportedFacts } from "../node/cluster/reported-facts.ts";
import {
  BOX_DATABASES_VARIABLE,
  BOX_SOLE_VOTER_VARIABLE,
  BOX_VARIABLE,
  BOX_VOTER_VARIABLE,
  SHARE_FILE,
} from "../resp/site-instructions.ts";
import { ClusterSecret } from "./cluster-secret.ts";
import { reportFault } from "./damage.ts";
import type { DataServices } from "./data-services.ts";

export interface OpenCluster {
  readonly cluster: ClusterRuntime;
  readonly bus: TcpClusterBus;
}

/**
 * Opens nodes.conf and the bus, and joins the node to its cluster. Returns undefined if that fails; the reason is in
 * the log.
 */
export function openCluster(
  data: DataServices,
  tls: ServerTls,
  loop: EventLoop,
  polledLoop: PolledLoop | undefined,
): OpenCluster | undefined {
  const { node } = data;
  const { configuration, log } = node;
  const problem = tlsProblem(configuration);
  if (problem !== undefined) log.warning(`WARNING: ${problem}`);
  const isInSite = configuration.get("cluster-bus-site") !== "";
  const store = new ClusterFile(
    configuration.get("cluster-config-file"),
    (bytes) => node.diagnostics.diskWrites.add("nodes_conf", bytes),
    (line) => log.warning(line),
    isInSite,
  );
  const opened = store.open(configuration.get("cluster-durable"));
  if ("failure" in opened) {
    reportFault(node, { lines: [opened.failure], damaged: opened.isDamaged && "cluster" });
    return undefined;
  }
  const own = opened.config?.nodes.find(({ flags }) => (flags & NodeFlag.myself) !== 0);
  const hasData =
    own !== undefined && (own.primaryId !== "" || own.slots.some((bits) => bits !== 0));
  if (configuration.get("cluster-witness") && hasData) {
    log.warning(
      "cluster-witness is yes, but this node has slots or replicates a primary: exiting.",
    );
    return undefined;
  }
  const isDurable = configuration.get("cluster-durable") || opened.config?.hardState !== undefined;
  const obstacle = isDurable ? durableObstacle(configuration, opened.config) : undefined;
  if (obstacle !== undefined) {
    log.warning(`This node has cluster-durable, but ${obstacle}: exiting.`);
    return undefined;
  }
  const sourceAddress = (): string => configuration.get("bind-source-addr");
  const guard = new BusGuard(
    (line) => log.warning(line),
    () => node.clock.monotonicMs(),
    () =>
      configuration.get("protected-mode") &&
      node.access.defaultUser.passwords === "nopass" &&
      !configuration.get("tls-cluster"),
  );
  const bus = new TcpClusterBus(loop, tls, polledLoop, sourceAddress, guard);
  const secret = new ClusterSecret(node, bus, tls);
  const secretProblem = secret.start();
  if (secretProblem !== undefined) {
    log.warning(`${secretProblem} Exiting.`);
    return undefined;
  }
  const secretInfo = (): string => secret.info();
  const exit = (code: number): never => process.exit(code);
  const cluster = new ClusterRuntime(node, opened.config, {
    ...data,
    bus,
    store,
    readBack,
    exit,
    secretInfo,
    usableDatabases: Number(process.env[BOX_DATABASES_VARIABLE]) || undefined,
    startingVoterId: process.env[BOX_VOTER_VARIABLE] || undefined,
    startsAsSoleVoter: process.env[BOX_SOLE_VOTER_VARIABLE] === "1",
    isStartedByBox: process.env[BOX_VARIABLE] === "1",
    askBox: async (request) => (await import("../io/net/box-socket.ts")).askForShare("..", request),
  });
  if (isInSite && existsSync(SHARE_FILE) && !followShare(cluster)) {
    log.warning(`The site's users cannot be loaded from ${SHARE_FILE}. Exiting.`);
    return undefined;
  }
  const { busPort } = clusterOptions(configuration);
  if (busPort > 65535) {
    log.warning(
      "Redis port number too high for cluster mode, port number plus 10000 must be 65535 or less.",
    );
    return undefined;
  }
  const failure = bus.listen(configuration.get("bind"), busPort, cluster);
  if (failure !== undefined) {
    log.warning(`Could not create server TCP listening socket ${failure}`);
    log.warning(`Failed listening on port ${busPort} (cluster), aborting.`);
    return undefined;
  }
  const page = isInSite ? HeartbeatPage.create() : undefined;
  if (page !== undefined) {
    const readFacts = reportedFacts(cluster, () => secret.state());
    cluster.site.useHeartbeat(
      new BoxHeartbeat(page, node.clock, readFacts, node.diagnostics.diskWrites),
    );
  }
  if (isInSite) guardConfirmedWrites(cluster, page, unsentBytes);
  cluster.start();
  return { cluster, bus };
}

/**
 * Returns false if the file is not whole, or the node lacks a part of it. The box writes the file before each start.
 */
function followShare({ node, site }: ClusterRuntime): boolean {
  const share = node.configuration.environment.readFile(SHARE_FILE);
  return share.ok && site.config.follow(share.value);
}
