/**
 * Loads append-only files that were damaged at random. Each must be loaded or refused with a reason, without a trap, a
 * hang or a large allocation.
 */
import { Prng } from "../../../src/base/prng.ts";
import {
  connectClient,
  createServer,
  type SimulatedServer,
  SimulatedTime,
} from "./simulated-server.ts";
import { VolatileDisk } from "./volatile-disk.ts";

type Files = ReadonlyMap<string, Buffer>;

/**
 * Resident memory that all loads together may need; most of it is garbage that the runtime has not returned yet. A wrong
 * length may reserve a gigabyte of the engine's memory, but not use it.
 */
const growthMax = 600 << 20;
/** No load may take longer; most take less than a millisecond. */
/** Simulated time after which a load counts as hanging. */
const simulatedMsMax = 60_000;

const before = `SET text value
SET counter 7
RPUSH list a b c ${"x".repeat(300)}
HSET hash f v g w
ZADD zset 1 a 2 b
SADD set 1 2 3
SET long ${"ab".repeat(20_000)}
XADD stream 1-1 f v`;
const after = `INCR counter
MULTI
APPEND text more
LPOP list
EXEC
PEXPIREAT hash 4000000000000
DEL set
SET binary a\\r\\n*1\\r\\n$4\\r\\nPING\\r\\n
SET last ${"y".repeat(5000)}`;

export class DamageRun {
  readonly disk: VolatileDisk;
  private readonly random: Prng;
  private readonly time = new SimulatedTime();
  private readonly log: string[] = [];

  constructor(private readonly seed: number) {
    this.random = new Prng(seed);
    this.disk = new VolatileDisk(this.random, (action) => this.time.after(1, action));
  }

  /** Returns how many of the damaged files were loaded. */
  run(count: number): number {
    const sources = [
      this.write({ rewrites: false, preamble: "yes" }),
      this.write({ rewrites: true, preamble: "yes" }),
      this.write({ rewrites: true, preamble: "no" }),
    ];
    const server = this.start("yes");
    const residentBytes = process.memoryUsage.rss();
    let loaded = 0;
    for (let index = 0; index < count; index++) {
      const files = this.damage(this.random.pick(sources));
      this.disk.contents = files;
      this.log.length = 0;
      try {
        if (this.load(server)) loaded++;
        const needsMuch = (): boolean => process.memoryUsage.rss() > residentBytes + growthMax;
        // Pages return to the system some time after a collection, so garbage must not come near the limit.
        if (index % 500 === 0 || needsMuch()) Bun.gc(true);
        if (needsMuch()) throw new Error("it needs much memory");
      } catch (cause) {
        const list = [...files].map(([path, bytes]) => `${path} ${JSON.stringify(String(bytes))}`);
        const note = [`seed ${this.seed}, damage ${index}`, ...this.log, ...list].join("\n");
        throw new Error(note, { cause });
      }
    }
    return loaded;
  }

  private start(preamble: string): SimulatedServer {
    this.time.clear();
    return createServer(this.time, {
      random: this.random,
      log: this.log,
      configure: (configuration) => {
        configuration.overwrite("appendonly", true);
        configuration.overwrite("aof-use-rdb-preamble", preamble === "yes");
      },
    });
  }

  private advanceUntil(isDone: () => boolean): void {
    const endMs = this.time.nowMs + simulatedMsMax;
    while (!isDone()) {
      if (!this.time.advance() || this.time.nowMs > endMs) throw new Error("it hangs");
    }
  }

  /** Returns the files of a server that has run the commands above. */
  private write(options: { readonly rewrites: boolean; readonly preamble: string }): Files {
    this.disk.contents = new Map();
    const { node } = this.start(options.preamble);
    node.appendOnly.start.create(undefined);
    const call = connectClient(node);
    for (const line of before.split("\n")) call(line.split(" "));
    if (options.rewrites) {
      call(["BGREWRITEAOF"]);
      this.advanceUntil(() => !node.appendOnly.facts.rewriting);
    }
    for (const line of after.split("\n")) call(JSON.parse(`"${line}"`).split(" "));
    node.appendOnly.syncAtShutdown(true);
    return this.disk.contents;
  }

  /** Returns whether the files were loaded. */
  private load({ node }: SimulatedServer): boolean {
    let fault: readonly string[] | undefined;
    let isDone = false;
    node.appendOnly.start.reload((found) => {
      fault = found?.lines;
      isDone = true;
    });
    this.advanceUntil(() => isDone);
    if (fault?.join("") === "") throw new Error("it is refused without a reason");
    return fault === undefined;
  }

  private damage(files: Files): Files {
    const { random } = this;
    const damaged = new Map(files);
    for (let changes = 1 + random.below(3); changes > 0; changes--) {
      const path = random.pick([...damaged.keys()]);
      const bytes = Buffer.from(damaged.get(path) as Buffer);
      if (random.chance(0.02)) damaged.delete(path);
      else if (bytes.length > 0) damaged.set(path, this.damageBytes(bytes));
      if (damaged.size === 0) return damaged;
    }
    return damaged;
  }

  private damageBytes(bytes: Buffer): Buffer {
    const { random } = this;
    const at = random.below(bytes.length);
    const end = Math.min(bytes.length, at + 1 + random.below(20));
    const start = bytes.subarray(0, at);
    const run = bytes.subarray(at, end);
    const rest = bytes.subarray(end);
    switch (random.below(6)) {
      case 0:
        return bytes.subarray(0, at);
      case 1:
        bytes[at]! ^= 1 << random.below(8);
        return bytes;
      case 2:
        return Buffer.concat([start, rest]);
      case 3:
        return Buffer.concat([start, run, run, rest]);
      case 4:
        return Buffer.concat([start, Buffer.alloc(run.length), rest]);
      default:
        return this.damageNumber(bytes, at);
    }
  }

  /** Changes the next number after `*`, `$` or a space: a count, a length, or one in the manifest. */
  private damageNumber(bytes: Buffer, from: number): Buffer {
    const { random } = this;
    const text = bytes.toString("latin1");
    const [found = "", marker = ""] = /([*$ ])\d+/.exec(text.slice(from)) ?? [];
    if (found === "") return bytes;
    const at = text.indexOf(found, from);
    const wrong = random.pick([0, -1, 1e9, 2 ** 31, 2 ** 40, random.below(10), random.below(9999)]);
    const changed = text.slice(0, at) + marker + wrong + text.slice(at + found.length);
    return Buffer.from(changed, "latin1");
  }
}
