/** Implements the directives `oom-score-adj` and `oom-score-adj-values`. */

import { readFileSync, writeFileSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import type { Logger } from "../../base/log.ts";
import type { Configuration } from "../../config/configuration.ts";
import { systemErrorText } from "../system-error.ts";

/** The file that adjusts this process's score for the OOM killer. See proc(5). */
const path = "/proc/self/oom_score_adj";
const scoreMax = 1000;

/**
 * Makes the kernel end a tool first if memory runs out. It would otherwise end the largest process, which has the data.
 */
export function offerToOomKiller(pid: number | "self"): void {
  attempt(() => writeFileSync(`/proc/${pid}/oom_score_adj`, String(scoreMax)));
}

interface OomModules {
  readonly configuration: Configuration;
  readonly log: Logger;
  readonly replication: { readonly isReplica: boolean };
}

/**
 * `oom-score-adj`: tells Linux how readily it may end this process when memory runs out. Of `oom-score-adj-values`, the
 * first is for a primary and the second for a replica. The third is for child processes, which Atoll does not have.
 */
export class OomScore {
  /** The score from before the first change; undefined while the directive is `no`. */
  private original: number | undefined;
  private wasReplica: boolean | undefined;

  constructor(private readonly modules: OomModules) {
    modules.configuration.onChange(["oom-score-adj", "oom-score-adj-values"], () =>
      this.apply() ? undefined : "Failed to set current oom_score_adj. Check server logs.",
    );
    this.followRole();
  }

  /** Call this regularly. */
  followRole(): void {
    if (this.modules.replication.isReplica !== this.wasReplica) this.apply();
  }

  /** Returns false if the system refuses the score; the reason is in the log. */
  private apply(): boolean {
    const { configuration, log, replication } = this.modules;
    const mode = configuration.get("oom-score-adj");
    this.wasReplica = replication.isReplica;
    try {
      if (mode === "no") {
        if (this.original !== undefined) writeFileSync(path, String(this.original));
        this.original = undefined;
        return true;
      }
      this.original ??= Number(readFileSync(path, "latin1"));
      const value = configuration.get("oom-score-adj-values")[this.wasReplica ? 1 : 0] ?? 0;
      const score = mode === "absolute" ? value : this.original + value;
      writeFileSync(path, String(Math.max(-scoreMax, Math.min(score, scoreMax))));
      return true;
    } catch (reason) {
      log.warning(`Unable to write oom_score_adj: ${systemErrorText(reason)}`);
      return false;
    }
  }
}
