import { rewriteSpareBytes } from "../base/limits.ts";
import { Prng } from "../base/prng.ts";
import { dialIn } from "../io/epoll/dial.ts";
import type { PolledLoop } from "../io/epoll/loop.ts";
import { diskAppendFiles } from "../io/files/append-files.ts";
import { ASIDE_VARIABLE } from "../io/files/aside-folder.ts";
import { DiskDataFiles } from "../io/files/data-files.ts";
import { absolutePath } from "../io/files/path.ts";
import { SetAside } from "../io/files/set-aside.ts";
import { DiskSnapshotFiles } from "../io/files/snapshot-files.ts";
import { ServerConnection } from "../io/net/server-connection.ts";
import type { ServerTls } from "../io/net/server-tls.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { DataNode } from "../node/data-node.ts";
import { AofReplay } from "../node/persistence/aof-replay.ts";
import { AppendOnly } from "../node/persistence/append-only.ts";
import type { DataFiles } from "../node/persistence/data-files.ts";
import { warnOfOmissions } from "../node/persistence/family.ts";
import { DatasetLoader } from "../node/persistence/loader.ts";
import { Pace } from "../node/persistence/pace.ts";
import { Persistence } from "../node/persistence/persistence.ts";
import { SaveCheck } from "../node/persistence/save-check.ts";
import { Snapshots } from "../node/persistence/snapshots.ts";
import type { PrimarySocket } from "../node/replication/primary-stream.ts";
import { NodeReplication } from "../node/replication/replication.ts";
import type { Connect } from "../resp/link.ts";

/**
 * The result of `openDataServices`: a node with replication and persistence, and the services that the cluster and
 * startup code need.
 */
export interface DataServices {
  readonly node: DataNode;
  readonly snapshots: Snapshots;
  readonly dataFiles: DataFiles;
  readonly saveCheck: SaveCheck;
  /** Opens a connection to another server. */
  readonly connect: Connect<PrimarySocket>;
  /** For MIGRATE, whose target may be no member, and then lacks the secret. */
  readonly connectToAny: (isMember: IsMember) => Connect;
  /**
   * Does the same for the commands of plain clients: in our own loop, if there is one. So events also come during a
   * long script.
   */
  readonly forward: Connect<PrimarySocket>;
  /** Does the same for the dashboard, which also reaches primaries and replicas outside of a cluster. */
  readonly visit: Connect<ServerConnection>;
}

/** Creates the node's replication and persistence, with their sockets and files. */
export function openDataServices(node: BareNode, tls?: ServerTls, loop?: PolledLoop): DataServices {
  const { engine, configuration, clock, log, system, libraries } = node;
  const { soon } = system;
  const files = new DiskSnapshotFiles((purpose, bytes) =>
    node.diagnostics.diskWrites.add(purpose === "rewriteaof" ? "aof" : "rdb", bytes),
  );
  const destinations = [
    configuration.get("dbfilename"),
    `${configuration.get("appenddirname")}/base`,
  ];
  for (const name of files.removeAbandoned(destinations)) {
    log.notice(`Removed ${name}, an unfinished file left behind by an earlier process`);
  }
  const pace = new Pace(configuration, system);
  const onSaved = (): void => node.pauses.release();
  const aside = openSetAside(node);
  aside?.detachLogs();
  const room = (directory: string): number => {
    aside?.makeRoom();
    return diskAppendFiles.room(directory);
  };
  const spareBytes = (): number => room(absolutePath(".")) - engine.usedMemory - rewriteSpareBytes;
  const snapshots = new Snapshots({
    engine,
    clock,
    soon,
    disk: { files, spareBytes, log },
    onSaved,
    onValkeyEnd: () => warnOfOmissions(node),
    pace,
    onSlice: (tookMs) => node.diagnostics.latencyMonitor.add("snapshot", tookMs),
  });
  node.pauses.snapshotAwaited.add(() => snapshots.prioritize());
  node.cron.add(snapshots);
  const onJournal = (): void => node.journal.schedule();
  const loader = new DatasetLoader({ engine, clock, log, soon, onJournal, pace, libraries });
  const connectWith =
    (
      directive: "tls-cluster" | "tls-replication",
      use: "calls" | "forwarding" | "stream",
      isMember: IsMember = () => true,
    ): Connect<ServerConnection> =>
    (host, port, events) =>
      new ServerConnection({ host, port }, events, {
        soon,
        tls: tls?.forPeer(directive, "client"),
        tlsAt: (ip) =>
          isMember(host, port) || isMember(ip, port) ? tls?.ofSecret.toNode() : undefined,
        sourceAddress: configuration.get("bind-source-addr"),
        dial: use !== "calls" && loop !== undefined ? dialIn(loop, use === "stream") : undefined,
        keepAliveMs: use === "forwarding" ? configuration.get("tcp-keepalive") * 1000 : 0,
      });
  // As in Redis, MIGRATE follows `tls-cluster`, also without a cluster.
  const connect = connectWith("tls-cluster", "calls");
  const forward = connectWith("tls-cluster", "forwarding");
  const visit = configuration.get("cluster-enabled")
    ? forward
    : connectWith("tls-replication", "forwarding");
  const dataFiles = new DiskDataFiles(configuration, log, aside);
  // Replication uses persistence, which calls it only through the functions that it gets here.
  const appendOnly: AppendOnly = new AppendOnly(node, {
    openReplay: (source, start, events) => AofReplay.open(node, source, start, events),
    appendFiles: { ...diskAppendFiles, room },
    aside,
    keepUnloaded: () => dataFiles.keepUnloadedLog(),
    files,
    snapshots,
    loader,
    blockSnapshots: (blocked) => replication.blockSnapshots("rewrite", blocked),
    onFsynced: () => replication.onFsynced(),
  });
  const persistence: Persistence = new Persistence(node, {
    files,
    dataFiles,
    snapshots,
    loader,
    appendOnly,
    blockSnapshots: (blocked) => replication.blockSnapshots("save", blocked),
    historyToSave: () => replication.historyToSave(),
  });
  const replication = new NodeReplication(node, {
    connect: connectWith("tls-replication", "stream"),
    files,
    snapshots,
    loader,
    persistence,
    appendOnly,
    random: new Prng(Number.parseInt(system.randomHex(8), 16)),
  });
  const saveCheck = new SaveCheck(node, { persistence, obstacle: (path) => files.obstacle(path) });
  const dataNode = { ...node, persistence, appendOnly, replication };
  return {
    node: dataNode,
    snapshots,
    dataFiles,
    saveCheck,
    connect,
    connectToAny: (isMember) => connectWith("tls-cluster", "calls", isMember),
    forward,
    visit,
  };
}

/** Returns undefined unless a box has started this node. */
function openSetAside({ configuration, log, engine, clock }: BareNode): SetAside | undefined {
  const folder = process.env[ASIDE_VARIABLE];
  if (folder === undefined) return undefined;
  return new SetAside(folder, configuration.get("port") || configuration.get("tls-port"), {
    log,
    memoryBytes: () => engine.usedMemory,
    nowMs: () => clock.nowMs(),
  });
}

type IsMember = (ip: string, port: number) => boolean;
