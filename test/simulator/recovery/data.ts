/**
 * The data of a node whose files may be damaged or restored. The server's own `loadDataset` chooses and loads the files,
 * and its `mayBeAhead` compares them with those of a replica. Replication begins as in `src/server/load-data.ts`.
 */
import type { ClusterCore } from "../../../src/cluster/core.ts";
import type { ClusterRuntime } from "../../../src/node/cluster/cluster.ts";
import type { StartFiles } from "../../../src/node/cluster/start-files.ts";
import { mayBeAhead } from "../../../src/node/commands/replication.ts";
import type { Node } from "../../../src/node/node.ts";
import type { AppendOnly } from "../../../src/node/persistence/append-only.ts";
import { NodeReplication } from "../../../src/node/replication/replication.ts";
import { type FilePoint, isRestore } from "../../../src/persistence/recovery.ts";
import type { ReplicationCore } from "../../../src/replication/core.ts";
import type { ReplicationEvent } from "../../../src/replication/events.ts";
import type { DataServices } from "../../../src/server/data-services.ts";
import { loadDataset } from "../../../src/server/load-data.ts";
import { BrokenInvariant } from "../checks.ts";
import { Dataset, type DataWorld, type Owner, watchedSlots } from "../dataset.ts";
import type { Write } from "../writes.ts";
import { rdbPath, SimDataFiles } from "./files.ts";

/** The node exits because it cannot load its files. */
export class RefusedStart extends BrokenInvariant {}

interface FileOwner extends Owner {
  readonly core: ClusterCore;
  readonly startFiles: StartFiles;
  /** The configuration, log, clock and engine that the server's code uses. */
  readonly modules: object;
  onDataLoaded(): void;
}

/** The writer of values that no client has written. */
export const damageWriter = "a damaged file";

export class RecoveryData extends Dataset {
  readonly files = new SimDataFiles(this.log!.disk);
  /** True after a fault that may leave the files with a gap or a wrong command. Otherwise these break an invariant. */
  mayBeDamaged = false;
  /** The ID of a write that fails whenever it is loaded from a file. */
  failingWrite: string | undefined;
  /** Defined while a file is replayed. */
  private replaying: { failures: number } | undefined;

  constructor(
    private readonly node: FileOwner,
    world: DataWorld,
  ) {
    super(node, world);
  }

  get appendOnly(): AppendOnly {
    return this.log!.appendOnly;
  }

  get replid(): string | undefined {
    return this.core?.replid;
  }

  protected override begin(copyNeed?: ReplicationEvent): void {
    super.begin(copyNeed);
    this.node.onDataLoaded();
  }

  protected override loadFiles(core: ReplicationCore): FilePoint | undefined {
    const { appendOnly, durable } = this;
    const { startFiles } = this.node;
    if (durable !== undefined && appendOnly.positions === undefined)
      appendOnly.keepPositions(durable.copy);
    appendOnly.start.judge = (log) => startFiles.judge(log);
    const services = { dataFiles: this.files } as unknown as DataServices;
    loadDataset(this.serverNode(), services, (fault, _history, hasFile) => {
      if (fault !== undefined) throw new RefusedStart(fault.lines.join(" "));
      this.startedEmpty = !hasFile;
    });
    const { markers } = appendOnly;
    const { kind, point } = startFiles.worth;
    if (markers.loadedPoint === undefined) durable?.copy.onLoaded(undefined);
    if (kind === "changed" && !this.startedEmpty) markers.loadedPoint = point;
    const reached = markers.loadedPoint;
    core.endLoading(null, isRestore(kind) && !core.isReplica ? { replid: "", offset: 0 } : reached);
    return reached && { ...reached, offset: reached.offset || Number(this.values.size > 0) };
  }

  /** Returns the parts of a node that `loadDataset` uses. An RDB file consists of commands here. */
  private serverNode(): Node {
    const { startFiles, modules } = this.node;
    const [rdb] = this.files.read("rdb");
    return {
      ...modules,
      appendOnly: this.appendOnly,
      cluster: { startFiles, onFilesLoaded: () => startFiles.onLoaded() },
      persistence: {
        path: rdbPath,
        hasFile: rdb !== undefined,
        load: (done: (fault: undefined, history: null) => void) => {
          this.replay(rdb?.text ?? "");
          done(undefined, null);
        },
      },
    } as unknown as Node;
  }

  protected override replay(commands: string): number {
    const replaying = { failures: 0 };
    this.replaying = replaying;
    super.replay(commands);
    this.replaying = undefined;
    return replaying.failures;
  }

  /** A real engine loads a wrong value without complaint. The schedule checks that no client gets it. */
  protected override execute(words: readonly string[]): void {
    const [name, id] = words;
    if (this.replaying === undefined || !this.mayBeDamaged || name !== "WRITE")
      super.execute(words);
    else if (id === this.failingWrite) this.replaying.failures++;
    else {
      const write = this.loadedValue(Number(id));
      this.values.set(write.slot, write);
    }
  }

  private loadedValue(id: number): Write {
    const { writes } = this.world;
    const write = Number.isNaN(id) ? undefined : writes.find(id);
    const slot = write?.slot ?? (watchedSlots[0] as number);
    if (write?.previous === (this.values.get(slot) ?? null)) return write;
    return writes.create({ slot, atMs: 0, writer: damageWriter, previous: null });
  }

  protected override refusesSync(clientId: number, asked: string, position: number): boolean {
    const { queries } = this.node.core;
    const isRefused = super.refusesSync(clientId, asked, position);
    return isRefused || queries.isHandingOver || queries.refusesSync(asked);
  }

  protected override isBehind(clientId: number, asked: string, position: number): boolean {
    const replication = {
      core: this.core,
      startedEmpty: this.startedEmpty,
      node: this.node.modules,
      isBehind: NodeReplication.prototype.isBehind,
    } as unknown as NodeReplication;
    const request = { replid: asked, offset: String(position + 1) };
    return mayBeAhead(this.node as unknown as ClusterRuntime, replication, clientId, request);
  }
}
