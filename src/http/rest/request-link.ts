/** Sends the commands of a REST request through an internal client, and collects their replies. */
import { latin1Part } from "../../base/bytes/bytes.ts";
import { restReplyBytesMax, restWaitSecondsMax } from "../../base/limits.ts";
import { ReplyEnds } from "../../resp/reply-ends.ts";
import { Allowance } from "../allowance.ts";
import { passBarrier } from "../http-link.ts";
import { notServed, RestLink } from "./link.ts";
import { errorIn, errorReply, type RawReply } from "./raw-reply.ts";
import { RestRefusal } from "./refusal.ts";
import type { Words } from "./words.ts";

export type Answer = RawReply[] | RestRefusal;

/**
 * Returns the error for commands that may or may not have run. It uses status 500 to avoid a retry: proxies often retry
 * after 502 to 504, and Upstash's SDK retries only if it gets no response at all.
 */
function unknownFate(cause: string): RestRefusal {
  return new RestRefusal(500, `ERR ${cause}. It is unknown whether the commands have run.`);
}

export const lost = unknownFate("the client was closed before the reply");
const late = unknownFate(`no reply in ${restWaitSecondsMax} seconds`);

/** Elsewhere, 413 means that a request was refused, so a client may think that it can repeat this one. */
function repliesLost(cause: string): RestRefusal {
  return new RestRefusal(
    413,
    `ERR ${cause}. The command may have run, and is then not undone: only its reply is lost. ` +
      "Of several commands, all may have run.",
  );
}

const tooLong = repliesLost(`the replies are longer than ${restReplyBytesMax} bytes`);
export const noRoom = repliesLost(
  "the node currently has too little memory for replies of this size",
);

/**
 * Returns the answer to `count` commands, of which the first are `done`. Its status must not say that nothing has run.
 */
export function afterRefusal(
  done: readonly RawReply[],
  refusal: RestRefusal,
  count: number,
): Answer {
  if (done.length === 0 || refusal.status === 413 || refusal.status === 500) return refusal;
  return Array.from({ length: count }, (_, at) => done[at] ?? errorReply(refusal.text));
}

/** A client that runs the commands of one request after the other. */
export class RequestLink extends RestLink {
  /** How often the pool has found it in its present state, busy or idle. */
  seconds = 0;
  /** That of the current request. */
  allowance = new Allowance(restReplyBytesMax);
  readonly awaitsFate = true;
  takesLimitError = false;
  /** After a refusal for the size of a reply: the complete replies before that one. */
  repliesBeforeLimit: readonly RawReply[] = [];
  private readonly ends = new ReplyEnds();
  private replies: RawReply[] = [];
  /** What has arrived of the next reply. */
  private begun = "";
  /** The node that runs the commands has closed the client after the replies of all that have run. */
  private isDismissed = false;
  /** The client has had a reply, so it was not turned away. */
  private isServed = false;
  private hasGreeting = false;
  private expectedCount = 0;
  private failure: RestRefusal | undefined;
  private wake: (() => void) | undefined;

  /**
   * Returns the replies when what the commands have written is as safe as `appendfsync` demands. If there are fewer
   * replies than commands, the client was dismissed, as in a planned failover.
   */
  run(commands: readonly Words[]): Answer | Promise<Answer> {
    this.replies = [];
    // A script can return the very error that turns a client away. So it never gives a client's first reply.
    this.hasGreeting = !this.isServed && /^(?:eval|fcall)/i.test(commands[0]?.[0] ?? "");
    const sent = this.hasGreeting ? [["HELLO"], ...commands] : commands;
    this.expectedCount = sent.length;
    if (!this.isClosed) this.writeCommands(sent);
    const { barrier } = this.node.journal;
    return this.isDone && !barrier.isActive ? this.answer() : this.answerLater();
  }

  private get isDone(): boolean {
    return this.isClosed || this.replies.length >= this.expectedCount;
  }

  private async answerLater(): Promise<Answer> {
    if (!this.isDone) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
    if (this.node.journal.barrier.isActive) await passBarrier(this.node);
    return this.answer();
  }

  private answer(): Answer {
    const { replies, expectedCount } = this;
    this.replies = [];
    this.expectedCount = 0;
    this.wake = undefined;
    const mayBeTurnedAway = this.isClosed && !this.isServed;
    const refusal = this.failure ?? (mayBeTurnedAway ? notServed(errorIn(replies[0])) : undefined);
    if (refusal !== undefined) return refusal;
    this.isServed = true;
    if (!this.isDismissed && replies.length < expectedCount) return lost;
    return this.hasGreeting ? replies.slice(1) : replies;
  }

  get replyRoom(): number {
    return this.allowance.roomBytes;
  }

  onReplyTooLarge(): void {
    if (this.failure === undefined)
      this.repliesBeforeLimit = this.replies.slice(this.hasGreeting ? 1 : 0);
    this.fail(this.allowance.isShortOfMemory ? noRoom : tooLong);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (this.isClosed || length === 0) return;
    // The next request must not get a reply that nobody has asked for.
    if (this.isDone) this.fail(lost);
    else if (this.allowance.take(length)) this.read(memory, offset, offset + length);
    else {
      if (this.takesLimitError) this.read(memory, offset, offset + this.allowance.roomBytes);
      this.onReplyTooLarge();
    }
  }

  private read(memory: Uint8Array, start: number, end: number): void {
    const { ends, replies } = this;
    for (let at = start; at < end;) {
      const next = ends.find(memory, at, end);
      this.begun += latin1Part(memory, at, next < 0 ? end : next);
      if (next < 0) break;
      replies.push(this.begun);
      this.begun = "";
      at = next;
    }
    if (ends.isInvalid) this.fail(unknownFate("a reply is not RESP"));
    else if (replies.length > this.expectedCount) this.fail(lost);
    else if (this.isDone) this.wake?.();
  }

  /** The spread closes its clients in this way also when it does not know what has run. */
  override closeAfterSending(): void {
    if (this.isClosed) return;
    this.isDismissed =
      this.begun === "" && (this.strategy === "direct" || this.strategy === "tunnel");
    this.destroy();
  }

  discardReplies(): void {
    this.repliesBeforeLimit = [];
    this.failure ??= unknownFate("the append-only file cannot be written");
  }

  giveUp(): void {
    this.fail(late);
  }

  private fail(failure: RestRefusal): void {
    this.failure ??= failure;
    this.replies = [];
    this.begun = "";
    this.destroy();
  }

  protected onClosed(): void {
    this.wake?.();
  }
}
