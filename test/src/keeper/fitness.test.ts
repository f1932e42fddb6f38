import { describe, expect, test } from "bun:test";
import { usualCause } from "../../../src/health/cause.ts";
import { decide } from "../../../src/keeper/decide.ts";
import { next, surveyOf, usual } from "./sites.ts";

const fullDisk = { diskTrouble: "has a full disk" };
const wrongClock = { clockTrouble: "has a clock that is not set" };
const oneShard = { site: { shape: { shards: 1 } } };
const facts = { hasVote: true, voterCount: 3, currentIds: [] };
/** Box a has no primary, and b has two. */
const returned = { a: "x z", b: "Y X", c: "Z y" };

describe("a box with a bad disk", () => {
  const boxes = { a: fullDisk };

  test("gives its primary up, and at once if that refuses writes", () => {
    expect(next(usual, { boxes })).toBe("let b:7001 take over from a:7000");
    expect(decide(surveyOf(usual, { boxes })).isUrgent).toBeUndefined();
    const nodes = { "a:7000": { site: { ...facts, currentIds: ["b1"], refusal: "disk" } } };
    expect(decide(surveyOf(usual, { boxes, nodes })).isUrgent).toBe(true);
  });

  test("has its copies made again elsewhere, after the wait for a missing box", () => {
    const verdict = decide(surveyOf(returned, { boxes }));
    expect(verdict).toMatchObject({ action: { kind: "addNode" }, isForAbsence: true });
    const done = { a: "x z", b: "Y X z", c: "Z y x" };
    expect(next(done, { boxes })).toBeUndefined();
    expect(next(done)).toBe("let a:7000 take over from b:7001");
  });

  test("may restart and leave, but no other box may restart", () => {
    const done = { a: "x z", b: "Y X z", c: "Z y x" };
    expect(next({ ...done, a: "restart x z" }, { boxes })).toBe("restart a");
    const lagging = { boxes, nodes: { "b:7000": { layout: 2 } } };
    expect(next({ ...done, a: "restart x z" }, lagging)).toBeUndefined();
    expect(next({ a: "restart x", b: "X", c: "x" }, { ...oneShard, boxes })).toBe("restart a");
    expect(next({ ...done, c: "restart Z y x" }, { boxes })).toBeUndefined();
    const four = { a: "leaving x", b: "X", c: "x", d: "x" };
    expect(next(four, { ...oneShard, boxes })).toBe("empty the spare replica a:7000");
  });
});

describe("a box with a wrong clock", () => {
  const boxes = { a: wrongClock };

  test("gives its primary up, gets none back, and keeps its copies", () => {
    expect(next(usual, { boxes })).toBe("let b:7001 take over from a:7000");
    expect(next(returned, { boxes })).toBeUndefined();
  });

  test("is still better than a bad disk, and as good as another wrong clock", () => {
    expect(next(usual, { boxes: { a: fullDisk, b: wrongClock, c: wrongClock } })).toBe(
      "let b:7001 take over from a:7000",
    );
    expect(next(usual, { boxes: { a: wrongClock, b: wrongClock, c: wrongClock } })).toBeUndefined();
  });
});

test("a box that keeps failing waits for its primary, but keeps one that it has", () => {
  const boxes = { c: { doubtedIds: ["a"] } };
  expect(next(returned, { boxes })).toBe(
    "a has failed repeatedly, and gets its primary back once it has stayed up for a while",
  );
  expect(next(usual, { boxes })).toBeUndefined();
});

describe("with a broken link between b and c", () => {
  const boxes = { b: { silentIds: ["c"] }, c: { silentIds: ["b"] } };

  test("the box between them gets the primaries, and the copy that cannot be current", () => {
    expect(next({ a: "x", b: "X", c: "x" }, { ...oneShard, boxes })).toBe(
      "let a:7000 take over from b:7000",
    );
    expect(next(usual, { boxes })).toBe("let a:7001 take over from c:7000");
    expect(next({ a: "X Z -", b: "Y x", c: "z y" }, { boxes })).toBe(
      "make a:7002 a replica of b:7000",
    );
  });

  test("the new copy does not wait as for a missing box", () => {
    const survey = surveyOf({ a: "X Z -", b: "Y x", c: "z y" }, { boxes });
    expect(decide(survey).isForAbsence).toBe(false);
  });

  test("an end of the link does not take a primary back", () => {
    const details = { ...oneShard, boxes: { a: { silentIds: [] } } };
    const fromEnd = { b: "x", a: "X", c: "silent x" };
    expect(surveyOf(fromEnd, details).cuts).toHaveLength(1);
    expect(next({ b: "x y", a: "X Y Z", c: "silent z" }, { boxes: details.boxes })).not.toContain(
      "take over",
    );
  });

  test("a primary stays between them, although both have a copy and fewer primaries", () => {
    const four = { a: "W X", b: "Y x", c: "x z", d: "Z w y" };
    expect(next(four, { boxes }) ?? "").not.toMatch(/let [bc]:/);
  });

  test("a box that nobody hears is no end of a link", () => {
    const details = { boxes: { b: { silentIds: ["c"] } } };
    expect(surveyOf({ ...usual, c: "silent Z y" }, details).cuts).toEqual([]);
  });
});

describe("a replica that its primary does not call current", () => {
  const nodes = { "a:7000": { site: facts } };

  test("is awaited, but not for ever", () => {
    expect(next(usual, { nodes })).toBe("b:7001 synchronizes with a:7000");
    expect(next(usual, { nodes, overdue: ["b 7001"] })).toBe("start another node on c");
  });

  test("is shown as not in sync", () => {
    expect(surveyOf(usual, { nodes }).lines()[1].nodes[1].isSynchronized).toBe(false);
  });
});

test("a node that loads for ever is not awaited for ever", () => {
  const boxes = { ...usual, b: "Y loading" };
  expect(next(boxes)).toBeUndefined();
  expect(next(boxes, { overdue: ["b 7001"] })).toBe("start another node on c");
});

describe("damaged files", () => {
  const damaged = (port) => ({
    b: {
      absent: [{ port, reason: "down", damage: { reason: "zeros", command: "atoll check-aof" } }],
    },
  });

  test("stay while any shard that has had members confirms no writes", () => {
    const stalled = (...memberIds) => ({
      durable: { state: "waiting", memberIds, currentIds: [] },
    });
    const nodes = { "a:7000": stalled(), "c:7000": stalled("Z", "b1") };
    const step = next({ ...usual, b: "Y down" }, { boxes: damaged(7001), nodes });
    expect(step ?? "").not.toContain("aside");
  });

  test("stay while a primary refuses its own files", () => {
    const nodes = {
      "c:7000": { isOk: false, causes: [usualCause("files-refused", { subject: "" })] },
    };
    const step = next({ ...usual, b: "Y down" }, { boxes: damaged(7001), nodes });
    expect(step ?? "").not.toContain("aside");
  });

  test("may be deleted for room only while all primaries serve", () => {
    const hasGoodCopy = (nodes) =>
      decide(surveyOf({ ...usual, b: "Y down" }, { boxes: damaged(7001), nodes })).action
        .hasGoodCopy;
    expect([{}, { all: { isOk: false } }].map(hasGoodCopy)).toEqual([true, false]);
  });

  test("are set aside when all slots are served", () => {
    const boxes = { ...usual, b: "Y down" };
    expect(next(boxes, { boxes: damaged(7001) })).toBe("set the damaged files of b:7001 aside");
    const withoutVote = { all: { isOk: false } };
    expect(next(boxes, { boxes: damaged(7001), nodes: withoutVote })).toContain("aside");
    const nodes = { "c:7000": { layout: 2 } };
    expect(next(boxes, { boxes: damaged(7001), nodes })).toBeUndefined();
    const replaced = { ...damaged(7001), c: { ownerIds: ["later"] } };
    expect(next(boxes, { boxes: replaced }) ?? "").not.toContain("aside");
  });

  test("of a last copy stay, and the command is named", () => {
    const nodes = { "b:7000": { slots: [], id: "other" } };
    const text = next({ ...usual, c: "Z -" }, { boxes: damaged(7002), nodes });
    expect(text).toEndWith("[5461-10922]; on b, run atoll check-aof");
  });
});
