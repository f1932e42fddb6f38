/**
 * Writes the checkpoints of one key, and keeps them in memory if the site does not store them. A site whose
 * disk has failed refuses all writes, which is when forwarding matters most. Redis may also evict the hash that holds a
 * stream's checkpoints.
 *
 * A checkpoint in memory is not rolled back together with the data, although rule 2 of `watermarks.ts` requires that.
 * It is therefore valid only for the current connection: a server that loses writes in a restart or a failover also
 * closes that connection.
 */
import { isError, type Reply } from "../resp/reply.ts";
import { nameTagOf } from "./names.ts";
import type { CheckpointChange, KeyState, SiteSteps, Source } from "./source.ts";
import { type Checkpoint, oldestOf, openingNote, parseCheckpoint } from "./watermarks.ts";

const refusesAllWrites = /^(?:MISCONF|NOREPLICAS|OOM)\b/;

export class CheckpointStore {
  /** The error with which the site refused to store checkpoints. It is set while they exist only in memory. */
  refusal: string | undefined;
  /** The checkpoints stored at the site, as of the last read or write. */
  stored: readonly Checkpoint[] = [];
  private unsaved: readonly Checkpoint[] = [];
  private added = 0;

  constructor(private readonly source: Source) {}

  forget(): void {
    this.stored = [];
    this.unsaved = [];
    this.refusal = undefined;
  }

  /** Returns the checkpoints stored at the site, merged with those that exist only in memory. */
  readonly complete = (stored: readonly Checkpoint[], added: number): readonly Checkpoint[] => {
    if (stored.length === 0 && this.source.place === "hash")
      this.unsaved = withChanges(this.stored, this.unsaved);
    else if (this.unsaved.length > 0) {
      const isOtherKey = oldestOf(branchesOf(stored)) !== oldestOf(branchesOf(this.stored));
      if (isOtherKey || (added !== this.added && this.missesLateSamples)) this.forget();
    }
    this.stored = stored;
    this.added = added;
    return this.unsaved.length === 0 ? stored : withChanges(stored, this.unsaved);
  };

  /**
   * Applies a change to the checkpoints. Returns undefined if it was recorded, either at the site or in memory, and
   * otherwise the site's reply.
   */
  *write(change: CheckpointChange): SiteSteps<Reply | undefined> {
    const [reply] = yield this.source.write(change);
    const checkpoints = change.checkpoints.flatMap(
      ({ branch, note }) => parseCheckpoint(branch, note) ?? [],
    );
    if (reply!.text === "1") {
      this.stored = withChanges(without(this.stored, change.obsolete), checkpoints);
      this.unsaved = without(this.unsaved, [...checkpoints, ...change.obsolete]);
      this.refusal = undefined;
      return undefined;
    }
    if (!isError(reply!, refusesAllWrites)) return reply;
    this.unsaved = withChanges(without(this.unsaved, change.obsolete), checkpoints);
    this.refusal = reply!.text;
    return undefined;
  }

  /**
   * Tries to store the checkpoints that exist only in memory, and to move those stored in the wrong place. Returns true
   * if it succeeded, in which case the key must be read again.
   */
  *save({ isMisplaced }: KeyState): SiteSteps<boolean> {
    if (this.unsaved.length === 0 && !isMisplaced) return false;
    const { source, missesLateSamples } = this;
    // A series checkpoint that existed only in memory has not tracked out-of-order samples. Store it as if it had read
    // nothing, so that its samples are sent again, which is harmless.
    const checkpoints = missesLateSamples
      ? without(this.unsaved, this.stored).map(({ branch, base, added }) => ({
          branch,
          note: openingNote(base, added),
        }))
      : this.unsaved;
    const kind = source.type === "series" && !missesLateSamples ? "extend" : "create";
    const [reply] = yield source.write({ kind, checkpoints, obsolete: [] });
    if (reply!.type === "error") return false;
    this.stored = withChanges(this.stored, this.unsaved);
    this.unsaved = [];
    this.refusal = undefined;
    return true;
  }

  /**
   * Whether out-of-order samples may have gone unnoticed, because a checkpoint exists only in memory. Only checkpoints
   * stored in the series record such samples.
   */
  private get missesLateSamples(): boolean {
    return this.source.type === "series" && without(this.unsaved, this.stored).length > 0;
  }
}

/**
 * Returns the key's checkpoints, or an empty list if the key has been renamed, replaced or set back since they were
 * written.
 */
export function validCheckpoints(
  { key }: Source,
  { checkpoints, history }: KeyState,
): readonly Checkpoint[] {
  const tag = `.${nameTagOf(key)}`;
  return history === "unbroken" && checkpoints.every(({ branch }) => branch.includes(tag))
    ? checkpoints
    : [];
}

function branchesOf(checkpoints: readonly Pick<Checkpoint, "branch">[]): string[] {
  return checkpoints.map(({ branch }) => branch);
}

function without(
  checkpoints: readonly Checkpoint[],
  others: readonly Pick<Checkpoint, "branch">[],
): Checkpoint[] {
  return checkpoints.filter(({ branch }) => !others.some((other) => other.branch === branch));
}

function withChanges(
  checkpoints: readonly Checkpoint[],
  changes: readonly Checkpoint[],
): Checkpoint[] {
  const changed = changes.map((change) => ({
    ...change,
    late: checkpoints.find(({ branch }) => branch === change.branch)?.late,
  }));
  return [...without(checkpoints, changes), ...changed];
}
