/**
 * Restarts nodes of `atoll up` or a box that have died, in a way that loses no data and does not overload the machine.
 */

import { messageOf } from "../base/attempt.ts";
import { backOff } from "../base/backoff.ts";
import type { Login } from "../remote/login.ts";
import { damagePrint } from "./damaged-files.ts";
import type { NodeExit, NodePlace, NodeProcess } from "./node.ts";

export interface RestarterModules {
  /** The running process of each node, by port. Restarted ones replace the old entries. */
  readonly nodes: Map<number, NodeProcess>;
  readonly start: (place: NodePlace) => NodeProcess;
  readonly print: (text: string) => void;
  /** Undefined if a node may return at once. */
  readonly waitForTakeover?: (place: NodePlace) => Promise<void>;
  /** Lets the caller act on a node's end. Returns a phrase about it, if the caller knows more than the node's log. */
  readonly handleExit?: (node: NodeProcess, exit: NodeExit) => string | undefined;
  /** Returns true for as long as a node must stay down for lack of memory. */
  readonly isStarved?: (place: NodePlace) => boolean;
  readonly login?: () => Login;
  /** Returns lines about what a node that is running again lacks. */
  readonly warnings: (node: NodeProcess) => readonly string[];
}

const DELAY_MS_MIN = 1_000;
const DELAY_MS_MAX = 60_000;
/** A node that ran for at least this time does not count as failing at every start. */
const STABLE_MS = 60_000;
const READY_WITHIN_MS = 60_000;
const POLL_FILES_EVERY_MS = 1_000;

/** Returns the delay before a restart, after `failures` failed starts in a row: one second to one minute. */
export function restartDelayMs(failures: number): number {
  return backOff(DELAY_MS_MIN, DELAY_MS_MAX, failures);
}

export class NodeRestarter {
  /** Why the last node has ended or could not start: "died (exit code 1): ...". */
  lastReason: string | undefined;
  private stopped = false;
  /** Each ends a delay. */
  private readonly wakers = new Set<() => void>();

  constructor(private readonly modules: RestarterModules) {}

  /** Starts to watch all nodes. */
  watch(): void {
    for (const node of this.modules.nodes.values()) void this.keepRunning(node.place, node);
  }

  /** Starts one more node, and watches it. */
  add(place: NodePlace): void {
    void this.keepRunning(place, this.tryStart(place));
  }

  /** Stops restarting nodes. */
  stop(): void {
    this.stopped = true;
    this.hurry();
  }

  /** Ends the present delay. Call it when the reason of a failed start has gone. */
  hurry(): void {
    for (const wake of this.wakers) wake();
  }

  /** Returns the process, or why there is none. */
  private tryStart(place: NodePlace): NodeProcess | string {
    try {
      return this.modules.start(place);
    } catch (error) {
      return `cannot be started: ${messageOf(error)}`;
    }
  }

  private async keepRunning(place: NodePlace, first: NodeProcess | string): Promise<void> {
    const { print, waitForTakeover, isStarved } = this.modules;
    const orLater = waitForTakeover ? ", or later if a replica has to take over first" : "";
    let node = first;
    for (let failures = 0; ; failures++) {
      const reason = typeof node === "string" ? node : await this.endOf(node);
      if (typeof node !== "string" && Date.now() - node.startedAt >= STABLE_MS) failures = 0;
      if (this.stopped) return;
      this.lastReason = reason;
      const damage = damagePrint(place.directory);
      // Each try of a node with damaged files answers on the bus, and so delays its failover.
      const delayMs = damage === undefined ? restartDelayMs(failures) : DELAY_MS_MAX;
      const orSooner = damage === undefined ? "" : ", or when its files have changed";
      const when = isStarved?.(place)
        ? "when more memory is free, or without its data if another box has that"
        : `in ${delayMs / 1000} s${orSooner}${orLater}`;
      print(`Node ${place.host}:${place.port} ${reason}\nIt will be restarted ${when}.\n`);
      const isRepaired = (): boolean => damagePrint(place.directory) !== damage;
      if (await this.pause(delayMs, isRepaired)) failures = 0;
      while (!this.stopped && isStarved?.(place)) await this.pause(DELAY_MS_MIN, () => false);
      if (!this.stopped) await waitForTakeover?.(place);
      if (this.stopped) return;
      node = this.tryStart(place);
      if (typeof node !== "string") void this.announce(node);
    }
  }

  private async endOf(node: NodeProcess): Promise<string> {
    const exit = await node.exited;
    return this.modules.handleExit?.(node, exit) ?? `died ${node.exitText(exit)}`;
  }

  /** Returns true if the delay was cut short. */
  private async pause(delayMs: number, isOver: () => boolean): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const wake = (): void => resolve(true);
    const timer = setTimeout(resolve, delayMs, false);
    const watcher = setInterval(() => isOver() && wake(), POLL_FILES_EVERY_MS);
    this.wakers.add(wake);
    return promise.finally(() => {
      clearTimeout(timer);
      clearInterval(watcher);
      this.wakers.delete(wake);
    });
  }

  private async announce(node: NodeProcess): Promise<void> {
    try {
      await node.ready(READY_WITHIN_MS, this.modules.login?.());
      const lines = [`Node ${node.name} is running again.`, ...this.modules.warnings(node)];
      if (!this.stopped) this.modules.print(`${lines.join("\n")}\n`);
    } catch {
      // If the process has ended, the loop that restarts it reports that.
    }
  }
}
