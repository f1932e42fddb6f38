/** Stores the keeper's latest status, which the box sends to its node with CLUSTER KEEPER. */

import { keeperAbsentMs, keeperTextBytesMax } from "../../base/limits.ts";
import { printable } from "../../base/text/printable.ts";
import type { KeeperState } from "../../health/site.ts";
import type { Clock } from "../clock.ts";
import type { EventLog } from "./event-log.ts";

export interface News {
  readonly state: KeeperState;
  /** The keeper's status message, escaped to be printable, with one character per byte. */
  readonly text: string;
}

export const noNews: News = { state: "absent", text: "" };

/** The latest status that this node's box process has sent with CLUSTER KEEPER. The node keeps it for display only. */
export class KeeperNews {
  /** Undefined on a node that has never been told anything. */
  latest: News | undefined;
  private toldMs = 0;

  constructor(
    private readonly clock: Pick<Clock, "steadyMs">,
    private readonly log: EventLog,
  ) {}

  tell(state: KeeperState, text: string): void {
    this.toldMs = this.clock.steadyMs();
    this.change({ state, text: printable(text.slice(0, keeperTextBytesMax)) });
  }

  /** A heartbeat of the box says that its last words were still true at this time. */
  confirm(atMs: number): void {
    this.toldMs = Math.max(this.toldMs, atMs);
  }

  cron(nowMs: number): void {
    if (this.latest !== undefined && nowMs - this.toldMs >= keeperAbsentMs) this.change(noNews);
  }

  private change(news: News): void {
    if (news.state === this.latest?.state && news.text === this.latest.text) return;
    this.latest = news;
    this.log.addOutlook(news.state, news.text);
  }
}
