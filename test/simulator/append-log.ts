/**
 * `appendonly yes` on a simulated machine. The server's own `AppendOnly` writes, syncs, rewrites, loads and repairs the
 * files. Only the engine is replaced: by the commands of `dataset.ts`.
 */

import { latin1, latin1Text } from "../../src/base/bytes/bytes.ts";
import type { Prng } from "../../src/base/prng.ts";
import type { ReplicationFacts } from "../../src/cluster/events.ts";
import type { DirectiveName } from "../../src/config/directives.ts";
import type { BareNode } from "../../src/node/bare-node.ts";
import { AppendOnly, type AppendOnlyModules } from "../../src/node/persistence/append-only.ts";
import type { SnapshotFile } from "../../src/node/persistence/files.ts";
import type { PositionOwner } from "../../src/node/persistence/position-log.ts";
import type { SnapshotSink } from "../../src/node/persistence/snapshots.ts";
import { AofScanner } from "../../src/persistence/aof-scan.ts";
import type { StartFault } from "../../src/persistence/fault.ts";
import { type FileFacts, type FilePoint, judgeFiles } from "../../src/persistence/recovery.ts";
import type { ReplicationCore } from "../../src/replication/core.ts";
import type { StreamLog } from "../../src/replication/stream-log.ts";
import { newConfiguration } from "../src/config/fake-environment.ts";
import { BrokenInvariant } from "./checks.ts";
import { Disk } from "./disk.ts";

/** The machine and its data. */
export interface LogOwner {
  readonly luck: Prng;
  /** How much longer than usual the disk needs. */
  diskMs(): number;
  nowMs(): number;
  after(delayMs: number, run: () => void): void;
  note(line: string): void;
  /** Returns the commands that create the current data. */
  image(): string;
  /** Executes the commands of a file, and returns how many have failed. */
  replay(commands: string): number;
  core(): ReplicationCore | null;
  readonly name: string;
  readonly isInSite: boolean;
  /** Directives that keep this value in all starts. */
  readonly settings?: Partial<Record<DirectiveName, unknown>>;
}

const diskMaxMs = 50;
const ignore = (): void => {};

const settings = newConfiguration();
settings.overwrite("cluster-enabled", true);
settings.overwrite("appendonly", true);
settings.overwrite("aof-use-rdb-preamble", false);

export class AppendLog {
  readonly disk = new Disk(
    (action) => this.later(action),
    () => this.owner.nowMs(),
  );
  /** Null while the process does not run. */
  private log: AppendOnly | null = null;
  /** True after a fault of the disk. Otherwise changed files break an invariant. */
  mayBeDamaged = false;
  private starts = 0;
  private sink: SnapshotSink | null = null;

  constructor(private readonly owner: LogOwner) {}

  get appendOnly(): AppendOnly {
    if (this.log === null) throw new Error(`${this.owner.name} does not run`);
    return this.log;
  }

  get facts(): Pick<ReplicationFacts, "hasCurrentFile" | "loadedOffset"> {
    const { log } = this;
    return {
      hasCurrentFile: log?.isCurrent === true,
      loadedOffset: log?.markers.loadedPoint?.offset,
    };
  }

  /** Begins a process. */
  open(): StreamLog {
    this.log = new AppendOnly(this.node(), this.modules());
    return this.log.stream;
  }

  /** Executes files that only a crash has touched, or creates them. Returns how far they reach; undefined if there were none. */
  start(facts: Omit<FileFacts, "log">, copy?: PositionOwner): FilePoint | undefined {
    const log = this.log!;
    if (copy !== undefined && log.positions === undefined) log.keepPositions(copy);
    log.start.judge = (found) => {
      const worth = judgeFiles({ ...facts, log: found });
      if (worth.kind === "changed" && !this.mayBeDamaged) throw new BrokenInvariant(worth.reason);
      return worth;
    };
    const check = (fault: StartFault | undefined): void => {
      if (fault !== undefined) throw new BrokenInvariant(`no start: ${fault.lines.join(" ")}`);
    };
    if (!log.start.load(check)) check(log.start.create(undefined));
    return log.markers.loadedPoint;
  }

  takeBack(offset: number, done: (isCut: boolean) => void): void {
    this.log?.takeBack(offset, done);
  }

  onStreamBegin(): void {
    if (this.log !== null) this.log.markers.hasNewHistory = true;
  }

  onExecuted(bytes: Uint8Array): void {
    this.log?.markers.onExecuted(bytes);
  }

  stop(losesPower: boolean): void {
    this.log = null;
    this.sink = null;
    this.disk.onProcessEnded();
    if (losesPower) this.disk.losePower(this.owner.luck);
  }

  deleteFiles(): void {
    this.disk.files.clear();
  }

  append(bytes: Uint8Array): void {
    this.log?.onJournal(bytes);
    if (!this.owner.core()?.isReplica) this.log?.stream.acceptUnverified();
  }

  /** The data was replaced by that of our primary. */
  restart(): void {
    this.log?.restart();
  }

  get endMarker() {
    return this.log?.positions?.endMarker;
  }

  keepPositions(copy: PositionOwner): void {
    this.log.keepPositions(copy);
  }

  dropPositions(): void {
    this.log.dropPositions();
  }

  syncPosition(): void {
    this.log?.positions?.sync();
  }

  onEmptied(): void {
    this.log?.onEmptied();
  }

  tick(): void {
    this.log?.cron(this.owner.nowMs());
  }

  private later(action: () => void): void {
    const { owner, log } = this;
    owner.after(owner.diskMs() + owner.luck.below(diskMaxMs), () => {
      if (this.log === log) action();
    });
  }

  /** Returns the parts of a node that `AppendOnly` uses. */
  private node(): BareNode {
    const { nowMs, note, core, isInSite, name: ownName } = this.owner;
    // Half of the machines rewrite every ten seconds or so. The others keep more for replicas that return.
    const rewriteBytes = ownName.charCodeAt(0) % 2 === this.starts++ % 2 ? 40_000n : 3000n;
    // The directive changes between starts, so that each kind of process meets each kind of file.
    const preallocates = (ownName.charCodeAt(0) + this.starts) % 4 !== 0;
    return {
      configuration: {
        get: (name: DirectiveName) => {
          const fixed = this.owner.settings?.[name];
          if (fixed !== undefined) return fixed;
          if (name === "auto-aof-rewrite-min-size") return rewriteBytes;
          if (name === "aof-preallocate") return preallocates;
          if (name === "cluster-bus-site") return isInSite ? "site" : "";
          return name === "cluster-durable"
            ? this.log?.positions !== undefined
            : settings.get(name);
        },
        onChange: ignore,
      },
      log: { notice: ignore, warning: note, userData: (text: string) => text },
      clock: { nowMs, steadyMs: nowMs, monotonicMs: nowMs },
      // The machine's cron is never late, so the file needs no timer of its own.
      cron: { sleepEndMs: Number.POSITIVE_INFINITY },
      system: {
        pid: 0,
        randomHex: (length: number) => String(this.starts).padStart(length, "a"),
        soon: (action: () => void) => this.later(action),
        after: ignore,
      },
      engine: {
        usedMemory: 1,
        memoryBesideReplies: 1,
        counters: { stat: () => 0 },
        journal: { length: 0, database: 0, forgetDatabase: ignore },
      },
      journal: {
        stream: {
          get isReplica() {
            return core()!.isReplica;
          },
          get replicationId() {
            return core()!.replid;
          },
          get lineage() {
            return core()!.lineage;
          },
          streamDatabase: 0,
          get writtenOffset() {
            return core()!.offset;
          },
          get streamOffset() {
            return core()!.offset;
          },
        },
        barrier: { setHasFile() {}, pass: ignore, onLogRecovered: ignore },
        take: ignore,
        setFile: ignore,
      },
      libraries: { codes: [] },
      clients: { call: {} },
      diagnostics: {
        diskWrites: { add: ignore, noteAofSync: ignore },
        latencyMonitor: { add: ignore },
        memoryWatch: { budgetBytes: Infinity },
      },
      gates: { set: ignore, has: () => false },
    } as unknown as BareNode;
  }

  private modules(): AppendOnlyModules {
    const { owner, disk } = this;
    const snapshots = {
      start: (_header: Uint8Array, sink: SnapshotSink) => {
        this.sink = sink;
        sink.write(latin1(owner.image()));
        this.later(() => this.sink === sink && sink.end());
        return true;
      },
      fail: ignore,
      abort: () => {
        this.sink = null;
      },
      saveNow: (file: SnapshotFile, path: string) => {
        file.write(latin1(owner.image()));
        return file.commitNow(path);
      },
    };
    return {
      appendFiles: disk,
      files: disk,
      snapshots: snapshots as unknown as AppendOnlyModules["snapshots"],
      loader: { loading: false } as AppendOnlyModules["loader"],
      blockSnapshots: ignore,
      onFsynced: ignore,
      openReplay: (source, start, { done }) => ({
        run: () => {
          const scanner = new AofScanner(start);
          scanner.push(source.read(start, source.length));
          const offset = scanner.validEnd;
          const commands = latin1Text(source.read(start, offset - start));
          const failures = owner.replay(commands.replace(/#.*\r\n/g, ""));
          const end = offset === source.length ? "complete" : "incomplete";
          done({ end, offset, lastCommand: "", error: "", database: 0, failures });
        },
      }),
    };
  }
}
