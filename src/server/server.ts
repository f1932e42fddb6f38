import { Stat } from "../../assembly/abi.ts";
import { toByteText } from "../base/bytes.ts";
import type { Logger } from "../base/log.ts";
import type { Configuration } from "../config/configuration.ts";
import { SystemClock } from "../io/clock.ts";
import { PolledLoop } from "../io/epoll/loop.ts";
import { type EventLoop, runtimeLoop } from "../io/event-loop.ts";
import { removeFile } from "../io/files/disk-steps.ts";
import { absolutePath } from "../io/files/path.ts";
import { HttpPort } from "../io/net/http-port.ts";
import { Listener } from "../io/net/listener.ts";
import { ServerTls } from "../io/net/server-tls.ts";
import { CompilerPolicy } from "../io/process/compiler-policy.ts";
import { isDaemon, reportReady, setProcessName, startDaemon } from "../io/process/daemon.ts";
import { GarbageWatch } from "../io/process/garbage-collection.ts";
import { configureLog } from "../io/process/log-settings.ts";
import { loadLogSystem } from "../io/process/log-system.ts";
import { machineMemory } from "../io/process/machine-memory.ts";
import { OomScore } from "../io/process/oom-score.ts";
import { limitMaxClients } from "../io/process/open-files.ts";
import { handleSignals, nodeSystem } from "../io/process/process.ts";
import { findSupervisor, Supervision } from "../io/process/supervision.ts";
import { mayCompile } from "../io/system-library.ts";
import { compilerWarning, startEngine } from "../io/wasm/start-engine.ts";
import { loadUsersAtStart } from "../node/access/stored-users.ts";
import { type BareNode, createBareNode } from "../node/bare-node.ts";
import type { Client } from "../node/clients/client.ts";
import { createNode, type Node } from "../node/node.ts";
import { applySettings } from "../node/settings.ts";
import { watchIgnoredDirectives } from "../node/unsupported-settings.ts";
import { logBanner, logStart } from "./banner.ts";
import { addCommands } from "./commands.ts";
import { logCrashes } from "./crash-log.ts";
import { type DataServices, openDataServices } from "./data-services.ts";
import { loadData } from "./load-data.ts";
import { nodeClients } from "./node-clients.ts";
import { type OpenCluster, openCluster } from "./open-cluster.ts";
import { setTitle, writePid } from "./pid-and-title.ts";
import { onSignal } from "./signals.ts";
import { loadStart, type StartConfiguration, startLogger } from "./start-configuration.ts";

export interface ServerOptions {
  /** The same arguments as for `redis-server`, without the program's name. */
  readonly words: readonly string[];
  /** The compiled engine. Other threads may still be compiling it. */
  readonly engineModule: Promise<WebAssembly.Module>;
  /** The program's name, for `ps` and for messages. */
  readonly name: string;
}

/**
 * Starts the server. Returns an exit code if it does not run in this process: after an error, or as a daemon. Otherwise
 * returns undefined, and the server runs until it is stopped.
 */
export async function serve(options: ServerOptions): Promise<number | undefined> {
  const loaded = loadStart(options.words);
  if (typeof loaded === "number") return loaded;
  const { configuration, input } = loaded;
  // As in Redis, a supervised server stays in the foreground.
  const supervisor = findSupervisor(configuration.get("supervised"), process.env);
  if (configuration.get("daemonize") && supervisor === "no" && !isDaemon())
    return startDaemon(input);
  if (isDaemon()) setProcessName(options.name);
  return new Server(options, loaded, await options.engineModule).start();
}

/** One running server: creates its modules and connects them. */
class Server {
  private readonly configuration: Configuration;
  private readonly logSystem = loadLogSystem();
  private readonly log: Logger;
  private readonly logPath: string;
  private readonly supervision: Supervision;
  private readonly node: BareNode;
  private readonly loop: EventLoop;
  /** The same loop, unless that is the runtime's. */
  private readonly polledLoop: PolledLoop | undefined;
  private readonly tls: ServerTls;
  private readonly data: DataServices;
  private readonly compiler = new CompilerPolicy(() =>
    this.node.engine.counters.stat(Stat.Commands),
  );
  private http: HttpPort | undefined;

  constructor(
    options: ServerOptions,
    loaded: StartConfiguration,
    engineModule: WebAssembly.Module,
  ) {
    const { configuration, commands, configFile } = loaded;
    this.configuration = configuration;
    // Made absolute now, because `dir` may change later.
    const logFile = configuration.get("logfile");
    this.logPath = logFile === "" ? "" : absolutePath(logFile);
    this.log = startLogger(this.logSystem, () => this.logPath);
    configureLog(this.log, configuration);
    this.supervision = Supervision.begin(configuration.get("supervised"), this.log);
    logStart(this.log, loaded, options.name);
    const random = crypto.getRandomValues(new Uint32Array(2));
    const clock = new SystemClock();
    const started = startEngine(
      engineModule,
      { databases: databaseCount(configuration), seed: [random[0] as number, random[1] as number] },
      () => clock.wallMs(clock.monotonicMs()),
    );
    if (typeof started === "string") {
      this.log.warning(started);
      process.exit(1);
    }
    const { engine, addresses } = started;
    const polledLoop = PolledLoop.open();
    this.polledLoop = polledLoop;
    this.loop = polledLoop ?? runtimeLoop;
    const system = nodeSystem({
      executable: toByteText(process.execPath),
      configFile,
      loop: this.loop,
      startDirectory: loaded.directory,
      supervisor: this.supervision.supervisor,
      expectLoad: () => this.compiler.expectLoad(),
      serveDuringScript: () => this.http?.serveDuringScript(),
    });
    this.node = createBareNode({ engine, configuration, commands, log: this.log, clock, system });
    this.node.diagnostics.memoryWatch.setBounds(machineMemory(this.log), addresses);
    if (polledLoop !== undefined) polledLoop.outbox.barrier = this.node.journal.barrier;
    this.tls = new ServerTls(configuration, this.log);
    this.data = openDataServices(this.node, this.tls);
  }

  /** Returns false if the server cannot start; the reason is in the log. */
  private prepare(): boolean {
    const { node, log } = this;
    if (this.loop === runtimeLoop && !mayCompile()) {
      log.warning(compilerWarning());
      if (this.supervision.supervisor === "systemd") {
        log.warning(
          "For the same reason, the server cannot notify systemd that it is ready. Exiting.",
        );
        return false;
      }
    }
    applySettings(node);
    const usersFault = loadUsersAtStart(node);
    if (usersFault !== undefined) {
      log.warning(usersFault);
      return false;
    }
    log.notice("monotonic clock: POSIX clock_gettime");
    if (!limitMaxClients(this.configuration, log)) return false;
    if (!this.tls.load()) {
      log.warning("Failed to configure TLS. Check logs for more info.");
      return false;
    }
    return true;
  }

  start(): number | undefined {
    const { configuration, log, loop, polledLoop, tls, data } = this;
    if (!this.prepare()) return 1;
    let joined: OpenCluster | undefined;
    const host = nodeClients(this.node, () => joined?.cluster.router.linkCount);
    const openSession = tls.forClient;
    const listener = new Listener(host, { configuration, log, loop: polledLoop, openSession });
    if (!listener.open()) return 1;
    if (configuration.get("cluster-enabled")) {
      joined = openCluster(data, tls, loop, polledLoop);
      if (joined === undefined) return 1;
    }
    const node = createNode(data.node, joined?.cluster, {
      reportStopping: () => this.supervision.reportStopping(),
      closeEverything: () => {
        if (pidFile !== undefined) {
          log.notice("Removing the pid file.");
          removeFile(pidFile);
        }
        listener.close();
      },
      exit: (code) => process.exit(code),
    });
    addCommands(node, data.connect);
    const routeModules = { node, certificateExpiryMs: tls.expiryMs };
    // Few servers need this code, and a static import would delay every start.
    const loadRoutes = async () => (await import("../http/app.ts")).createApp(routeModules);
    const http = new HttpPort({ configuration, log, loop, loadRoutes }, polledLoop);
    this.http = http;
    if (!http.open()) return 1;
    logBanner(node, this.logSystem.printsToTerminal);
    const pidFile = writePid(node);
    setTitle(node);
    log.warning("Server initialized");
    this.watchConfiguration(listener);
    handleSignals(
      (signal) => onSignal(node, signal),
      () => log.warning("Received SIGALRM"),
    );
    logCrashes(node);
    this.runCron(node, http, () => listener.acceptedCount + (joined?.bus.openedCount ?? 0));
    loadData(node, data, () => this.reportReady());
    return undefined;
  }

  private reportReady(): void {
    const { configuration, log } = this;
    if (configuration.clientPort !== 0) log.notice("Ready to accept connections");
    const path = configuration.get("unixsocket");
    if (path !== "") log.notice(`The server is now ready to accept connections at ${path}`);
    this.supervision.reportReady();
    if (isDaemon()) reportReady(this.logPath);
  }

  /** Applies changes by CONFIG SET that affect more than the node. */
  private watchConfiguration(listener: Listener<Client>): void {
    const { configuration, node } = this;
    watchIgnoredDirectives(configuration, this.log);
    this.tls.watchConfiguration();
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

  /** `openedCount` returns the number of connections so far. */
  private runCron(node: Node, http: HttpPort, openedCount: () => number): void {
    const { cron } = node;
    const garbage = new GarbageWatch(() => openedCount() + http.garbage + node.access.garbage);
    const oomScore = new OomScore(node);
    const tick = (): void => {
      cron.tick();
      this.compiler.check();
      garbage.check();
      oomScore.followRole();
      this.tls.reloadIfChanged();
      http.limitConnections(node.clients.size + (node.cluster?.router.linkCount ?? 0));
      this.loop.after(cron.intervalMs, tick, cron.slackMs);
    };
    this.loop.after(cron.intervalMs, tick);
  }
}

/**
 * Cluster nodes have `cluster-databases`. With 1, clients can use only database 0, but files with keys in others must still
 * load, so that the start can end with the message of Redis.
 */
function databaseCount(configuration: Configuration): number {
  const clusterDatabases = configuration.get("cluster-databases");
  const isShared = configuration.get("cluster-enabled") && clusterDatabases > 1;
  return isShared ? clusterDatabases : configuration.get("databases");
}
