/**
 * Stops the nodes of `atoll up` or a box without losing data. Each node gets the time it needs to save, and one that
 * cannot save is left running. No node with unsaved data is killed.
 */

import type { Login } from "../remote/login.ts";
import { RespClient } from "../remote/resp-client.ts";
import { infoNumber, infoText } from "../resp/info-fields.ts";
import { refusalIn } from "../resp/shutdown-refusal.ts";
import type { NodeProcess } from "./node.ts";
import { suspension } from "./processes.ts";

type Print = (text: string) => void;

const POLL_MS = 50;
const PRINT_EVERY_MS = 10_000;
/**
 * A server that shuts down first waits for replicas that lag, and still serves clients. The wait is 10 s unless
 * `shutdown-timeout` is set.
 */
const SERVING_MS_MAX = 15_000;
const ASK_TIMEOUT_MS = 2_000;

/** Returns true if this reply to INFO shows a node that still works towards its end, although it serves clients. */
function isEnding(info: string): boolean {
  if (infoNumber(info, "shutdown_in_milliseconds") !== undefined) return true;
  // A signal waits for the first rewrite of the append-only file, but not for its retries.
  return (
    infoNumber(info, "aof_rewrite_in_progress") === 1 &&
    infoText(info, "aof_last_bgrewrite_status") === "ok"
  );
}

/** Returns true if this reply to INFO shows that a restart would load all of the node's data. */
function isStored(info: string): boolean {
  const number = (field: string): number | undefined => infoNumber(info, field);
  if (number("rdb_changes_since_last_save") !== 0) return false;
  if (number("aof_enabled") !== 1) return true;
  // A start prefers an incomplete append-only file even to a current RDB file, so a save proves nothing.
  if (number("aof_is_missing") === 1) return false;
  // Without a save, the changes count from the start. FLUSHALL saves, too, but `rdb_saves` does not show that.
  const hasSaved = number("rdb_saves") !== 0 || infoText(info, "cmdstat_flushall") !== undefined;
  if (infoText(info, "aof_last_write_status") === "err") return !hasSaved;
  return number("aof_rewrite_in_progress") === 0 && number("aof_rewrite_scheduled") === 0;
}

export class NodeStop {
  /** Nodes that could not save, and the reasons. */
  private readonly refused = new Map<NodeProcess, string>();

  constructor(
    private readonly nodes: readonly NodeProcess[],
    private readonly print: Print,
    private readonly login: Login = {},
  ) {}

  /** Sends SIGTERM to all nodes and waits. If nodes are still running at the end, prints why and returns false. */
  async run(): Promise<boolean> {
    const running = this.nodes.filter(({ exit }) => exit === undefined);
    if (running.length === 0) return true;
    this.print(`Stopping ${running.length} nodes...\n`);
    const timer = setInterval(() => this.printWaiting(), PRINT_EVERY_MS);
    // Sentinels end first, so that they begin no failover.
    const sentinels = running.filter(({ place }) => place.kind === "sentinel");
    for (const stage of [sentinels, running.filter((node) => !sentinels.includes(node))])
      await Promise.all(stage.map((node) => this.end(node)));
    clearInterval(timer);
    if (this.refused.size === 0) {
      this.print("All nodes are stopped.\n");
      return true;
    }
    this.explainRefusals();
    return false;
  }

  /** Prints which nodes are still being waited for. */
  printWaiting(): void {
    const names = this.nodes
      .filter((node) => node.exit === undefined && !this.refused.has(node))
      .map(
        ({ name, pid }) => `${name} (${["process", pid, suspension(pid) ?? []].flat().join(" ")})`,
      );
    if (names.length === 0) return;
    this.print(`Waiting for data to be saved by ${names.join(", ")}\n`);
  }

  private async end(node: NodeProcess): Promise<void> {
    const logLength = node.logLength;
    node.terminate();
    let checkAtMs = Date.now() + SERVING_MS_MAX;
    while (node.exit === undefined) {
      // A signal has no reply, and the node may let nobody log in. It may also be of another release, so the log must
      // tell.
      let refusal = refusalIn(node.logFrom(logLength));
      // The log may be in another file, if the configuration says so or the node was started by hand.
      if (refusal === undefined && Date.now() >= checkAtMs) {
        const isBusy = await this.ask(node, async (client) => isEnding(await client.text("INFO")));
        if (isBusy) checkAtMs = Date.now() + SERVING_MS_MAX;
        else if ((await node.condition()) === "ready") refusal = "see its log";
      }
      if (refusal !== undefined) {
        if (await this.endUnchanged(node)) continue;
        this.refused.set(node, refusal);
        return;
      }
      await Promise.race([Bun.sleep(POLL_MS), node.exited]);
    }
  }

  /** Returns the answer of `question`, or false if the node cannot be asked. */
  private ask(
    node: NodeProcess,
    question: (client: RespClient) => Promise<boolean>,
  ): Promise<boolean> {
    const options = { ...node.place, ...this.login, timeoutMs: ASK_TIMEOUT_MS };
    return RespClient.once(options, question).catch(() => false);
  }

  /** Ends a node that cannot save, but whose files have all its data. Returns false if they may not. */
  private endUnchanged(node: NodeProcess): Promise<boolean> {
    return this.ask(node, async (client) => {
      // No client may write between the check and the shutdown.
      await client.call("CLIENT", "PAUSE", String(2 * ASK_TIMEOUT_MS), "WRITE");
      if (!isStored(await client.text("INFO", "persistence", "commandstats"))) {
        await client.call("CLIENT", "UNPAUSE");
        return false;
      }
      // A successful shutdown has no reply.
      await Promise.race([client.send(["SHUTDOWN", "NOSAVE", "NOW", "FORCE"]), node.exited]).catch(
        () => {},
      );
      await Promise.race([Bun.sleep(ASK_TIMEOUT_MS), node.exited]);
      return node.exit !== undefined;
    });
  }

  private explainRefusals(): void {
    for (const [{ name }, reason] of this.refused) {
      this.print(`Node ${name} cannot save its data and continues to run: ${reason}\n`);
    }
    const pids = [...this.refused.keys()].map(({ pid }) => pid).join(" ");
    this.print(
      "Free some disk space and run atoll down with the same --dir. Or discard all changes since the last save " +
        `(with appendonly, all that the append-only file lacks): kill -9 ${pids}\n`,
    );
  }
}
