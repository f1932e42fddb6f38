/**
 * Pauses the links of one client while their replies cannot leave. Those replies then wait at their owners, within the
 * limits that apply to any client there. `Pipeline` uses it.
 */
import { repliesAheadBytesMax } from "../../base/limits.ts";
import { type Call, CallState } from "./call.ts";
import type { ReportingLink } from "./caller.ts";

/** The state of a client's replies. */
export interface Backlog {
  /** The call whose reply must leave next. */
  readonly oldest: Call | undefined;
  readonly unreadBytes: number;
  /** Replies that wait for earlier ones. */
  readonly heldBytes: number;
}

export class Pacing {
  private paused: Set<ReportingLink> | undefined;

  constructor(private readonly backlog: Backlog) {}

  /** Called after any progress. `active` is the link that has just received something. */
  update(active: ReportingLink | undefined): void {
    if (this.paused !== undefined) for (const link of this.paused) this.pace(link);
    if (active !== undefined) this.pace(active);
  }

  private pace(link: ReportingLink): void {
    const mustPause = !link.isIdle && this.mustPause(link);
    if (mustPause === link.isPaused) return;
    link.setPaused(mustPause);
    this.paused ??= new Set();
    if (mustPause) this.paused.add(link);
    else this.paused.delete(link);
    if (this.paused.size === 0) this.paused = undefined;
  }

  /**
   * The link with the oldest call is paused only until the client has read, so the pipeline cannot stall by itself. No
   * link is paused while that call waits to be sent again, because all others must be back first.
   */
  private mustPause(link: ReportingLink): boolean {
    const { oldest, unreadBytes, heldBytes } = this.backlog;
    if (oldest?.state !== CallState.Sent) return false;
    if (link.isAt(oldest)) return unreadBytes > (link.isInLongReply ? 0 : repliesAheadBytesMax);
    return link.isInLongReply || unreadBytes + heldBytes > repliesAheadBytesMax;
  }
}
