import { describe, expect, test } from "bun:test";
import { decide } from "../../../src/keeper/decide.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { planMemory } from "../../../src/keeper/memory-plan.ts";
import { megabyte, reportsOf, siteOf, surveyOf, usual } from "./sites.ts";

const oneShard = { a: "X", b: "x", c: "x" };

/** Sizes are in megabytes. A box has 512, unless `sizes` names it. `used` is a number, or one for each shard. */
function sized(boxes, { sizes = {}, used = 100, maxmemory = 0, memory = {}, ...rest } = {}) {
  const bytesOf = (id) => (sizes[id] ?? 512) * megabyte;
  const shape = rest.shape ?? (/Y/.test(Object.values(boxes).join()) ? {} : { shards: 1 });
  const members = siteOf(boxes).members.map((each) => ({
    ...each,
    memoryBytes: bytesOf(each.id),
    isEmpty: each.id === rest.empty,
  }));
  const details = { site: { shape, members }, boxes: {}, nodes: {} };
  const reports = reportsOf(boxes);
  const currentIds = reports.flatMap(({ nodes }) => nodes.map(({ id }) => id));
  for (const { id, nodes } of reports) {
    const own = { totalBytes: bytesOf(id), swapBytes: 0, ...memory[id] };
    details.boxes[id] = { memory: own, ...rest.boxes?.[id] };
    for (const node of nodes) {
      const name = `${id}:${node.port}`;
      const size = node.hasKeys ? (used[node.primaryId ?? node.id] ?? used) : 1;
      const { site, ...changes } = rest.nodes?.[name] ?? {};
      const votes = { hasVote: node.port === 7000, voterCount: 3, currentIds };
      details.nodes[name] = {
        usedBytes: size * megabyte,
        site: { ...votes, configuredBytes: maxmemory * megabyte, ...site },
        ...changes,
      };
    }
  }
  return surveyOf(boxes, details);
}

/** Returns, for each shard, its limit and the boxes that set it. */
function limits(survey) {
  return [...planMemory(survey).shards]
    .map(([id, it]) => `${id} ${Math.floor(it.limitBytes / megabyte)} ${it.limitingBoxes}`)
    .sort();
}

const reasonOf = (survey) => healthOf(survey).reason;

describe("the limit of a shard", () => {
  test.each([
    ["equal boxes", oneShard, {}, ["X 332 a,b,c"]],
    ["three shards", usual, {}, ["X 153 a,b", "Y 153 b,c", "Z 153 a,c"]],
    ["a larger primary", oneShard, { a: 1024 }, ["X 332 b,c"]],
    ["one small box", usual, { a: 1024, b: 1024 }, ["X 332 a,b", "Y 153 c", "Z 153 c"]],
    ["a box that is off", { ...oneShard, c: "x silent" }, { a: 1024, b: 1024 }, ["X 332 c"]],
    ["a node that loads", { ...oneShard, c: "loading" }, { a: 1024, b: 1024 }, ["X 332 c"]],
    ["a box that awaits its copy", { ...oneShard, c: "-" }, { c: 256 }, ["X 102 c"]],
    ["a small spare box", { ...oneShard, d: "-" }, { d: 256 }, ["X 332 a,b,c"]],
    ["a small witness", { ...oneShard, c: "- witness" }, { c: 128 }, ["X 332 a,b"]],
  ])("with %s", (_, boxes, sizes, expected) => {
    const survey = sized(boxes, { sizes });
    expect(limits(survey)).toEqual(expected);
    expect(planMemory(survey).followsData).toBe(false);
  });
});

describe("a box that is too small", () => {
  test("gets no copy, sets no limit, and is named", () => {
    const survey = sized({ ...oneShard, c: "-" }, { sizes: { c: 256 }, used: 200 });
    expect(limits(survey)).toEqual(["X 332 a,b"]);
    expect(decide(survey).kind).toBe("wait");
    expect(reasonOf(survey)).toStartWith(
      "c has too little memory for a shard of 200 MiB; give it more memory, or delete keys until each shard is below 102 MiB",
    );
  });

  test("is named if it joins as a fourth box", () => {
    const survey = sized({ ...usual, d: "- -" }, { sizes: { d: 256 }, used: 140 });
    expect(decide(survey).text).toBe("d is too small for shards of 105 MiB");
    expect(reasonOf(survey)).toStartWith("d has too little memory for a shard of 105 MiB");
  });

  test("keeps a copy that it has, and its other shard leaves room for that", () => {
    const survey = sized(usual, { sizes: { a: 1024, b: 1024 }, used: { X: 9, Y: 247, Z: 20 } });
    expect(limits(survey)).toEqual(["X 332 a,b", "Y 267 c", "Z 40 c"]);
    expect(decide(survey).kind).toBe("idle");
    expect(reasonOf(survey)).toStartWith("c has too little memory for a shard of 247 MiB");
  });

  test.each(["silent", "loading"])("limits a shard while it is %s only if it holds copies", (c) => {
    const options = { sizes: { a: 1024, b: 1024 }, used: 350 };
    expect(limits(sized({ ...oneShard, c }, options))).toEqual(["X 332 c"]);
    expect(limits(sized({ ...oneShard, c }, { ...options, empty: "c" }))).toEqual(["X 691 a,b"]);
  });

  test("is not assumed to hold a shard that has all its copies elsewhere", () => {
    const options = { sizes: { a: 2048, b: 2048 }, used: { X: 400, Y: 170, Z: 20 } };
    const survey = sized({ a: "X Z", b: "Y x", c: "silent" }, options);
    expect(limits(survey)).toContain("Y 228 c");
    expect(planMemory(survey).shards.get("Y").emptyLimitBytes >> 20).toBe(153);
  });

  test("is named although larger boxes keep extra replicas in its place", () => {
    const survey = sized(
      { a: "X Z y", b: "Y x z", c: "- -" },
      { sizes: { a: 2048, b: 2048 }, used: 200 },
    );
    expect(reasonOf(survey)).toStartWith("c has too little memory for a shard of 200 MiB");
  });

  test("gets no slots that would evict keys", () => {
    const target = { limitBytes: 20 * megabyte, site: { limitingBoxes: ["d"] }, evicts: true };
    const boxes = { ...usual, a: "X w", d: "W=0 z" };
    expect(decide(sized(boxes, { nodes: { "d:7000": target } })).text).toEndWith(
      "beyond the memory limit of d:7000",
    );
  });

  test("stops asking for a copy that it cannot load", () => {
    const survey = sized({ ...oneShard, c: "x?" }, { sizes: { a: 1024, b: 1024 }, used: 600 });
    expect(decide(survey).text).toBe(
      "empty the replica c:7000, because its box is short of memory",
    );
  });

  test("is not emptied while a durable shard needs it as a member, because that would block all other steps", () => {
    const durable = { state: "confirming", memberIds: ["X", "b0", "c0"], currentIds: ["X", "b0"] };
    const details = { sizes: { a: 1024, b: 1024 }, used: 600, nodes: { "a:7000": { durable } } };
    expect(decide(sized({ ...oneShard, c: "x?" }, details)).kind).not.toBe("task");
  });

  test("passes its copy on to a larger spare box", () => {
    const sizes = { a: 1024, b: 1024, d: 1024 };
    const next = (d) => decide(sized({ ...oneShard, d }, { sizes, used: 320 })).text;
    expect(next("-")).toBe("make d:7000 a replica of a:7000");
    expect(next("x")).toBe("empty the spare replica c:7000");
  });
});

describe("a maxmemory that does not fit", () => {
  test("is a risk, and lets the shards of a box grow only into the room that is left", () => {
    const survey = sized(usual, { maxmemory: 300, used: { X: 245, Y: 20, Z: 20 } });
    expect(limits(survey)).toEqual(["X 285 a,b", "Y 60 b", "Z 60 a"]);
    expect(reasonOf(survey)).toBe(
      "maxmemory does not fit the memory of a, b and c; remove that setting, which atoll config unset maxmemory does unless a box or node has its own",
    );
    expect(reasonOf(sized(usual, { maxmemory: 300 }))).toEndWith(
      ", or lower it with atoll config set maxmemory 153mb",
    );
    expect(healthOf(sized(usual, { maxmemory: 153 })).level).toBe("healthy");
    expect(reasonOf(sized(usual, { maxmemory: 300, used: 153.3 }))).not.toContain("lower it");
  });

  test("does not overbook a box that is off", () => {
    const options = { sizes: { a: 1024, b: 1024 }, maxmemory: 300, used: 150 };
    expect(limits(sized({ a: "X Z", b: "Y x", c: "silent" }, options))).toEqual([
      "X 332 a,b",
      "Y 172 c",
      "Z 172 c",
    ]);
  });

  test("still counts the data after it was lowered", () => {
    const nodes = { "a:7000": { limitBytes: 153 * megabyte } };
    const survey = sized(usual, { maxmemory: 153, used: { X: 247, Y: 20, Z: 20 }, nodes });
    expect(limits(survey)).toEqual(["X 267 a,b", "Y 40 b", "Z 40 a"]);
  });

  test("may use swap space, which otherwise does not count", () => {
    const swap = { swapBytes: 512 * megabyte };
    const memory = { a: swap, b: swap, c: swap };
    expect(limits(sized(oneShard, { maxmemory: 600 }))).toEqual(["X 374 a,b,c"]);
    expect(limits(sized(oneShard, { maxmemory: 600, memory }))).toEqual(["X 600 a,b,c"]);
    expect(limits(sized(oneShard, { memory }))).toEqual(["X 332 a,b,c"]);
  });
});

test.each([
  [usual, 0, ["a", "b"], "delete keys, or add a box, or give a and b more memory"],
  [
    oneShard,
    100,
    undefined,
    "delete keys, or raise the limit as far as it fits with atoll config set maxmemory 332mb",
  ],
  [oneShard, 332, undefined, "delete keys"],
])("a full site gives only advice that fits (%#)", (boxes, maxmemory, limitingBoxes, advice) => {
  const limitBytes = (maxmemory || 153) * megabyte;
  const nodes = { "a:7000": { limitBytes, site: { refusal: "memory", limitingBoxes } } };
  expect(reasonOf(sized(boxes, { maxmemory, nodes }))).toBe(
    `a:7000 is full, and refuses writes; ${advice}`,
  );
});

test("a full site first moves a replica to a new box", () => {
  const next = (boxes) => decide(sized({ ...usual, ...boxes }, { used: 143 })).text;
  expect(next({ d: "- -" })).toMatch(/^make d:7001 a replica of [abc]:7000/);
  expect(next({ d: "- z" })).toBe("empty the spare replica a:7001");
  expect(next({ a: "X -", d: "- z" })).toBe("make a:7001 a replica of d:7000");
  expect(next({ a: "X w", d: "W=0 z" })).toMatch(/^move \d+ slots from \S+ to d:7000/);
});

test("a box can leave a full site if the finished layout fits", () => {
  const boxes = { a: "X -", b: "Y", c: "Z", d: "x", e: "y", f: "z leaving" };
  expect(decide(sized(boxes, { used: 150, shape: { shards: 3 } })).kind).toBe("task");
});

describe("an extra replica", () => {
  const without = { a: "X Z", b: "Y x", c: "silent" };
  const withExtras = { a: "X Z y", b: "Y x z", c: "silent" };

  test("is made only if the box has room to spare, and the status says so", () => {
    expect(decide(sized(without, { used: 70 })).text).toStartWith("start another node");
    const survey = sized(without, { used: 107 });
    expect(decide(survey).kind).toBe("idle");
    expect(reasonOf(survey)).toContain("no extra replica of a:7001 and b:7000 is kept");
  });

  test("lowers no limit, but makes a primary wait before the box would overflow", () => {
    const survey = sized(withExtras, { used: 80 });
    expect(limits(survey)).toEqual(["X 153 a,b", "Y 153 b,c", "Z 153 a,c"]);
    const { shards, followsData } = planMemory(survey);
    expect([shards.get("X").holdBytes >> 20, followsData]).toEqual([83, true]);
    expect(decide(survey).kind).toBe("idle");
  });

  test("gives way at once when the box is almost full, unless its primary does not serve", () => {
    expect(decide(sized(withExtras, { used: 90 }))).toMatchObject({
      action: { kind: "release", port: 7002, primaryId: "Y" },
      isUrgent: true,
    });
    const nodes = { "b:7000": { isOk: false }, "a:7001": { isOk: false } };
    expect(decide(sized(withExtras, { used: 90, nodes })).kind).toBe("idle");
  });

  test("gets only the memory that is safe on a tiny box", () => {
    const sizes = { a: 256, b: 256, c: 256 };
    expect(decide(sized(withExtras, { sizes, used: 5 })).kind).toBe("idle");
    expect(decide(sized(withExtras, { sizes, used: 10 })).action.kind).toBe("release");
  });

  test("has its node stopped once it has given way, but only if the box needs that memory", () => {
    const emptied = { a: "X Z -", b: "Y x", c: "silent" };
    expect(decide(sized(emptied, { used: 150 }))).toMatchObject({
      action: { kind: "removeNode", port: 7002 },
      isUrgent: true,
    });
    expect(decide(sized(emptied, { used: 107 })).kind).toBe("idle");
  });

  test("stays if the disk of its primary fails", () => {
    const boxes = { b: { diskTrouble: "has a full disk" } };
    const survey = sized({ ...withExtras, b: "Y x" }, { used: 90, boxes });
    expect(decide(survey).action).toEqual({ kind: "failover", port: 7002 });
  });

  test("also gives way to other programs, and does not return at once", () => {
    const boxesWith = (free) => ({
      a: { freeBytes: free * megabyte },
      b: { freeBytes: free * megabyte },
    });
    expect(decide(sized(withExtras, { used: 20, boxes: boxesWith(40) })).action.kind).toBe(
      "release",
    );
    expect(decide(sized(without, { used: 20, boxes: boxesWith(60) })).kind).toBe("idle");
  });

  test("is never a replica that only waits to move to a new box", () => {
    const boxes = { a: "X z", b: "Y", c: "Z", d: "x", e: "y", f: "-" };
    const survey = sized(boxes, { used: 153, shape: { shards: 3 } });
    expect(decide(survey).text).toBe("make f:7000 a replica of c:7000");
    const options = { used: 153, shape: { shards: 3 }, empty: "f" };
    expect(decide(sized({ ...boxes, f: "silent" }, options)).kind).toBe("idle");
  });
});

describe("a node that is killed for memory", () => {
  const killed = (isRepeated) => ({ c: { kill: { port: 7000, isRepeated } } });

  test("is reported although it runs again", () => {
    expect(reasonOf(sized(oneShard, { memory: killed(false) }))).toStartWith(
      "c had too little memory, so the kernel has killed node 7000",
    );
  });

  test("loses its files only if another node serves its shard", () => {
    const boxes = { c: { absent: [{ port: 7000, reason: "down", isStarved: true }] } };
    const next = (a) => decide(sized({ ...oneShard, a, c: "down" }, { boxes })).action?.kind;
    expect([next("X"), next("x")]).toEqual(["setAside", undefined]);
  });

  test("gets a new copy only with a wide margin", () => {
    const boxes = { c: { freeBytes: 450 * megabyte } };
    const next = (used, memory) =>
      decide(sized({ ...oneShard, c: "-" }, { used, memory, boxes })).kind;
    expect([next(300), next(300, killed(true)), next(200, killed(true))]).toEqual([
      "task",
      "wait",
      "task",
    ]);
  });
});

test("a box whose memory other programs use is named", () => {
  const boxes = { c: { freeBytes: 100 * megabyte } };
  expect(reasonOf(sized({ ...oneShard, c: "-" }, { boxes }))).toStartWith(
    "c has too little memory free for a shard of 100 MiB; stop other programs there",
  );
});
