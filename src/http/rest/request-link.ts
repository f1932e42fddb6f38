import { restReplyBytesMax, restWaitSecondsMax } from "../../base/limits.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";
import { passBarrier } from "../http-link.ts";
import { notServed, RestLink } from "./link.ts";
import { Refusal } from "./refusal.ts";
import type { Words } from "./words.ts";

export type Answer = Reply[] | Refusal;

/** The SDK repeats a request only if it gets no response, whatever the status. Proxies often repeat after 502 to 504. */
function unknownFate(cause: string): Refusal {
  return new Refusal(500, `ERR ${cause}. It is unknown whether the commands have run.`);
}

const lost = unknownFate("the client was closed before the reply");
const late = unknownFate(`no reply in ${restWaitSecondsMax} seconds`);
const tooLong = new Refusal(
  413,
  `ERR the replies are longer than ${restReplyBytesMax} bytes. Commands of the request have run.`,
);

/** A client that runs the commands of one request after the other. */
export class RequestLink extends RestLink {
  /** How often the pool has found it in its present state, busy or idle. */
  seconds = 0;
  private readonly reader = new ReplyReader({ bytesMax: restReplyBytesMax });
  private replies: Reply[] = [];
  private replyBytes = 0;
  private expectedCount = 0;
  private failure: Refusal | undefined;
  private wake: (() => void) | undefined;

  /** Returns one reply for each command, when what they have written is as safe as `appendfsync` demands. */
  run(commands: readonly Words[]): Answer | Promise<Answer> {
    this.replies = [];
    this.replyBytes = 0;
    this.expectedCount = commands.length;
    if (!this.isClosed) this.writeCommands(commands);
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
    const failure = this.failure ?? (this.isClosed ? notServed(replies[0]) : undefined);
    return failure ?? (replies.length === expectedCount ? replies : lost);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (this.isClosed) return;
    this.replyBytes += length;
    if (this.replyBytes > restReplyBytesMax) {
      this.fail(tooLong);
      return;
    }
    const { reader, replies } = this;
    for (const reply of reader.read(memory.subarray(offset, offset + length))) replies.push(reply);
    if (reader.fault?.code === "tooLong") this.fail(tooLong);
    else if (reader.fault !== undefined) this.fail(unknownFate(reader.fault.text));
    // The next request must not get a reply that nobody has asked for.
    else if (replies.length > this.expectedCount) this.fail(lost);
    else if (this.isDone) this.wake?.();
  }

  discardReplies(): void {
    this.failure ??= unknownFate("the append-only file cannot be written");
  }

  giveUp(): void {
    this.fail(late);
  }

  private fail(failure: Refusal): void {
    this.failure ??= failure;
    this.destroy();
  }

  protected onClosed(): void {
    this.wake?.();
  }
}
