import { Prng } from "../base/prng.ts";
import { diskAppendFiles } from "../io/files/append-files.ts";
import { DiskDataFiles } from "../io/files/data-files.ts";
import { DiskSnapshotFiles } from "../io/files/snapshot-files.ts";
import { PrimaryConnection } from "../io/net/primary-link.ts";
import type { ServerTls } from "../io/net/server-tls.ts";
import { addHandlers } from "../node/commands/host-call.ts";
import { migrateHandlers } from "../node/commands/migrate.ts";
import { persistenceHandlers } from "../node/commands/persistence.ts";
import { replicationHandlers } from "../node/commands/replication.ts";
import { type Connect, Targets } from "../node/migration/target.ts";
import type { Node } from "../node/node.ts";
import { AofReplay } from "../node/persistence/aof-replay.ts";
import { AppendOnly } from "../node/persistence/append-only.ts";
import type { DataFiles } from "../node/persistence/data-files.ts";
import type { SavedHistory } from "../node/persistence/header.ts";
import { DatasetLoader } from "../node/persistence/loader.ts";
import { Pace } from "../node/persistence/pace.ts";
import { Persistence } from "../node/persistence/persistence.ts";
import { SaveCheck } from "../node/persistence/save-check.ts";
import { Snapshots } from "../node/persistence/snapshots.ts";
import { NodeReplication } from "../node/replication/replication.ts";

/** Replication and persistence of a node. */
export interface DataServices {
  readonly replication: NodeReplication;
  readonly persistence: Persistence;
  readonly appendOnly: AppendOnly;
  readonly snapshots: Snapshots;
  readonly dataFiles: DataFiles;
  readonly saveCheck: SaveCheck;
  /** Opens a connection to another server. */
  readonly connect: Connect;
}

/** Creates the node's replication and persistence, with their sockets and files. */
export function openDataServices(node: Node, tls?: ServerTls): DataServices {
  const { engine, clock, log, system } = node.modules;
  const { soon } = system;
  const files = new DiskSnapshotFiles((purpose, bytes) =>
    node.diskWrites.add(purpose === "rewriteaof" ? "aof" : "rdb", bytes),
  );
  const { configuration } = node;
  const destinations = [
    configuration.get("dbfilename"),
    `${configuration.get("appenddirname")}/base`,
  ];
  for (const name of files.removeAbandoned(destinations)) {
    log.notice(`Removed ${name}, which a process had not completed when it ended`);
  }
  const pace = new Pace(node.configuration, system);
  const onSaved = (): void => node.resumePaused();
  const snapshots = new Snapshots({
    engine,
    clock,
    soon,
    onSaved,
    pace,
    onSlice: (tookMs) => node.latencyMonitor.add("snapshot", tookMs),
  });
  const onJournal = (): void => node.scheduleJournal();
  const { libraries } = node;
  const loader = new DatasetLoader({ engine, clock, log, soon, onJournal, pace, libraries });
  const connectWith =
    (directive: "tls-cluster" | "tls-replication"): Connect =>
    (host, port, events) =>
      new PrimaryConnection({ host, port }, events, {
        soon,
        tls: tls?.forPeer(directive, "client"),
        sourceAddress: node.configuration.get("bind-source-addr"),
      });
  // As in Redis, MIGRATE follows `tls-cluster`, also without a cluster.
  const connect = connectWith("tls-cluster");
  const replication = new NodeReplication(node, {
    io: { soon, connect: connectWith("tls-replication") },
    files,
    snapshots,
    loader,
    random: new Prng(Number.parseInt(system.randomHex(8), 16)),
  });
  const dataFiles = new DiskDataFiles(node.configuration, log);
  const persistence = new Persistence(node, { files, dataFiles, snapshots, loader, replication });
  const appendOnly = new AppendOnly(node, {
    openReplay: (source, start, events) => AofReplay.open(node, source, start, events),
    appendFiles: diskAppendFiles,
    files,
    snapshots,
    loader,
    blockSnapshots: (blocked) => replication.blockSnapshots("rewrite", blocked),
  });
  node.replication = replication;
  node.persistence = persistence;
  node.appendOnly = appendOnly;
  const onCount = (count: number): void => {
    node.stats.migrationConnections = count;
  };
  addHandlers(node, migrateHandlers(new Targets({ system, clock, connect, onCount })));
  addHandlers(node, replicationHandlers(replication));
  addHandlers(node, persistenceHandlers(persistence, appendOnly));
  const saveCheck = new SaveCheck(node, { persistence, obstacle: (path) => files.obstacle(path) });
  return { replication, persistence, appendOnly, snapshots, dataFiles, saveCheck, connect };
}

/**
 * Loads the data set at the start: from the append-only file if there is one and `appendonly` is on, otherwise from the
 * RDB file. `done` receives lines for the log if that fails, or the replication history of the data. `hasFile` is false if
 * there was none. An RDB file that an operator has given a cluster node takes the place of its append-only file.
 */
export function loadDataset(
  node: Node,
  { persistence, appendOnly, dataFiles }: DataServices,
  done: (
    fault: readonly string[] | undefined,
    history: SavedHistory | null,
    hasFile: boolean,
  ) => void,
): void {
  const isOn = node.configuration.get("appendonly");
  const finish: typeof done = (fault, history, hasFile) => {
    if (fault === undefined) node.cluster?.onFilesLoaded();
    done(fault, history, hasFile);
  };
  const isRestoredRdb = node.cluster?.inspectFiles() === "rdb";
  const outdatesLog = isOn && isRestoredRdb && dataFiles.describe("aof") !== undefined;
  if (isOn && !outdatesLog && appendOnly.load((fault) => finish(fault, null, true))) return;
  persistence.load((fault, history) => {
    const { hasFile } = persistence;
    if (fault !== undefined || !isOn) {
      finish(fault?.lines, history, hasFile);
      return;
    }
    const failure = outdatesLog ? dataFiles.retireAppendOnly() : undefined;
    if (failure !== undefined) finish([failure], history, hasFile);
    else finish(appendOnly.create(hasFile ? persistence.path : undefined), history, hasFile);
  });
}
