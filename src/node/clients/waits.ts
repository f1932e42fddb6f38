import type { ReplyValue } from "../../base/reply.ts";
import type { Client } from "./client.ts";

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

  add(waiter: Waiter): void {
    this.waiters.push(waiter);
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
    for (const waiter of this.waiters) {
      if (waiter.client.closed) continue;
      const { reached, reply } = waiter.progress();
      if (reached || nowMs >= waiter.untilMs) waiter.answer(reply);
      else left.push(waiter);
    }
    this.waiters = left;
  }
}
