/**
 * Writes the stamps of one key, and keeps in memory those that the site has not stored. A site whose disk has failed refuses
 * all writes, and that is when forwarding matters most. Redis may also evict the hash with the stamps of a stream.
 *
 * A stamp in memory does not go back with the data, as rule 2 of `marks.ts` demands. So it holds only for one connection: a
 * server that loses writes, by a restart or a failover, ends that connection.
 */
import { isError, type Reply } from "../resp/reply.ts";
import { oldestOf, openingNote, parseStamp, type Stamp } from "./marks.ts";
import { nameTagOf } from "./names.ts";
import type { Look, SiteSteps, Source, StampChange } from "./source.ts";

const refusesAllWrites = /^(?:MISCONF|NOREPLICAS|OOM)\b/;

export class Stamps {
  /** The error with which the site has refused the stamps that are only in memory. */
  refusal: string | undefined;
  /** As of the last read or write. */
  private stored: readonly Stamp[] = [];
  private unsaved: readonly Stamp[] = [];
  private added = 0;

  constructor(private readonly source: Source) {}

  forget(): void {
    this.stored = [];
    this.unsaved = [];
    this.refusal = undefined;
  }

  /** Returns the stored stamps together with those in memory. */
  readonly complete = (stored: readonly Stamp[], added: number): readonly Stamp[] => {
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

  /** Returns undefined if the change holds, at the site or in memory. Otherwise it returns the site's reply. */
  *write(change: StampChange): SiteSteps<Reply | undefined> {
    const [reply] = yield this.source.write(change);
    const stamps = change.stamps.flatMap(({ branch, note }) => parseStamp(branch, note) ?? []);
    if (reply!.text === "1") {
      this.stored = withChanges(without(this.stored, change.obsolete), stamps);
      this.unsaved = without(this.unsaved, [...stamps, ...change.obsolete]);
      this.refusal = undefined;
      return undefined;
    }
    if (!isError(reply!, refusesAllWrites)) return reply;
    this.unsaved = withChanges(without(this.unsaved, change.obsolete), stamps);
    this.refusal = reply!.text;
    return undefined;
  }

  /** Tries to store what the site lacks, or has in the wrong place. Returns true if that has outdated the look. */
  *save({ isMisplaced }: Look): SiteSteps<boolean> {
    if (this.unsaved.length === 0 && !isMisplaced) return false;
    const { source, missesLateSamples } = this;
    // Such a stamp is stored as one that has read nothing, so its samples are sent again, which is harmless.
    const stamps = missesLateSamples
      ? without(this.unsaved, this.stored).map(({ branch, base, added }) => ({
          branch,
          note: openingNote(base, added),
        }))
      : this.unsaved;
    const kind = source.type === "series" && !missesLateSamples ? "extend" : "create";
    const [reply] = yield source.write({ kind, stamps, obsolete: [] });
    if (reply!.type === "error") return false;
    this.stored = withChanges(this.stored, this.unsaved);
    this.unsaved = [];
    this.refusal = undefined;
    return true;
  }

  /** Only a stamp that is stored in the series records its late samples. */
  private get missesLateSamples(): boolean {
    return this.source.type === "series" && without(this.unsaved, this.stored).length > 0;
  }
}

/** Returns no stamps if they belong to another name or history of the key. */
export function validStamps({ key }: Source, { stamps, history }: Look): readonly Stamp[] {
  const tag = `.${nameTagOf(key)}`;
  return history === "unbroken" && stamps.every(({ branch }) => branch.includes(tag)) ? stamps : [];
}

function branchesOf(stamps: readonly Pick<Stamp, "branch">[]): string[] {
  return stamps.map(({ branch }) => branch);
}

function without(stamps: readonly Stamp[], others: readonly Pick<Stamp, "branch">[]): Stamp[] {
  return stamps.filter(({ branch }) => !others.some((other) => other.branch === branch));
}

function withChanges(stamps: readonly Stamp[], changes: readonly Stamp[]): Stamp[] {
  const changed = changes.map((change) => ({
    ...change,
    late: stamps.find(({ branch }) => branch === change.branch)?.late,
  }));
  return [...without(stamps, changes), ...changed];
}
