/**
 * Lets the only voter of a small site give way to a copy that starts late. Used by `DurableCore`.
 *
 * That voter elects itself after a start, and cannot know whether its disk is an old image. Its new term would then
 * outrank the confirmed writes of the other box. But until a client has written, the term has added nothing to the
 * data, so the node may report the position with which it started instead. The usual rules then elect the other copy.
 *
 * No write is lost by that, and none that a client has read. A copy that is further in the same term has all our data.
 * A term beyond the last one that our disk knew of proves that the disk was set back, because no leader is elected
 * without our vote.
 */
import type { Position, Status } from "./status.ts";

export class LoneStart {
  /** The position to report while this node gives way. */
  reported: Position | undefined;
  /** The position of the loaded files, and the highest term that nodes.conf knew of. Undefined after `end`. */
  private start: { readonly position: Position; readonly term: number } | undefined;

  begin(position: Position, term: number): void {
    this.start = { position, term };
  }

  /** Called when the data is no longer what was loaded, apart from expired keys. */
  end(): void {
    this.start = undefined;
    this.reported = undefined;
  }

  onElected(): void {
    this.reported = undefined;
  }

  /** Called on the only voter while it leads. A copy that is not ahead gets our stream, so it is compared only once. */
  compare(followers: readonly Status[]): void {
    const { start } = this;
    const copies = followers.filter((each) => !each.wantsToLeave && each.hasData);
    if (start === undefined || copies.length === 0) return;
    const isAhead = (copy: Status): boolean =>
      copy.position !== null &&
      (copy.position.term === start.position.term || copy.position.term > start.term) &&
      (copy.quietFrom ?? copy.position.offset) > start.position.offset;
    if (copies.some(isAhead)) this.reported = start.position;
    else this.end();
  }
}
