/** Saves nodes.conf for `ClusterRuntime`, at once or at the next tick, and handles failed saves. */
import type { Logger } from "../../base/log.ts";
import type { SaveNeed } from "../../cluster/effects.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { recordVariables } from "../../persistence/file-record.ts";
import type { ClusterStore } from "./ports.ts";
import type { StartFiles } from "./start-files.ts";

/** Writes nodes.conf: the core's configuration, and the variables that the node keeps beside it. */
export class SavedConfig {
  /** The slot ranges in which our keys are only copies left by a migration (`src/node/migration/copies.ts`). */
  copiedSlots: NonNullable<ClusterConfig["copiedSlots"]>;
  /** See `LostKeys`. */
  lostSlots: NonNullable<ClusterConfig["lostSlots"]>;
  /** See `ConfirmedMark`. */
  confirmed: ClusterConfig["confirmed"];
  comparison: Pick<ClusterConfig, "repairedMs" | "isDisputed">;
  /** See `DataAge`. */
  currentMs: number | undefined;
  /** The configuration to write at the next tick. */
  private unsaved: ClusterConfig | undefined;
  private lastSaveFailed = false;

  constructor(
    private readonly modules: {
      readonly log: Logger;
      readonly store: ClusterStore;
      readonly startFiles: StartFiles;
      readonly exit: (code: number) => never;
    },
    loaded: ClusterConfig | null,
  ) {
    this.copiedSlots = loaded?.copiedSlots ?? [];
    this.lostSlots = loaded?.lostSlots ?? [];
    this.confirmed = loaded?.confirmed;
    this.currentMs = loaded?.currentMs;
    this.comparison = { repairedMs: loaded?.repairedMs, isDisputed: loaded?.isDisputed };
  }

  /**
   * Epochs and votes (`vital`) must be saved before they are sent, so a node that cannot save them
   * exits. Other changes may wait until the disk has space again, because peers repeat them.
   */
  save(config: ClusterConfig, need: SaveNeed = "written"): void {
    const { log, store, startFiles } = this.modules;
    const whole = {
      ...config,
      copiedSlots: this.copiedSlots,
      lostSlots: this.lostSlots,
      confirmed: this.confirmed,
      ...this.comparison,
      currentMs: this.currentMs,
      fileVariables: recordVariables(startFiles.record),
    };
    const failure = store.save(whole, need !== "written");
    if (failure === undefined) {
      if (this.lastSaveFailed) log.notice("The cluster configuration can be saved again.");
      this.lastSaveFailed = false;
      this.unsaved = undefined;
      return;
    }
    if (need === "vital") {
      log.warning(`Could not write the cluster configuration: ${failure}`);
      log.warning("Fatal: can't update cluster config file.");
      this.modules.exit(1);
    }
    if (!this.lastSaveFailed) {
      log.warning(`Could not write the cluster configuration, will try again: ${failure}`);
    }
    this.lastSaveFailed = true;
    this.unsaved = config;
  }

  saveLater(config: ClusterConfig): void {
    this.unsaved = config;
  }

  tick(): void {
    if (this.unsaved !== undefined) this.save(this.unsaved);
    this.modules.store.syncLater();
  }
}
