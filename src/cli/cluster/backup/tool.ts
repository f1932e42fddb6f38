/**
 * Adapts the cluster manager to the `BackupTool` interface, through which backups and restores connect to nodes, print
 * messages and ask for confirmation.
 */
import type { BackupTool } from "../../../backup/tool.ts";
import { toByteText } from "../../../base/bytes/bytes.ts";
import { checkCluster } from "../check/check.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";

const marks = { info: ">>>", warning: "***", error: "[ERR]", success: "[OK]" };
/** Without a terminal, long work prints a line so often. */
const LINE_EVERY_MS = 10_000;

export function backupToolOf(manager: ClusterManager): BackupTool {
  const disconnect = (): void => {
    for (const { connection } of manager.nodes.splice(0)) connection?.close();
  };
  const say: BackupTool["say"] = (level, text) =>
    manager.log(level, `${marks[level]} ${toByteText(text)}\n`);
  return {
    usesTls: manager.options.tls.isOn,
    silenceMsMax: manager.silenceMsMax ?? Infinity,
    async openFirst(node) {
      disconnect();
      const failure = await manager.open(node);
      manager.nodes = [node];
      return failure;
    },
    open: (node) => manager.open(node),
    async loadNodes(address) {
      disconnect();
      await manager.load(address);
      return manager.nodes;
    },
    async checkCluster() {
      if (manager.primaries.length > 1)
        await warnOfKeeper(manager, "interrupt the restore by moving slots");
      return checkCluster(manager, { isQuiet: true });
    },
    tryCall: (node, ...words) => manager.tryCall(node, ...words),
    say,
    confirm(question) {
      manager.progress?.clear();
      return manager.confirm(toByteText(question));
    },
    begin(title, total, unit) {
      say("info", `${title} (${unit}: ${total})`);
      manager.progressLines?.restart();
      manager.beginProgress(title, total, unit);
      let done = 0;
      let saidMs = performance.now();
      return (count = 1) => {
        done += count;
        // One large key may take long, and a box ends a tool whose lines stay the same.
        if (count === 0) manager.progressLines?.beat();
        manager.progress?.advance(count);
        if (manager.progress !== undefined || performance.now() < saidMs + LINE_EVERY_MS) return;
        saidMs = performance.now();
        manager.print(`${done} of ${total} ${unit}\n`);
      };
    },
  };
}
