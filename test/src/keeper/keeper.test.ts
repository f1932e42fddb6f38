import { describe, expect, test } from "bun:test";
import { Keeper } from "../../../src/keeper/core.ts";
import type { KeeperEffect } from "../../../src/keeper/effects.ts";
import type { Answer, Observation } from "../../../src/keeper/report.ts";
import {
  answer,
  answersOf,
  type Boxes,
  type Details,
  derivedSettings,
  emptyReport,
  member,
  reportsOf,
  siteOf,
  usual,
  viewOf,
} from "./sites.ts";

const settings = {
  ...derivedSettings,
  list: ["a:7000", "b:7000", "c:7000"],
  port: 7000,
  isWitness: false,
  shape: {},
  nodeTimeoutMs: 5000,
};
const steadyMs = 10_000;
const backing = { backs: "run-a" };
/** Box a has to take over shard X. */
const uneven = { a: "x z", b: "Y X", c: "Z y" };
const failover = { kind: "begin", step: { kind: "failover", port: 7000 } };

/** The keeper of box a. The other boxes back it, unless `details` say otherwise. */
class Bench {
  readonly keeper: Keeper;
  nowMs = 0;

  constructor(
    public boxes: Boxes,
    public details: Details = {},
  ) {
    const { nodes, absent, site } = reportsOf(boxes, details)[0]!;
    const record = {
      id: "a",
      // The nodes in these reports are not durable, so the site has been switched off.
      site: { modeVersion: 2, ...site! },
      nodeCount: nodes.length + absent.length,
      hasEnded: false,
    };
    this.keeper = new Keeper(settings, "run-a", record);
    this.round();
  }

  round(afterMs = 0, ended?: Observation["ended"]): KeeperEffect[] {
    const { keeper, boxes } = this;
    const details = { ...this.details, boxes: { b: backing, c: backing, ...this.details.boxes } };
    const reports = reportsOf(boxes, details);
    const { nodes, absent, freeBytes, diskTrouble } = reports[0]!;
    const own = nodes.map((node) => ({ ...node, view: viewOf(reports, node.id) }));
    keeper.observe({ nodes: own, absent, freeBytes, diskTrouble, ended });
    // The layout of the other nodes is that of ours.
    const all = { layout: keeper.report().nodes[0]!.layout };
    const others = answersOf(boxes, { ...details, nodes: { ...details.nodes, all } }).slice(1);
    this.nowMs += afterMs;
    const effects = keeper.round([answer(keeper.report()), ...others], this.nowMs);
    return effects.filter(({ kind }) => kind !== "log");
  }

  /** Returns the effects of the round that asks for the turn after this time, and of the next. */
  turn(afterMs = steadyMs): KeeperEffect[] {
    return [...this.round(afterMs), ...this.round()];
  }

  get outlook(): string {
    return `${this.keeper.outlook.state}: ${this.keeper.outlook.text}`;
  }
}

describe("a box without a site", () => {
  const id = "1".repeat(32);
  const silent = (name: string): Answer => ({ contact: `${name}:7000`, silence: "is silent" });

  test("waits visibly, stores nothing, and takes no request", () => {
    const keeper = new Keeper(settings, id, undefined);
    expect(keeper.round([answer(keeper.report(), "a:7000"), silent("b"), silent("c")], 0)).toEqual(
      [],
    );
    expect(keeper.outlook).toEqual({
      state: "forming",
      text: "1 of 3 boxes; b is silent; c is silent",
    });
    expect(keeper.submit({ kind: "leave" })).toEqual({
      refusal: "this box has not joined a site yet",
    });
  });

  test("founds one in the round after all have proposed it", () => {
    const keepers = [..."124"].map((digit) => new Keeper(settings, digit.repeat(32), undefined));
    const round = (): KeeperEffect[][] => {
      const answers = keepers.map((each, i) => answer(each.report(), settings.list[i]));
      return keepers.map((each) => each.round(answers, 0));
    };
    expect(round()).toEqual([[], [], []]);
    for (const effects of round()) {
      expect(effects).toMatchObject([
        { kind: "save", record: { site: { id: "7".repeat(32) }, nodeCount: 2 } },
        { kind: "log", text: `Created the site ${"7".repeat(32)}.` },
      ]);
    }
  });

  test("joins the site of a caller that has the same list", () => {
    const keeper = new Keeper(settings, id, undefined);
    const caller = emptyReport("d", { site: siteOf(usual) });
    keeper.onCall({ ...caller, list: ["e:7000"] }, "10.0.0.4", 0);
    expect(keeper.contacts()).toEqual(settings.list);
    keeper.onCall(caller, "10.0.0.4", 0);
    expect(keeper.contacts()).toContain("10.0.0.4:7000");
    keeper.round([answer(keeper.report(), "a:7000"), answer(caller, "10.0.0.4:7000")], 0);
    expect(keeper.record?.site.id).toBe("site");
  });

  test("joins under its address only when a silent entry has had time to be its own", () => {
    const keeper = new Keeper(settings, id, undefined);
    const answers = [
      silent("a"),
      answer(emptyReport("b", { site: siteOf({ b: "" }) })),
      silent("c"),
    ];
    expect(keeper.round(answers, 100)).toEqual([]);
    expect(keeper.round(answers, 5100)[1]).toEqual({ kind: "log", text: "Joined the site site." });
    expect(keeper.report().name).toBe("10.0.0.1:7000");
  });
});

describe("the record", () => {
  test("is saved only when it changes", () => {
    const bench = new Bench(usual);
    expect(bench.turn()).toEqual([]);
    expect(bench.outlook).toBe("healthy: nothing to do");
    bench.boxes = { ...usual, d: "silent -" };
    const members = [..."abcd"].map((id) => ({ id }));
    expect(bench.round()).toMatchObject([{ kind: "save", record: { site: { members } } }]);
    expect(bench.outlook).toBe("waiting: 3 of 4 boxes; d does not answer");
    expect(bench.keeper.contacts()).toContain("d:7000");
    expect(bench.keeper.lines().map(({ name, isOwn, silence }) => [name, isOwn, silence])).toEqual([
      ["a:7000", true, undefined],
      ["b:7000", false, undefined],
      ["c:7000", false, undefined],
      ["d:7000", false, "does not answer"],
    ]);
  });

  test("takes nothing from another site, whose boxes get no turn", () => {
    const bench = new Bench(usual);
    const site = siteOf({ ...usual, d: "-" }, { id: "other" });
    bench.details = { boxes: { c: { site } } };
    expect(bench.round()).toEqual([]);
    const stranger = emptyReport("d", { site, wantsTurn: true });
    expect(bench.keeper.onCall(stranger, "10.0.0.4", 0).backs).toBeUndefined();
    const own = { ...stranger, site: siteOf(usual) };
    expect(bench.keeper.onCall(own, "10.0.0.4", 0).backs).toBe("run-d");
  });

  test("says that the founding is over when each shard has its replica", () => {
    const bench = new Bench({ ...usual, b: "Y x?" }, { site: { wasWhole: false } });
    expect(bench.outlook).toBe("forming: b:7001 synchronizes with a:7000");
    bench.boxes = usual;
    expect(bench.round()).toMatchObject([{ kind: "save", record: { site: { wasWhole: true } } }]);
  });
});

describe("a step", () => {
  test("waits until boxes and nodes have stopped coming and going", () => {
    const bench = new Bench(uneven);
    expect(bench.turn(steadyMs - 1)).toEqual([]);
    expect(bench.outlook).toBe(
      "working: next, after 10 s without a change: let a:7000 take over from b:7001",
    );
    bench.details = { boxes: { c: { runId: "again" } } };
    expect(bench.turn(1)).toEqual([]);
    expect(bench.turn()).toEqual([failover]);
  });

  test("for a missing box waits longer", () => {
    const bench = new Bench({ a: "X z -", b: "Y Z x", c: "silent -" });
    expect(bench.turn(59_999)).toEqual([]);
    expect(bench.outlook).toStartWith("waiting: 2 of 3 boxes; c does not answer; next, after 60 s");
    expect(bench.turn(1)).toMatchObject([{ step: { kind: "replicate", port: 7002 } }]);
  });

  test.each(["Y Z down", "Y Z x silent"])(
    "for a missing box is not postponed by a moment of %p",
    (b) => {
      const boxes = { a: "X z -", b: "Y Z x", c: "silent -" };
      const bench = new Bench(boxes);
      bench.boxes = { ...boxes, b };
      bench.round(55_000);
      bench.boxes = boxes;
      bench.round(1000);
      expect(bench.turn()).toMatchObject([{ step: { kind: "replicate", port: 7002 } }]);
    },
  );

  test("for dead nodes is not postponed by a short silence of their box", () => {
    const boxes = { a: "X z -", b: "Y Z x", c: "down down" };
    const bench = new Bench(boxes);
    bench.boxes = { ...boxes, c: "down down silent" };
    bench.round(55_000);
    bench.boxes = boxes;
    bench.round(1000);
    expect(bench.turn()).toMatchObject([{ step: { kind: "replicate", port: 7002 } }]);
  });

  test("for a missing box does not count the time without a majority", () => {
    const bench = new Bench({ a: "X z -", b: "Y Z x silent", c: "silent -" });
    bench.boxes = { ...bench.boxes, b: "Y Z x" };
    bench.round(600_000);
    expect(bench.turn(59_999)).toEqual([]);
    expect(bench.turn(1)).toMatchObject([{ step: { kind: "replicate", port: 7002 } }]);
  });

  test("that gives a new site its replicas does not wait", () => {
    const bench = new Bench({ ...usual, a: "X -" }, { site: { wasWhole: false } });
    expect(bench.round()).toMatchObject([{ step: { kind: "replicate", primaryId: "Z" } }]);
  });

  test("needs the backing of the majority, after asking for it", () => {
    const bench = new Bench(uneven, { boxes: { b: {}, c: {} } });
    expect(bench.turn()).toEqual([]);
    expect(bench.keeper.report()).toMatchObject({ wantsTurn: true, backs: "run-a" });
    bench.details = { boxes: { b: {} } };
    expect(bench.round()).toEqual([failover]);
    expect(new Bench(uneven).round(steadyMs)).toEqual([]);
  });

  test("gives way to a box with a smaller ID that asks, too", () => {
    const bench = new Bench(uneven, { boxes: { b: { wantsTurn: true, runId: "0" }, c: {} } });
    bench.turn();
    expect(bench.keeper.report().wantsTurn).toBe(false);
  });

  test("is left to the box that it concerns", () => {
    const bench = new Bench({ a: "X Z", b: "Y x", c: "z y" });
    expect(bench.turn()).toEqual([]);
    expect(bench.outlook).toBe("working: next: let c:7000 take over from a:7001");
  });

  test("does not begin during another one", () => {
    const bench = new Bench(uneven, { boxes: { b: { ...backing, doing: "move slots" } } });
    expect(bench.turn()).toEqual([]);
    expect(bench.outlook).toBe("working: now: move slots");
    bench.details = {};
    expect(bench.turn()).toEqual([failover]);
    expect(bench.turn()).toEqual([]);
    expect(bench.keeper.report().wantsTurn).toBe(true);
  });

  test("that has failed is tried again, later each time", () => {
    const bench = new Bench(uneven);
    bench.turn();
    for (const waitMs of [steadyMs, 2 * steadyMs, 4 * steadyMs]) {
      bench.round(0, { problem: "no votes" });
      expect(bench.turn(waitMs - 1)).toEqual([]);
      expect(bench.outlook).toBe("waiting: could not let a:7000 take over from b:7001: no votes");
      expect(bench.turn(1)).toEqual([failover]);
    }
  });

  test("does not wait for another one that has failed", () => {
    const bench = new Bench(uneven);
    bench.turn();
    bench.round(0, { problem: "no votes" });
    bench.boxes = { ...uneven, a: "x -" };
    expect(bench.turn(0)).toMatchObject([{ step: { kind: "replicate" } }]);
  });

  test("adds a node to the record at once, and takes one out when it has stopped", () => {
    expect(new Bench({ ...usual, a: "X" }).turn()).toMatchObject([{ record: { nodeCount: 2 } }]);
    const bench = new Bench({ ...usual, a: "X z -" });
    expect(bench.turn()).toEqual([{ kind: "begin", step: { kind: "removeNode", port: 7002 } }]);
    bench.boxes = usual;
    expect(bench.round(0, {})).toMatchObject([{ record: { nodeCount: 2 } }]);
  });
});

describe("the pause", () => {
  const paused = { nodes: { "d:7000": { isPaused: true } } };
  const pausedText = "paused by cluster-keeper-paused on d:7000";

  test("holds up all steps, also while its node is silent", () => {
    const bench = new Bench({ ...uneven, d: "witness -" }, paused);
    expect(bench.turn()).toEqual([]);
    expect(bench.outlook).toBe(`paused: ${pausedText}`);
    for (const d of ["witness silent -", "witness down"]) {
      bench.boxes = { ...uneven, d };
      expect([...bench.turn(), ...bench.turn()]).toEqual([]);
      expect(bench.outlook).toEndWith(pausedText);
    }
    bench.boxes = { ...uneven, d: "witness -" };
    bench.details = {};
    expect([...bench.turn(), ...bench.turn()]).toEqual([failover]);
  });

  test("of a silent box ends when the boxes that answer are resumed", () => {
    const nodes = { ...paused.nodes, "b:7000": { isPaused: true } };
    const bench = new Bench({ ...uneven, d: "witness -" }, { nodes });
    bench.boxes = { ...uneven, d: "witness silent -" };
    expect([...bench.turn(), ...bench.turn()]).toEqual([]);
    bench.details = {};
    expect([...bench.turn(), ...bench.turn()]).toEqual([failover]);
  });

  test("does not hold up an operator's restart", () => {
    const bench = new Bench({ ...usual, d: "witness -" }, paused);
    bench.keeper.submit({ kind: "restart" });
    expect(bench.turn()).toEqual([{ kind: "begin", step: { kind: "restart" } }]);
  });
});

describe("requests", () => {
  const four = { a: "- -", b: "X z", c: "Y x", d: "Z y" };
  const stateOf = ({ keeper }: Bench) => keeper.record?.site.members[0]?.state;

  test("to leave and to restart are taken back", () => {
    const bench = new Bench(four);
    expect(bench.keeper.submit({ kind: "leave" })).toMatchObject({ effects: [{ kind: "save" }] });
    bench.keeper.submit({ kind: "restart" });
    expect([stateOf(bench), bench.keeper.report().wantsRestart]).toEqual(["leaving", true]);
    bench.keeper.submit({ kind: "stay" });
    expect([stateOf(bench), bench.keeper.report().wantsRestart]).toEqual(["member", false]);
  });

  test("are refused with a reason", () => {
    const { keeper } = new Bench(usual);
    expect(keeper.submit({ kind: "leave" })).toHaveProperty("refusal");
    expect(keeper.submit({ kind: "dismiss", name: "b", losesData: false })).toHaveProperty(
      "refusal",
    );
  });

  test("a box that has left ends when another one knows that", () => {
    const bench = new Bench(four);
    bench.keeper.submit({ kind: "leave" });
    bench.turn();
    expect(stateOf(bench)).toBe("gone");
    expect(bench.round()).toEqual([]);
    expect(bench.outlook).toBe("working: telling the other boxes that this one has left");
    expect(bench.keeper.submit({ kind: "stay" })).toEqual({
      refusal: "this box has left its site",
    });
    bench.details = { site: { members: [member("a", { state: "gone" })] } };
    expect(bench.round()).toMatchObject([{ record: { hasEnded: true } }, { kind: "end" }]);
  });
});

test("a box whose nodes still serve is not called lost, and cannot be given up", () => {
  const { keeper } = new Bench({ a: "X w", b: "Y x", c: "silent Z y", d: "W z" });
  expect(keeper.outlook.text).toEndWith(
    "still seem to be served, by nodes whose box process is not responding",
  );
  expect(keeper.submit({ kind: "dismiss", name: "c", losesData: true })).toEqual({
    refusal: expect.stringContaining("still serve slots"),
  });
});

test("slots without a primary get the time for an election after a box has fallen silent", () => {
  const bench = new Bench({ a: "X w", b: "Y x", c: "Z y", d: "W z" });
  const settlesInMs = (afterMs: number): number => {
    bench.round(afterMs);
    return bench.keeper.settlesInMs;
  };
  expect(settlesInMs(0)).toBe(0);
  bench.boxes = { ...bench.boxes, c: "silent Z y" };
  expect([60_000, 4000, 32_000].map(settlesInMs)).toEqual([35_000, 31_000, 0]);
});

test("a durable primary that has just taken over gets that time, too", () => {
  const durable = { state: "waiting", memberIds: ["X", "b1"], currentIds: [] };
  expect(new Bench(usual, { nodes: { "a:7000": { durable } } }).keeper.settlesInMs).toBeGreaterThan(
    0,
  );
});

test("settings that differ between the boxes are named", () => {
  const boxes = { b: { nodeTimeoutMs: 900 }, c: { nodeTimeoutMs: 5000, hasOwnPassword: true } };
  expect(new Bench(usual, { boxes }).keeper.outlook).toEqual({
    state: "healthy",
    text: "nothing to do; b has --node-timeout 900, but this box has 5000; clients need a different password on c than on this box",
  });
});

test("a Sentinel port that this box lacks is named", () => {
  const boxes = { b: { sentinelName: "shop" }, c: { sentinelName: "" } };
  expect(new Bench(usual, { boxes }).keeper.outlook.text).toBe(
    "nothing to do; b has a Sentinel port for the name shop, but this box has no Sentinel port",
  );
});

describe("the verdict", () => {
  test("does not outlast the rounds, here or in an answer", () => {
    const { keeper } = new Bench(usual);
    const caller = reportsOf(usual)[1];
    const at = (nowMs) => [keeper.healthAt(nowMs).level, keeper.onCall(caller, "b", nowMs).isStale];
    expect([at(2000), at(2001)]).toEqual([
      ["healthy", undefined],
      ["at-risk", true],
    ]);
  });

  test("spreads without a pause", () => {
    const bench = new Bench(usual, { boxes: { b: { level: "healthy" } } });
    const caller = reportsOf(usual)[1];
    expect(["healthy", "down"].map((level) => bench.keeper.isNews({ ...caller, level }))).toEqual([
      false,
      true,
    ]);
    bench.details = { nodes: { "b:7001": { isBarred: true } } };
    bench.round();
    expect([bench.keeper.outlook.state, bench.keeper.pauseMs]).toEqual(["idle", 50]);
  });
});

test("a site that never becomes steady still takes its step", () => {
  const bench = new Bench(uneven);
  const effects = Array.from({ length: 8 }, (_, i) => {
    bench.details = { boxes: { c: { ...backing, runId: `run-c${i}` } } };
    return bench.round(steadyMs / 2);
  });
  expect(effects.findIndex((some) => some.length > 0)).toBe(6);
  expect(effects[6]).toEqual([failover]);
});

test("the nodes announce the address that the other boxes call, if calls leave from another", () => {
  const bench = new Bench(usual);
  const announced = (ownIp, afterMs) => {
    bench.keeper.onCall(reportsOf(usual)[1], "10.0.0.2", bench.nowMs + afterMs, ownIp);
    bench.round(afterMs);
    return bench.keeper.instructions(bench.nowMs).ip;
  };
  expect([announced("10.0.0.1", 0), announced("10.0.0.77", 0)]).toEqual([undefined, "10.0.0.77"]);
  expect(announced("10.0.0.1", 11_000)).toBeUndefined();
});

test("a box with a bad disk changes nothing that it would have to save", () => {
  const nodes = { "a:7000": { site: { hasVote: true, voterCount: 4, currentIds: ["b1"] } } };
  const details = { nodes, boxes: { a: { diskTrouble: "has a full disk" } } };
  const bench = new Bench({ ...usual, d: "- -" }, details);
  expect(bench.keeper.submit({ kind: "leave" }).refusal).toStartWith(
    "this box has a full disk; stop it",
  );
  expect(bench.keeper.record.site.members[0].voterId).toBeUndefined();
  bench.details = { nodes };
  expect(bench.round()[0].record.site.members[0].voterId).toBe("X");
});

describe("the shared configuration", () => {
  const version = { number: 1, runId: "run-b" };
  const content = { text: "hz 20", editIds: [] };

  /** Returns the call of box b, with a new configuration. */
  function offerTo({ record }: Keeper, changes = {}) {
    const shared = { promised: version, version, content };
    return { ...reportsOf(usual, {})[1], site: { ...record.site, ...changes }, shared };
  }

  test("a configuration in a call is saved, and the answer shows it", () => {
    const { keeper } = new Bench(usual);
    const offer = offerTo(keeper);
    expect(keeper.learnFromCall(offer).effects).toMatchObject([
      { kind: "save", record: { shared: content } },
    ]);
    expect(keeper.onCall(offer, "10.0.0.2", 0).shared.version).toEqual(version);
    expect(keeper.learnFromCall(offer)).toEqual({ effects: [] });
  });

  test("calls of another site or recovery, and calls before the first round, change nothing", () => {
    const { keeper } = new Bench(usual);
    const recovery = { rank: 1000, presentIds: ["b"], admittedIds: [] };
    for (const changes of [{ id: "another" }, { recovery }])
      expect(keeper.learnFromCall(offerTo(keeper, changes))).toEqual({ effects: [] });
    const starting = new Keeper(settings, "run-a", keeper.record);
    expect(starting.learnFromCall(offerTo(keeper))).toEqual({ effects: [] });
  });

  test("only the first call after writing a configuration carries its text", () => {
    const bench = new Bench(usual);
    expect(bench.keeper.edit(() => content.text, 0).effects).toMatchObject([{ kind: "save" }]);
    bench.details.boxes = { b: { shared: { ...bench.keeper.report().shared, ticket: undefined } } };
    const steps = Array.from({ length: 2 }, () => {
      bench.round();
      return [bench.keeper.call(0).shared.content?.text, bench.keeper.pauseMs === 0];
    });
    expect(steps).toEqual([
      [content.text, true],
      [undefined, false],
    ]);
  });

  test.each([false, true])("a box whose disk refuses the text does not count: %p", (isUnsaved) => {
    const bench = new Bench({ ...usual, c: "Z y silent" });
    bench.keeper.edit(() => "hz 20", 0);
    const effects = Array.from({ length: 9 }, () => {
      bench.details.boxes = { b: { shared: { ...bench.keeper.report().shared, isUnsaved } } };
      return bench.round(1000);
    });
    const problem = isUnsaved ? expect.stringContaining("Nothing has changed") : undefined;
    expect(effects.flat().filter(({ kind }) => kind === "edited")).toMatchObject([{ problem }]);
  });
});

test("writes change the report of a healthy site only by much memory", () => {
  const bench = new Bench(usual);
  const { usedBytes } = bench.keeper.report().nodes[0];
  const after = (added, others = {}) => {
    const nodes = { "a:7000": { usedBytes: usedBytes + added, offset: added }, ...others };
    bench.details = { nodes };
    bench.round();
    const [node] = bench.keeper.report().nodes;
    return [node.usedBytes - usedBytes, node.offset];
  };
  expect([after(30_000), after(60_000), after(70_000)]).toEqual([
    [0, undefined],
    [60_000, undefined],
    [60_000, undefined],
  ]);
  const trouble = { "b:7001": { isBarred: true } };
  after(70_000, trouble);
  expect(after(70_001, trouble)).toEqual([70_001, 70_001]);
});

test("a report does not depend on the order in which the nodes have replied", () => {
  const { keeper } = new Bench(usual);
  const reports = reportsOf(usual);
  const [first, second] = reports[0]!.nodes.map((node) => ({
    ...node,
    view: viewOf(reports, node.id),
  }));
  second.view.reverse();
  const after = (...nodes) => {
    keeper.observe({ nodes, absent: [], freeBytes: 0 });
    return keeper.report();
  };
  expect(after(second, first)).toEqual(after(first, second));
});
