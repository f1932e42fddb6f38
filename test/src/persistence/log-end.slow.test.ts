/** Power cuts and damage in files with reserved space. The server's own code writes and loads them on a simulated disk. */
import { describe, expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import { findLogEnd, refill } from "../../../src/persistence/log-end.ts";
import { ReserveFormat } from "../../../src/persistence/reserve-format.ts";
import { StreamIndex } from "../../../src/persistence/stream-index.ts";
import { AppendLog } from "../../simulator/append-log.ts";
import { BrokenInvariant } from "../../simulator/checks.ts";
import { orSoak } from "../../support/run/effort.ts";

const SECTOR = 512;
const PATH = "appendonlydir/appendonly.aof.1.incr.aof";
const ROUNDS = orSoak(6, 200);
const replid = "a".repeat(40);

const set = (value: string) => `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${value.length}\r\n${value}\r\n`;
const transaction = (body: string) => `*1\r\n$5\r\nMULTI\r\n${body}*1\r\n$4\r\nEXEC\r\n`;
const fileOf = (text: string) => ({
  length: text.length,
  read: (at: number, max: number) => latin1(text.slice(at, at + max)),
});
const patch = (text: string, at: number, part: string) =>
  (text.slice(0, at) + part + text.slice(at + part.length)).slice(0, text.length);

/** A primary of a site, whose syncs in the background end when the test says so. */
class Machine {
  readonly warnings: string[] = [];
  /** The content of the file after each write since the last completed sync, and where the log ended then. */
  versions: { text: string; length: number }[] = [];
  readonly log: AppendLog;
  private readonly pending: (() => void)[] = [];
  private offset = 0;

  constructor(
    private readonly isDurable: boolean,
    preallocates = true,
  ) {
    this.log = new AppendLog({
      name: "a",
      isInSite: true,
      settings: { "aof-preallocate": preallocates, "auto-aof-rewrite-percentage": 0 },
      luck: new Prng(1),
      diskMs: () => 0,
      nowMs: () => 0,
      after: (_, run) => this.pending.push(run),
      note: (line) => this.warnings.push(line),
      image: () => "",
      replay: () => 0,
      core: () => {
        const { offset } = this;
        const lineage = { replid, offset, quietFrom: offset, ancestors: [] };
        return { isReplica: false, replid, offset, lineage } as never;
      },
    });
    this.start();
  }

  get file() {
    return this.log.disk.open(PATH)!;
  }

  private start(): void {
    const takePosition = () => ({ owner: "aaaaaaaa", term: 1, offset: this.offset });
    const copy = { takePosition, onLoaded() {}, onSynced() {} };
    this.log.open();
    this.log.start({ record: {} }, this.isDurable ? copy : undefined);
  }

  /** Starts again from this content. Returns the log that was loaded, or undefined if the node finds it damaged. */
  restart(text: string): string | undefined {
    this.log.stop(false);
    this.log.disk.damage(PATH, text);
    this.warnings.length = 0;
    try {
      this.start();
    } catch (error) {
      if (error instanceof BrokenInvariant) return undefined;
      throw error;
    }
    // The start appends markers of its own.
    const own = this.isDurable ? /(#UNVERIFIED:\d+\r\n)?#SUM:[^\n]*\n$/ : /#UNVERIFIED:\d+\r\n$/;
    return this.file.text.replace(own, "");
  }

  private noteVersion(): void {
    this.versions.push({ text: this.file.text, length: this.file.length });
  }

  write(commands: string): void {
    this.offset += commands.length;
    this.log.appendOnly.onJournal(latin1(commands));
    // A slow sync does not hold writes back for ever.
    this.log.appendOnly.writer!.writeHeld();
    this.noteVersion();
  }

  beginSync(): void {
    if (this.isDurable) this.log.syncPosition();
    else this.log.appendOnly.writer!.startSync();
    this.noteVersion();
  }

  commit(...writes: string[]): void {
    for (const commands of writes) {
      this.write(commands);
      this.beginSync();
      while (this.pending.length > 0) this.pending.shift()!();
    }
    this.versions = this.versions.slice(-1);
  }
}

/** Returns a write whose value looks like something else that the file may contain. */
function trickyWrite(prng: Prng, { file }: Machine, bytes: number): string {
  const at = file.length + set("x".repeat(bytes)).indexOf("x");
  const stranger = new ReserveFormat("12345678");
  const pattern = prng.pick([
    "v",
    "\0",
    "#",
    `\r\n${set("inner")}`,
    latin1Text(stranger.syncMarker({ position: at, syncedBytes: at })),
    latin1Text(stranger.filler(at, at + bytes, at)),
    file.text.slice(file.length - 200, file.length + 200),
  ]);
  const write = set("".padEnd(bytes, pattern));
  return prng.chance(0.3) ? transaction(write) : write;
}

/** Returns every file in which each sector has the content of any one of these versions. */
function allMixtures(versions: readonly string[]): string[] {
  let mixtures = [""];
  for (let at = 0; at < versions.at(-1)!.length; at += SECTOR) {
    const sectors = new Set(
      versions.map((text) => text.slice(at, at + SECTOR).padEnd(SECTOR, "\0")),
    );
    mixtures = mixtures.flatMap((head) => [...sectors].map((sector) => head + sector));
  }
  return mixtures;
}

/** The loaded log must be a beginning of the written one, with every write that has reached the disk without a gap. */
function expectAllLoad(machine: Machine, prng: Prng): string[] {
  const { versions } = machine;
  const size = versions[0].text.length;
  const written = versions.at(-1)!;
  expect(written.length).toBeLessThan(size);
  const mixtures = allMixtures(versions.map(({ text }) => text.slice(0, size)));
  // Filler that was being added may be missing, or may read as zeros.
  const ends = ["", ...allMixtures(["", written.text.slice(size)])];
  for (const mixture of mixtures) {
    const loaded = machine.restart(mixture + prng.pick(ends));
    const whole = versions.findLast(({ text, length }) =>
      mixture.startsWith(text.slice(0, length)),
    )!;
    expect(loaded).toBe(written.text.slice(0, Math.max(whole.length, loaded?.length ?? 0)));
  }
  return mixtures;
}

describe.each([
  ["a usual node", false],
  ["a durable node", true],
])("%s", (_, isDurable) => {
  test("loads every subset of the unsynced sectors, also in two power cuts in a row", () => {
    for (let seed = 0; seed < ROUNDS; seed++) {
      const prng = new Prng(seed);
      const machine = new Machine(isDurable);
      for (let cut = 0; cut < 2; cut++) {
        do machine.commit(trickyWrite(prng, machine, 1 + prng.below(200)));
        while (machine.file.reservedBytes < 4 * SECTOR);
        machine.write(trickyWrite(prng, machine, 1 + prng.below(1100)));
        machine.beginSync();
        machine.write(trickyWrite(prng, machine, 1 + prng.below(500)));
        machine.restart(prng.pick(expectAllLoad(machine, prng)));
      }
    }
  });

  test("loads them wherever in its sector the earlier write has ended", () => {
    for (let left = -2; left <= 10; left++) {
      const machine = new Machine(isDurable);
      machine.commit(set("first"), set("second"));
      const head = machine.file.length + set("v".repeat(100)).length;
      machine.write(set("v".repeat(100 + ((8 * SECTOR - head - left) % SECTOR))));
      expect((machine.file.length + left) % SECTOR).toBe(0);
      machine.write(set("next"));
      machine.beginSync();
      expectAllLoad(machine, new Prng(1));
    }
  });

  test("loses nothing and warns of nothing after a crash, even with the directive off", () => {
    const machine = new Machine(isDurable);
    machine.commit(set("first"), set("second"));
    machine.write(set("\0".repeat(2 * SECTOR)));
    const { text, length } = machine.file;
    expect(length).toBeLessThan(text.length);
    const next = new Machine(isDurable, false);
    expect(next.restart(text)).toBe(text.slice(0, length));
    expect(next.warnings).toEqual([]);
  });

  test("notices all damage to synced data that it notices in an appended file", () => {
    let noticed = 0;
    for (let seed = 0; seed < ROUNDS / 2; seed++) {
      const prng = new Prng(seed);
      const machine = new Machine(isDurable);
      machine.commit(...[50, 50, 300, 1200].map((max) => set("v".repeat(prng.below(max)))));
      const { text, length } = machine.file;
      // The same log, with a first line that means nothing, is loaded by the rules for appended files.
      const appended = patch(text.slice(0, length), 0, "#COMMENT");
      const noise = String.fromCharCode(...Array.from({ length: SECTOR }, () => prng.below(256)));
      const damages: ((text: string) => string)[] = [];
      for (let at = 0; at < length; at += SECTOR)
        for (const part of [noise, "\0".repeat(SECTOR), "\xff".repeat(SECTOR), "\0".repeat(4096)])
          damages.push((each) => patch(each, at, part));
      for (let count = 0; count < 10; count++) {
        const at = 20 + prng.below(length - 20);
        damages.push((each) => patch(each, at, noise[count]));
        damages.push((each) => each.slice(0, at));
      }
      damages.push((each) => patch(each, text.lastIndexOf("$") + 1, "9"));
      for (const damage of damages) {
        const before = machine.restart(damage(appended));
        const hadWarned = machine.warnings.length > 0;
        const now = machine.restart(damage(text));
        if (now === undefined) noticed++;
        else expect([now.length, machine.warnings.length > 0]).toEqual([before?.length, hadWarned]);
      }
    }
    expect(noticed).toBeGreaterThan(5 * ROUNDS);
  });

  test("notices a synced sector that has fallen back to any of its earlier contents", () => {
    const machine = new Machine(isDurable);
    const earlier: string[] = [];
    machine.commit(set("first"));
    for (let count = 0; count < 12; count++) {
      machine.commit(set("v".repeat(count * 17)));
      earlier.push(machine.file.text);
    }
    const { length } = machine.file;
    machine.commit(set("v".repeat(SECTOR)));
    const { text } = machine.file;
    for (const old of earlier)
      for (let at = 0; at < length; at += SECTOR) {
        const damaged = patch(text, at, old.slice(at, at + SECTOR));
        if (!damaged.startsWith(text.slice(0, length)))
          expect(machine.restart(damaged)).toBeUndefined();
      }
  });

  test("notices that in the last sync, too, after an orderly stop", () => {
    const machine = new Machine(isDurable);
    machine.commit(set("first"), set("second"));
    const old = machine.file.text;
    machine.commit(set("v".repeat(2 * SECTOR)));
    machine.log.appendOnly.syncAtShutdown(false);
    const { text } = machine.file;
    expect(text).toEndWith("\r\n");
    expect(machine.restart(patch(text, SECTOR, old.slice(SECTOR, 2 * SECTOR)))).toBeUndefined();
  });
});

test("a power cut during the removal of a torn end leaves the same log", () => {
  const machine = new Machine(false);
  machine.commit(set("first"), set("second"));
  const { text: old, length } = machine.file;
  machine.commit(set("v".repeat(2 * SECTOR)));
  const torn = patch(machine.file.text.slice(0, old.length), 0, old.slice(0, SECTOR));
  expect(findLogEnd(fileOf(torn))).toEqual({ length, isTorn: true });
  const refilled = patch(
    torn,
    length,
    [...refill(fileOf(torn), length)].map((chunk) => latin1Text(chunk)).join(""),
  );
  const zeroed = old.slice(0, length).padEnd(old.length, "\0");
  for (const mixture of [...allMixtures([torn, refilled]), ...allMixtures([refilled, zeroed])])
    expect(machine.restart(mixture)).toBe(old.slice(0, length));
});

test("the earlier file is trimmed on disk before a rewrite writes to the next one", () => {
  const machine = new Machine(false);
  machine.commit(set("first"), set("second"));
  const next = machine.log.disk.openAppend("next", true);
  machine.log.appendOnly.continueIn(next, "next");
  expect(next.text).toBe("");
  machine.write(set("third"));
  expect(next.text).toStartWith("#RESERVE:");
  expect(machine.file.syncedText).toEndWith("\r\n");
});

test("a file that begins with a header and a SELECT continues the record of the earlier one", () => {
  const machine = new Machine(false);
  const { appendOnly, disk } = machine.log;
  machine.commit(set("first"));
  appendOnly.markers.database = 15;
  const next = disk.openAppend("next", true);
  appendOnly.continueIn(next, "next");
  const index = new StreamIndex();
  for (const file of [machine.file, next])
    Array.from(index.read(file === next ? "next" : PATH, file));
  expect(next.text).toMatch(/^#RESERVE.*SELECT/s);
  expect(index.placesFrom(0).map(({ name }) => name)).toEqual([PATH, "next"]);
});

test("no space is reserved before the header is on disk, for large syncs, or on a disk that is nearly full", () => {
  const machine = new Machine(false);
  const reservesAfter = (bytes: number, count: number) => {
    machine.commit(...Array(count).fill(set("v".repeat(bytes))));
    return machine.file.reservedBytes > 0;
  };
  expect([reservesAfter(1, 1), reservesAfter(1, 1)]).toEqual([false, true]);
  expect([reservesAfter(80_000, 2), reservesAfter(1, 5)]).toEqual([false, true]);
  machine.log.disk.room = () => 1_000_000;
  expect(reservesAfter(5000, 1)).toBe(false);
});
