/**
 * Compares the clocks of the site's primaries with the centre's, for the status writer. A server with a wrong clock
 * misdates readings or refuses them, and a single server has nothing else to compare its clock with.
 */
import { durationText } from "../base/text/duration.ts";
import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { timeFunction } from "../uplink/status.ts";
import type { Peer } from "./peer.ts";

/** A series refuses no sample that is ahead of the server's clock by less than this. */
const differenceMsMax = 60_000;
const timeScript = `#!lua flags=no-writes
${timeFunction}
return serverTime()`;

/** The bounds for how far a clock is ahead of `performance.now()`. A slow reply widens them. */
interface Offset {
  readonly lowMs: number;
  readonly highMs: number;
}

export class ClockWatch {
  private centre: Offset | undefined;
  private site: readonly Offset[] = [];
  private dueMs = 0;

  constructor(private readonly everyMs: number) {}

  get knowsSite(): boolean {
    return this.site.length > 0;
  }

  get warnings(): Cause[] {
    const { centre, site } = this;
    if (centre === undefined) return [];
    const aheadMs = Math.max(...site.map(({ lowMs }) => lowMs - centre.highMs));
    const behindMs = Math.max(...site.map(({ highMs }) => centre.lowMs - highMs));
    const differenceMs = Math.max(aheadMs, behindMs);
    if (differenceMs <= differenceMsMax) return [];
    const difference = `${durationText(Math.round(differenceMs / 1000))} ${aheadMs > behindMs ? "ahead of" : "behind"}`;
    return [cause("clocks-differ", { difference }, remedy("compare-clocks"))];
  }

  /** Takes the time from a reply that has just arrived. */
  noteCentre(timeMs: number, askedMs: number): void {
    this.centre = offsetOf(timeMs, askedMs);
  }

  /** Reads the site's clocks if that is due. This machine's clock stands in for one that the user may not read. */
  async refresh(primaries: readonly Peer[], nowMs: number): Promise<void> {
    if (nowMs < this.dueMs) return;
    this.dueMs = Infinity;
    const replies = await Promise.all(
      primaries.map(({ connection }) => connection?.call(["EVAL", timeScript, "0"])),
    );
    const answers = replies.filter((reply) => reply !== undefined);
    this.site = answers.map(({ type, text }) =>
      offsetOf(type === "integer" ? Number(text) : Date.now(), nowMs),
    );
    this.dueMs = this.knowsSite ? nowMs + this.everyMs : 0;
  }
}

function offsetOf(timeMs: number, askedMs: number): Offset {
  return { lowMs: timeMs - performance.now(), highMs: timeMs - askedMs };
}
