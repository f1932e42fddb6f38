import { saveCheckPeriodMs } from "../../base/limits.ts";
import type { Commons } from "../commons.ts";
import type { Persistence } from "./persistence.ts";

/**
 * Finds out that the RDB file can never be saved before clients rely on it, instead of at the first save point: at the
 * start, and when save points are switched on. That counts as a failed save, so writes are refused
 * (`stop-writes-on-bgsave-error`). No save follows without writes, so the check is repeated until it passes.
 */
export class SaveCheck {
  private isFailing = false;
  private isScheduled = false;

  constructor(
    private readonly node: Commons,
    private readonly modules: {
      readonly persistence: Pick<Persistence, "path" | "noteSavable">;
      /** Returns why no file can be saved under this path. */
      readonly obstacle: (path: string) => string | undefined;
    },
  ) {}

  begin(): void {
    this.node.configuration.onChange(["save", "dir", "dbfilename"], () => {
      this.check();
      return undefined;
    });
    this.check();
  }

  private check(): void {
    const { configuration, log, journal } = this.node;
    const { persistence, obstacle } = this.modules;
    const reason = configuration.get("save").length > 0 ? obstacle(persistence.path) : undefined;
    if ((reason !== undefined) === this.isFailing) return;
    this.isFailing = reason !== undefined;
    // A replica cannot refuse writes: it would end.
    const refuses = this.isFailing && !journal.stream.isReplica;
    persistence.noteSavable(!refuses);
    if (reason === undefined) {
      log.notice("The RDB file can be saved again, or is not needed.");
      return;
    }
    const effect =
      refuses && configuration.get("stop-writes-on-bgsave-error")
        ? "Writes are refused until it can."
        : "All writes will be lost when the server ends.";
    log.warning(
      `WARNING: ${persistence.path} cannot be saved in ${configuration.get("dir")}: ${reason}. ${effect} ` +
        "Let this user write there, or choose another 'dir'. A cache that needs no file starts with --save \"\".",
    );
    this.repeat();
  }

  private repeat(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.node.system.after(saveCheckPeriodMs, () => {
      this.isScheduled = false;
      if (this.isFailing) this.check();
      if (this.isFailing) this.repeat();
    });
  }
}
