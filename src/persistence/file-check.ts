/**
 * Decides when a node reads its files again, and what follows from damage. `src/node/cluster/file-check.ts` does the work.
 *
 * A pass reads one file after the other, until it has read all that the node has at that moment. The node may replace files
 * meanwhile, so a mismatch counts only if the file is still current when the result arrives. A check is one pass and, after
 * damage, one repair and a second pass. The second pass never repairs, so a bad disk cannot cause a loop of rewrites.
 */
import { backOff } from "../base/backoff.ts";
import { dayMs } from "../base/text/duration.ts";
import type { FileSum, StoredFile } from "./file-sum.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
/** A start may have loaded the files from the page cache, and some nodes never run for a whole week. */
const firstCheckMs = 10 * minuteMs;
const checkEveryMs = 7 * dayMs;
/** A disk is bad while this many passes within this time have found new damage. */
const badDiskFindings = 3;
const badDiskWithinMs = 30 * dayMs;
/** A pass gives up when it has made this many more reads than there are files. */
const extraReadsMax = 50;

export type Reading =
  | { readonly kind: "intact"; readonly isFromDisk: boolean }
  /** `reason` is a clause that follows the file's name. "unread" says nothing about the file, such as a lack of memory. */
  | { readonly kind: "damaged" | "unread"; readonly reason: string };

export type FileCheckEvent =
  | { readonly kind: "tick" | "request" }
  | { readonly kind: "read"; readonly file: StoredFile; readonly reading: Reading };

export type FileCheckEffect =
  | { readonly kind: "read"; readonly file: StoredFile }
  | { readonly kind: "repair"; readonly target: StoredFile["kind"] }
  | { readonly kind: "log"; readonly text: string };

export interface FileCheckFacts {
  /** Returns undefined while the files are being loaded or replaced, or cannot be written. */
  files(): readonly StoredFile[] | undefined;
  /** Says what `files` leaves out, if a start needs more. */
  omission(): string | undefined;
  isRewriting(): boolean;
  wallMs(): number;
}

interface Pass {
  readonly mayRepair: boolean;
  readonly intact: Set<FileSum>;
  readCount: number;
  activeMs: number;
  hasNewDamage?: boolean;
  hasUsedCache?: boolean;
}

export class FileCheckCore {
  /** The wall time at which a pass last got through all files. */
  lastMs: number | undefined;
  /** Why the last pass has not checked everything. */
  failure: string | undefined;
  /** The number of damaged files since the start, and a sentence about the last one. */
  damageCount = 0;
  lastDamage: string | undefined;
  /** A file stays here until its replacement has been read, even if a later read of it would succeed. */
  private damaged = new Set<FileSum>();
  private findingsMs: number[] = [];
  private pass: Pass | undefined;
  /** The pass that has asked for the running read. */
  private reader: Pass | undefined;
  private dueMs: number;
  private completedMs: number;
  private retryAfterMs = hourMs;

  constructor(
    private readonly facts: FileCheckFacts,
    nowMs: number,
  ) {
    this.dueMs = nowMs + firstCheckMs;
    this.completedMs = nowMs;
  }

  get isRunning(): boolean {
    return this.pass !== undefined;
  }

  get damagedFiles(): number {
    return this.damaged.size;
  }

  isOverdue(nowMs: number): boolean {
    return nowMs - this.completedMs > 2 * checkEveryMs;
  }

  isDiskBad(nowMs: number): boolean {
    return this.findingsMs.filter((ms) => nowMs - ms < badDiskWithinMs).length >= badDiskFindings;
  }

  handle(event: FileCheckEvent, nowMs: number): FileCheckEffect[] {
    const effects = event.kind === "read" ? this.onRead(event.file, event.reading, nowMs) : [];
    if (event.kind === "request" || (!this.pass && nowMs >= this.dueMs)) this.begin(true, nowMs);
    else if (!this.pass && this.isDamageReplaced()) this.begin(false, nowMs);
    return this.pass && !this.reader ? [...effects, ...this.step(this.pass, nowMs)] : effects;
  }

  private begin(mayRepair: boolean, nowMs: number): void {
    this.pass = { mayRepair, intact: new Set(), readCount: 0, activeMs: nowMs };
  }

  /** After a failed repair, a later rewrite may replace the files. A pass that has given up waits for its retry instead. */
  private isDamageReplaced(): boolean {
    if (this.damaged.size === 0 || this.failure !== undefined) return false;
    return this.facts.files()?.every(({ sum }) => !this.damaged.has(sum)) === true;
  }

  private step(pass: Pass, nowMs: number): FileCheckEffect[] {
    const isRepairing = this.damaged.size > 0 && this.facts.isRewriting();
    const files = isRepairing ? undefined : this.facts.files();
    if (files === undefined) {
      if (nowMs - pass.activeMs < (isRepairing ? hourMs : minuteMs)) return [];
      return this.end(pass, "the files are being loaded or replaced, or cannot be written", nowMs);
    }
    const file = files.find(({ sum }) => !pass.intact.has(sum) && !this.damaged.has(sum));
    if (file === undefined) return this.complete(pass, files, nowMs);
    if (pass.readCount++ > files.length + extraReadsMax)
      return this.end(pass, "the files are replaced faster than they can be read", nowMs);
    this.reader = pass;
    return [{ kind: "read", file }];
  }

  private onRead({ path, sum }: StoredFile, reading: Reading, nowMs: number): FileCheckEffect[] {
    const pass = this.reader;
    this.reader = undefined;
    if (pass === undefined || pass !== this.pass) return [];
    pass.activeMs = nowMs;
    if (reading.kind === "intact") {
      pass.intact.add(sum);
      pass.hasUsedCache ||= !reading.isFromDisk;
      return [];
    }
    const finding = `${path.split("/").at(-1)} ${reading.reason}`;
    if (reading.kind === "unread") return this.end(pass, finding, nowMs);
    if (!this.facts.files()?.some((file) => file.sum === sum)) return [];
    if (!pass.hasNewDamage) this.findingsMs = [...this.findingsMs, nowMs].slice(-badDiskFindings);
    pass.hasNewDamage = true;
    this.damaged.add(sum);
    this.damageCount++;
    this.lastDamage = finding;
    const advice = this.isDiskBad(nowMs) ? " This keeps happening, so replace the disk." : "";
    return [{ kind: "log", text: `A file is damaged: ${finding}.${advice}` }];
  }

  private complete(pass: Pass, files: readonly StoredFile[], nowMs: number): FileCheckEffect[] {
    const hadDamage = this.damaged.size > 0;
    this.damaged = new Set(files.map(({ sum }) => sum).filter((sum) => this.damaged.has(sum)));
    this.lastMs = this.facts.wallMs();
    this.completedMs = nowMs;
    if (this.damaged.size > 0) return this.end(pass, undefined, nowMs);
    this.pass = undefined;
    this.failure = pass.hasUsedCache ? "the page cache cannot be bypassed" : this.facts.omission();
    this.dueMs = nowMs + checkEveryMs;
    this.retryAfterMs = hourMs;
    return hadDamage ? [{ kind: "log", text: "The damaged files are replaced and checked." }] : [];
  }

  /** Ends a pass that has found damage or has given up. The pause before the next check doubles each time. */
  private end(pass: Pass, failure: string | undefined, nowMs: number): FileCheckEffect[] {
    this.pass = undefined;
    this.failure = failure;
    if (!pass.mayRepair) return [];
    this.dueMs = nowMs + this.retryAfterMs;
    this.retryAfterMs = backOff(this.retryAfterMs, checkEveryMs);
    const files = this.facts.files()?.filter(({ sum }) => this.damaged.has(sum)) ?? [];
    if (files.length > 0) this.begin(false, nowMs);
    return [...new Set(files.map(({ kind }) => kind))].map((target) => ({
      kind: "repair",
      target,
    }));
  }
}
