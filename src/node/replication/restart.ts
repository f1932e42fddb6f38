import { Gate } from "../../../assembly/settings.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEvent } from "../../replication/events.ts";
import type { BareNode } from "../bare-node.ts";
import { Observers } from "../observers.ts";
import type { AppendOnly, CutPoint } from "../persistence/append-only.ts";
import type { Persistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";

/**
 * A replica takes back its last writes. Memory cannot undo them, so it cuts them off its file, and goes through the load of
 * a start again. Its process, its clients and its place in the cluster stay.
 */
export class Restart {
  /** All links are closed. Nothing may open one before the files are loaded. */
  readonly suspended = new Observers();
  /** The databases are empty: the files must be loaded as at the start. */
  readonly loading = new Observers();
  private isRunning = false;
  private copyNeed: ReplicationEvent | undefined;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly appendOnly: AppendOnly;
      readonly persistence: Persistence;
      readonly snapshots: Snapshots;
      /** Ends the core, and returns it. The next one waits for the load. */
      readonly replaceCore: () => ReplicationCore;
    },
  ) {}

  takeBack(after: CutPoint): void {
    const { node, modules } = this;
    if (this.isRunning) return;
    this.isRunning = true;
    node.gates.set(Gate.Loading, true);
    // The engine or the core is in the middle of a call now.
    node.system.soon(() => this.suspend());
    const load = (isCut: boolean): void => {
      // A stream that has failed would do so again.
      if (isCut && after !== "lastPosition") this.copyNeed = undefined;
      node.engine.flush(-1, false);
      node.libraries.replace([]);
      this.loading.notify();
    };
    modules.appendOnly.takeBack(after, (isCut) => node.system.soon(() => load(isCut)));
  }

  /** Called when the files are loaded. Returns the event that tells the new core not to continue from them. */
  end(): ReplicationEvent | undefined {
    const { copyNeed } = this;
    this.isRunning = false;
    this.copyNeed = undefined;
    return copyNeed;
  }

  private suspend(): void {
    const { node, modules } = this;
    this.copyNeed = modules.replaceCore().copyNeed;
    // The end of a transfer opens it.
    node.gates.set(Gate.Loading, true);
    modules.persistence.abortSave();
    modules.snapshots.fail("the data is loaded again");
    this.suspended.notify();
  }
}
