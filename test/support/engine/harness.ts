/**
 * Engines for tests: both WASM builds, used through the host's `Engine` class, and clients that call them as
 * `src/node/execution/` does. Host commands are answered by a substitute.
 */

import { Client, type ClientFlag, Frame, RedirectKind, Yield } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { latin1Text } from "../../../src/base/bytes/bytes.ts";
import { defaultReportedVersion, redisVersion, versionNumber } from "../../../src/base/version.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { Engine } from "../../../src/engine/engine.ts";
import type { EngineExports } from "../../../src/engine/exports.ts";
import { ReplyGuard } from "../../../src/engine/replies.ts";
import { takeKeyEvents } from "../../../src/node/pubsub/key-events.ts";
import { type Build, entry, loadBuild, loadBuilds } from "./unit-module.ts";

export interface Instance {
  readonly name: string;
  readonly engine: Engine;
  readonly build: Build;
}

const engineRows = new CommandTable().engineRows();

/** Returns a started engine in a new instance of each build, with the default limits of Redis. */
export async function startEngines(databases = 16, seed = 1): Promise<Instance[]> {
  const builds = await loadBuilds();
  return builds.map((build) => startEngine(build, databases, seed));
}

/** Returns a started engine of the build with assertions, which every run has. */
export async function startVerifyEngine(): Promise<Instance> {
  return startEngine(await loadBuild("engine-verify"));
}

/** Returns only the first engine of `startEngines`. In a full run it is that of the release. */
export async function startOneEngine(databases = 16, seed = 1): Promise<Instance> {
  return startEngine(await loadBuild(), databases, seed);
}

export function startEngine(build: Build, databases = 16, seed = 1, pageBytes = 4096): Instance {
  const exports = { ...build.exports, memory: build.memory };
  const wasm = exports as unknown as EngineExports;
  // A test may have wrapped the exports.
  build.views["wasm"] = wasm;
  wasm.setSystemPage(pageBytes);
  const instance = { wasm, memory: build.views, guard: new ReplyGuard() };
  const engine = new Engine({ databases, seed: [seed, seed * 7 + 1] }, instance);
  engine.setCommands(engineRows);
  engine.setSetting(Setting.ProtoMaxBulkLength, 512 * 1024 * 1024);
  engine.setSetting(Setting.QueryBufferLimit, 1024 * 1024 * 1024);
  engine.setSetting(Setting.ReportedVersion, versionNumber(defaultReportedVersion));
  engine.setSetting(Setting.LfuLogFactor, 10);
  engine.setSetting(Setting.LfuDecayTime, 1);
  engine.setSetting(Setting.StreamIdmpDuration, 100);
  engine.setSetting(Setting.StreamIdmpMaxSize, 100);
  engine.setSetting(Setting.SeriesChunkSize, 4096);
  engine.setSetting(Setting.SeriesPolicy, 1);
  return { name: build.name, engine, build };
}

/** Returns whether the heap and all tables pass their invariant checks. */
export function sound(instance: Instance): boolean {
  return (
    entry(instance.build, "checkMemory")() === 1 && entry(instance.build, "checkDatabases")() === 1
  );
}

export type Reply = string | number | null | Reply[] | { error: string };

/** Encodes a request as RESP. Texts have one character per byte. */
export function encode(argv: readonly (string | Uint8Array)[]): Buffer {
  let request = `*${argv.length}\r\n`;
  for (const argument of argv) {
    request += `$${argument.length}\r\n${typeof argument === "string" ? argument : latin1Text(argument)}\r\n`;
  }
  return Buffer.from(request, "latin1");
}

/** Returns the substitute host's reply as RESP text; "park" leaves the client parked. */
export type Host = (argv: string[], session: Session) => string | "park" | "close";

const standIn: Host = (argv) => `+HOST ${argv.join(" ").slice(0, 64)}\r\n`;

export interface SessionOptions {
  readonly flags?: ClientFlag;
  readonly host?: Host;
  readonly nowMs?: number;
}

let nextId = 1;

/** A client of an engine. `nowMs` is its clock. */
export class Session {
  readonly handle: number;
  nowMs: number;
  closed = false;
  /** How many calls have ended because their slice was over. */
  slices = 0;
  /** Parks the client whenever a slice is over, so that other clients can run before `resume`. */
  stopsAtSlices = false;
  /** The `Yield` that the client is parked on, if any. */
  parkedOn: Yield | undefined;
  /** Replies that were not taken yet, with one character per byte. */
  output: string[] = [];
  /** Journal bytes of this session's calls. */
  journal: Buffer[] = [];
  /** `database:key` of the keys that this session's calls have reported as ready. */
  readonly ready: string[] = [];
  /** `event database:key` of keyspace notifications (with `Setting.NotifyEvents`). */
  readonly events: string[] = [];
  /** Keys that tracking clients must forget. */
  readonly invalidated: string[] = [];
  private readonly host: Host;

  constructor(
    readonly instance: Instance,
    options: SessionOptions = {},
  ) {
    this.handle = instance.engine.newClient(nextId++);
    if (this.handle === 0) throw new Error("no memory for a client");
    if (options.flags !== undefined) this.setFlag(options.flags, true);
    this.host = options.host ?? standIn;
    this.nowMs = options.nowMs ?? 1_700_000_000_000;
  }

  get engine(): Engine {
    return this.instance.engine;
  }

  setFlag(flag: ClientFlag, on: boolean): void {
    this.engine.setClientFlag(this.handle, flag, on);
  }

  get flags(): number {
    return this.engine.clientFlags(this.handle);
  }

  get database(): number {
    return this.engine.clientWord(this.handle, Client.Database);
  }

  free(): void {
    this.engine.freeClient(this.handle);
  }

  /** Sends bytes in chunks that end at `cuts` (ascending offsets). */
  feed(bytes: Uint8Array, cuts: readonly number[] = []): this {
    let at = 0;
    for (const cut of [...cuts, bytes.length]) {
      for (; at < cut && !this.closed;) {
        const end = Math.min(cut, at + 524288);
        // A view of a new buffer costs more than most commands.
        const chunk = at === 0 && end === bytes.length ? bytes : bytes.subarray(at, end);
        at += chunk.length;
        this.run(this.engine.execute(this.handle, chunk, this.nowMs));
      }
    }
    return this;
  }

  resume(): this {
    this.parkedOn = undefined;
    this.run(this.engine.resume(this.handle, this.nowMs));
    return this;
  }

  /** Runs the command again on which the session is blocked, for the key at an argument (0: any). */
  serve(argument = 0): this {
    this.parkedOn = undefined;
    this.run(this.engine.serveBlocked(this.handle, this.nowMs, argument));
    return this;
  }

  /** Replies to the command on which the session is blocked, and continues after it. */
  skip(reply: string): this {
    this.parkedOn = undefined;
    this.engine.replies.append(Buffer.from(reply, "latin1"));
    this.run(this.engine.skipBlocked(this.handle, this.nowMs));
    return this;
  }

  private run(first: Yield | -1): void {
    let yielded = first;
    for (;;) {
      switch (yielded) {
        case Yield.Idle:
          this.take();
          return;
        case Yield.Slice:
          this.slices++;
          if (!this.stopsAtSlices) break;
          this.park(yielded);
          return;
        case Yield.Flush:
          this.take();
          break;
        case Yield.Host: {
          const argv = this.engine.arguments
            .copies()
            .map((part) => Buffer.from(part).toString("latin1"));
          const answer = this.host(argv, this);
          if (answer === "park") {
            this.park(Yield.Host);
            return;
          }
          if (answer === "close") {
            this.take();
            this.closed = true;
            return;
          }
          this.engine.replies.append(Buffer.from(answer, "latin1"));
          break;
        }
        case Yield.Redirect: {
          const slot = this.engine.frameWord(Frame.RedirectSlot);
          const moved = this.engine.frameWord(Frame.RedirectKind) === RedirectKind.Moved;
          this.engine.replies.append(Buffer.from(`-${moved ? "MOVED" : "ASK"} ${slot} host:1\r\n`));
          break;
        }
        case Yield.Paused:
        case Yield.Blocked:
        case Yield.Gather:
          this.park(yielded);
          return;
        default:
          this.take();
          this.closed = true;
          return;
      }
      yielded = this.engine.resume(this.handle, this.nowMs);
    }
  }

  private park(on: Yield): void {
    this.engine.park(this.handle);
    this.take();
    this.parkedOn = on;
  }

  /** Takes replies and journal out of the engine. */
  take(): void {
    if (this.engine.journal.length > 0) {
      this.journal.push(Buffer.from(this.engine.journal.view()));
      this.engine.journal.clear();
    }
    takeKeyEvents(this.engine, {
      onFlushed: () => undefined,
      onInvalidated: (key) => void this.invalidated.push(Buffer.from(key).toString("latin1")),
      onReady: (database, key) => {
        this.ready.push(`${database}:${Buffer.from(key).toString("latin1")}`);
      },
      onNotify: (database, key, _kind, event) => {
        this.events.push(`${event} ${database}:${Buffer.from(key).toString("latin1")}`);
      },
    });
    if (this.engine.replies.length > 0) {
      this.output.push(latin1Text(this.engine.replies.view()));
      this.engine.replies.clear();
    }
  }

  /** Returns the raw replies so far, with one character per byte. */
  raw(): string {
    const text = this.output.join("");
    this.output = [];
    return text;
  }

  replies(): Reply[] {
    return decode(this.raw());
  }

  journalText(): string {
    const text = Buffer.concat(this.journal).toString("latin1");
    this.journal = [];
    return text;
  }

  /** Runs one command and returns its reply, or undefined when there was none. */
  call(...argv: (string | number | Uint8Array)[]): Reply | undefined {
    const parts = argv.map((part) => (typeof part === "number" ? String(part) : part));
    this.feed(encode(parts));
    const replies = this.replies();
    if (replies.length > 1) throw new Error(`several replies: ${JSON.stringify(replies)}`);
    return replies[0];
  }
}

/** Decodes RESP2 (and the null of RESP3). Throws when a reply is incomplete or not valid. */
export function decode(text: string): Reply[] {
  const replies: Reply[] = [];
  let at = 0;
  const line = (): string => {
    const end = text.indexOf("\r\n", at);
    if (end < 0) throw new Error(`broken reply: ${JSON.stringify(text.slice(at, at + 80))}`);
    const found = text.slice(at, end);
    at = end + 2;
    return found;
  };
  const next = (): Reply => {
    const head = line();
    const rest = head.slice(1);
    switch (head[0]) {
      case "+":
        return rest;
      case "-":
        return { error: rest };
      case ":":
        return Number(rest);
      case "_":
        return null;
      case "$": {
        const length = Number(rest);
        if (length < 0) return null;
        if (text.length < at + length + 2) throw new Error("bulk reply cut short");
        const bulk = text.slice(at, at + length);
        at += length + 2;
        return bulk;
      }
      case "*": {
        const count = Number(rest);
        return count < 0 ? null : Array.from({ length: count }, next);
      }
      default:
        throw new Error(`broken reply: ${JSON.stringify(head.slice(0, 80))}`);
    }
  };
  while (at < text.length) replies.push(next());
  return replies;
}

/** Lets the engine behave as Redis 7.0. */
export function setVersionBack({ engine }: Instance): void {
  engine.setSetting(Setting.ReportedVersion, versionNumber(redisVersion));
}
