/** Which writes a reply must wait for in the durable mode. Also tests `assembly/keyspace/slot-writes.ts`. */
import { beforeAll, beforeEach, expect, test } from "bun:test";
import { ClientFlag } from "../../../assembly/abi.ts";
import { Gate, Setting } from "../../../assembly/settings.ts";
import { encode, type Instance, Session, startOneEngine } from "../../support/engine/harness.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

const allWrites = -1;
let instance: Instance;
let streamOffset: number;
/** If false, the journal stays in the engine, as it does until the end of a turn. */
let takesJournal: boolean;

/** Does what `HeldReplies` does with the engine's output. */
class DurableSession extends Session {
  revealed = Number.NaN;

  override take(): void {
    const { journal, replies } = this.engine;
    if (replies.length > 0) this.revealed = journal.revealedOffset(this.handle, streamOffset);
    if (!takesJournal) {
      replies.clear();
      return;
    }
    journal.markWrites(streamOffset);
    streamOffset += journal.length;
    super.take();
  }

  /** Sends the commands together, and returns the offset that their replies wait for. */
  send(...commands: string[]): number {
    this.feed(Buffer.concat(commands.map((command) => encode(command.split(" ")))));
    return this.revealed;
  }
}

const run = (...commands: string[]): number => new DurableSession(instance).send(...commands);

/** Returns the offset after these writes. */
function write(...commands: string[]): number {
  run(...commands);
  return streamOffset;
}

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

beforeEach(async () => {
  instance = await startOneEngine();
  instance.engine.setSetting(Setting.Journal, 1);
  instance.engine.setSetting(Setting.Gates, Gate.Durable);
  streamOffset = 1000;
  takesJournal = true;
});

test("a read waits for the last write to its own slots", () => {
  const first = write("SET a 1");
  const second = write("RPUSH {b}list 1");
  write("SET c 1");
  expect(run("GET quiet")).toBe(0);
  expect(run("GET a")).toBe(first);
  expect(run("GET b")).toBe(second);
  expect(run("MGET quiet a")).toBe(first);
  expect(run("GET {b}list", "GET a")).toBe(second);
  expect(run("XREAD STREAMS quiet {a}stream 0 0")).toBe(first);
  expect(run("ZUNION 2 quiet {a}set")).toBe(first);
});

test("a write that changes nothing is a read", () => {
  const offset = write("SET a 1");
  write("SET c 1");
  expect(run("SET a 2 NX")).toBe(offset);
  expect(run("SET a 2")).toBe(allWrites);
});

test.each([
  ["MSET a 1 b 2"],
  ["DEL a b"],
  ["RENAME a b"],
  ["COPY a b DB 1"],
  ["SUNIONSTORE a none", "SADD b 1"],
  ["MULTI", "SET a 2", "SET b 2", "EXEC"],
  ["XGROUP CREATE b group $ MKSTREAM", "SELECT 1", "SET a 2"],
])("%s counts for each of its keys, and for no other slot", (...commands) => {
  write("SET a 1");
  const offset = write(...commands);
  expect([run("EXISTS a"), run("EXISTS b"), run("EXISTS 1")]).toEqual([offset, offset, 0]);
});

test.each(["FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "ZUNIONSTORE a 1 set"])(
  "%s counts for all slots",
  (command) => {
    write("ZADD set 1 x");
    const offset = write(command);
    expect(run("GET quiet")).toBe(offset);
  },
);

test("a command of the host counts for all slots, unless it is known to change nothing", () => {
  const offsetAfter = (...words: string[]): number => {
    instance.engine.journal.append(-1, encode(words));
    return run("GET quiet");
  };
  expect([offsetAfter("PUBLISH", "channel", "x"), offsetAfter()]).toEqual([0, 0]);
  expect(offsetAfter("FUNCTION", "FLUSH")).toBe(streamOffset);
  expect(offsetAfter("UNKNOWN")).toBe(streamOffset);
});

test("a write counts while it is still in the journal", () => {
  takesJournal = false;
  run("SET a 1");
  const offset = streamOffset + instance.engine.journal.length;
  expect([run("GET a"), run("GET quiet")]).toEqual([offset, 0]);
  run("SET b 1");
  expect([run("GET a"), run("GET b")]).toEqual([
    offset,
    streamOffset + instance.engine.journal.length,
  ]);
});

test("a read that finds its key expired waits for the deletion", () => {
  const offset = write("SET a 1 PX 10");
  const reader = new DurableSession(instance);
  reader.nowMs += 100;
  expect(reader.send("GET a")).toBe(streamOffset);
  expect(streamOffset).toBeGreaterThan(offset);
});

test.each([
  ["PING"],
  ["DBSIZE"],
  ["KEYS *"],
  ["SCAN 0"],
  ["RANDOMKEY"],
  ["SORT_RO quiet BY weight*"],
  ["DUMP quiet"],
  ["TS.GET quiet"],
  ["EVAL_RO script 1 quiet"],
  ["MULTI", "GET quiet", "EXEC"],
  ["GET"],
  ["GET quiet", "DBSIZE"],
  ["DBSIZE", "GET quiet"],
  [`MGET${" quiet".repeat(1025)}`],
])("case %# waits for all writes", (...commands) => {
  expect(run(...commands)).toBe(allWrites);
});

test("a reply does not inherit the slots of an earlier one of the same length", () => {
  const session = new DurableSession(instance);
  expect([session.send("EXISTS quiet"), session.send("DBSIZE")]).toEqual([0, allWrites]);
});

test("after a write without a reply, the next reply confirms it", () => {
  const session = new DurableSession(instance, { flags: ClientFlag.ReplySkip });
  session.send("SET a 1");
  expect(session.send("GET quiet")).toBe(allWrites);
});

test("the offsets can be forgotten", () => {
  write("FLUSHALL", "SET a 1");
  instance.engine.journal.forgetWrites();
  expect(run("GET a")).toBe(0);
});

test("the refusal of a write for a full disk reveals nothing", () => {
  const offset = write("SET a 1");
  instance.engine.setSetting(Setting.Gates, Gate.Durable | Gate.AofError);
  expect(run("SET a 2")).toBe(0);
  expect(run("GET a", "SET a 2")).toBe(offset);
  expect(run("DBSIZE", "SET a 2")).toBe(allWrites);
});

test("the replies before a client's first use of data reveal nothing", () => {
  write("SET a 1");
  expect(run("PING", "ECHO hello", "GET quiet")).toBe(0);
  expect(run("GET quiet", "ECHO hello")).toBe(allWrites);
});

test("while slots are awaited, only the primary's stream may flush a database", () => {
  write("SET a 1");
  instance.engine.setSetting(Setting.Gates, Gate.Durable | Gate.AwaitsSlots);
  run("FLUSHDB", "MULTI", "FLUSHALL", "EXEC");
  expect(instance.engine.isEmpty).toBe(false);
  new DurableSession(instance, { flags: ClientFlag.Primary }).send("FLUSHALL");
  expect(instance.engine.isEmpty).toBe(true);
});
