/** TS.MARKS LATE. `model.ts` also checks it, with deletions, retention and a replica. */
import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { signed } from "../../../support/engine/payload.ts";
import { message, testEngines } from "../../../support/engine/transcript.ts";
import { bitsOf, seriesValue } from "./format.ts";
import { covers, fill, infoOf, run, tsdb } from "./support.ts";

const lateOf = (session, name) => session.call("TS.MARKS", "k", "LATE", name);
const write = (session, ...times) =>
  run(session, ...times.map((time) => `TS.ADD k ${time} 1 ON_DUPLICATE sum`));

testEngines("a mark has the late writes since it was made, with neighbours joined", (session) => {
  expect(lateOf(session, "a")).toEqual(tsdb("the key does not exist"));
  fill(session, "k", 100);
  expect(lateOf(session, "a")).toBeNull();
  run(session, "TS.MARK k ADD a x");
  expect([lateOf(session, "a"), lateOf(session, "b")]).toEqual([[], null]);
  write(session, 90_500, 1500);
  run(session, "TS.MARK k ADD b x", "TS.MARK k SET a longer");
  write(session, 2000, 50_000);
  expect(lateOf(session, "a")).toEqual([1500, 2000, 50_000, 50_000, 90_500, 90_500]);
  run(session, "TS.MARK k DEL a");
  expect(lateOf(session, "b")).toEqual([2000, 2000, 50_000, 50_000]);
  for (const rest of [["LATE"], ["LATE", "b", "c"]])
    expect(message(session.call("TS.MARKS", "k", ...rest))).toBe("ERR syntax error");
});

testEngines("long runs in either direction cost old marks no precision", (session) => {
  fill(session, "k", 100, 1000);
  run(session, "TS.MARK k ADD a x");
  write(session, 1_010_000, 1_090_000);
  run(session, "TS.MARK k ADD b x", "TS.MARK k ADD c x");
  for (let step = 0; step <= 10_000; step += 10) write(session, 10_000 + step, 10_000 - step);
  expect(lateOf(session, "a")).toEqual([0, 20_000, 1_010_000, 1_010_000, 1_090_000, 1_090_000]);
});

testEngines(
  "too many intervals for the two newest marks merge where they are closest",
  (session) => {
    fill(session, "k", 1000);
    run(session, "TS.MARK k ADD a x");
    write(session, 500_000, 900_000);
    run(session, "TS.MARK k ADD b x");
    for (let at = 0; at < 100; at++) write(session, at * 2000);
    expect(lateOf(session, "a")).toHaveLength(128);
    expect(lateOf(session, "a").slice(-4)).toEqual([500_000, 500_000, 900_000, 900_000]);
  },
);

for (const marksMax of [12, 64]) {
  testEngines(`each of ${marksMax} marks covers its late writes, also after RESTORE`, (session) => {
    const prng = new Prng(marksMax);
    const times = Array.from({ length: 400 }, (_, at) => at * 1000);
    const marks = [];
    fill(session, "k", times.length);
    for (let round = 0; round < 80; round++) {
      if (marks.length === marksMax)
        run(session, `TS.MARK k DEL ${marks.splice(prng.below(marksMax - 1), 1)[0].name}`);
      marks.push({ name: round, written: new Set() });
      run(session, `TS.MARK k ADD ${round} x`);
      for (let left = prng.below(25); left >= 0; left--) {
        const time = prng.pick(times);
        write(session, time);
        for (const { written } of marks) written.add(time);
      }
      const payload = Buffer.from(session.call("DUMP", "k"), "latin1");
      expect(session.call("RESTORE", "k", 0, payload, "REPLACE")).toBe("OK");
      for (const mark of marks) {
        const reply = lateOf(session, mark.name);
        expect(reply).toEqual(reply.toSorted((a, b) => a - b));
        const missed = [...mark.written].filter((time) => !covers(reply, time));
        expect(missed, `round ${round}, mark ${mark.name}: ${reply}`).toEqual([]);
        if (marksMax === 12 && mark === marks.at(-2))
          expect(new Set(times.filter((time) => covers(reply, time)))).toEqual(mark.written);
      }
    }
  });
}

testEngines("without a valid second label, each mark has its one interval", (session) => {
  const chunks = [[1n, 2n, 3n, 4n, 5n].map((time) => [time, bitsOf(1)])];
  const load = (...more) => {
    const labels = ["__atoll_marks__", "5/5/a//1/5/b//3/5/c//-1/-1/", ...more];
    expect(
      session.call("RESTORE", "k", 0, signed(seriesValue({ labels, chunks })), "REPLACE"),
    ).toBe("OK");
    expect(infoOf(session, "k").labels).toEqual([]);
    return ["a", "b", "c"].map((name) => lateOf(session, name));
  };
  const whole = "late/3/1/1/1/3/3/2/5/5/2/";
  expect(load("__ATOLL_MARKS__", whole)).toEqual([[1, 1, 3, 3, 5, 5], [3, 3, 5, 5], []]);
  const coarse = [[1, 5], [3, 5], []];
  expect(load()).toEqual(coarse);
  const truncated = Array.from(whole, (_, length) => whole.slice(0, length));
  const wrong = [
    "0/",
    "1/2/1/1/",
    "1/1/1/0/",
    "1/1/1/4/",
    "2/3/3/1/1/1/1/",
    "1/1/1/1/x",
    `65/${"1/1/1/".repeat(65)}`,
  ];
  for (const text of [...truncated, ...wrong.map((rest) => `late/${rest}`)])
    expect(load("__ATOLL_MARKS__", text), text).toEqual(coarse);
});
