/**
 * One run of `atoll up`. It starts the nodes, or takes over those already running, and creates the cluster if the
 * directory is new. Then it stays attached until the user stops it, and stops all nodes.
 */
import { relative } from "node:path";
import { messageOf } from "../../base/attempt.ts";
import { countPrimaries } from "../cluster/formation.ts";
import { untilServed } from "../cluster/join.ts";
import { ManagedNode } from "../cluster/node.ts";
import { currentDirectory } from "../shared/environment.ts";
import { RespClient } from "../shared/resp-client.ts";
import { StatusLine } from "../shared/status-line.ts";
import { UpCluster } from "./cluster.ts";
import { type Layout, placesOf, saveRecord } from "./layout.ts";
import { type NodePlace, NodeProcess } from "./node.ts";
import { passwordOf, type UpOptions } from "./options.ts";
import { NodeRestarter } from "./restarter.ts";
import { describeHealth, describeLoad, StatusProbe, sumStatus } from "./status.ts";
import { NodeStop } from "./stop.ts";
import { commandLine, suggest } from "./suggestion.ts";
import { clientArguments } from "./tls.ts";

/** Access to the process and the terminal, which tests replace. */
export interface UpModules {
  /** The server program, with the arguments before its configuration file. */
  readonly serverCommand: readonly string[];
  readonly write: (text: string) => void;
  readonly writeError: (text: string) => void;
  /** Returns the terminal's current width, or undefined when there is none. */
  readonly columns: () => number | undefined;
  /** Registers a function that is called whenever the user wants to stop: at each Ctrl-C, SIGTERM or SIGHUP. */
  readonly onStop: (stop: () => void) => void;
  /** Registers a function that is called just before this process ends for any reason. */
  readonly onExit: (leave: () => void) => void;
}

const READY_WITHIN_MS = 30_000;
const OK_WITHIN_MS = 60_000;
const STATUS_EVERY_MS = 1_000;
const PROBE_TIMEOUT_MS = 2_000;

/** Prints the reason as one line, and returns exit code 1. */
export function fail(modules: UpModules, reason: string): number {
  modules.writeError(`atoll up: ${reason}\n`);
  return 1;
}

/** Manages the nodes from the start of the first one until all have ended or `atoll up` detaches. */
export class UpSession {
  private readonly line: StatusLine;
  private readonly password: string | undefined;
  /** The process of each node, by port. */
  private readonly nodes = new Map<number, NodeProcess>();
  /** Processes of an earlier `atoll up` that were already running. */
  private readonly found: ReadonlySet<NodeProcess>;
  private readonly restarter: NodeRestarter;
  private readonly stopped = Promise.withResolvers<"stop">();
  private stop: NodeStop | undefined;

  constructor(
    private readonly options: UpOptions,
    private readonly layout: Layout,
    private readonly directory: string,
    found: readonly NodeProcess[],
    private readonly modules: UpModules,
  ) {
    this.line = new StatusLine(modules.write, modules.columns);
    this.password = passwordOf(options.serverArguments);
    for (const node of found) this.nodes.set(node.place.port, node);
    this.found = new Set(found);
    this.restarter = new NodeRestarter({
      nodes: this.nodes,
      start: (place) => this.start(place),
      print: (text) => this.line.print(text),
      password: this.password,
    });
  }

  async run(): Promise<number> {
    // Stopping again does not speed it up, because nodes need time to save. It prints which nodes are not finished.
    this.modules.onStop(() => {
      this.stopped.resolve("stop");
      this.stop?.printWaiting();
    });
    // If an unexpected error ends this process, the nodes are stopped too.
    let isLeaving = false;
    this.modules.onExit(() => {
      if (!isLeaving) for (const node of this.nodes.values()) node.terminate();
    });
    try {
      const outcome = await Promise.race([this.bringUp(), this.stopped.promise]);
      if (outcome === "stop") {
        await this.stopNodes();
        this.line.print("Stopped before the cluster was running.\n");
        return 130;
      }
      this.printHowToConnect();
      if (this.options.detach) {
        isLeaving = true;
        return 0;
      }
      await this.watchStatus();
      isLeaving = !(await this.stopNodes());
      return isLeaving ? 1 : 0;
    } catch (error) {
      // Nodes that were already running are not stopped when another node fails to start.
      await this.stopNodes((node) => !this.found.has(node));
      isLeaving = true;
      this.line.clear();
      return fail(this.modules, messageOf(error));
    }
  }

  private start(place: NodePlace): NodeProcess {
    const { serverCommand } = this.modules;
    const { serverArguments } = this.options;
    const node = NodeProcess.start(place, serverCommand, serverArguments, this.layout.nodes);
    this.nodes.set(place.port, node);
    return node;
  }

  private async bringUp(): Promise<"up"> {
    const { host, port, nodes: count } = this.layout;
    const running = this.found.size;
    this.line.print(
      running === 0
        ? `Starting ${count} nodes on ${host}:${port}-${port + count - 1}...\n`
        : running === count
          ? `All ${count} nodes are already running.\n`
          : `${running} of the ${count} nodes are already running; starting the others...\n`,
    );
    const places = placesOf(this.directory, this.layout);
    await Promise.all(places.map((place) => this.bringUpNode(place)));
    const lost = Promise.race([...this.nodes.values()].map((node) => this.rejectOnExit(node)));
    await Promise.race([this.formOrRejoin(), lost]);
    return "up";
  }

  private async bringUpNode(place: NodePlace): Promise<void> {
    const found = this.nodes.get(place.port);
    try {
      await found?.ready(READY_WITHIN_MS);
    } catch (error) {
      // The node was about to end when it was found.
      if (found?.exit === undefined) throw error;
    }
    if (found !== undefined && found.exit === undefined) return;
    if (this.found.size > 0) await this.restarter.waitForTakeover(place);
    if (this.stop !== undefined) throw new Error("stopped");
    await this.start(place).ready(READY_WITHIN_MS);
  }

  private async rejectOnExit(node: NodeProcess): Promise<never> {
    const exit = await node.exited;
    throw new Error(`node ${node.name} died ${node.exitText(exit)}`);
  }

  private async formOrRejoin(): Promise<void> {
    const clients = await this.connect();
    const print = (text: string): void => {
      if (this.options.verbose || /^\[(?:ERR|WARNING)\]/.test(text)) this.line.print(text);
    };
    const cluster = new UpCluster(clients, print);
    try {
      if (this.layout.formed) {
        this.line.print("The nodes have loaded their files; waiting until the cluster is ok...\n");
        const isOk = await untilServed(cluster, OK_WITHIN_MS);
        await cluster.check();
        const status = suggest("status", this.options.directory);
        if (!isOk) print(`[WARNING] The cluster is not ok yet; ${status} shows its nodes.\n`);
        return;
      }
      const { nodes, replicas } = this.layout;
      const primaries = countPrimaries(nodes, replicas);
      this.line.print(
        `Creating a cluster of ${primaries} primaries and ${nodes - primaries} replicas...\n`,
      );
      await cluster.create(primaries);
      if (!(await untilServed(cluster, OK_WITHIN_MS))) {
        throw new Error(`cluster_state is not ok within ${OK_WITHIN_MS / 1000} s`);
      }
      const problem = await cluster.check();
      if (problem !== undefined) throw new Error(problem);
      saveRecord(this.directory, { ...this.layout, formed: true });
    } finally {
      for (const client of clients.values()) client.close();
    }
  }

  private async connect(): Promise<Map<ManagedNode, RespClient>> {
    const entries = placesOf(this.directory, this.layout).map(async ({ host, port, tls }) => {
      const client = await RespClient.connect({ host, port, tls, password: this.password });
      return [new ManagedNode(host, port), client] as const;
    });
    return new Map(await Promise.all(entries));
  }

  private printHowToConnect(): void {
    const { host, port, nodes: count } = this.layout;
    const given = this.options.directory;
    const shown = relative(currentDirectory() ?? this.directory, this.directory);
    const directory = shown === "" || shown.startsWith("..") ? this.directory : `./${shown}`;
    const client = commandLine(
      ...["cli", "-c", ...(host === "127.0.0.1" ? [] : ["-h", host]), "-p", String(port)],
      ...(this.layout.tls ? clientArguments(directory) : []),
      ...(this.password === undefined ? [] : ["--askpass"]),
    );
    this.line.print(
      [
        "",
        `Connect with     ${client}`,
        `or any client    ${host}:${port} to ${host}:${port + count - 1}, in cluster mode`,
        `Files and logs   ${directory}/<port>/`,
        this.options.detach
          ? `Show the nodes   ${suggest("status", given)}\nStop them        ${suggest("down", given)}`
          : `Ctrl-C stops all ${count} nodes; the same command starts them again.`,
        "",
        "",
      ].join("\n"),
    );
  }

  /** Shows the cluster's status and restarts nodes, until the user stops it. */
  private async watchStatus(): Promise<void> {
    let isStopping = false;
    const stopping = this.stopped.promise.then(() => {
      isStopping = true;
    });
    const probes = placesOf(this.directory, this.layout).map(
      (place) => new StatusProbe(place, PROBE_TIMEOUT_MS, this.password),
    );
    this.restarter.watch();
    let lastHealth = "";
    while (!isStopping) {
      const readings = await Promise.race([
        Promise.all(probes.map((probe) => probe.read())),
        stopping,
      ]);
      if (readings === undefined || isStopping) break;
      const status = sumStatus(readings);
      const health = describeHealth(status);
      if (this.line.isTerminal || health !== lastHealth) {
        this.line.set(`${health} | ${describeLoad(status)}`);
      }
      lastHealth = health;
      await Promise.race([Bun.sleep(STATUS_EVERY_MS), stopping]);
    }
    for (const probe of probes) probe.close();
  }

  /** Stops the nodes. Returns false when some are still running because they cannot save. */
  private async stopNodes(which: (node: NodeProcess) => boolean = () => true): Promise<boolean> {
    this.restarter.stop();
    const print = (text: string): void => this.line.print(text);
    this.stop = new NodeStop([...this.nodes.values()].filter(which), print, this.password);
    return await this.stop.run();
  }
}
