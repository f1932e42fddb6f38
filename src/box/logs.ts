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
   * Copies each oversized log to `<log>.1` and truncates it. The file is not renamed, because its process keeps it
   * open. Lines written between the copy and the truncation are lost, and so is anything that cannot be copied because
   * the disk is full.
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
