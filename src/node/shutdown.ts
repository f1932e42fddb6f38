/** The orderly end of the process, started by SHUTDOWN or by a signal. */

import { drainMsMax, drainPollMs } from "../base/limits.ts";
import { refusalLine } from "../resp/shutdown-refusal.ts";
import type { ClusterRuntime } from "./cluster/cluster.ts";
import type { Lingering } from "./cluster/lingering.ts";
import type { DataNode } from "./data-node.ts";
import type { Front } from "./front.ts";
import type { FinalSave } from "./persistence/persistence.ts";

/** The options of SHUTDOWN, or of the signal that ends the process. */
export interface ShutdownRequest {
  readonly save: FinalSave;
  /** Does not wait for lagging replicas. */
  readonly now: boolean;
  /** Ends the process even if saving fails. */
  readonly force: boolean;
  /** Refuses to end a primary with slots, unless `force` is set (Valkey 9.0). */
  readonly safe?: boolean;
  /** A primary of a cluster first lets a replica take over (Valkey 9.0). */
  readonly failover: boolean;
  /** Called just before the process would end. */
  readonly restart?: () => void;
}

/** The parts of the process that a shutdown ends; `src/server/server.ts` provides them. */
export interface ShutdownSystem {
  /** Notifies the supervisor (systemd, upstart) that the process is about to end. */
  reportStopping?(): void;
  /** Stops listening, removes the pid file and the unix socket. */
  closeEverything(): void;
  exit(code: number): void;
}

export type ShutdownStart =
  /** The process is ending; no more replies are sent. */
  | { readonly kind: "ending" }
  /** Replicas are lagging; `onAborted` is called if SHUTDOWN ABORT follows. */
  | { readonly kind: "waiting" }
  | { readonly kind: "failed" };

/**
 * Ends the process in the order of Redis's prepareForShutdown and finishShutdown (server.c): pause writes, wait up to
 * `shutdown-timeout` until the replicas have everything, save, close, exit with code 0. Before that, plain
 * clients and REST requests get the replies to all their commands that have run.
 */
export class Shutdown {
  /** Set while a child process works on the cluster. It stops that, and calls `onEnd` within seconds. */
  endWork: ((onEnd: () => void) => void) | undefined;
  private waiting: Waiting | undefined;
  /** While a replica takes over, clients move to it, or a child process ends: the shutdown that follows. */
  private afterStepDown: ShutdownRequest | undefined;
  /** A shutdown waits only once for clients to move, even if the role comes back meanwhile. */
  private hasLingered = false;
  /** True once this shutdown no longer has to wait for the last replies of plain clients. */
  private hasDrained = false;
  private drain: Drain | undefined;
  /** Asked for by a signal, and not ended by SHUTDOWN ABORT or an error. */
  private signalled: ShutdownRequest | undefined;
  /** Called when the shutdown does not take place: clients in SHUTDOWN get an error. */
  private readonly abortListeners: (() => void)[] = [];

  constructor(
    private readonly node: DataNode,
    private readonly cluster: ClusterRuntime | undefined,
    private readonly system: ShutdownSystem,
    private readonly lingering?: Lingering,
    private readonly front?: Pick<Front, "drain" | "resume">,
  ) {}

  /** True while it waits for replicas. */
  get isWaiting(): boolean {
    return this.waiting !== undefined;
  }

  /** True while a signal's shutdown is in progress. Another SIGINT means that the user does not want to wait. */
  get isSignalled(): boolean {
    return this.signalled !== undefined;
  }

  /**
   * True while a signal waits for the first rewrite of the append-only file. SHUTDOWN is refused meanwhile, but the
   * sender of a signal gets no error, and would wait for the exit in vain.
   */
  private get isSignalPostponed(): boolean {
    return this.signalled?.force === false && this.node.appendOnly.isWritingFirstBase;
  }

  /** Milliseconds until the wait for plain clients or for replicas ends; undefined if there is no such wait. */
  leftMs(nowMs: number): number | undefined {
    const wait = this.waiting ?? this.drain;
    return wait && Math.max(0, wait.untilMs - nowMs);
  }

  /** Handles a signal. As in Redis, SHUTDOWN ABORT can still stop it while DEBUG PAUSE-CRON is on. */
  onSignal(request: ShutdownRequest): void {
    this.signalled = request;
    if (!this.node.cron.paused) this.cron(this.node.clock.steadyMs());
  }

  begin(request: ShutdownRequest, onAborted?: () => void): ShutdownStart {
    const { node } = this;
    if (this.waiting !== undefined || this.afterStepDown !== undefined) {
      // As in Redis, another SHUTDOWN waits for the one in progress.
      if (onAborted !== undefined) this.abortListeners.push(onAborted);
      return { kind: "waiting" };
    }
    // The sender of SHUTDOWN must stay connected, because it gets an error if the shutdown fails. Without cluster mode,
    // a plain client cannot be told from the others.
    const sender = node.clients.call.client;
    if (sender !== undefined && (sender.plain !== undefined || this.cluster === undefined))
      this.hasDrained = true;
    if (this.endWork !== undefined && !request.now) {
      node.log.notice("Stopping the dashboard's action before shutting down.");
      this.afterStepDown = request;
      if (onAborted !== undefined) this.abortListeners.push(onAborted);
      this.endWork(() => this.resume(request, () => this.begin(request)));
      return { kind: "waiting" };
    }
    if (!this.hasLingered) node.log.warning("User requested shutdown...");
    const onSteppedDown = (): void => this.resume(request, () => this.stop(request));
    if (request.failover && this.cluster?.stepDown(onSteppedDown) === true) {
      this.afterStepDown = request;
      if (onAborted !== undefined) this.abortListeners.push(onAborted);
      return { kind: "waiting" };
    }
    return this.stop(request, onAborted);
  }

  /**
   * Calls `onEnd` when the plain clients have their last replies, or the time is up. It stops without that call if the
   * shutdown has been aborted.
   */
  private awaitDrain(drain: Drain, onEnd: () => void): void {
    const { clock, log, system } = this.node;
    system.after(drainPollMs, () => {
      if (this.drain !== drain) return;
      if (this.front?.drain() === false) {
        if (clock.steadyMs() < drain.untilMs) {
          this.awaitDrain(drain, onEnd);
          return;
        }
        log.warning(
          `Some plain clients or REST requests have not got their last replies within ${drainMsMax} ms. ` +
            "Closing them anyway, so a command without a reply may have run.",
        );
      }
      this.drain = undefined;
      onEnd();
    });
  }

  private resume(request: ShutdownRequest, next: () => ShutdownStart): void {
    if (this.afterStepDown !== request) return;
    this.afterStepDown = undefined;
    if (next().kind === "failed") this.release();
  }

  private stop(request: ShutdownRequest, onAborted?: () => void): ShutdownStart {
    const { node } = this;
    // The rewrite has begun while a replica took over. The cron begins the shutdown again.
    if (request === this.signalled && this.isSignalPostponed) return { kind: "waiting" };
    if (!request.now && !this.hasLingered && this.lingering?.isUseful) {
      node.log.notice("Forwarding plain clients until they have learnt of the new primary.");
      this.hasLingered = true;
      this.afterStepDown = request;
      if (onAborted !== undefined) this.abortListeners.push(onAborted);
      // The shutdown then begins again, because this node may be a primary once more.
      this.lingering.wait(() => this.resume(request, () => this.begin(request)));
      return { kind: "waiting" };
    }
    if (request.safe === true && this.cluster?.hasSlots === true) {
      const verdict = request.force ? "Exit anyway" : "Unsafe shutdown, can't exit";
      node.log.warning(
        `${verdict}: this primary has slots, so the cluster may go down without it.`,
      );
      if (!request.force) return this.fail();
    }
    const mustDrain = !request.now && !this.hasDrained;
    this.hasDrained = true;
    if (mustDrain && this.front?.drain() === false) {
      node.log.notice("Sending plain clients their last replies before shutting down.");
      this.afterStepDown = request;
      if (onAborted !== undefined) this.abortListeners.push(onAborted);
      const hasSlots = (): boolean => this.cluster?.hasSlots === true;
      const hadSlots = hasSlots();
      // A replica that has been elected meanwhile must hand its slots over first.
      const next = (): ShutdownStart =>
        hasSlots() && !hadSlots ? this.begin(request) : this.stop(request);
      this.drain = { untilMs: node.clock.steadyMs() + drainMsMax };
      this.awaitDrain(this.drain, () => this.resume(request, next));
      return { kind: "waiting" };
    }
    // Only now, because systemd would end a server that has reported this.
    this.system.reportStopping?.();
    const timeoutMs = node.configuration.get("shutdown-timeout") * 1000;
    const offset = node.replication.updateOffset();
    if (request.now || timeoutMs === 0 || this.isInSync(offset)) {
      return this.finish(request, offset) ? { kind: "ending" } : this.fail();
    }
    // Asked for now, because a pause holds back requests for acknowledgements.
    node.replication.requestAcknowledgements();
    node.replication.flushReplicas();
    const nowMs = node.clock.steadyMs();
    this.waiting = { request, offset, untilMs: nowMs + timeoutMs };
    if (onAborted !== undefined) this.abortListeners.push(onAborted);
    node.pauses.begin("shutdown", "write", Number.MAX_SAFE_INTEGER);
    node.log.notice("Waiting for replicas before shutting down.");
    return { kind: "waiting" };
  }

  /**
   * Called by the cron and when a replica has acknowledged an offset: ends the wait when all replicas have everything,
   * or after the timeout.
   */
  cron(nowMs: number): void {
    const { waiting, signalled } = this;
    if (this.isSignalPostponed) return;
    if (waiting === undefined) {
      if (signalled !== undefined && this.begin(signalled).kind === "failed") this.release();
      return;
    }
    if (nowMs < waiting.untilMs && !this.isInSync(waiting.offset)) return;
    if (!this.finish(waiting.request, waiting.offset)) this.release();
  }

  /** SHUTDOWN ABORT. Returns false when no shutdown is in progress. */
  abort(): boolean {
    const { waiting, signalled, afterStepDown } = this;
    if ((waiting ?? signalled ?? afterStepDown) === undefined) return false;
    this.release();
    this.node.log.notice("Shutdown manually aborted.");
    return true;
  }

  private fail(): ShutdownStart {
    this.resumeFront();
    return { kind: "failed" };
  }

  private resumeFront(): void {
    this.hasDrained = false;
    this.drain = undefined;
    this.front?.resume();
  }

  private release(): void {
    this.resumeFront();
    this.waiting = undefined;
    this.signalled = undefined;
    this.hasLingered = false;
    this.afterStepDown = undefined;
    this.node.pauses.end("shutdown");
    for (const listener of this.abortListeners.splice(0)) listener();
  }

  private isInSync(offset: number): boolean {
    if (this.cluster?.durable?.holdsReplies) return false;
    return this.node.replication.replicaLags(offset).every(({ bytes }) => bytes === 0);
  }

  /** Returns a reason if exiting now could lose writes. */
  private saveFiles({ force, save }: ShutdownRequest): string | undefined {
    const { appendOnly, persistence } = this.node;
    const failure = appendOnly.syncAtShutdown(force);
    if (failure === undefined) return persistence.saveAtShutdown(save);
    // A refusal is often followed by SIGKILL, and then the RDB file is the only one that can have the data.
    const { isMissing, rewriting } = appendOnly.facts;
    if (isMissing && !rewriting) persistence.saveAtShutdown(save);
    return failure;
  }

  /** Returns false when saving failed and `force` was not set. */
  private finish(request: ShutdownRequest, offset: number): boolean {
    const { node } = this;
    this.logReplicas(offset);
    const failure = this.saveFiles(request);
    if (failure !== undefined) {
      if (request.force) node.log.warning(`Error trying to save the DB. Exit anyway: ${failure}`);
      else {
        node.log.warning(refusalLine(failure));
        node.log.warning(
          "Errors trying to shut down the server. Check the logs for more information.",
        );
        return false;
      }
    }
    node.replication.flushReplicas();
    this.cluster?.onShutdown();
    this.system.closeEverything();
    node.log.warning("Redis is now ready to exit, bye bye...");
    request.restart?.();
    this.system.exit(0);
    return true;
  }

  private logReplicas(offset: number): void {
    const { log, replication } = this.node;
    const lags = replication.replicaLags(offset);
    const lagging = lags.filter(({ bytes }) => bytes > 0);
    for (const { name, bytes, seconds, state } of lagging) {
      log.warning(
        `Lagging replica ${name} reported offset ${bytes} behind master, lag=${seconds}, state=${state}.`,
      );
    }
    if (lags.length === 0) return;
    const inSync = lags.length - lagging.length;
    log.notice(`${inSync} of ${lags.length} replicas are in sync when shutting down.`);
  }
}

/** A shutdown that waits for replicas. */
interface Waiting {
  readonly request: ShutdownRequest;
  /** The replication offset that the replicas must reach. */
  readonly offset: number;
  readonly untilMs: number;
}

/** A shutdown that waits until plain clients have their last replies. */
interface Drain {
  readonly untilMs: number;
}
