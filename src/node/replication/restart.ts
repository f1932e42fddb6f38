import { Gate } from "../../../assembly/settings.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEvent } from "../../replication/events.ts";
import type { BareNode } from "../bare-node.ts";
import { Observers } from "../observers.ts";
import type { LostWrites } from "../persistence/aof-directory.ts";
import type { AppendOnly, CutPoint } from "../persistence/append-only.ts";
import type { Persistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";

/**
 * Rolls back a replica's latest writes. They cannot be undone in memory, so the append-only file is truncated and then
 * reloaded as at startup. The process keeps running, and keeps its clients and its place in the cluster.
 */
export class Restart {
  /** Notified when all replication links have been closed. None may be opened until the files are reloaded. */
  readonly suspended = new Observers();
  /** Notified when the databases have been emptied. The observer must then load the files as at startup. */
  readonly loading = new Observers();
  private isRunning = false;
  private copyNeed: ReplicationEvent | undefined;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly appendOnly: AppendOnly;
      readonly persistence: Persistence;
      readonly snapshots: Snapshots;
      /** Shuts down the replication core and returns it. Its replacement stays idle until the files are loaded. */
      readonly replaceCore: () => ReplicationCore;
    },
  ) {}

  /** See `AppendOnly.takeBack`. */
  takeBack(after: CutPoint, lost?: LostWrites): void {
    const { node, modules } = this;
    if (this.isRunning) return;
    this.isRunning = true;
    node.gates.set(Gate.Loading, true);
    // Deferred, because the engine or the replication core is in the middle of a call.
    node.system.soon(() => this.suspend());
    const load = (isCut: boolean): void => {
      // Allow a partial resync only after a successful rollback to an offset. "lastPosition" means that the stream
      // failed, and replaying it would fail again.
      if (isCut && after !== "lastPosition") this.copyNeed = undefined;
      node.engine.flush(-1, false);
      node.libraries.replace([]);
      this.loading.notify();
    };
    modules.appendOnly.takeBack(after, (isCut) => node.system.soon(() => load(isCut)), lost);
  }

  /**
   * Called when the files have been reloaded. If a full synchronization is required, returns the event that tells the
   * new core so.
   */
  end(): ReplicationEvent | undefined {
    const { copyNeed } = this;
    this.isRunning = false;
    this.copyNeed = undefined;
    return copyNeed;
  }

  private suspend(): void {
    const { node, modules } = this;
    this.copyNeed = modules.replaceCore().copyNeed;
    // Set the loading gate again, because shutting down the core aborts any RDB transfer, which clears the gate.
    node.gates.set(Gate.Loading, true);
    modules.persistence.abortSave();
    modules.snapshots.fail("the data is being reloaded from disk");
    this.suspended.notify();
  }
}
