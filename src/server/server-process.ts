/**
 * The process setup that data servers and sentinels share: the log, the engine, the event loop, the listening ports and
 * the cron.
 */

import { Stat } from "../../assembly/abi.ts";
import { assert } from "../base/assert.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import type { Logger } from "../base/log.ts";
import type { Configuration } from "../config/configuration.ts";
import { databaseCount } from "../config/database-count.ts";
import { SystemClock } from "../io/clock.ts";
import { PolledLoop } from "../io/epoll/loop.ts";
import { type EventLoop, runtimeLoop } from "../io/event-loop.ts";
import { removeFile } from "../io/files/disk-steps.ts";
import { absolutePath, lastingPath } from "../io/files/path.ts";
import { HttpPort } from "../io/net/http-port.ts";
import { Listener, type ListenerModules } from "../io/net/listener.ts";
import { ServerTls } from "../io/net/server-tls.ts";
import { CompilerPolicy } from "../io/process/compiler-policy.ts";
import { isDaemon, reportReady, setProcessName } from "../io/process/daemon.ts";
import { GarbageWatch, GrowthGarbage } from "../io/process/garbage-collection.ts";
import { configureLog } from "../io/process/log-settings.ts";
import { loadLogSystem } from "../io/process/log-system.ts";
import { machineMemory } from "../io/process/machine-memory.ts";
import { limitMaxClients } from "../io/process/open-files.ts";
import { Orphans } from "../io/process/orphans.ts";
import { handleSignals, nodeSystem } from "../io/process/process.ts";
import { findSupervisor, Supervision } from "../io/process/supervision.ts";
import { mayCompile } from "../io/system-library.ts";
import { compilerWarning, startEngine } from "../io/wasm/start-engine.ts";
import { loadUsersAtStart } from "../node/access/stored-users.ts";
import { type BareNode, createBareNode } from "../node/bare-node.ts";
import type { Client } from "../node/clients/client.ts";
import { httpMemoryOf } from "../node/clients/http-memory.ts";
import { applySettings } from "../node/settings.ts";
import { spareGarbageBytes } from "../node/stats/buffer-share.ts";
import { logBanner, logStart } from "./banner.ts";
import { CronTimer } from "./cron-timer.ts";
import { nodeClients, type OtherConnections } from "./node-clients.ts";
import { setTitle, writePid } from "./pid-and-title.ts";
import { type StartConfiguration, startLogger } from "./start-configuration.ts";
import { workCounts } from "./work-counts.ts";

export interface ServerOptions {
  /** The same arguments as for `redis-server`, without the program's name. */
  readonly words: readonly string[];
  /** The compiled engine. Other threads may still be compiling it. */
  readonly engineModule: Promise<WebAssembly.Module>;
  /** The program's name, for `ps` and for messages. */
  readonly name: string;
}

/**
 * Returns true if another process must run in the background. As in Redis, a supervised server stays in the foreground.
 */
export function needsDaemon(configuration: Configuration): boolean {
  const supervisor = findSupervisor(configuration.get("supervised"), process.env);
  return configuration.get("daemonize") && supervisor === "no" && !isDaemon();
}

/** The steps of a start are `prepare`, `listen`, `openHttp`, `announce`, `runCron` and `reportReady`. */
export class ServerProcess {
  private readonly configuration: Configuration;
  private readonly logSystem = loadLogSystem();
  private readonly log: Logger;
  private readonly logPath: () => string;
  readonly supervision: Supervision;
  readonly node: BareNode;
  readonly loop: EventLoop;
  /** The same loop, unless that is the runtime's. */
  readonly polledLoop: PolledLoop | undefined;
  readonly tls: ServerTls;
  /** Returns the number of commands that the plain port has sent to other nodes. */
  forwardedCount = (): number => 0;
  private readonly compiler = new CompilerPolicy(
    () => this.node.engine.counters.stat(Stat.Commands),
    () =>
      workCounts(this.node, {
        http: this.http?.requestCount ?? 0,
        forwarded: this.forwardedCount(),
      }),
  );
  private readonly timer: CronTimer;
  private http: HttpPort | undefined;
  private listener: Listener<Client> | undefined;
  private pidFile: (() => string) | undefined;

  constructor(
    options: ServerOptions,
    loaded: StartConfiguration,
    engineModule: WebAssembly.Module,
  ) {
    const { configuration, commands, configFile } = loaded;
    this.configuration = configuration;
    if (isDaemon()) setProcessName(options.name);
    const logFile = configuration.get("logfile");
    this.logPath = logFile === "" ? () => "" : lastingPath(logFile);
    this.log = startLogger(this.logSystem, this.logPath);
    if (configuration.mode === "sentinel") this.log.role = "X";
    configureLog(this.log, configuration);
    this.supervision = Supervision.begin(configuration.get("supervised"), this.log);
    logStart(this.log, loaded, options.name);
    const random = crypto.getRandomValues(new Uint32Array(2));
    const clock = new SystemClock();
    const started = startEngine(
      engineModule,
      { databases: databaseCount(configuration), seed: [random[0] as number, random[1] as number] },
      () => clock.nowMicroseconds() / 1000,
      configuration.mode !== "sentinel",
    );
    if (typeof started === "string") {
      this.log.warning(started);
      process.exit(1);
    }
    const { engine, addresses } = started;
    const polledLoop = PolledLoop.open();
    this.polledLoop = polledLoop;
    this.loop = polledLoop ?? runtimeLoop;
    this.timer = new CronTimer(this.loop);
    const system = nodeSystem({
      executable: toByteText(process.execPath),
      configFile,
      loop: this.loop,
      startDirectory: loaded.directory,
      supervisor: this.supervision.supervisor,
      hurryCron: () => this.timer.hurry(),
      wakeCron: () => this.timer.wake(),
      expectLoad: () => this.compiler.expectLoad(),
      serveDuringScript: () => this.http?.serveDuringScript(),
    });
    this.node = createBareNode({ engine, configuration, commands, log: this.log, clock, system });
    this.node.diagnostics.memoryWatch.setBounds(machineMemory(this.log), addresses);
    if (polledLoop !== undefined) polledLoop.outbox.barrier = this.node.journal.barrier;
    this.tls = new ServerTls(configuration, this.log);
  }

  /** Returns false if the server cannot start; the reason is in the log. */
  prepare(): boolean {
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

  get listenerModules(): ListenerModules {
    const { configuration, log, polledLoop, tls } = this;
    return {
      configuration,
      log,
      loop: polledLoop,
      openSession: tls.forClient,
      openEither: tls.forEither,
    };
  }

  /** Opens the ports for clients. Returns undefined if that fails; the reason is in the log. */
  listen(counts?: OtherConnections): Listener<Client> | undefined {
    this.listener = new Listener(nodeClients(this.node, counts), this.listenerModules);
    return this.listener.open() ? this.listener : undefined;
  }

  /** Opens `http-port`, if it is set. Returns false if that fails; the reason is in the log. */
  openHttp(loadRoutes: ConstructorParameters<typeof HttpPort>[0]["loadRoutes"]): boolean {
    const { configuration, log, loop, polledLoop } = this;
    configuration.onChange(["http-tls", "http-tls-auth-clients"], () =>
      this.tls.load() ? undefined : "Unable to update TLS configuration. Check server logs.",
    );
    const openSession = this.tls.forHttp;
    const { garbage } = this.node.system;
    const modules = { configuration, log, loop, polledLoop, garbage, openSession, loadRoutes };
    this.http = new HttpPort({ ...modules, memory: httpMemoryOf(this.node) });
    if (!this.http.open()) return false;
    this.http.openForDashboard();
    return true;
  }

  /** Shows that the process runs: by the banner, the pid file and the title. From now on it handles signals. */
  announce(onSignal: (signal: "SIGTERM" | "SIGINT") => void): void {
    const { node } = this;
    logBanner(node, this.logSystem.printsToTerminal);
    this.pidFile = writePid(node);
    setTitle(node);
    handleSignals(onSignal, () => this.log.warning("Received SIGALRM"));
  }

  /**
   * Runs the cron, and after it `task`. `openedCount` counts all connections so far that are not of the usual ports or
   * HTTP.
   */
  runCron(task?: () => void, openedCount?: () => number): void {
    const { node, http, listener } = this;
    assert(http !== undefined && listener !== undefined, "the ports are open");
    const garbage = new GarbageWatch(
      () => listener.acceptedCount + (openedCount?.() ?? 0) + http.garbage + node.access.garbage,
    );
    const growthGarbage = new GrowthGarbage();
    const orphans = Orphans.ofThisProcess();
    this.timer.start(node, () => {
      orphans?.check(performance.now());
      this.compiler.check(node.journal.stream.isReplica);
      garbage.check();
      const spareBytes = spareGarbageBytes(node.diagnostics, node.engine.usedMemory);
      if (node.system.garbage !== undefined) node.system.garbage.spareBytes = spareBytes;
      growthGarbage.check(performance.now(), this.timer.isLight, spareBytes);
      task?.();
      this.tls.reloadIfChanged();
      http.checkConnections();
    });
  }

  reportReady(): void {
    const { configuration, log } = this;
    if (configuration.clientPort !== 0) log.notice("Ready to accept connections");
    const path = configuration.get("unixsocket");
    if (path !== "") log.notice(`The server is now ready to accept connections at ${path}`);
    this.supervision.reportReady();
    if (isDaemon()) reportReady(this.logPath() && absolutePath(this.logPath()));
  }

  /** Removes the pid file and stops listening. */
  close(): void {
    if (this.pidFile !== undefined) {
      this.log.notice("Removing the pid file.");
      removeFile(this.pidFile());
    }
    this.listener?.close();
  }
}
