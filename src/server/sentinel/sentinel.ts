/**
 * Starts and shuts down a sentinel process. Its clients are served by a `BareNode`, a node without data, replication or
 * clustering.
 */

import { isOpen } from "../../acl/user.ts";
import { isLoopback } from "../../base/net/ip.ts";
import { Prng } from "../../base/prng.ts";
import { parseCommandLine } from "../../config/command-line.ts";
import { lineFailure } from "../../config/load.ts";
import { startDaemon } from "../../io/process/daemon.ts";
import { OomScore } from "../../io/process/oom-score.ts";
import { isExecutable } from "../../io/process/programs.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { addHandlers } from "../../node/commands/host-call.ts";
import { SentinelEvents } from "../../node/history/sentinel-events.ts";
import { SentinelCore } from "../../sentinel/core.ts";
import { SentinelDriver } from "../../sentinel/driver.ts";
import { loadLines } from "../../sentinel/file/read.ts";
import { State } from "../../sentinel/state.ts";
import { logCrashes } from "../crash-log.ts";
import { needsDaemon, type ServerOptions, ServerProcess } from "../server-process.ts";
import { loadStart, refuse } from "../start-configuration.ts";
import { sentinelHandlers, sentinelSections } from "./commands.ts";
import { fileFault, linesInForce, SentinelFile } from "./file.ts";
import { ProcessHost } from "./host.ts";

/** Returns an exit code if the sentinel does not run in this process: after an error, or as a daemon. */
export async function serveSentinel(options: ServerOptions): Promise<number | undefined> {
  const line = parseCommandLine(options.words);
  if (line.readsStandardInput) {
    return refuseFor(
      "A sentinel keeps its state in its configuration file, so it cannot read its configuration from standard input.",
    );
  }
  if (!line.path) {
    return refuseFor(
      "Sentinel needs config file on disk to save state. Give its path as the first argument.",
    );
  }
  const loaded = loadStart(options.words, true);
  if (typeof loaded === "number") return loaded;
  const fault = fileFault(loaded.configFile);
  if (fault !== undefined) return refuseFor(fault);
  if (needsDaemon(loaded.configuration)) return startDaemon(loaded.input);
  const server = new ServerProcess(options, loaded, await options.engineModule);
  return start(server, /^port /im.test(line.options));
}

function refuseFor(reason: string): number {
  return refuse({ code: "whole", error: { code: "refused", reason } });
}

function start(server: ServerProcess, isPortAnOption: boolean): number | undefined {
  const { node } = server;
  const { configuration, log, system } = node;
  const core = createCore(server);
  const { context } = core;
  const lines = linesInForce(node);
  const wrong = loadLines(
    context,
    lines.map(({ words }) => words),
  );
  if (wrong !== undefined) {
    const error = { code: "refused", reason: wrong.reason } as const;
    return refuse(lineFailure(lines[wrong.index]!, error, system.configFile));
  }
  // The ports come first: a sentinel that is started twice must not write the file of the one that runs.
  if (!server.prepare() || server.listen() === undefined) return 1;
  const file = new SentinelFile(node, context, isPortAnOption);
  const events = new SentinelEvents(node.clock);
  const host = new ProcessHost(node, server.tls, file, events);
  const connect = host.connect.bind(host);
  const certificateExpiryMs = server.tls.expiryMs;
  const routeModules = { node, context, events: events.log, certificateExpiryMs, connect };
  const loadRoutes = async () =>
    (await import("../../http/sentinel.ts")).createSentinelApp(routeModules);
  if (!server.openHttp(loadRoutes)) return 1;
  const failure = file.write();
  if (failure !== undefined) {
    server.close();
    return refuseFor(`Sentinel cannot save its state in ${system.configFile}: ${failure}.`);
  }
  const driver = new SentinelDriver(core, host);
  const stop = (): never => shutDown(server);
  addHandlers(node, sentinelHandlers(driver, file, stop));
  server.announce((signal) => {
    log.warning(`Received ${signal} scheduling shutdown...`);
    stop();
  });
  logCrashes(node, sentinelSections(context));
  log.warning(`Sentinel ID is ${context.state.id}`);
  if (listensWithoutLogin(node))
    log.warning(configuration.get("protected-mode") ? protectedWarning : exposedWarning);
  if (configuration.get("masterauth") !== "") log.warning(masterauthWarning);
  for (const group of context.state.groups.values())
    context.report("warning", "+monitor", group, group.primary, `quorum ${group.settings.quorum}`);
  const oomScore = new OomScore({ configuration, log, replication: { isReplica: false } });
  server.runCron(
    () => oomScore.followRole(),
    () => host.openedCount,
  );
  // Before any script runs, which would inherit the pipe to the process that waits for a daemon.
  server.reportReady();
  driver.start();
  return undefined;
}

const masterauthWarning =
  "WARNING: 'masterauth' does nothing in a sentinel. " +
  "It logs in to the servers with 'sentinel auth-pass <name> <password>'.";

const exposedWarning =
  "WARNING: other machines can reach this sentinel without a password, and so redirect its clients and its servers. " +
  "Set the same 'requirepass' on all sentinels and give it to their clients, or use a firewall. " +
  "If all of them run on this machine, set 'bind 127.0.0.1'.";

const protectedWarning =
  "WARNING: this sentinel has no password, so protected mode refuses the sentinels and clients of other machines. " +
  "Without its vote, a failover may be impossible. Set the same 'requirepass' on all sentinels and give it to their " +
  "clients, or set 'protected-mode no' behind a firewall. If all of them run on this machine, set 'bind 127.0.0.1'.";

/** Returns true if other machines can reach a port that asks for neither a password nor a certificate. */
function listensWithoutLogin({ access, configuration }: BareNode): boolean {
  if (!isOpen(access.defaultUser)) return false;
  const hasOpenTls =
    configuration.get("tls-port") !== 0 && configuration.get("tls-auth-clients") !== "yes";
  const isLocal = (entry: string): boolean => entry === "localhost" || isLoopback(entry);
  return (
    (configuration.get("port") !== 0 || hasOpenTls) &&
    !configuration.get("bind").every((entry) => isLocal(entry.replace(/^-/, "")))
  );
}

function createCore({ node: { configuration, system, clock } }: ServerProcess): SentinelCore {
  // Other sentinels reach this one in the way in which it reaches them.
  const tlsPort = configuration.get("tls-replication") ? configuration.get("tls-port") : 0;
  const state = new State(system.randomHex(40), {
    port: tlsPort || configuration.clientPort,
    password: configuration.get("requirepass"),
  });
  const random = new Prng(Number.parseInt(system.randomHex(8), 16));
  return new SentinelCore(state, random, clock.monotonicMs(), isExecutable);
}

/** Nothing is left to save: each change is on disk before it has any effect. */
function shutDown(server: ServerProcess): never {
  const { log } = server.node;
  log.warning("User requested shutdown...");
  server.supervision.reportStopping();
  server.close();
  log.warning("Sentinel is now ready to exit, bye bye...");
  process.exit(0);
}
