/** How a backup and a restore say what they do. Texts are Unicode. */
import type { BeginStep } from "../../../backup/transfer.ts";
import { toByteText } from "../../../base/bytes.ts";
import type { ClusterManager } from "../manager/manager.ts";
import type { Level } from "../manager/tool.ts";
import type { BackupPart } from "./backup-files.ts";

const marks = { info: ">>>", warning: "***", error: "[ERR]", success: "[OK]" };
/** Without a terminal, long work prints a line so often. */
const LINE_EVERY_MS = 10_000;

export function say(manager: ClusterManager, level: Level, text: string): void {
  manager.log(level, `${marks[level]} ${toByteText(text)}\n`);
}

export function stepsOf(manager: ClusterManager): BeginStep {
  return (title, total, unit) => {
    say(manager, "info", `${title} (${unit}: ${total})`);
    manager.progressLines?.restart();
    manager.beginProgress(title, total, unit);
    let [done, saidMs] = [0, performance.now()];
    return (count = 1) => {
      done += count;
      manager.progress?.advance(count);
      if (manager.progress !== undefined || performance.now() < saidMs + LINE_EVERY_MS) return;
      saidMs = performance.now();
      manager.print(`${done} of ${total} ${unit}\n`);
    };
  };
}

export function bytesStep(
  manager: ClusterManager,
  title: string,
  parts: readonly BackupPart[],
): (bytes: number) => void {
  return stepsOf(manager)(
    title,
    parts.reduce((sum, { length }) => sum + length, 0),
    "bytes",
  );
}
