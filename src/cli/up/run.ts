/**
 * One run of `atoll up`. It starts the nodes, or takes over those already running, and waits until they work
 * together. Then it stays attached until the user stops it, and stops all nodes.
 */

import { relative } from "node:path";
import { messageOf } from "../../base/attempt.ts";
import { UpDashboard } from "../../supervisor/dashboard.ts";
import { fail, type UpModules } from "../../supervisor/modules.ts";
import { type NodePlace, NodeProcess } from "../../supervisor/node.ts";
import { NodeRestarter } from "../../supervisor/restarter.ts";
import { NodeStop } from "../../supervisor/stop.ts";
import { suggest } from "../../supervisor/texts.ts";
import { currentDirectory } from "../../terminal/environment.ts";
import { StatusLine } from "../../terminal/status-line.ts";
import { verdictLine, verdictWords } from "../status/report.ts";
import { ClusterTopology } from "./cluster-topology.ts";
import { type Layout, nounOf, placesOf, saveRecord } from "./layout.ts";
import { asksForOpenAccess, type UpOptions } from "./options.ts";
import { SentinelTopology } from "./sentinel/topology.ts";
import { StatusWatch } from "./status-watch.ts";
import { clientArguments } from "./tls.ts";
import type { Topology } from "./topology.ts";

/** All nodes start at once, perhaps on one slow and busy core. A node that ends is noticed at once. */
const READY_WITHIN_MS = 120_000;
const STATUS_EVERY_MS = 1_000;

/** Manages the nodes from the start of the first one until all have ended or `atoll up` detaches. */
export class UpRun {
  private readonly line: StatusLine;
  private readonly topology: Topology;
  /** The process of each node, by port. */
  private readonly nodes = new Map<number, NodeProcess>();
  /** Processes of an earlier `atoll up` that were already running. */
  private readonly found: ReadonlySet<NodeProcess>;
  private readonly dashboard: UpDashboard;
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
    for (const node of found) this.nodes.set(node.place.port, node);
    this.found = new Set(found);
    const { nodes } = this;
    const print = (text: string): void => this.line.print(text);
    const isStopping = (): boolean => this.stop !== undefined;
    const context = { options, layout, directory, nodes, print, isStopping };
    this.topology = layout.sentinel ? new SentinelTopology(context) : new ClusterTopology(context);
    this.dashboard = new UpDashboard(layout, placesOf(directory, layout), options.serverArguments);
    this.restarter = new NodeRestarter({
      nodes,
      start: (place) => this.start(place),
      print,
      waitForTakeover: (place) => this.topology.waitForTakeover(place),
      warnings: (node) => this.dashboard.warnings([node]),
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
        this.line.print(`Stopped before the ${nounOf(this.layout)} was running.\n`);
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
    const access = asksForOpenAccess(serverArguments) ? ["--protected-mode", "no"] : [];
    const words = place.kind === "sentinel" ? ["--sentinel", ...access] : serverArguments;
    const sharing = placesOf(this.directory, this.layout).filter(({ kind }) => kind !== "sentinel");
    this.topology.prepare?.(place);
    const variables = this.dashboard.environmentOf(place);
    const node = NodeProcess.start(place, serverCommand, words, sharing.length, variables);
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
    for (const places of this.topology.stages())
      await Promise.all(places.map((place) => this.bringUpNode(place)));
    const lost = Promise.race([...this.nodes.values()].map((node) => this.rejectOnExit(node)));
    await Promise.race([this.topology.settle(), lost]);
    if (!this.layout.formed) saveRecord(this.directory, { ...this.layout, formed: true });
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
    if (this.found.size > 0) await this.topology.waitForTakeover(place);
    if (this.stop !== undefined) throw new Error("stopped");
    await this.start(place).ready(READY_WITHIN_MS);
  }

  private async rejectOnExit(node: NodeProcess): Promise<never> {
    const exit = await node.exited;
    throw new Error(`node ${node.name} died ${node.exitText(exit)}`);
  }

  private printHowToConnect(): void {
    const { host, nodes: count } = this.layout;
    const given = this.options.directory;
    const shown = relative(currentDirectory() ?? this.directory, this.directory);
    const directory = shown === "" || shown.startsWith("..") ? this.directory : `./${shown}`;
    const access = (port: number): string[] => [
      ...(host === "127.0.0.1" ? [] : ["-h", host]),
      "-p",
      String(port),
      ...(this.layout.tls ? clientArguments(directory) : []),
      ...(this.topology.password === undefined ? [] : ["--askpass"]),
    ];
    this.line.print(
      [
        "",
        ...this.topology.howToConnect(access),
        ...this.dashboard.describe([...this.nodes.values()]),
        `Files and logs   ${directory}/<port>/`,
        this.options.detach
          ? `Show the nodes   ${suggest("status", given)}\nStop them        ${suggest("down", given)}`
          : `Ctrl-C stops all ${count} nodes; the same command starts them again.`,
        "",
        "",
      ].join("\n"),
    );
  }

  /** Shows the status and restarts nodes, until the user stops it. */
  private async watchStatus(): Promise<void> {
    let isStopping = false;
    const stopping = this.stopped.promise.then(() => {
      isStopping = true;
    });
    const watch = new StatusWatch(
      this.layout,
      placesOf(this.directory, this.layout),
      this.topology.password,
    );
    this.restarter.watch();
    let lastHealth = "";
    let lastVerdict = "healthy";
    while (!isStopping) {
      const status = await Promise.race([watch.read(), stopping]);
      if (status === undefined || isStopping) break;
      const { health, load, report } = status;
      const isNewVerdict = report.verdict !== lastVerdict;
      if (isNewVerdict) this.line.print(`${verdictLine(report)}\n`);
      if (this.line.isTerminal || isNewVerdict || health !== lastHealth)
        this.line.set(`${health} | ${load}`, ` | ${verdictWords(report)}`);
      lastHealth = health;
      lastVerdict = report.verdict;
      await Promise.race([Bun.sleep(STATUS_EVERY_MS), stopping]);
    }
    watch.close();
  }

  /** Stops the nodes. Returns false when some are still running because they cannot save. */
  private async stopNodes(which: (node: NodeProcess) => boolean = () => true): Promise<boolean> {
    this.restarter.stop();
    const print = (text: string): void => this.line.print(text);
    const { password } = this.topology;
    this.stop = new NodeStop([...this.nodes.values()].filter(which), print, { password });
    return await this.stop.run();
  }
}
