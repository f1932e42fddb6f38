import { saveCheckPeriodMs } from "../../base/limits.ts";
import type { Commons } from "../commons.ts";
import type { Persistence } from "./persistence.ts";

/**
 * Checks that the RDB file can be saved, at startup and when save points are turned on. A problem is thus found before
 * clients rely on the file, instead of at the first save point. A failed check counts as a failed save, so writes are
 * refused (`stop-writes-on-bgsave-error`). Without writes, no later save would clear the error, so the check is
 * repeated until it passes.
 */
export class SaveCheck {
  private isFailing = false;
  private isScheduled = false;

  constructor(
    private readonly node: Commons,
    private readonly modules: {
      readonly persistence: Pick<Persistence, "path" | "noteSavable">;
      /** Returns the reason why a file cannot be saved at this path, or undefined if it can. */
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
    // Do not flag a disk error on a replica: it cannot refuse its primary's writes, so the process would abort.
    const refuses = this.isFailing && !journal.stream.isReplica;
    persistence.noteSavable(!refuses);
    if (reason === undefined) {
      log.notice("The RDB file can be saved again, or is not needed.");
      return;
    }
    const effect =
      refuses && configuration.get("stop-writes-on-bgsave-error")
        ? "Writes are refused until it can be saved."
        : "All writes will be lost when the server stops.";
    log.warning(
      `WARNING: ${persistence.path} cannot be saved in ${configuration.get("dir")}: ${reason}. ${effect} ` +
        "Give the server's user write access there, or choose another 'dir'. " +
        'For a cache that needs no file, start with --save "".',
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
