/** Limits the size of the logs of a box and its nodes, so that they cannot fill the disk. */
import { copyFileSync, statSync, truncateSync } from "node:fs";
import { attempt } from "../base/attempt.ts";
import { boxLogBytesMax } from "../base/limits.ts";

const EVERY_MS = 10_000;

export class LogTrimmer {
  private nextMs = 0;

  isDue(nowMs: number): boolean {
    return nowMs >= this.nextMs;
  }

  /**
   * Moves the text of each long log to `<log>.1`. The file itself stays, because its process keeps it open. A line that
   * is written between the copy and the cut is lost, and so is the text that a full disk has no room for.
   */
  trim(paths: readonly string[], nowMs: number): void {
    if (!this.isDue(nowMs)) return;
    this.nextMs = nowMs + EVERY_MS;
    for (const path of paths) {
      attempt(() => {
        if (statSync(path).size <= boxLogBytesMax) return;
        attempt(() => copyFileSync(path, `${path}.1`));
        truncateSync(path);
      });
    }
  }
}
