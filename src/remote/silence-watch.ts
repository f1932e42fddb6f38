/**
 * A receive timeout for transfers of any size: a server may take as long as it needs, provided that bytes keep
 * arriving. The idle timeout of `Link` is unsuitable, because each write restarts it, even on a dead connection.
 */
import type { Link } from "../resp/link.ts";

export class SilenceWatch {
  private waitCount = 0;
  private waitingSinceMs = 0;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly link: Pick<Link, "receivedMs">,
    private readonly silenceMsMax: number,
    private readonly onSilence: () => void,
  ) {}

  beginWait(): void {
    if (this.waitCount++ === 0) this.waitingSinceMs = performance.now();
    this.timer ??= this.checkAfter(this.silenceMsMax);
  }

  endWait(): void {
    this.waitCount--;
  }

  private checkAfter(ms: number): ReturnType<typeof setTimeout> {
    return setTimeout(() => this.check(), ms).unref();
  }

  private check(): void {
    this.timer = undefined;
    if (this.waitCount === 0) return;
    const silentMs = performance.now() - Math.max(this.waitingSinceMs, this.link.receivedMs);
    if (silentMs >= this.silenceMsMax) this.onSilence();
    else this.timer = this.checkAfter(this.silenceMsMax - silentMs);
  }
}
