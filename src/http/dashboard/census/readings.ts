/**
 * Polls nodes for INFO on behalf of one dashboard user. A frozen node neither delays the result nor builds up a queue
 * of requests.
 */
import { censusDenialMs, censusReplyMsMax } from "../../../base/limits.ts";
import {
  firstReply,
  isAnswer,
  type Reading,
  silence,
  type Words,
} from "../../../deployment/collect/source.ts";
import { isProblem, type Problem } from "../../../deployment/problem.ts";
import type { Clock } from "../../../node/clock.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Visitor } from "../visitor.ts";

const noAnswer = silence("The node has not replied in time.");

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
    const asked = this.askInfo(address)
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

  /** A command that the user may not run is not tried, because each refusal is an entry in ACL LOG. */
  async ask(address: string, commands: readonly Words[]): Promise<Reply[] | Problem> {
    const forbidden = commands.find((words) => !this.visitor.may(words));
    if (forbidden)
      return { code: "denied", text: `This user may not run ${forbidden.slice(0, 2).join(" ")}.` };
    const replies = await this.visitor.ask(address, commands, censusReplyMsMax);
    if (Array.isArray(replies)) return replies;
    if (replies.needsApproval) return { code: "denied", text: replies.text, needsApproval: true };
    return { code: replies.code === "denied" ? "denied" : "silent", text: replies.text };
  }

  async askInfo(address: string): Promise<Reading> {
    const askedMs = this.clock.monotonicMs();
    // Servers before Redis 7.0 take only one section, and the default ones are hardly more than we need.
    const reply = firstReply("INFO", await this.ask(address, [["INFO"]]));
    if (isProblem(reply)) return reply;
    this.answeredMs = this.clock.monotonicMs();
    return { info: reply.text, askedMs, answeredMs: this.answeredMs };
  }

  forgetOld(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [address, { untilMs }] of this.kept) if (untilMs < nowMs) this.kept.delete(address);
  }

  private keep(address: string, reading: Reading, isLate: boolean): void {
    const isDenied = !isAnswer(reading) && reading.code === "denied" && !reading.needsApproval;
    const untilMs = this.clock.monotonicMs() + (isDenied ? censusDenialMs : censusReplyMsMax);
    if (isDenied || isLate) this.kept.set(address, { reading, untilMs });
    else this.kept.delete(address);
  }
}
