/** Loads damaged RDB files: each must load cleanly or be refused, without a trap, a hang or a large allocation. */
import { expect } from "bun:test";
import { LoadStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Prng } from "../../../src/base/prng.ts";
import { type Instance, Session, sound } from "../../support/engine/harness.ts";
import { loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { bytes, length, rdbFile } from "../../support/engine/rdb-file.ts";
import { foreign, samples } from "../../support/engine/rdb-samples.ts";

/** Commands that create values in the encodings that a server with small limits uses for large ones. */
const creation = `SET text value
SET long ${"ab".repeat(300)}
RPUSH list a b 7 ${"x".repeat(90)}
SADD intset 1 2 70000
SADD set a b 1
ZADD zset 1 a 2 b inf c
ZADD scores 1 ${"m".repeat(70)} 2 b
HSET hash f v g 7
HSET table f ${"v".repeat(70)} g 7
HSET expiring f v g w
HPEXPIRE expiring 100000 FIELDS 1 f
HPEXPIRE table 100000 FIELDS 1 g
XADD stream 1-1 f v
XADD stream 1-2 f v g w
XGROUP CREATE stream group 0
XREADGROUP GROUP group reader STREAMS stream >
PEXPIRE set 100000
SELECT 3
SET other 1
SELECT 0`;

/** Memory that any small file may need while it is loaded, with the databases, tables and buffers. */
const GROWTH_MAX = 8 << 20;

function seedFiles(instance: Instance, session: Session): Buffer[] {
  instance.engine.flush(-1, false);
  for (const command of creation.split("\n")) session.call(...command.split(" "));
  const files = samples.map(({ file }) => file);
  for (const [, signature, record] of foreign) files.push(rdbFile(signature, record));
  return [...files, snapshotOf(instance.engine), snapshotOf(instance.engine)];
}

/** Changes a few bytes, lengths or runs of bytes after the signature, and may cut the end. */
function damage(file: Buffer, prng: Prng): Buffer {
  let result: Buffer = Buffer.from(file);
  for (let changes = 1 + prng.below(4); changes > 0; changes--) {
    const at = 9 + prng.below(result.length - 9);
    const end = Math.min(result.length, at + 1 + prng.below(12));
    const before = result.subarray(0, at);
    const run = result.subarray(at, end);
    const after = result.subarray(end);
    const kind = prng.below(7);
    if (kind === 0) result[at]! ^= 1 << prng.below(8);
    else if (kind === 1) result[at] = prng.below(256);
    else if (kind === 2)
      result[at] = prng.pick([0, 0x7f, 0x80, 0x81, 0xc0, 0xc3, 0xf0, 0xf4, 0xff]);
    else if (kind === 3) result[at] = prng.below(34);
    else if (kind === 4) {
      const wrong = prng.pick([length(prng.uint32()), length(2n ** 63n), length(prng.below(99))]);
      result = bytes(before, wrong, result.subarray(at + 1));
    } else if (kind === 5) result = bytes(before, after);
    else result = bytes(before, run, run, after);
    if (result.length <= 9) return result;
  }
  return prng.chance(0.2) ? result.subarray(0, prng.below(result.length)) : result;
}

/** Loads `count` damaged files. Returns how many of them were accepted. */
export function loadDamaged(instance: Instance, seed: number, count: number): number {
  const { engine, build } = instance;
  const prng = new Prng(seed);
  const session = new Session(instance, { nowMs: NOW });
  engine.setSetting(Setting.RdbChecksum, 0);
  engine.setSetting(Setting.RdbCompression, 1);
  const files = seedFiles(instance, session);
  // Databases remain when they are empty.
  for (let database = 0; database < 16; database++) {
    session.call("SELECT", database);
    session.call("SET", "key", "value");
  }
  engine.flush(-1, false);
  const used = engine.usedMemory;
  const heap = build.memory.buffer.byteLength;
  let accepted = 0;
  for (let index = 0; index < count; index++) {
    const file = damage(prng.pick(files), prng);
    const note = `seed ${seed}, file ${index}: ${file.toString("hex")}`;
    engine.setSetting(Setting.RdbLoadUnknown, prng.below(2));
    // Without this check, a damaged file acts like one whose checksum is right.
    engine.setSetting(Setting.RdbChecksum, prng.chance(0.2) ? 1 : 0);
    try {
      const size = prng.chance(0.3) ? 1 + prng.below(100) : file.length + 1;
      if (loadAll(engine, file, size) === LoadStatus.Done) {
        accepted++;
        expectSameAfterSaving(instance, note);
      }
    } catch (reason) {
      throw new Error(note, { cause: reason });
    }
    if (build.memory.buffer.byteLength > heap + GROWTH_MAX) throw new Error(`memory: ${note}`);
    if (index % 500 === 0) expect(sound(instance), note).toBe(true);
  }
  engine.flush(-1, false);
  session.call("PING");
  expect(engine.usedMemory, `seed ${seed}`).toBeLessThan(used + (1 << 20));
  expect(sound(instance), `seed ${seed}`).toBe(true);
  engine.setSetting(Setting.RdbChecksum, 1);
  engine.setSetting(Setting.RdbLoadUnknown, 0);
  session.free();
  return accepted;
}

/** What was accepted must be valid: it can be read completely, saved, and loaded again. */
function expectSameAfterSaving(instance: Instance, note: string): void {
  const { engine } = instance;
  const digest = engine.debug.digest();
  const saved = snapshotOf(engine);
  expect(loadAll(engine, saved), note).toBe(LoadStatus.Done);
  expect(engine.debug.digest(), note).toBe(digest);
}
