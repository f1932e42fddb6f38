import { Stat } from "../../assembly/abi.ts";
import { toByteText } from "../base/bytes.ts";
import type { Logger } from "../base/log.ts";
import { gitDirty, gitSha, redisVersion } from "../base/version.ts";
import { NodeFlag } from "../cluster/bus/message.ts";
import type { Configuration } from "../config/configuration.ts";
import { expandTitleTemplate } from "../config/title-template.ts";
import { SystemClock } from "../io/clock.ts";
import { PolledLoop } from "../io/epoll/loop.ts";
import { type EventLoop, runtimeLoop } from "../io/event-loop.ts";
import { ClusterFile } from "../io/files/cluster-file.ts";
import { removeFile } from "../io/files/disk-steps.ts";
import { absolutePath } from "../io/files/path.ts";
import { TcpClusterBus } from "../io/net/cluster-bus.ts";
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
import { handleSignals, nodeSystem, setProcessTitle, writePidFile } from "../io/process/process.ts";
import { findSupervisor, Supervision } from "../io/process/supervision.ts";
import { mayCompile } from "../io/system-library.ts";
import { compilerWarning, startEngine } from "../io/wasm/start-engine.ts";
import { loadUsersAtStart } from "../node/access/stored-users.ts";
import type { Client } from "../node/clients/client.ts";
import { ClusterRuntime } from "../node/cluster/cluster.ts";
import { clusterOptions, tlsProblem } from "../node/cluster/options.ts";
import { clusterHandlers } from "../node/commands/cluster.ts";
import { connectionHandlers } from "../node/commands/connection.ts";
import { functionHandlers } from "../node/commands/functions.ts";
import { addHandlers } from "../node/commands/host-call.ts";
import { memoryHandlers } from "../node/commands/memory.ts";
import { pubSubHandlers } from "../node/commands/pubsub.ts";
import { scriptingHandlers } from "../node/commands/scripting.ts";
import { serverHandlers } from "../node/commands/server.ts";
import { waitHandlers } from "../node/commands/wait.ts";
import { Node } from "../node/node.ts";
import { applySettings } from "../node/settings.ts";
import { Shutdown, type ShutdownRequest } from "../node/shutdown.ts";
import { missingFeatureWarnings, watchIgnoredDirectives } from "../node/unsupported-settings.ts";
import { banner } from "./banner.ts";
import { logCrashes } from "./crash-log.ts";
import { type DataServices, loadDataset, openDataServices } from "./data-services.ts";
import { nodeClients } from "./node-clients.ts";
import { loadStart, type StartConfiguration, startLogger } from "./start-configuration.ts";

/** Redis's default pid file for a daemon. */
const defaultPidFile = "/var/run/redis.pid";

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
  private readonly node: Node;
  private readonly loop: EventLoop;
  /** The same loop, unless that is the runtime's. */
  private readonly polledLoop: PolledLoop | undefined;
  private readonly tls: ServerTls;
  private readonly listener: Listener<Client>;
  private readonly data: DataServices;
  private readonly compiler = new CompilerPolicy(() =>
    this.node.engine.counters.stat(Stat.Commands),
  );
  private cluster: ClusterRuntime | undefined;
  private bus: TcpClusterBus | undefined;
  private http: HttpPort | undefined;
  private pidFile = "";
  private closing = false;

  constructor(
    private readonly options: ServerOptions,
    private readonly loaded: StartConfiguration,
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
    this.logStart();
    for (const warning of configuration.loadWarnings) this.log.warning(warning);
    for (const warning of missingFeatureWarnings(configuration)) this.log.warning(warning);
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
    this.node = new Node({ engine, configuration, commands, log: this.log, clock, system });
    this.node.memoryWatch.setBounds(machineMemory(this.log), addresses);
    addHandlers(this.node, connectionHandlers);
    addHandlers(this.node, serverHandlers);
    addHandlers(this.node, scriptingHandlers);
    addHandlers(this.node, functionHandlers);
    addHandlers(this.node, waitHandlers);
    addHandlers(this.node, memoryHandlers);
    addHandlers(this.node, pubSubHandlers);
    if (polledLoop !== undefined) polledLoop.outbox.barrier = this.node.replyBarrier;
    this.tls = new ServerTls(configuration, this.log);
    this.data = openDataServices(this.node, this.tls);
    this.listener = new Listener(nodeClients(this.node), {
      configuration,
      log: this.log,
      loop: polledLoop,
      openSession: this.tls.forClient,
    });
  }

  start(): number | undefined {
    const { node, log } = this;
    if (this.loop === runtimeLoop && !mayCompile()) {
      log.warning(compilerWarning());
      if (this.supervision.supervisor === "systemd") {
        log.warning(
          "For the same reason, the server cannot notify systemd that it is ready. Exiting.",
        );
        return 1;
      }
    }
    applySettings(node);
    const usersFault = loadUsersAtStart(node);
    if (usersFault !== undefined) {
      log.warning(usersFault);
      return 1;
    }
    log.notice("monotonic clock: POSIX clock_gettime");
    if (!limitMaxClients(this.configuration, log)) return 1;
    if (!this.tls.load()) {
      log.warning("Failed to configure TLS. Check logs for more info.");
      return 1;
    }
    if (!this.listener.open() || !this.openCluster()) return 1;
    const cluster = this.cluster?.core.queries;
    const routeModules = { node, cluster, certificateExpiryMs: this.tls.expiryMs };
    // Few servers need this code, and a static import would delay every start.
    const loadRoutes = async () => (await import("../http/app.ts")).createApp(routeModules);
    const { configuration, loop } = this;
    this.http = new HttpPort({ configuration, log, loop, loadRoutes }, this.polledLoop);
    if (!this.http.open()) return 1;
    this.logBanner();
    this.writePid();
    this.setTitle();
    log.warning("Server initialized");
    this.watchConfiguration();
    node.shutdown = new Shutdown(node, {
      reportStopping: () => this.supervision.reportStopping(),
      closeEverything: () => this.close(),
      exit: (code) => process.exit(code),
    });
    const { appendOnly, persistence } = this.data;
    node.shutdown.save = (request) =>
      appendOnly.syncAtShutdown(request.force) ?? persistence.saveAtShutdown(request);
    handleSignals(
      (signal) => this.onSignal(signal),
      () => log.warning("Received SIGALRM"),
    );
    logCrashes(node);
    this.runCron();
    this.loadData();
    return undefined;
  }

  /**
   * Loads the data set. Clients may already connect and get -LOADING errors meanwhile. If the file cannot be loaded,
   * the process ends.
   */
  private loadData(): void {
    const { log, data } = this;
    loadDataset(this.node, data, (fault, history, hasFile) => {
      if (fault !== undefined) {
        for (const line of fault) log.warning(line);
        process.exit(1);
      }
      if (this.hasUnreachableKeys()) {
        log.warning(
          "You can't have keys in a DB different than DB 0 when in Cluster mode. Exiting.",
        );
        process.exit(1);
      }
      data.replication.begin(history, hasFile, data.appendOnly.loadedPoint);
      this.cluster?.onDataLoaded();
      data.saveCheck.begin();
      this.reportReady();
    });
  }

  /** Returns true if databases have keys that clients of a cluster node cannot select. */
  private hasUnreachableKeys(): boolean {
    const { engine, configuration } = this.node;
    if (this.cluster === undefined || configuration.get("cluster-databases") > 1) return false;
    for (let index = 1; index < engine.databaseCount; index++) {
      if (engine.keyCount(index) > 0) return true;
    }
    return false;
  }

  private reportReady(): void {
    const { configuration, log } = this;
    if (configuration.clientPort !== 0) log.notice("Ready to accept connections");
    const path = configuration.get("unixsocket");
    if (path !== "") log.notice(`The server is now ready to accept connections at ${path}`);
    this.supervision.reportReady();
    if (isDaemon()) reportReady(this.logPath);
  }

  /** Joins this node to its cluster. Returns false if that fails; the reason is in the log. */
  private openCluster(): boolean {
    const { node, configuration, log } = this;
    if (!configuration.get("cluster-enabled")) {
      addHandlers(node, clusterHandlers(undefined));
      return true;
    }
    const problem = tlsProblem(configuration);
    if (problem !== undefined) log.warning(`WARNING: ${problem}`);
    const store = new ClusterFile(
      absolutePath(configuration.get("cluster-config-file")),
      (bytes) => node.diskWrites.add("nodes_conf", bytes),
      (line) => log.warning(line),
    );
    const opened = store.open();
    if ("failure" in opened) {
      log.warning(opened.failure);
      return false;
    }
    const own = opened.config?.nodes.find(({ flags }) => (flags & NodeFlag.myself) !== 0);
    const hasData =
      own !== undefined && (own.primaryId !== "" || own.slots.some((bits) => bits !== 0));
    if (configuration.get("cluster-witness") && hasData) {
      log.warning(
        "cluster-witness is yes, but this node has slots or replicates a primary: exiting.",
      );
      return false;
    }
    const sourceAddress = (): string => configuration.get("bind-source-addr");
    const bus = new TcpClusterBus(this.loop, this.tls, this.polledLoop, sourceAddress);
    const exit = (code: number): never => process.exit(code);
    const cluster = new ClusterRuntime(node, opened.config, { ...this.data, bus, store, exit });
    const { busPort } = clusterOptions(configuration);
    if (busPort > 65535) {
      log.warning(
        "Redis port number too high for cluster mode, port number plus 10000 must be 65535 or less.",
      );
      return false;
    }
    const failure = bus.listen(configuration.get("bind"), busPort, cluster);
    if (failure !== undefined) {
      log.warning(`Could not create server TCP listening socket ${failure}`);
      log.warning(`Failed listening on port ${busPort} (cluster), aborting.`);
      return false;
    }
    this.cluster = cluster;
    this.bus = bus;
    node.cluster = cluster;
    addHandlers(node, clusterHandlers(cluster));
    cluster.start();
    return true;
  }

  private logStart(): void {
    const { log, loaded, options } = this;
    log.warning("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo");
    log.warning(
      `Redis version=${redisVersion}, bits=64, commit=${gitSha}, modified=${gitDirty}, pid=${process.pid}, ` +
        "just started",
    );
    if (loaded.given) log.warning("Configuration loaded");
    else {
      log.warning(
        "Warning: no config file specified, using the default config. In order to specify a config " +
          `file use ${options.name} /path/to/redis.conf`,
      );
    }
  }

  private logBanner(): void {
    const { configuration, log } = this;
    const mode = configuration.get("cluster-enabled") ? "cluster" : "standalone";
    const port = configuration.clientPort;
    const terminal = configuration.get("logfile") === "" && this.logSystem.printsToTerminal;
    if (terminal || configuration.get("always-show-logo")) {
      log.raw(banner({ mode, port, pid: process.pid }));
    } else {
      log.notice(`Running mode=${mode}, port=${port}.`);
    }
  }

  private writePid(): void {
    const { configuration, log } = this;
    const named = configuration.get("pidfile");
    if (named === "" && !configuration.get("daemonize")) return;
    this.pidFile = absolutePath(named === "" ? defaultPidFile : named);
    const failure = writePidFile(this.pidFile);
    if (failure !== undefined) log.warning(`Failed to write PID file: ${failure}`);
  }

  private setTitle(): void {
    const { configuration } = this;
    if (!configuration.get("set-proc-title")) return;
    const [address = "*"] = configuration.get("bind");
    const port = configuration.clientPort;
    const title = expandTitleTemplate(configuration.get("proc-title-template"), {
      title: process.argv0,
      "listen-addr":
        port === 0 ? configuration.get("unixsocket") : `${address.replace(/^-/, "")}:${port}`,
      "server-mode": configuration.get("cluster-enabled") ? "[cluster]" : "",
      port: configuration.text("port"),
      "tls-port": String(configuration.get("tls-port")),
      "config-file": this.loaded.configFile,
      unixsocket: configuration.get("unixsocket"),
    });
    if (title !== undefined) setProcessTitle(title);
  }

  /** Applies changes by CONFIG SET that affect more than the node. */
  private watchConfiguration(): void {
    const { configuration, listener } = this;
    watchIgnoredDirectives(configuration, this.log);
    this.tls.watchConfiguration();
    configuration.onChange(["port", "tls-port"], () => {
      if (!listener.reopenTcp()) return "Unable to listen on this port. Check server logs.";
      this.setTitle();
      return undefined;
    });
    configuration.onChange(["bind"], () => {
      if (!listener.reopenTcp()) return "Failed to bind to specified addresses.";
      this.setTitle();
      return undefined;
    });
    configuration.onChange(["proc-title-template"], () => {
      this.setTitle();
      return undefined;
    });
  }

  private runCron(): void {
    const { cron } = this.node;
    const garbage = new GarbageWatch(
      () =>
        this.listener.acceptedCount +
        (this.http?.garbage ?? 0) +
        (this.bus?.openedCount ?? 0) +
        this.node.access.garbage,
    );
    const oomScore = new OomScore(this.node);
    const tick = (): void => {
      cron.tick();
      this.compiler.check();
      garbage.check();
      oomScore.followRole();
      this.tls.reloadIfChanged();
      this.http?.limitConnections(this.node.clients.size + (this.cluster?.linkCount ?? 0));
      this.loop.after(cron.intervalMs, tick, cron.slackMs);
    };
    this.loop.after(cron.intervalMs, tick);
  }

  private onSignal(signal: "SIGTERM" | "SIGINT"): void {
    const { log, node } = this;
    if (signal === "SIGINT" && node.shutdown?.isSignalled) {
      log.warning("You insist... exiting now.");
      process.exit(1);
    }
    log.warning(
      node.persistence.facts.loading
        ? "Received shutdown signal during loading, scheduling shutdown."
        : `Received ${signal} scheduling shutdown...`,
    );
    const flags =
      signal === "SIGTERM"
        ? this.configuration.get("shutdown-on-sigterm")
        : this.configuration.get("shutdown-on-sigint");
    const request: ShutdownRequest = {
      save: flags.includes("nosave") ? "nosave" : flags.includes("save") ? "save" : "default",
      now: flags.includes("now"),
      force: flags.includes("force"),
      safe: flags.includes("safe"),
      failover:
        flags.includes("failover") ||
        (signal === "SIGTERM" && this.configuration.get("cluster-failover-on-shutdown")),
    };
    node.shutdown?.onSignal(request);
  }

  private close(): void {
    if (this.closing) return;
    this.closing = true;
    if (this.pidFile !== "") {
      this.log.notice("Removing the pid file.");
      removeFile(this.pidFile);
    }
    this.listener.close();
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
