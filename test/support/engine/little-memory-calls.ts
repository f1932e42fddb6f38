/** The calls that the host makes between commands, for the tests with little memory. */

import {
  ClientFlag,
  Denial,
  Family,
  JournalTarget,
  LoadStatus,
  MoveStatus,
  ScriptFlag,
  Stat,
} from "../../../assembly/abi.ts";
import { MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import { compileSelectors, keyPermits } from "../../../src/acl/compile.ts";
import { emptySelector } from "../../../src/acl/selector.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { encode } from "./harness.ts";
import { databases, type PressedEngine } from "./little-memory.ts";
import { header } from "./rdb.ts";
import { type Sample, samples } from "./rdb-samples.ts";

const commandRows = new CommandTable().engineRows();
const ownDatabase = databases - 1;
const policies = Object.values(MaxMemoryPolicy).filter((value) => typeof value === "number");

const everySlot = new Uint8Array(2048).fill(0xff);

type HostCall = (pressed: PressedEngine) => void;

/** Each is run between two commands. Calls without an effect on the journal are also made on the replica's engine. */
export const hostCalls: readonly HostCall[] = [
  ({ engine, prng, nowMs }) => {
    engine.holds.passTime(nowMs, 3_600_000);
    engine.holds.list(nowMs, engine.holds.count(nowMs));
    engine.holds.freed("early");
    engine.expiry.hold(prng.chance(0.3) ? nowMs : 0);
    engine.expiry.setFirm(false);
    engine.expiry.countHeld();
    engine.expiry.takeLatestGiven();
    // Only one call is made, because the journal must stay for the replica's engine.
    engine.exports.shiftBegin(nowMs, nowMs + 1e6, 1);
    engine.exports.shiftNext();
    engine.exports.shiftedCount();
    engine.exports.unshiftedCount();
    engine.expireCycle(nowMs, 1 + prng.below(1000));
    engine.expireCycleExamined;
    engine.expireCycleHasFieldsLeft;
    const journal = engine.slots.journalOf(everySlot);
    if (journal === "flushed") throw new Error("nothing was flushed");
  },
  ({ engine, prng, nowMs }) => {
    engine.setSetting(Setting.MaxMemoryPolicy, prng.pick(policies));
    engine.setSetting(Setting.MaxMemory, Math.max(1, engine.usedMemory - prng.below(300_000)));
    for (let slices = prng.below(4); slices > 0 && engine.evictMore(nowMs);) slices--;
    engine.setSetting(Setting.MaxMemory, 0);
  },
  ({ engine, prng, nowMs }) => {
    const dataBytes = Math.max(1, engine.usedMemory - prng.below(300_000));
    engine.setCeiling(dataBytes, dataBytes);
    if (engine.memoryBesideReplies <= 0) throw new Error("the engine counts no memory");
    engine.evictMore(nowMs);
    engine.setCeiling(0, 0);
    engine.inputLackedMemory;
  },
  takeImage,
  takeImage,
  takeImage,
  loadImage,
  loadAside,
  checkPermissions,
  trackKeys,
  moveKey,
  moveKey,
  runScript,
  runScript,
  waitForKey,
  waitForKey,
  // The engine leaves a long value in its place, and copies it when the host asks for the reply in one piece.
  (pressed) => pressed.run(2, ["GET", "{t}bits1"]),
  ({ engine, prng }) => {
    engine.lazyFree(1 + prng.below(10_000));
    engine.resizeTables(1 + prng.below(1000));
    engine.recoverMemory();
    engine.snapshot.holdsTooMuch;
    engine.snapshot.takeHeldWrite();
    engine.purge(4, () => true);
  },
  ({ engine, twin, prng }) => {
    if (!prng.chance(0.1)) return;
    const database = prng.below(databases + 1) - 1;
    engine.flush(database, prng.chance(0.5));
    twin.flush(database, false);
  },
  ({ engine, prng, nowMs }) => {
    const slot = engine.slots.ofKey(Buffer.from(prng.pick(["{t}", "a", "b", ""])));
    const count = engine.slots.countKeys(slot);
    const keys = engine.slots.keys(slot, 1 + prng.below(100));
    if (keys !== undefined && keys.length > count) throw new Error("more keys than there are");
    const hidden = new Uint8Array(everySlot.length);
    hidden[slot >> 3] = 1 << (slot & 7);
    engine.slots.hide(hidden, true);
    engine.keyCount(0);
    engine.slots.hide(hidden, false);
    if (prng.chance(0.3)) engine.slots.deleteKeys(slot, nowMs);
  },
  ({ engine, prng, nowMs }) => {
    // Uses a database that no command uses, because these calls do not write to the journal.
    engine.debug.populate(ownDatabase, prng.below(2000), "key", prng.pick([0, 10, 5000]), nowMs);
    engine.flush(ownDatabase, prng.chance(0.5));
  },
  ({ engine, prng }) => {
    const clients = Array.from({ length: prng.below(200) }, (_, id) => engine.newClient(id));
    for (const client of clients.filter((handle) => handle !== 0)) {
      engine.setClientFlag(client, ClientFlag.ReadOnly, true);
      engine.setRestoring(client, true, engine.memoryMax);
      engine.resetClient(client);
      if (engine.isInRestore) throw new Error("a restore has outlived RESET");
      engine.consumed(client);
      engine.commandsRun(client);
      if (engine.repeat(client, 4096)) throw new Error("a command was repeated without input");
      engine.freeClient(client);
    }
  },
  ({ engine, prng }) => {
    const message = encode(["PUBLISH", "channel", "x".repeat(prng.below(100_000))]);
    engine.journal.append(prng.below(3) - 1, message);
    if (prng.chance(0.3)) engine.journal.forgetDatabase();
    engine.journal.database;
    engine.journal.wholeLength;
    engine.journal.markWrites(0);
    engine.journal.revealedOffset(0, 0);
    engine.journal.forgetWrites();
  },
  ({ engine, prng }) => {
    const database = prng.below(databases);
    if (prng.chance(0.2)) engine.debug.digest();
    engine.keyCount(database);
    engine.tableBytes(database);
    engine.expiresCount(database);
    engine.averageTtl(database);
    engine.counters.stat(Stat.Commands);
    engine.counters.errorCounts();
    if (prng.chance(0.4)) engine.counters.resetErrorCounts();
    if (prng.chance(0.1)) engine.setCommands(commandRows);
  },
  ({ engine, prng }) => {
    engine.setDefaultRules([]);
    const client = engine.newClient(1);
    if (client === 0) return;
    engine.adoptParts(client, ["x".repeat(prng.below(3_000_000))]);
    engine.freeClient(client);
  },
];

const waits: readonly (readonly [wait: string[], serve: string[]])[] = [
  [
    ["BLMOVE", "{t}wait", "{t}list1", "LEFT", "RIGHT", "0"],
    ["RPUSH", "{t}wait"],
  ],
  [
    ["BLPOP", "{t}wait", "0"],
    ["LPUSH", "{t}wait"],
  ],
  [
    ["BLMPOP", "0", "1", "{t}wait", "LEFT", "COUNT", "3"],
    ["RPUSH", "{t}wait", "a", "b"],
  ],
  [
    ["BZPOPMIN", "{t}wait", "0"],
    ["ZADD", "{t}wait", "1"],
  ],
  [
    ["XREAD", "BLOCK", "0", "STREAMS", "{t}wait", "$"],
    ["XADD", "{t}wait", "*", "field"],
  ],
];

/**
 * Blocks a client; the next command of another client makes its key ready. The client is unblocked before its own
 * next command.
 */
function waitForKey(pressed: PressedEngine): void {
  const [wait, serve] = pressed.prng.pick(waits);
  pressed.run(2, ["DEL", "{t}wait"]);
  pressed.run(0, wait);
  pressed.run(2, [...serve, "v".repeat(pressed.prng.below(700_000))]);
  pressed.engine.typeOf(0, Buffer.from("{t}wait"));
}

const valkeyHeader = Buffer.from("VALKEY080");

/** Takes a snapshot in steps, one per call, while other commands run. */
function takeImage({ engine, prng, image, nowMs }: PressedEngine): void {
  const { snapshot } = engine;
  if (!image.running) {
    const isValkey = prng.chance(0.5) && snapshot.holdsExpiringFields;
    const family = isValkey ? Family.Valkey : Family.Redis;
    image.running = snapshot.begin(
      isValkey ? valkeyHeader : header,
      nowMs,
      undefined,
      undefined,
      family,
    );
    image.parts = [];
    return;
  }
  const budget = 1 + prng.below(200_000);
  if (snapshot.savedKeys > snapshot.totalKeys) throw new Error("more keys than there were");
  if (snapshot.laterValues.hashes > snapshot.savedKeys) throw new Error("more hashes than keys");
  const isUrgent = snapshot.hasWaitingClient || prng.chance(0.1);
  const more = isUrgent ? snapshot.nextUrgent(budget) : snapshot.next(budget);
  if (!snapshot.failed) {
    image.parts.push(Buffer.from(snapshot.view()));
    snapshot.dropView();
    if (more && !prng.chance(0.02)) return;
    if (!more) image.whole = Buffer.concat(image.parts);
  }
  snapshot.end();
  image.running = false;
}

/** Sends a key away in steps, one per call, while other commands run. */
function moveKey(pressed: PressedEngine): void {
  const { engine, prng, nowMs } = pressed;
  const { transfer } = engine;
  if (pressed.moving === undefined) {
    const key = prng.pick(["{t}list1", "{t}hash1", "{t}set1", "{t}zset1", "{t}stream1", "a"]);
    const moving = transfer.begin(0, Buffer.from(key), nowMs);
    if (moving !== "memory") pressed.moving = moving;
    return;
  }
  transfer.expiry(pressed.moving);
  transfer.hasValkeyForm(pressed.moving);
  if (transfer.ruleKeys(pressed.moving) !== undefined) throw new Error("only a series has rules");
  const status = transfer.next(pressed.moving, 1 + prng.below(200_000), nowMs);
  if (status === MoveStatus.More && prng.chance(0.9)) return;
  const isSent = status === MoveStatus.Done && prng.chance(0.5);
  if (transfer.end(pressed.moving, isSent, nowMs)) pressed.moving = undefined;
}

type BridgeImports = Record<
  "scriptBegin" | "scriptReserve" | "scriptCall" | "scriptEndWithReply",
  (...values: number[]) => number
>;

/** Runs some commands as a Lua script does. */
function runScript({ engine, prng, nowMs }: PressedEngine): void {
  const caller = engine.newClient(1);
  const client = engine.newClient(2);
  const bridge = engine.scripts.imports as unknown as BridgeImports;
  if (caller !== 0 && client !== 0 && bridge.scriptBegin(caller, client, 0, nowMs) === 1) {
    for (let count = prng.below(4); count > 0; count--) {
      const value = "v".repeat(prng.pick([1, 1000, 200_000]));
      const argv = prng
        .pick([
          ["GET", "{t}string"],
          ["SET", "{t}string", value],
          ["RPUSH", "{t}list1", value],
          ["LRANGE", "{t}list1", "0", "-1"],
          ["NOSUCH"],
          ["LASTSAVE"],
        ])
        .map((word) => Buffer.from(word));
      const size = argv.reduce((sum, word) => sum + word.length, 0);
      const base = bridge.scriptReserve(argv.length * 8 + size);
      if (base === 0) continue;
      let at = base + argv.length * 8;
      for (const [index, word] of argv.entries()) {
        engine.memory.words[base / 4 + index * 2] = at;
        engine.memory.words[base / 4 + index * 2 + 1] = word.length;
        engine.memory.write(at, word);
        at += word.length;
      }
      engine.scripts.setTargets(JournalTarget.All);
      engine.scripts.declare("function", "name", ScriptFlag.Declared);
      engine.scripts.declare("function", "name", 0);
      if (bridge.scriptCall(argv.length, 2) === 0) engine.scripts.reply(Buffer.from(value));
    }
    engine.scripts.showCaller();
    engine.scripts.withEarlierWrites(() => undefined);
    engine.scripts.continue();
    engine.scripts.hasWritten;
    engine.scripts.database;
    if (prng.chance(0.5)) engine.scripts.end();
    else bridge.scriptEndWithReply(prng.pick([4, 200_000, 20_000_000]));
  }
  engine.replies.clear();
  for (const handle of [caller, client]) if (handle !== 0) engine.freeClient(handle);
  engine.checksum(Buffer.from("payload"));
}

/** Checks a file, loads it next to the data set, and drops or adopts what was loaded. */
function loadAside({ engine, twin, prng, image, nowMs }: PressedEngine): void {
  if (image.whole === undefined || image.running) return;
  engine.rdbReader.begin(nowMs, { check: true });
  const isChecked = engine.rdbReader.push(image.whole) === LoadStatus.Done;
  const { keys, valueBytes } = engine.rdbReader;
  if (isChecked && valueBytes < keys) throw new Error("a check has not counted its keys' bytes");
  engine.rdbReader.end();
  engine.rdbReader.begin(nowMs, { aside: true });
  const status = engine.rdbReader.push(image.whole);
  engine.rdbReader.end();
  if (status !== LoadStatus.Done || prng.chance(0.5)) {
    engine.rdbReader.drop();
    return;
  }
  engine.rdbReader.adopt(prng.chance(0.5));
  twin.flush(-1, false);
  twin.rdbReader.begin(nowMs);
  twin.rdbReader.push(image.whole);
  twin.rdbReader.end();
}

/**
 * Replaces the data set of both engines by the last complete snapshot, or by a file of another version. If it does not
 * fit into memory, both remain empty.
 */
function loadImage({ engine, twin, prng, image, nowMs }: PressedEngine): void {
  if (!prng.chance(0.5)) return;
  // A snapshot runs most of the time, so a short run that waited for its end might never load a file.
  if (image.running) engine.snapshot.end();
  image.running = false;
  // With little memory, a run may never complete a snapshot.
  const file =
    image.whole !== undefined && prng.chance(0.8)
      ? image.whole
      : (samples[prng.below(samples.length)] as Sample).file;
  engine.flush(-1, false);
  twin.flush(-1, false);
  engine.rdbReader.begin(nowMs);
  let status = LoadStatus.More;
  for (let at = 0; at < file.length && status === LoadStatus.More;) {
    const size = 1 + prng.below(1 << 20);
    status = engine.rdbReader.push(file.subarray(at, at + size));
    at += size;
  }
  engine.rdbReader.aux();
  engine.rdbReader.functions();
  engine.rdbReader.fault();
  engine.rdbReader.leftOut();
  if (engine.rdbReader.linksAtEnd) throw new Error("our own file counts as an old one");
  const { keys, expiredKeys, bytes } = engine.rdbReader;
  if (keys + expiredKeys > bytes) throw new Error("more keys than bytes");
  engine.rdbReader.end();
  if (status === LoadStatus.OutOfMemory) {
    engine.flush(-1, false);
    return;
  }
  if (status !== LoadStatus.Done) throw new Error(`a file does not load: ${status}`);
  twin.rdbReader.begin(nowMs);
  twin.rdbReader.push(file);
  twin.rdbReader.end();
}

function checkPermissions({ engine, prng }: PressedEngine): void {
  const { permissions } = engine;
  permissions.setKeyPermits(keyPermits());
  const handle = permissions.add(compileSelectors([emptySelector("resetchannels")]));
  if (handle === undefined) return;
  const argv = [Buffer.from("GET"), Buffer.alloc(prng.pick([1, 1_000_000]))];
  if (permissions.check(handle, argv)?.denial === Denial.None) throw new Error("GET is allowed");
  const client = engine.newClient(0);
  if (client !== 0) {
    permissions.assign(client, handle);
    engine.freeClient(client);
  }
  permissions.remove(handle);
}

/** Reads keys as a client that caches them. Later commands invalidate them. */
function trackKeys({ engine, prng, nowMs }: PressedEngine): void {
  const { tracking } = engine;
  const id = 100 + prng.below(20);
  const client = tracking.open() ? engine.newClient(id) : 0;
  if (client === 0) return;
  engine.setClientFlag(client, ClientFlag.Tracking | ClientFlag.TracksReads, true);
  engine.execute(client, Buffer.from("EXISTS a b {t}list1 {t}hash1 {t}set1\r\n"), nowMs);
  if (engine.arrivedBytes(client) !== 0) throw new Error("a large argument is arriving");
  engine.publishFrame();
  engine.replies.clear();
  engine.freeClient(client);
  tracking.trim(1 + prng.below(10));
  tracking.sweep(0, 1 + prng.below(10), Uint32Array.of(id), false);
  engine.clearEvents();
  if (prng.chance(0.2)) tracking.close();
}
