import { watchIgnoredDirectives } from "../config/unsupported-settings.ts";
import type { Listener } from "../io/net/listener.ts";
import { startDaemon } from "../io/process/daemon.ts";
import { OomScore } from "../io/process/oom-score.ts";
import type { Client } from "../node/clients/client.ts";
import { sections } from "../node/info/sections.ts";
import { assembleNode } from "./assemble.ts";
import { clusterTool } from "./cluster-tool.ts";
import { logCrashes } from "./crash-log.ts";
import { openDataServices } from "./data-services.ts";
import { loadData } from "./load-data.ts";
import { type OpenCluster, openCluster } from "./open-cluster.ts";
import { setTitle } from "./pid-and-title.ts";
import { PlainPort } from "./plain-port.ts";
import { SentinelPort } from "./sentinel-port.ts";
import { needsDaemon, type ServerOptions, ServerProcess } from "./server-process.ts";
import { onSignal } from "./signals.ts";
import { loadStart } from "./start-configuration.ts";

/**
 * Starts the server. Returns an exit code if it does not run in this process: after an error, or as a daemon. Otherwise
 * returns undefined, and the server runs until it is stopped.
 */
export async function serve(options: ServerOptions): Promise<number | undefined> {
  const loaded = loadStart(options.words);
  if (typeof loaded === "number") return loaded;
  if (needsDaemon(loaded.configuration)) return startDaemon(loaded.input);
  return start(new ServerProcess(options, loaded, await options.engineModule));
}

function start(server: ServerProcess): number | undefined {
  const { loop, polledLoop, tls } = server;
  const { configuration, log } = server.node;
  const data = openDataServices(server.node, tls, polledLoop);
  if (!server.prepare()) return 1;
  let joined: OpenCluster | undefined;
  let plainPort: PlainPort | undefined;
  let sentinelPort: SentinelPort | undefined;
  const others = {
    busLinkCount: () => joined?.cluster.router.linkCount,
    plainCount: () => (plainPort?.countWithoutClient ?? 0) + (sentinelPort?.clientCount ?? 0),
  };
  const listener = server.listen(others);
  if (listener === undefined) return 1;
  if (configuration.get("cluster-enabled")) {
    joined = openCluster(data, tls, loop, polledLoop);
    if (joined === undefined) return 1;
  }
  const ending = {
    reportStopping: () => server.supervision.reportStopping(),
    closeEverything: () => {
      sentinelPort?.close();
      plainPort?.close();
      server.close();
    },
    exit: (code: number) => process.exit(code),
  };
  const node = assembleNode(data, joined?.cluster, ending);
  plainPort = new PlainPort(node, server, others);
  if (!plainPort.open()) return 1;
  if (joined !== undefined && configuration.get("cluster-sentinel-port") !== 0) {
    sentinelPort = new SentinelPort(node, joined.cluster, server, others);
    if (!sentinelPort.open()) return 1;
  }
  const routeModules = {
    node,
    certificateExpiryMs: tls.expiryMs,
    connect: data.visit,
    startTool: clusterTool(node),
  };
  // Few servers need this code, and a static import would delay every start.
  if (!server.openHttp(async () => (await import("../http/app.ts")).createApp(routeModules)))
    return 1;
  server.announce((signal) => onSignal(node, signal));
  log.warning("Server initialized");
  watchConfiguration(server, listener);
  plainPort.watchConfiguration();
  logCrashes(node, sections);
  const oomScore = new OomScore(node);
  server.forwardedCount = () => node.plain.spreadCounts.forwarded;
  server.runCron(
    () => oomScore.followRole(),
    () =>
      (joined?.bus.openedCount ?? 0) +
      plainPort.acceptedCount +
      (sentinelPort?.listener.acceptedCount ?? 0),
  );
  loadData(node, data, () => server.reportReady());
  return undefined;
}

/** Applies changes by CONFIG SET that affect more than the node. */
function watchConfiguration({ node, tls }: ServerProcess, listener: Listener<Client>): void {
  const { configuration, log } = node;
  watchIgnoredDirectives(configuration, log);
  tls.watchConfiguration();
  configuration.onChange(["port", "tls-port"], () => {
    if (!listener.reopenTcp()) return "Unable to listen on this port. Check server logs.";
    setTitle(node);
    return undefined;
  });
  configuration.onChange(["bind"], () => {
    if (!listener.reopenTcp()) return "Failed to bind to specified addresses.";
    setTitle(node);
    return undefined;
  });
  configuration.onChange(["proc-title-template"], () => {
    setTitle(node);
    return undefined;
  });
}
