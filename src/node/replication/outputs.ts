import { ClientFlag } from "../../../assembly/abi.ts";
import {
  loadChunkBytes,
  snapshotAheadBytesMax,
  snapshotAheadBytesTotal,
} from "../../base/limits.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEvent } from "../../replication/events.ts";
import type { BareNode } from "../bare-node.ts";
import { type Client, ClientState } from "../clients/client.ts";
import type { SnapshotFile, SnapshotFiles, SnapshotSource } from "../persistence/files.ts";
import type { SnapshotSink } from "../persistence/snapshots.ts";
import { bufferShareBytes } from "../stats/buffer-share.ts";

/** If the stream cannot be spilled to files, a replica is disconnected when it needs this many `bufferShareBytes`. */
const sharesWithoutFiles = 3;

interface Spool {
  readonly id: number;
  readonly file: SnapshotFile;
  source: SnapshotSource | undefined;
}

interface SpoolReader {
  readonly spool: Spool;
  position: number;
}

/**
 * The connections to our replicas. Their sockets take the stream directly from the core's backlog, and snapshots are
 * sent after what is already queued. A slow replica uses memory only for what its own socket has not accepted.
 */
export class ReplicaOutputs {
  private readonly attached = new Map<number, Client>();
  /**
   * The replicas that are receiving the replication stream. The array is replaced on every change, never modified in
   * place.
   */
  streaming: readonly Client[] = [];
  private readonly readers = new Map<number, SpoolReader>();
  private readonly spools = new Map<number, Spool>();
  /** For each replica that is receiving a snapshot, by client ID: its number of unsent bytes at the last check. */
  private readonly unsent = new Map<number, number>();
  private isFlushing = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly core: () => ReplicationCore;
      readonly files: SnapshotFiles;
      readonly dispatch: (event: ReplicationEvent) => void;
      /** Called when a connection can take more of the running snapshot. */
      readonly onWritable: () => void;
    },
  ) {}

  get count(): number {
    return this.attached.size;
  }

  /** Unsent output of all replicas, in bytes. */
  get heldBytes(): number {
    let sum = 0;
    for (const client of this.attached.values()) sum += client.link.pendingBytes;
    return sum;
  }

  /** Makes a client a replica: it gets no more replies from the engine. */
  attach(client: Client): void {
    this.node.execution.flushOutput(client);
    this.node.clients.makeReplica(client);
    this.node.engine.setClientFlag(client.handle, ClientFlag.Replica, true);
    this.attached.set(client.id, client);
  }

  forget(client: Client): void {
    this.attached.delete(client.id);
    this.streaming = this.streaming.filter((each) => each !== client);
    this.readers.delete(client.id);
    this.unsent.delete(client.id);
  }

  send(client: Client, bytes: Uint8Array): void {
    client.pushedBytes += bytes.length;
    client.link.send(bytes, 0, bytes.length);
    this.node.diagnostics.stats.replicationOutputBytes += bytes.length;
  }

  beginStream(clientId: number): void {
    const client = this.attached.get(clientId);
    if (client !== undefined && !this.streaming.includes(client))
      this.streaming = [...this.streaming, client];
  }

  /** Sends each streaming replica as much as its socket accepts. */
  flush(core: ReplicationCore): void {
    // A socket first sends the replies that were collected earlier, and those may ask for this flush again.
    if (this.isFlushing) return;
    this.isFlushing = true;
    const { streaming } = this;
    for (let at = 0; at < streaming.length; at++) {
      const client = streaming[at]!;
      const { link, id } = client;
      if (link.pendingBytes > 0 || client.closed) continue;
      for (let view = core.pending(id); view !== null; view = core.pending(id)) {
        const { length } = view;
        const taken = link.offer(view, 0, length);
        client.pushedBytes += taken;
        core.sent(id, taken);
        this.node.diagnostics.stats.replicationOutputBytes += taken;
        if (taken < length) break;
      }
    }
    this.isFlushing = false;
  }

  /** Called when the connection has sent all pending bytes. */
  onDrained(client: Client): void {
    if (this.readers.has(client.id)) this.readSpool(client.id);
    if (this.unsent.delete(client.id)) this.reportStalled(client.id, false);
    this.modules.onWritable();
  }

  /**
   * Called from the cron. Enforces output buffer limits, and checks whether snapshot transfers are still making
   * progress.
   */
  check(): void {
    const core = this.modules.core();
    const { configuration, diagnostics } = this.node;
    const bytesMax =
      configuration.get("repl-backlog-size") + sharesWithoutFiles * bufferShareBytes(diagnostics);
    for (const client of [...this.attached.values()]) {
      client.streamBytes = core.pendingBytes(client.id);
      if (client.streamBytes > bytesMax) this.node.limits.closeForOutput(client);
      else this.node.limits.checkOutput(client);
    }
    for (const [id, before] of this.unsent) {
      const now = this.attached.get(id)?.link.pendingBytes ?? 0;
      if (now === before) continue;
      this.unsent.set(id, now);
      this.reportStalled(id, false);
      this.reportStalled(id, true);
    }
  }

  // Snapshots.

  /**
   * Returns a sink that sends a snapshot to these replicas while it is made. Replicas that disconnect meanwhile are
   * skipped.
   */
  streamSink(snapshotId: number, clientIds: readonly number[]): SnapshotSink {
    const { dispatch } = this.modules;
    const isReady = (): boolean => this.acceptSnapshotData(clientIds);
    return {
      get ready() {
        return isReady();
      },
      write: (bytes) => {
        for (const id of clientIds) this.sendSnapshotData(id, bytes);
        return undefined;
      },
      end: () => dispatch({ kind: "snapshotStreamed", snapshotId }),
      failed: (reason) => dispatch({ kind: "snapshotFailed", snapshotId, reason }),
    };
  }

  /** Returns a sink that writes a snapshot to a temporary file, or the reason if that file cannot be created. */
  spoolSink(snapshotId: number): SnapshotSink | string {
    const file = this.modules.files.createUnnamed("spool");
    if (typeof file === "string") return file;
    const { dispatch } = this.modules;
    this.spools.set(snapshotId, { id: snapshotId, file, source: undefined });
    return {
      ready: true,
      write: (bytes) => file.write(bytes),
      end: () => dispatch({ kind: "snapshotSpooled", snapshotId, length: file.length }),
      failed: (reason) => {
        this.spools.delete(snapshotId);
        file.discard();
        dispatch({ kind: "snapshotFailed", snapshotId, reason });
      },
    };
  }

  sendSpool(clientId: number, snapshotId: number): void {
    const spool = this.spools.get(snapshotId);
    if (spool === undefined) return;
    spool.source ??= spool.file.reread();
    this.readers.set(clientId, { spool, position: 0 });
    this.node.execution.onTurnEnd(() => this.readSpool(clientId));
  }

  releaseSpool(snapshotId: number): void {
    const spool = this.spools.get(snapshotId);
    this.spools.delete(snapshotId);
    if (spool?.source === undefined) spool?.file.discard();
    else spool.source.close();
  }

  private acceptSnapshotData(clientIds: readonly number[]): boolean {
    const most = Math.min(snapshotAheadBytesMax, snapshotAheadBytesTotal / clientIds.length);
    for (const id of clientIds) {
      const held = this.attached.get(id)?.link.pendingBytes ?? 0;
      if (held >= most) return false;
    }
    return true;
  }

  private sendSnapshotData(clientId: number, bytes: Uint8Array): void {
    const client = this.attached.get(clientId);
    if (client === undefined) return;
    this.send(client, bytes);
    const { pendingBytes } = client.link;
    if (pendingBytes === 0 || this.unsent.has(clientId)) return;
    this.unsent.set(clientId, pendingBytes);
    this.reportStalled(clientId, true);
  }

  private reportStalled(clientId: number, stalled: boolean): void {
    this.modules.dispatch({ kind: "replicaStalled", clientId, stalled });
  }

  private readSpool(clientId: number): void {
    const client = this.attached.get(clientId);
    const reader = this.readers.get(clientId);
    const source = reader?.spool.source;
    if (client === undefined || reader === undefined || source === undefined) return;
    while (client.link.pendingBytes === 0 && client.state !== ClientState.Closed) {
      const bytes = source.read(reader.position, loadChunkBytes);
      if (bytes.length === 0) {
        this.readers.delete(clientId);
        this.modules.dispatch({ kind: "spoolSent", clientId });
        return;
      }
      reader.position += bytes.length;
      this.send(client, bytes);
    }
  }
}
