import { holdFileBeside } from "../io/files/hold-file.ts";
import { systemErrorText } from "../io/system-error.ts";
import type { Node } from "../node/node.ts";
import type { SavedHistory } from "../node/persistence/header.ts";
import type { StartFault } from "../persistence/fault.ts";
import { isRestore, replacedRdbCase } from "../persistence/recovery.ts";
import { reportFault } from "./damage.ts";
import type { DataServices } from "./data-services.ts";

/**
 * Loads the data set from disk, and then starts the services that depend on it. Clients can connect during the load,
 * and get -LOADING errors. If the file cannot be loaded, the process exits.
 */
export function loadData(node: Node, data: DataServices, onReady: () => void): void {
  compareClockWithFiles(node, data);
  node.replication.restart.loading.add(() => loadAndBegin(node, data, () => undefined));
  loadAndBegin(node, data, () => {
    data.saveCheck.begin();
    onReady();
  });
}

function loadAndBegin(node: Node, data: DataServices, onReady: () => void): void {
  const { log, cluster } = node;
  const fail = (fault: StartFault): never => {
    reportFault(node, fault);
    return process.exit(1);
  };
  // A bad block of the disk is no bug of ours. Any slice of the load may meet it.
  const onError = (reason: NodeJS.ErrnoException): void => {
    if (reason.code !== "EIO" || reason.syscall !== "read") return;
    const [damaged, file] = node.configuration.get("appendonly")
      ? (["aof", "append only"] as const)
      : (["rdb", "RDB"] as const);
    fail({ lines: [`Can't read the ${file} file: ${systemErrorText(reason)}. Exiting.`], damaged });
  };
  const onLoaded: Parameters<typeof loadDataset>[2] = (fault, history, hasFile) => {
    process.off("uncaughtException", onError);
    if (fault !== undefined) fail(fault);
    if (hasUnreachableKeys(node)) {
      log.warning("You can't have keys in a DB different than DB 0 when in Cluster mode. Exiting.");
      log.warning("To keep these keys, set cluster-databases to the number of databases.");
      process.exit(1);
    }
    const { markers } = node.appendOnly;
    const worth = cluster?.startFiles.worth;
    // An RDB file that is loaded in the place of a lost log is old, whatever it says of its history.
    const isChanged = hasFile && worth?.kind === "changed";
    if (isChanged) markers.loadedPoint = worth.point;
    const beginsHistory = worth !== undefined && isRestore(worth.kind);
    node.replication.begin(isChanged ? null : history, hasFile, markers.loadedPoint, beginsHistory);
    cluster?.onDataLoaded();
    onReady();
  };
  process.prependListener("uncaughtException", onError);
  try {
    loadDataset(node, data, onLoaded);
  } catch (reason) {
    onError(reason as NodeJS.ErrnoException);
    throw reason;
  }
}

/** A file server's clock may be ahead of ours, and some file systems round times. */
const filesAheadMsMax = 60_000;

/** The time of the files is the only sign of a wrong clock, and the load may already change it. */
function compareClockWithFiles(node: Node, { dataFiles }: DataServices): void {
  const { configuration, cron, cluster } = node;
  // The last file has the last write. The earlier ones may have later times, from before the clock went wrong.
  const loggedMs = configuration.get("appendonly")
    ? (dataFiles.describeFolder()?.files.at(-1)?.modifiedMs ?? dataFiles.modifiedMs("aof"))
    : undefined;
  const writtenMs = loggedMs ?? dataFiles.modifiedMs("rdb");
  cron.expiryHold.begin(writtenMs, holdFileBeside(configuration.get("dbfilename")));
  cron.watchClock();
  if (writtenMs === undefined) return;
  cluster?.site.time.onFilesWrittenAt(writtenMs);
  // A site has its own time, and keeps the lives of its keys when that is corrected.
  if (!cron.awaitsTime) warnOfEarlyClock(node, writtenMs);
}

/** A machine without a battery starts in 1970, or at the time when its system was built. */
function warnOfEarlyClock({ clock, log }: Node, writtenMs: number): void {
  const nowMs = clock.nowMs();
  if (writtenMs <= nowMs + filesAheadMsMax) return;
  const [now, written] = [nowMs, writtenMs].map(
    (ms) => `${new Date(ms).toISOString().slice(0, 19)}Z`,
  );
  log.warning(
    `WARNING The clock says ${now}, but the data files were written later, at ${written}. If the clock is wrong, ` +
      "keys that get an expiry time now will expire early when the clock is corrected. " +
      "Set the clock before Atoll starts.",
  );
}

/** Returns true if databases have keys that clients of a cluster node cannot select. */
function hasUnreachableKeys({ engine, configuration, cluster }: Node): boolean {
  if (cluster === undefined || configuration.get("cluster-databases") > 1) return false;
  for (let index = 1; index < engine.databaseCount; index++) {
    if (engine.keyCount(index) > 0) return true;
  }
  return false;
}

/**
 * Loads the data set at the start: from the append-only file if there is one and `appendonly` is on, otherwise from the
 * RDB file. `done` receives the reason if that fails, or the replication history of the data. `hasFile` is false if
 * there was none. An RDB file that an operator has given a cluster node takes the place of its append-only file.
 */
export function loadDataset(
  node: Node,
  { dataFiles }: DataServices,
  done: (fault: StartFault | undefined, history: SavedHistory | null, hasFile: boolean) => void,
): void {
  const { persistence, appendOnly } = node;
  const isOn = node.configuration.get("appendonly");
  const finish: typeof done = (fault, history, hasFile) => {
    if (fault === undefined) node.cluster?.onFilesLoaded();
    done(fault, history, hasFile);
  };
  const worth = node.cluster?.startFiles.inspect();
  const isRestoredRdb = worth?.kind === "restoredRdb";
  // A later modification time alone may also come from a copy of the folder that has left out the manifest.
  const hasOtherRdb = worth?.caseName === replacedRdbCase;
  const outdatesLog = isOn && isRestoredRdb && dataFiles.describe("aof") !== undefined;
  const onLogLoaded = (fault: StartFault | undefined): void => finish(fault, null, true);
  if (isOn && !outdatesLog && appendOnly.start.load(onLogLoaded, hasOtherRdb)) return;
  persistence.load((fault, history) => {
    const { hasFile } = persistence;
    if (fault !== undefined && outdatesLog)
      node.log.warning(
        `${persistence.path} has changed since the shutdown, so it is treated as a restored backup. ` +
          "Remove it to start from the append-only file.",
      );
    if (fault !== undefined || !isOn) {
      finish(fault, history, hasFile);
      return;
    }
    const failure = outdatesLog ? dataFiles.retireAppendOnly() : undefined;
    if (failure !== undefined) finish({ lines: [failure] }, history, hasFile);
    else finish(appendOnly.start.create(hasFile ? persistence.path : undefined), history, hasFile);
  });
}
