/**
 * Decides when a node rereads its files to detect corruption, and how it reacts. `src/node/cluster/file-check.ts`
 * performs the reads and repairs.
 *
 * A pass reads the files one by one until it has covered all of the node's current files. The node may replace files in
 * the meantime, so a mismatch counts only if the file is still in use when the result arrives. A check consists of one
 * pass and, if that finds damage, one repair and a second pass. The second pass never repairs, so a bad disk cannot
 * cause endless rewrites.
 */
import { backOff } from "../base/backoff.ts";
import { dayMs } from "../base/text/duration.ts";
import type { FileSum, StoredFile } from "./file-sum.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
/**
 * The first check runs soon after startup, because the load may have read the files from the page cache, and because
 * some nodes never stay up until the weekly check.
 */
const firstCheckMs = 10 * minuteMs;
const checkEveryMs = 7 * dayMs;
/** The disk is considered bad if `badDiskFindings` passes have found new damage within the last `badDiskWithinMs`. */
const badDiskFindings = 3;
const badDiskWithinMs = 30 * dayMs;
/**
 * A pass gives up when its number of reads exceeds the number of files by this much, which happens if files keep being
 * replaced.
 */
const extraReadsMax = 50;

export type Reading =
  | { readonly kind: "intact"; readonly isFromDisk: boolean }
  /**
   * `reason` is a phrase to be printed after the file name. "unread" means that the check failed for a reason unrelated
   * to the file, such as a lack of memory.
   */
  | { readonly kind: "damaged" | "unread"; readonly reason: string };

export type FileCheckEvent =
  | { readonly kind: "tick" | "request" }
  | { readonly kind: "read"; readonly file: StoredFile; readonly reading: Reading };

export type FileCheckEffect =
  | { readonly kind: "read"; readonly file: StoredFile }
  | { readonly kind: "repair"; readonly target: StoredFile["kind"] }
  | { readonly kind: "log"; readonly text: string };

export interface FileCheckFacts {
  /** Returns the files to check, or undefined while they are being loaded or replaced, or cannot be written. */
  files(): readonly StoredFile[] | undefined;
  /** If a restart needs a file that `files` does not include, returns a message that says so. */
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
  /** The wall clock time at which a pass last finished reading all files. */
  lastMs: number | undefined;
  /** The reason why the last pass could not check everything, if any. */
  failure: string | undefined;
  /** The number of damaged files found since startup, and a description of the latest one. */
  damageCount = 0;
  lastDamage: string | undefined;
  /**
   * The files found damaged, identified by their checksum objects. A file stays in this set until its replacement has
   * been verified, even if rereading it would succeed.
   */
  private damaged = new Set<FileSum>();
  private findingsMs: number[] = [];
  private pass: Pass | undefined;
  /** The pass that requested the read now in progress. */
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

  /**
   * Returns true if all damaged files have been replaced, as a later rewrite may do after a failed repair. Returns
   * false if the last pass gave up, because the next one then waits for its retry time.
   */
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
    return hadDamage
      ? [
          {
            kind: "log",
            text: "The damaged files have been replaced, and the new files passed the check.",
          },
        ]
      : [];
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
