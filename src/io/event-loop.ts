import type { LoopCounts } from "../node/system.ts";

/** Schedules callbacks on this process's event loop. */
export interface EventLoop {
  readonly counts?: LoopCounts;
  /** Runs `action` in the next turn, after the input that has arrived by then. */
  soon(action: () => void): void;
  /**
   * Runs `action` once, after at least `milliseconds`. It may run up to `slackMs` later, so that the process wakes up
   * less often. A busy loop grants no slack.
   */
  after(milliseconds: number, action: () => void, slackMs?: number): void;
  /** Runs `action` now. Its short writes to sockets are sent together afterwards. */
  gather?(action: () => void): void;
  /** Cancels the slack of all timers: there is new work that they may have to continue. */
  cancelSlack(): void;
  /** Serves clients' sockets that are ready, in the middle of an action that takes long. Nothing else runs. */
  serveNow(): void;
}

/** The runtime's own loop. */
export const runtimeLoop: EventLoop = {
  soon: (action) => {
    setImmediate(action);
  },
  after: (milliseconds, action) => {
    setTimeout(action, milliseconds);
  },
  cancelSlack: () => undefined,
  // The runtime's loop cannot be entered again.
  serveNow: () => undefined,
};
