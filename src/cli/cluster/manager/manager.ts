/**
 * `ClusterManager`, which all `atoll cluster` commands use to load the list of nodes, send them commands, print
 * messages and ask for confirmation.
 */

import { messageOf } from "../../../base/attempt.ts";
import type { Address } from "../../../base/net/address.ts";
import { loginAdvice } from "../../../remote/call-failure.ts";
import { ServerConnection } from "../../../remote/connection.ts";
import { authCommand } from "../../../remote/login.ts";
import { ManagedNode, whyNoCluster } from "../../../remote/managed-node.ts";
import { encodeCommand } from "../../../resp/command.ts";
import { readDurableFacts } from "../../../resp/durable-info.ts";
import { infoNumber } from "../../../resp/info-fields.ts";
import { readKeeperInfo } from "../../../resp/keeper-info.ts";
import { type NodeLine, parseClusterNodes } from "../../../resp/node-lines.ts";
import { isError, type Reply } from "../../../resp/reply.ts";
import { Exit } from "../../client/exit.ts";
import type { ClusterOptions, Options } from "../../client/options.ts";
import type { Output } from "../../client/output.ts";
import { PipedLines } from "../../client/piped-lines.ts";
import { type Progress, ProgressBar } from "./progress-bar.ts";
import type { ProgressLines } from "./progress-lines.ts";
import type { ClusterTool, Level } from "./tool.ts";

/** The colours of messages, on terminals that have them. */
const colours = { info: "29;1m", warning: "33;1m", error: "31;1m", success: "32;1m" };

/** For nodes that the cluster names. Without a limit, the system gives up after two minutes. */
const CONNECT_WITHIN_MS = 5000;
/** A node that is suspended or cut off keeps its connection, but never replies. */
const VIEW_WITHIN_MS = 60_000;
/** For a node that the cluster has found silent already. */
const FAILED_WITHIN_MS = 3000;
const LISTED_SLOTS_MAX = 10;
const LOADING_POLL_MS = 100;

export class ClusterManager implements ClusterTool {
  /** The nodes that can be reached. The first one is that of the command line. */
  nodes: ManagedNode[] = [];
  readonly errors: string[] = [];
  /** The others, as the first node describes them. */
  unreachable: ManagedNode[] = [];
  /** The nodes that the first one considers failed. */
  readonly failedIds = new Set<string>();
  /** All errors and warnings, for --json. */
  readonly messages: { readonly level: Level; readonly text: string }[] = [];
  /** The replies to `call`, by address. */
  readonly replies = new Map<string, Reply | undefined>();
  /** True for `fix`: problems are repaired, not only reported. */
  isFixing = false;
  /** During long work, on a terminal or with --progress. */
  progress: Progress | undefined;
  /** For connections that are opened from now on. */
  silenceMsMax: number | undefined;
  /** Until this time of `performance.now`, calls wait for nodes that load their data. */
  loadingDeadlineMs = 0;
  private readonly knowsColours = process.env["TERM"]?.includes("xterm") ?? false;
  private answers: PipedLines | undefined;

  constructor(
    readonly options: Options,
    readonly clusterOptions: ClusterOptions,
    readonly output: Output,
    readonly progressLines?: ProgressLines,
  ) {}

  beginProgress(title: string, total: number, unit: string): void {
    const { output, progressLines } = this;
    this.progress =
      progressLines?.begin(title, total, unit) ??
      (output.isTerminal ? new ProgressBar(output, title, total, unit) : undefined);
  }

  /** Returns true if each slot gets a line: if they are few, or if a program may read the output of redis-cli. */
  listsEachOf(slotCount: number): boolean {
    const { verbose, isOwnCommand } = this.options;
    return verbose || slotCount <= LISTED_SLOTS_MAX || !(isOwnCommand || this.output.isTerminal);
  }

  get unreachablePrimaries(): number {
    return this.unreachable.filter(({ flags }) => flags.includes("master")).length;
  }

  get primaries(): ManagedNode[] {
    return this.nodes.filter(({ isReplica }) => !isReplica);
  }

  nodeById(id: string): ManagedNode | undefined {
    return this.nodes.find((node) => node.id === id.toLowerCase());
  }

  print(text: string): void {
    this.output.print(text);
    this.output.flush();
  }

  log(level: Level, text: string): void {
    this.progress?.clear();
    this.messages.push({ level, text });
    const { output } = this;
    // redis-cli also sends colours into files and pipes.
    const hasColours = this.knowsColours && (output.isTerminal || !this.options.isOwnCommand);
    if (hasColours) output.printVerbatim(`\x1b[${colours[level]}${output.shown(text)}\x1b[0m`);
    else output.print(text);
    output.flush();
  }

  /** Prints a warning that several steps of a command may find. */
  warnOnce(warning: string): void {
    const text = `[WARNING] ${warning}\n`;
    if (!this.messages.some((message) => message.text === text)) this.log("warning", text);
  }

  /** Prints a problem of the cluster. Some commands refuse to work on a cluster with problems. */
  report(problem: string): void {
    this.errors.push(problem);
    this.log("error", `${problem}\n`);
  }

  /** Prints an error. Returns false, the result of a command that has failed. */
  refuse(text: string): false {
    this.log("error", text);
    return false;
  }

  giveUp(reason: string): void {
    this.log("error", `[ERR] Giving up: ${reason}.\n`);
  }

  /** Asks a question. Returns undefined at the end of the input. */
  async ask(question: string): Promise<string | undefined> {
    this.print(question);
    this.answers ??= new PipedLines();
    return (await this.answers.next())?.trim();
  }

  /** Asks for a "yes". With `isAlwaysAsked`, --cluster-yes is no answer. */
  async confirm(question: string, isAlwaysAsked = false): Promise<boolean> {
    if (!isAlwaysAsked && this.clusterOptions.has("yes")) return true;
    return (await this.ask(`${question} (type 'yes' to accept): `)) === "yes";
  }

  async connect(node: ManagedNode): Promise<boolean> {
    const failure = await this.open(node);
    if (failure !== undefined) this.reportFailure(node, failure);
    return failure === undefined;
  }

  private reportFailure(node: ManagedNode, failure: string): void {
    if (node.connection !== undefined) this.printReplyError(node, failure);
    else this.printError(`Could not connect to Redis at ${node.address}: ${failure}\n`);
  }

  /** Connects and logs in. Returns the reason of a failure; the connection is undefined if there is none. */
  async open(
    node: ManagedNode,
    withinMs = VIEW_WITHIN_MS,
    connectMsMax = Infinity,
  ): Promise<string | undefined> {
    const { timeoutMs, tls, family } = this.options;
    const target = {
      host: node.host,
      port: node.port,
      tls,
      family,
      silenceMsMax: this.silenceMsMax,
    };
    // The node of the command line may be far away. The others may have addresses that lead nowhere.
    const isFirst = this.nodes.length === 0;
    const limitMs = timeoutMs === 0 && !isFirst ? CONNECT_WITHIN_MS : timeoutMs;
    try {
      node.connection = await ServerConnection.open({
        ...target,
        timeoutMs: Math.min(limitMs, connectMsMax),
      });
    } catch (error) {
      return messageOf(error);
    }
    const auth = authCommand(this.options);
    const reply = auth && (await this.callWithin(withinMs, node, auth));
    return reply?.type === "error" ? reply.text : undefined;
  }

  /** Returns the reply, also if it is an error, or undefined if the connection fails. */
  tryCall(node: ManagedNode, ...args: string[]): Promise<Reply | undefined> {
    return this.callWithin(Infinity, node, args);
  }

  private async callWithin(
    withinMs: number,
    node: ManagedNode,
    args: readonly string[],
  ): Promise<Reply | undefined> {
    for (;;) {
      const pending = node.connection?.callWithin(withinMs, args);
      const reply = await pending?.catch((error) => this.lose(node, error));
      node.isLoading = reply !== undefined && isError(reply, /^LOADING /);
      if (!node.isLoading || performance.now() >= this.loadingDeadlineMs) return reply;
      this.warnOnce(`Waiting for ${node.address}, which is loading its data.`);
      await Bun.sleep(LOADING_POLL_MS);
    }
  }

  async view(
    node: ManagedNode,
    topic: "INFO" | "NODES",
    withinMs = VIEW_WITHIN_MS,
  ): Promise<string | undefined> {
    return (await this.callWithin(withinMs, node, ["CLUSTER", topic]))?.text;
  }

  /** Reports a lost connection, once for each node. */
  private lose(node: ManagedNode, error: unknown): undefined {
    if (node.isLost) return;
    node.isLost = true;
    this.progress?.clear();
    this.printError(`[ERR] The connection to node ${node.address} is lost: ${messageOf(error)}\n`);
  }

  /** Returns the reply. Prints an error reply and returns undefined. */
  async call(node: ManagedNode, ...args: string[]): Promise<Reply | undefined> {
    return this.unlessError(node, await this.tryCall(node, ...args));
  }

  private unlessError(node: ManagedNode, reply: Reply | undefined): Reply | undefined {
    if (reply?.type !== "error") return reply;
    this.printReplyError(node, reply.text);
    return undefined;
  }

  /** Sends a command for each of `args` at once, with the argument at its end. Returns undefined if one fails. */
  async callForEach(
    node: ManagedNode,
    command: readonly string[],
    args: readonly string[],
  ): Promise<Reply[] | undefined> {
    const commands = args.map((arg) => encodeCommand([...command, arg]));
    node.connection?.sendBytes(Buffer.concat(commands));
    const replies: Reply[] = [];
    for (const _ of args) {
      const reply = await node.connection?.reply().catch((error) => this.lose(node, error));
      if (reply === undefined) return undefined;
      replies.push(reply);
    }
    const error = replies.find(({ type }) => type === "error");
    if (error !== undefined) this.printReplyError(node, error.text);
    return error === undefined ? replies : undefined;
  }

  printReplyError(node: ManagedNode, error: string): void {
    this.log("error", `Node ${node.address} replied with error:\n${error}\n`);
    this.adviseOnLogin(error);
  }

  /** The advice goes to standard error, because scripts expect the same standard output as from redis-cli. */
  private adviseOnLogin(error: string): void {
    const advice = loginAdvice(error);
    if (advice !== undefined && this.options.isOwnCommand) this.output.printError(`${advice}\n`);
  }

  /** Connects to a node that must be in cluster mode, and reads its own line. Returns the lines of all nodes. */
  async loadNode(node: ManagedNode): Promise<readonly NodeLine[] | undefined> {
    if (!(await this.connect(node))) return undefined;
    const info = await this.tryCall(node, "INFO");
    if (info === undefined) return undefined;
    if (info.type === "error" || infoNumber(info.text, "cluster_enabled") !== 1) {
      const reason = info.type === "error" ? info.text : whyNoCluster(info.text);
      this.log("error", `[ERR] Node ${node.address} ${reason}\n`);
      this.adviseOnLogin(reason);
      return undefined;
    }
    node.durable = readDurableFacts(info.text);
    node.keeperState = readKeeperInfo(info.text)?.state;
    return this.updateNode(node);
  }

  async updateNode(
    node: ManagedNode,
    withinMs = Infinity,
  ): Promise<readonly NodeLine[] | undefined> {
    const reply = this.unlessError(
      node,
      await this.callWithin(withinMs, node, ["CLUSTER", "NODES"]),
    );
    const lines = parseClusterNodes(reply?.text ?? "");
    const own = lines.find(({ flags }) => flags.includes("myself"));
    if (own === undefined) return undefined;
    node.update(own);
    return lines;
  }

  /**
   * Finds all nodes of the cluster to which this address belongs. Ends the program if that fails. Other nodes that are
   * silent for `withinMs` count as unreachable.
   */
  async load({ host, port }: Address, withinMs = VIEW_WITHIN_MS): Promise<void> {
    const first = new ManagedNode(host, port);
    const lines = await this.loadNode(first);
    if (lines === undefined) throw new Exit(1);
    this.nodes = [first];
    this.unreachable = [];
    for (const { id, flags } of lines)
      if (flags.some((flag) => flag.startsWith("fail"))) this.failedIds.add(id);
    const others = lines
      .filter(({ flags }) => !flags.includes("myself"))
      .map((line) => ({
        line,
        node: new ManagedNode(line.host, line.port),
        ms: this.failedIds.has(line.id) ? FAILED_WITHIN_MS : withinMs,
        connectMsMax: this.failedIds.has(line.id) ? FAILED_WITHIN_MS : Infinity,
      }));
    // All at once, because addresses that lead nowhere take long.
    const isKnown = ({ host, port }: ManagedNode): boolean => host !== "" && port !== 0;
    const failures = await Promise.all(
      others.map(({ node, ms, connectMsMax }) =>
        isKnown(node) ? this.open(node, ms, connectMsMax) : "",
      ),
    );
    for (const [index, { line, node, ms }] of others.entries()) {
      if (await this.loadOther(node, failures[index], ms)) this.nodes.push(node);
      else {
        node.update(line);
        this.unreachable.push(node);
      }
    }
    this.countReplicas();
  }

  private async loadOther(
    node: ManagedNode,
    failure: string | undefined,
    withinMs: number,
  ): Promise<boolean> {
    if (failure !== undefined) {
      if (failure !== "") this.reportFailure(node, failure);
      return false;
    }
    if ((await this.updateNode(node, withinMs)) !== undefined) return true;
    return this.refuse(`[ERR] Unable to load info for node ${node.address}\n`);
  }

  private countReplicas(): void {
    for (const { primaryId, address } of this.nodes) {
      if (primaryId === undefined) continue;
      const primary = this.nodeById(primaryId);
      if (primary !== undefined) primary.replicaCount++;
      else {
        this.log(
          "warning",
          `*** WARNING: ${address} claims to be slave of unknown node ID ${primaryId}.\n`,
        );
      }
    }
  }

  /** Returns the value of an option that is a number. */
  number(name: string, ifMissing: number): number {
    const text = this.clusterOptions.get(name);
    return text === undefined ? ifMissing : Number.parseFloat(text) || 0;
  }

  /** Prints to standard error. */
  printError(text: string): void {
    this.messages.push({ level: "error", text });
    this.output.printError(text);
  }

  /** Prints an error that ends the program. */
  fail(reason: string): never {
    this.printError(reason);
    throw new Exit(1);
  }
}
