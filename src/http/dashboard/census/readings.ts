/** Asks nodes for INFO as one user, so that a frozen node costs neither time nor a growing queue of requests. */
import { fromByteText } from "../../../base/bytes/bytes.ts";
import { censusDenialMs, censusReplyMsMax } from "../../../base/limits.ts";
import type { FleetNode } from "../../../dashboard/fleet.ts";
import type { Failure } from "../../../dashboard/protocol.ts";
import type { Clock } from "../../../node/clock.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Visitor } from "../visitor.ts";

export type Problem = NonNullable<FleetNode["problem"]>;

/** The node wrote `info` at some time between the two. */
export interface Answer {
  readonly info: string;
  readonly askedMs: number;
  readonly answeredMs: number;
}

export type Reading = Answer | Problem;

export function isAnswer(reading: Reading | undefined): reading is Answer {
  return reading !== undefined && "info" in reading;
}

export function silence(text: string): Problem {
  return { code: "silent", text };
}

const noAnswer = silence("Its reply is overdue.");

export class Readings {
  /** When the last answer came. */
  answeredMs = Number.NEGATIVE_INFINITY;
  private readonly asking = new Map<string, Promise<Reading>>();
  /** Denials, and readings that came too late for their census. */
  private readonly kept = new Map<string, { reading: Reading; untilMs: number }>();

  constructor(
    private readonly visitor: Visitor,
    private readonly clock: Pick<Clock, "monotonicMs">,
  ) {}

  /** A node that is always slow is shown as it was one census ago. */
  read(address: string, deadline: Promise<void>): Promise<Reading> {
    const kept = this.kept.get(address)?.reading ?? noAnswer;
    // Each refused login or command is an entry in the node's ACL LOG.
    const isDenied = !isAnswer(kept) && kept.code === "denied";
    if (isDenied || this.asking.has(address)) return Promise.resolve(kept);
    let isLate = false;
    const timeout = deadline.then(() => {
      isLate = true;
      return kept;
    });
    const asked = this.ask(address)
      .then((reading) => {
        this.keep(address, reading, isLate);
        return reading;
      })
      .finally(() => this.asking.delete(address));
    this.asking.set(address, asked);
    return Promise.race([asked, timeout]);
  }

  /** Waits for the replies that were overdue, at most `censusReplyMsMax`. Returns false if there were none. */
  async untilAnswered(): Promise<boolean> {
    return (await Promise.allSettled(this.asking.values())).length > 0;
  }

  async ask(address: string): Promise<Reading> {
    const askedMs = this.clock.monotonicMs();
    // Servers before Redis 7.0 take only one section, and the default ones are hardly more than we need.
    const replies = await this.visitor.ask(address, [["INFO"]], censusReplyMsMax);
    if (!Array.isArray(replies)) return problemOf(replies);
    const reply = replies[0]!;
    if (reply.type === "error") return problemOf(reply);
    this.answeredMs = this.clock.monotonicMs();
    return { info: reply.text, askedMs, answeredMs: this.answeredMs };
  }

  forgetOld(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [address, { untilMs }] of this.kept) if (untilMs < nowMs) this.kept.delete(address);
  }

  private keep(address: string, reading: Reading, isLate: boolean): void {
    const isDenied = !isAnswer(reading) && reading.code === "denied";
    const untilMs = this.clock.monotonicMs() + (isDenied ? censusDenialMs : censusReplyMsMax);
    if (isDenied || isLate) this.kept.set(address, { reading, untilMs });
    else this.kept.delete(address);
  }
}

export function problemOf(cause: Failure | Reply): Problem {
  if ("code" in cause)
    return { code: cause.code === "denied" ? "denied" : "silent", text: cause.text };
  if (cause.text.startsWith("BUSY"))
    return silence("It is busy with a script. SCRIPT KILL or FUNCTION KILL ends it.");
  const isDenied = /^(NOPERM|NOAUTH|WRONGPASS|DENIED|ERR unknown command)/.test(cause.text);
  return { code: isDenied ? "denied" : "silent", text: fromByteText(cause.text.slice(0, 200)) };
}
