/** Keeps track of the clients that are blocked in WAIT or WAITAOF. */
import type { ReplyValue } from "../../base/redis/reply.ts";
import type { NodeModules } from "../modules.ts";
import type { Client } from "./client.ts";

/** Maximum delay of a single timer. Timers cannot be cancelled, so they are kept short. */
const timerMsMax = 1000;

/** What one client of WAIT or WAITAOF waits for. */
export interface Waiter {
  readonly client: Client;
  /** `Clock.steadyMs`; Infinity if there is no timeout. */
  readonly untilMs: number;
  /** Returns the reply that the client would get now, and whether it must wait no longer. */
  progress(): WaitProgress;
  readonly answer: (reply: ReplyValue) => void;
}

export interface WaitProgress {
  readonly reached: boolean;
  readonly reply: ReplyValue;
}

/** Clients in WAIT and WAITAOF. `check` is called by the cron and whenever an offset was acknowledged or synced. */
export class Waits {
  private waiters: Waiter[] = [];
  /** When the earliest timer is due. A timer for each wait would outlast it, and slow down the loop. */
  private timerMs = Number.POSITIVE_INFINITY;

  constructor(private readonly node: Pick<NodeModules, "clock" | "system">) {}

  add(waiter: Waiter): void {
    this.waiters.push(waiter);
    this.checkAt(waiter.untilMs);
  }

  private checkAt(untilMs: number): void {
    if (untilMs >= this.timerMs) return;
    const { clock, system } = this.node;
    const nowMs = clock.steadyMs();
    const dueMs = Math.min(untilMs, nowMs + timerMsMax);
    if (dueMs >= this.timerMs) return;
    this.timerMs = dueMs;
    system.after(dueMs - nowMs + 1, () => {
      if (this.timerMs === dueMs) this.timerMs = Number.POSITIVE_INFINITY;
      this.check(clock.steadyMs());
      this.checkAt(
        this.waiters.reduce((least, it) => Math.min(least, it.untilMs), Number.POSITIVE_INFINITY),
      );
    });
  }

  get size(): number {
    return this.waiters.length;
  }

  /** Sends this reply to all waiting clients and disconnects them. */
  endAll(answer: ReplyValue): void {
    const ended = this.waiters;
    this.waiters = [];
    for (const waiter of ended) {
      waiter.client.closeAfterReply = true;
      waiter.answer(answer);
    }
  }

  /** Ends one client's wait with `answer`, or as if it had timed out. Returns false if it was not waiting. */
  end(client: Client, answer: ReplyValue | undefined): boolean {
    const waiter = this.waiters.find((each) => each.client === client);
    if (waiter === undefined) return false;
    this.waiters = this.waiters.filter((each) => each !== waiter);
    waiter.answer(answer ?? waiter.progress().reply);
    return true;
  }

  check(nowMs: number): void {
    if (this.waiters.length === 0) return;
    const left: Waiter[] = [];
    const ended: [Waiter, ReplyValue][] = [];
    for (const waiter of this.waiters) {
      if (waiter.client.closed) continue;
      const { reached, reply } = waiter.progress();
      if (reached || nowMs >= waiter.untilMs) ended.push([waiter, reply]);
      else left.push(waiter);
    }
    this.waiters = left;
    // This comes last: a client may continue at once, and wait again.
    for (const [waiter, reply] of ended) waiter.answer(reply);
  }
}
