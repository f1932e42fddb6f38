import { beforeAll, describe, expect, test } from "bun:test";
import fc from "fast-check";
import { Yield } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import {
  type Instance,
  type Reply,
  Session,
  sound,
  startEngines,
} from "../../../support/engine/harness.ts";
import { damagedPayloads, signed } from "../../../support/engine/payload.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { loadBuilds } from "../../../support/engine/unit-module.ts";
import { between, forAll, listOf, repeated, stepsOf, weighted } from "../../../support/property.ts";

/**
 * Streams in both builds: commands, groups, a model, payloads. Expected texts and bytes are from redis-server 7.0.15.
 */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

/** Number of damaged payloads per build. */
const rounds = Number(process.env["ATOLL_COUNT"] ?? 10_000);

function open(instance: Instance, entriesMax = 100): Session {
  instance.engine.setSetting(Setting.StreamNodeMaxBytes, 4096);
  instance.engine.setSetting(Setting.StreamNodeMaxEntries, entriesMax);
  instance.engine.setSetting(Setting.RdbCompression, 1);
  instance.engine.setSetting(Setting.Journal, 1);
  const session = new Session(instance, { nowMs: NOW });
  session.call("FLUSHALL");
  session.journalText();
  return session;
}

const fail = (text: string): Reply => ({ error: `ERR ${text}` });
const noGroup = { error: "NOGROUP No such key 's' or consumer group 'no'" };

/** Returns the commands in the journal, one text each. */
function effects(session: Session): string[] {
  const words = session.journalText().split("\r\n");
  const made: string[] = [];
  for (let at = 0; at < words.length - 1; ) {
    const count = Number(words[at]!.slice(1));
    made.push(Array.from({ length: count }, (_, i) => words[at + 2 + 2 * i]).join(" "));
    at += 1 + 2 * count;
  }
  return made.filter((line) => !line.startsWith("SELECT"));
}

/** Returns how many entries the group `g` has read, and its lag; `-` means null. */
function progress(session: Session): string {
  const [facts] = session.call("XINFO", "GROUPS", "s") as Reply[][];
  const of = (name: string): Reply => facts![facts!.indexOf(name) + 1] as Reply;
  return `${of("entries-read") ?? "-"} ${of("lag") ?? "-"}`;
}

/** Each: commands on five entries (1-0 to 5-0) and a group that begins at 0, and the group's progress afterwards. */
const lags: readonly (readonly [commands: readonly string[], progress: string])[] = [
  [["READ 2"], "2 3"],
  [["READ 2", "XTRIM s MAXLEN 1"], "2 1"],
  [["READ 1", "XTRIM s MAXLEN 1", "READ 1"], "5 0"],
  [["READ 2", "XDEL s 1-0", "XDEL s 2-0"], "2 3"],
  [["READ 2", "XDEL s 1-0", "XDEL s 2-0", "XDEL s 3-0"], "2 2"],
  [["READ 2", "XDEL s 4-0"], "2 -"],
  [["READ 2", "XDEL s 4-0", "READ 2"], "5 0"],
  [["READ 2", "XDEL s 3-0", "XTRIM s MAXLEN 1"], "2 1"],
  [["READ 1", "XDEL s 1-0 2-0 3-0 4-0 5-0"], "1 0"],
  [["READ 1", "XTRIM s MAXLEN 0"], "1 0"],
  [["READ 5", "XSETID s 9-0 ENTRIESADDED 7 MAXDELETEDID 8-0"], "5 -"],
  [["READ 5", "XSETID s 9-0 ENTRIESADDED 7 MAXDELETEDID 0-0"], "5 2"],
];

for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("a group's lag after XDEL, XTRIM and XSETID, as since Redis 8.2", () => {
      for (const [commands, expected] of lags) {
        const session = open(instance);
        for (let at = 1; at <= 5; at++) session.call("XADD", "s", `${at}-0`, "f", "v");
        session.call("XGROUP", "CREATE", "s", "g", "0");
        for (const command of commands) {
          const [name, count] = command.split(" ");
          if (name !== "READ") session.call(...command.split(" "));
          else session.call("XREADGROUP", "GROUP", "g", "c", "COUNT", count!, "STREAMS", "s", ">");
        }
        expect([commands, progress(session)]).toEqual([commands, expected]);
      }
    });

    test("a restored stream has the real number of entries, not that of a wrong length field", () => {
      const session = open(instance);
      session.call("XADD", "s", "1-0", "f", "v");
      session.call("XADD", "s", "2-0", "f", "v");
      const payload = Buffer.from(session.call("DUMP", "s") as string, "latin1");
      const value = payload.subarray(0, payload.length - 10);
      // After the listpack: the length, the last identifier (2-0), the first (1-0) ...
      const at = value.lastIndexOf(Buffer.from([2, 2, 0, 1, 0]));
      expect(at).toBeGreaterThan(0);
      for (const length of [1, 3, 60]) {
        value[at] = length;
        expect(session.call("RESTORE", "t", "0", signed(value), "REPLACE")).toBe("OK");
        expect(session.call("XLEN", "t")).toBe(2);
        expect(sound(instance)).toBe(true);
      }
    });

    test("XADD creates identifiers, and refuses those that are not greater than the last", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      expect(call("XADD", "s", "*", "a", "1")).toBe(`${NOW}-0`);
      expect(call("XADD", "s", "*", "a", "2")).toBe(`${NOW}-1`);
      expect(call("XADD", "s", `${NOW}-*`, "a", "3")).toBe(`${NOW}-2`);
      expect(call("XADD", "s", `${NOW + 5}`, "a", "4")).toBe(`${NOW + 5}-0`);
      // The clock is behind the last identifier: continue from that identifier.
      expect(call("XADD", "s", "*", "a", "5")).toBe(`${NOW + 5}-1`);
      const low = "The ID specified in XADD is equal or smaller than the target stream top item";
      expect(call("XADD", "s", "7-7", "a", "1")).toEqual(fail(low));
      expect(call("XADD", "s", "7-*", "a", "1")).toEqual(fail(low));
      expect(call("XADD", "s", "0-0", "a", "1")).toEqual(
        fail("The ID specified in XADD must be greater than 0-0"),
      );
      expect(call("XADD", "s", "x", "a", "1")).toEqual(
        fail("Invalid stream ID specified as stream command argument"),
      );
      expect(call("XADD", "s", "*", "a", "1", "b")).toEqual(
        fail("wrong number of arguments for 'xadd' command"),
      );
      expect(call("XADD", "none", "NOMKSTREAM", "*", "a", "1")).toBe(null);
      expect(call("EXISTS", "none")).toBe(0);
      const top = "18446744073709551615-18446744073709551615";
      expect(call("XADD", "s", top, "a", "b")).toBe(top);
      expect(call("XADD", "s", "*", "a", "b")).toEqual(
        fail("The stream has exhausted the last possible ID, unable to add more items"),
      );
      expect(effects(session).slice(0, 3)).toEqual([
        `XADD s ${NOW}-0 a 1`,
        `XADD s ${NOW}-1 a 2`,
        `XADD s ${NOW}-2 a 3`,
      ]);
      expect(sound(instance)).toBe(true);
    });

    test("trims, and sends replicas the exact result", () => {
      const session = open(instance, 3);
      const call = session.call.bind(session);
      for (let i = 1; i <= 10; i++) call("XADD", "s", `${i}-0`, "f", `${i}`);
      session.journalText();
      expect(call("XTRIM", "s", "MAXLEN", "~", "5")).toBe(3);
      expect(call("XTRIM", "s", "MAXLEN", "5")).toBe(2);
      expect(call("XTRIM", "s", "MINID", "~", "9", "LIMIT", "1")).toBe(1);
      expect(call("XTRIM", "s", "MINID", "~", "9")).toBe(0);
      expect(call("XADD", "s", "MAXLEN", "~", "1", "11-*", "f", "x")).toBe("11-0");
      expect(effects(session)).toEqual([
        "XTRIM s MAXLEN = 7",
        "XTRIM s MAXLEN 5",
        "XTRIM s MINID = 7-0 LIMIT 1",
        "XADD s MAXLEN = 2 11-0 f x",
      ]);
      expect(call("XTRIM", "s", "MAXLEN", "1", "LIMIT", "5")).toEqual(
        fail("syntax error, LIMIT cannot be used without the special ~ option"),
      );
      expect(sound(instance)).toBe(true);
    });

    test("groups deliver entries, track pending ones and transfer them", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      for (let i = 1; i <= 4; i++) call("XADD", "s", `${i}-0`, "f", `${i}`);
      expect(call("XGROUP", "CREATE", "s", "g", "0")).toBe("OK");
      expect(call("XGROUP", "CREATE", "s", "g", "0")).toEqual({
        error: "BUSYGROUP Consumer Group name already exists",
      });
      session.journalText();
      expect(call("XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "STREAMS", "s", ">")).toEqual([
        [
          "s",
          [
            ["1-0", ["f", "1"]],
            ["2-0", ["f", "2"]],
          ],
        ],
      ]);
      const claim = (id: string, owner: string, count: number, last: string): string =>
        `XCLAIM s g ${owner} 0 ${id} TIME ${NOW} RETRYCOUNT ${count} FORCE JUSTID LASTID ${last}`;
      expect(effects(session)).toEqual([
        "MULTI",
        claim("1-0", "c", 1, "1-0"),
        claim("2-0", "c", 1, "2-0"),
        "EXEC",
      ]);
      expect(call("XREADGROUP", "GROUP", "g", "n", "NOACK", "STREAMS", "s", ">")).toEqual([
        [
          "s",
          [
            ["3-0", ["f", "3"]],
            ["4-0", ["f", "4"]],
          ],
        ],
      ]);
      expect(effects(session)).toEqual([
        "MULTI",
        "XGROUP CREATECONSUMER s g n",
        "XGROUP SETID s g 4-0 ENTRIESREAD 4",
        "EXEC",
      ]);
      call("XDEL", "s", "1-0");
      expect(call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "0")).toEqual([
        [
          "s",
          [
            ["1-0", null],
            ["2-0", ["f", "2"]],
          ],
        ],
      ]);
      expect(call("XPENDING", "s", "g")).toEqual([2, "1-0", "2-0", [["c", "2"]]]);
      session.journalText();
      expect(call("XAUTOCLAIM", "s", "g", "d", "0", "-", "COUNT", "8796093022208")).toMatchObject({
        error: "ERR Insufficient memory, failed allocating transient memory, COUNT too high.",
      });
      expect(call("XAUTOCLAIM", "s", "g", "d", "0", "-", "COUNT", "1")).toEqual([
        "2-0",
        [],
        ["1-0"],
      ]);
      expect(call("XCLAIM", "s", "g", "d", "0", "2-0", "3-0", "FORCE", "JUSTID")).toEqual([
        "2-0",
        "3-0",
      ]);
      expect(effects(session)).toEqual([
        claim("1-0", "c", 1, "4-0"),
        "MULTI",
        claim("2-0", "d", 2, "4-0"),
        claim("3-0", "d", 1, "4-0"),
        "EXEC",
      ]);
      expect(call("XACK", "s", "g", "2-0", "2-0", "9-9")).toBe(1);
      expect(call("XPENDING", "s", "g", "-", "+", "9")).toEqual([["3-0", "d", 0, 1]]);
      expect(call("XPENDING", "s", "no")).toEqual(noGroup);
      expect(call("XCLAIM", "s", "no", "d", "0", "1")).toEqual(noGroup);
      expect(call("XGROUP", "DELCONSUMER", "s", "g", "d")).toBe(1);
      expect(call("XPENDING", "s", "g")).toEqual([0, null, null, null]);
      expect(call("XGROUP", "DESTROY", "s", "g")).toBe(1);
      expect(sound(instance)).toBe(true);
    });

    test("a copy and a restored payload equal the stream", () => {
      const session = open(instance, 3);
      const call = session.call.bind(session);
      for (let i = 1; i <= 50; i++) call("XADD", "s", `${i}-0`, "f", `${i}`, `${i % 3}`, "x");
      call("XDEL", "s", "7-0", "50-0");
      call("XGROUP", "CREATE", "s", "g", "0");
      call("XGROUP", "CREATECONSUMER", "s", "g", "idle");
      call("XREADGROUP", "GROUP", "g", "c", "COUNT", "20", "STREAMS", "s", ">");
      const seen = (key: string): string =>
        JSON.stringify(call("XINFO", "STREAM", key, "FULL", "COUNT", "0"));
      const facts = seen("s");
      call("COPY", "s", "copy");
      expect(seen("copy")).toBe(facts);
      const payload = Buffer.from(call("DUMP", "s") as string, "latin1");
      expect(call("RESTORE", "back", "0", payload)).toBe("OK");
      expect(seen("back")).toBe(facts);
      expect(Buffer.from(call("DUMP", "copy") as string, "latin1")).toEqual(payload);
      expect(sound(instance)).toBe(true);
      call("DEL", "s");
      call("DEL", "copy", "back");
      instance.engine.lazyFree(1_000_000);
      expect(sound(instance)).toBe(true);
    });

    test("random commands match a sorted list", () => {
      const pair = fc.tuple(
        fc.nat(5).map((number) => `f${number}`),
        fc.oneof(fc.nat(0xffff_ffff).map(String), repeated("v", 99)),
      );
      const operations = weighted(
        [33, fc.record({ add: between(1, 3), pairs: listOf(pair, 3, 1) })],
        [9, fc.record({ delete: fc.nat() })],
        [3, fc.record({ maxLength: fc.nat(59) })],
        [1, fc.record({ minId: fc.nat() })],
        [14, fc.record({ from: fc.nat(), span: fc.nat(29) })],
      );
      for (const entriesMax of [3, 100, 0]) {
        forAll(1, stepsOf(operations, 1500), (steps) => {
          const session = open(instance, entriesMax);
          let model: [number, string[]][] = [];
          let last = 0;
          const show = (list: typeof model): Reply => list.map(([id, f]) => [`${id}-0`, f]);
          const expectLeft = (left: typeof model, ...command: (string | number)[]): void => {
            expect(session.call(...command)).toBe(model.length - left.length);
            model = left;
          };
          for (const [index, step] of steps.entries()) {
            if ("add" in step) {
              last += step.add;
              expect(session.call("XADD", "s", `${last}-0`, ...step.pairs.flat())).toBe(
                `${last}-0`,
              );
              model.push([last, step.pairs.flat()]);
            } else if ("delete" in step) {
              const gone = step.delete % (last + 3);
              expectLeft(
                model.filter(([id]) => id !== gone),
                "XDEL",
                "s",
                `${gone}-0`,
              );
            } else if ("maxLength" in step) {
              const left = model.slice(Math.max(0, model.length - step.maxLength));
              expectLeft(left, "XTRIM", "s", "MAXLEN", step.maxLength);
            } else if ("minId" in step) {
              const least = step.minId % (last + 3);
              expectLeft(
                model.filter(([id]) => id >= least),
                "XTRIM",
                "s",
                "MINID",
                least,
              );
            } else {
              const from = step.from % (last + 3);
              const to = from + step.span;
              const range = model.filter(([id]) => id >= from && id <= to);
              expect(session.call("XRANGE", "s", from, to)).toEqual(show(range));
              const back = range.toReversed().slice(0, 5);
              expect(session.call("XREVRANGE", "s", to, from, "COUNT", 5)).toEqual(show(back));
            }
            if (index % 300 === 0) expect(sound(instance)).toBe(true);
          }
          expect(session.call("XLEN", "s")).toBe(model.length);
          expect(session.call("XRANGE", "s", "-", "+")).toEqual(show(model));
          expect(sound(instance)).toBe(true);
        });
      }
    });

    test("damaged payloads do no harm", () => {
      const session = open(instance, 4);
      for (let i = 1; i <= 9; i++) session.call("XADD", "s", `${i}-0`, "f", `${i}`, "g", "x");
      session.call("XDEL", "s", "3-0");
      session.call("XGROUP", "CREATE", "s", "g", "0");
      session.call("XREADGROUP", "GROUP", "g", "c", "COUNT", "3", "STREAMS", "s", ">");
      session.call("XREADGROUP", "GROUP", "g", "d", "COUNT", "2", "STREAMS", "s", ">");
      instance.engine.setSetting(Setting.RdbCompression, 0);
      const payload = Buffer.from(session.call("DUMP", "s") as string, "latin1").subarray(0, -10);
      let taken = 0;
      forAll(
        rounds,
        fc.tuple(damagedPayloads([payload], [15, 19, 21]), fc.nat(7)),
        ([damaged, kept]) => {
          if (session.call("RESTORE", "k", "0", damaged, "REPLACE") !== "OK") return;
          if (session.call("TYPE", "k") !== "stream") return;
          session.call("XRANGE", "k", "-", "+");
          session.call("XREVRANGE", "k", "+", "-");
          session.call("XREADGROUP", "GROUP", "g", "e", "STREAMS", "k", ">");
          session.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", "0");
          session.call("XAUTOCLAIM", "k", "g", "z", "0", "-");
          session.call("XADD", "k", "*", "f", "1", "g", "2");
          session.call("XTRIM", "k", "MAXLEN", kept);
          session.call("XDEL", "k", "5-0", "6-0");
          session.call("XINFO", "STREAM", "k", "FULL");
          session.call("DUMP", "k");
          if (++taken % 500 === 0) expect(sound(instance)).toBe(true);
        },
      );
      expect(taken).toBeGreaterThan(0);
      expect(sound(instance)).toBe(true);
    }, 600_000);

    test("XREAD and XREADGROUP wait for later entries", () => {
      const session = open(instance);
      const call = session.call.bind(session);
      const writer = new Session(instance, { nowMs: NOW });
      writer.call("XADD", "s", "5-0", "f", "old");
      expect(call("XREAD", "BLOCK", "0", "STREAMS", "s", "$")).toBe(undefined);
      expect(session.parkedOn).toBe(Yield.Blocked);
      writer.call("XADD", "s", "6-0", "f", "new");
      expect(session.serve(4).replies()).toEqual([[["s", [["6-0", ["f", "new"]]]]]]);
      writer.call("XGROUP", "CREATE", "s", "g", "$");
      const wait = ["XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"];
      expect(call(...wait)).toBe(undefined);
      writer.call("XADD", "s", "7-0", "f", "1");
      expect(session.serve(7).replies()).toEqual([[["s", [["7-0", ["f", "1"]]]]]]);
      expect(call("XPENDING", "s", "g")).toEqual([1, "7-0", "7-0", [["c", "1"]]]);
      expect(call(...wait)).toBe(undefined);
      writer.call("XGROUP", "DESTROY", "s", "g");
      const gone = "NOGROUP the consumer group this client was blocked on no longer exists";
      expect(session.serve(7).replies()).toEqual([{ error: gone }]);
      writer.call("XGROUP", "CREATE", "s", "g", "$");
      expect(call(...wait)).toBe(undefined);
      writer.call("DEL", "s");
      writer.call("SET", "s", "x");
      const missing = "UNBLOCKED the stream key no longer exists";
      expect(session.serve(7).replies()).toEqual([{ error: missing }]);
      writer.call("DEL", "s");
      // Inside EXEC, no command blocks.
      call("MULTI");
      call("XREAD", "BLOCK", "0", "STREAMS", "s", "$");
      expect(call("EXEC")).toEqual([null]);
      expect(sound(instance)).toBe(true);
    });
  });
}
