import { latin1Part } from "../../base/bytes/bytes.ts";
import { ReplyEnds, ReplyMark } from "../../resp/reply-ends.ts";

/** Counts the replies in a stream of RESP. `ReplyReader` would copy every value, and so slow the benchmark down. */
export class ReplyCounter {
  /** The first error reply. */
  error: string | undefined;
  private readonly ends = new ReplyEnds();
  private isBetweenReplies = true;
  /** What has arrived of the current reply, if that is an error. */
  private errorPart: string | undefined;

  /** Returns how many replies end in these bytes. */
  push(bytes: Uint8Array): number {
    let complete = 0;
    for (let at = 0; at < bytes.length; complete++) {
      if (this.isBetweenReplies) this.errorPart = bytes[at] === ReplyMark.Error ? "" : undefined;
      const end = this.ends.find(bytes, at, bytes.length);
      this.isBetweenReplies = end >= 0;
      if (this.errorPart !== undefined) {
        this.errorPart += latin1Part(bytes, at, end < 0 ? bytes.length : end);
        if (end >= 0) this.error ??= this.errorPart.slice(1, -2);
      }
      if (end < 0) break;
      at = end;
    }
    return complete;
  }
}
