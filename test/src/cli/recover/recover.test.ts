/** The planner and the session of `atoll recover`, with invented situations. */

import { describe, expect, test } from "bun:test";
import { judgedState } from "../../../../src/cli/recover/observer.ts";
import { planOf } from "../../../../src/cli/recover/plan.ts";
import { RecoverySession } from "../../../../src/cli/recover/session.ts";
import { hasMoved } from "../../../../src/cli/recover/target.ts";
import { refusalOf } from "../../../../src/deployment/collect/source.ts";
import { silences } from "../../../../src/health/box-phrases.ts";
import { cause, causeText, usualCause } from "../../../../src/health/cause.ts";
import { healthFrom } from "../../../../src/health/site.ts";
import { changed, failedNode, sampleFleet } from "../../../support/dashboard/sample-fleets.ts";

/** The history `replid`, which has branched from "first" at the offset `forkedAt`, if that is given. */
function descentOf(offset, replid = "first", forkedAt = undefined) {
  const ancestors = forkedAt ? [{ replid: "first", offset: forkedAt }] : [];
  return offset > 1 ? { replid, offset, ancestors } : undefined;
}

function running(
  id,
  {
    of,
    slots = [],
    offset = 10,
    descent = descentOf(offset),
    keys = 1,
    shortfall,
    reachedIds = [],
    facts,
    ...rest
  } = {},
) {
  return {
    id,
    host: id,
    address: `${id}:7000`,
    role: of ? "replica" : "primary",
    primary: of ? `${of}:7000` : null,
    slots,
    standing: "up",
    problem: null,
    view: { id, slots, primaryId: of, reachedIds },
    facts: {
      runId: id,
      keys: [[0, keys]],
      replication: { offset, descent, shortfall, linkDownMs: 9000 },
      ...facts,
    },
    ...rest,
  };
}

function lost(id, more) {
  const problem = { code: "silent", text: "no reply" };
  return { ...running(id), standing: "failed", facts: null, view: undefined, problem, ...more };
}

const low = [[0, 99]];
const high = [[100, 16_383]];

/** The primaries a and b are lost. Only a has replicas, of which d is further ahead. */
function outage(changes = {}, more = {}) {
  const nodes = {
    a: lost("a", { slots: low }),
    b: lost("b", { slots: high }),
    c: running("c", { of: "a" }),
    d: running("d", { of: "a", offset: 20 }),
    ...changes,
  };
  return {
    fleet: { kind: "cluster", nodes: Object.values(nodes) },
    health: { level: "down", causes: [], reason: "two primaries are gone" },
    advice: "",
    nodeTimeoutMs: 1000,
    steadyMs: 60_000,
    verdictMs: Infinity,
    lastOffsets: new Map([["a", 120]]),
    differences: [],
    ...more,
  };
}

/** A name with a question mark is a silent box. `first` changes the first box. */
function inSite(names, first = {}, more = {}) {
  const boxes = names.split(" ").map((name, index) => ({
    name: `${name[0]}:7000`,
    silence: name.endsWith("?") ? "does not answer" : undefined,
    nodes: [],
    absent: [],
    ...(index === 0 && first),
  }));
  return outage(
    {},
    { site: { boxes, shape: {}, outlook: { state: "waiting", text: "" }, ...more } },
  );
}

/** A durable node whose shard has these members, each named by one letter. `code`: the trouble that it reports. */
function durableNode(id, members, code, more) {
  const causes = code ? [{ code, subject: `${id}:7000`, values: {}, remedies: [] }] : [];
  const durable = { state: "none", memberIds: [...members], trouble: code ?? "", causes };
  return running(id, { ...more, facts: { durable } });
}

/** A site of three durable shards. The primaries a and b are lost. Only a has a copy, c. The third primary is d. */
function durableSite(names, changes = {}) {
  const { fleet } = outage({
    b: lost("b", { slots: [[100, 199]] }),
    c: durableNode("c", "ac", "durable-voteless", { of: "a" }),
    d: durableNode("d", "de", "durable-voteless", { slots: [[200, 16_383]] }),
    ...changes,
  });
  const situation = { ...inSite(names), fleet };
  // An empty box with the name of a lost one waits to join.
  for (const box of situation.site.boxes)
    box.isApplicant = !box.silence && names.includes(`${box.name[0]}?`);
  return situation;
}

function summary(situation) {
  const { kind, steps, reason, instruction } = planOf(situation);
  if (kind === "chooseCopy") return kind;
  return (
    steps?.map((step) => `${step.kind} ${step.heir?.id ?? step.boxes}`).join("; ") ??
    `${kind}: ${reason ?? instruction}`
  );
}

describe("the plan", () => {
  const withA = (more) => outage({ a: lost("a", { slots: low, ...more }) });
  const withD = (more) => outage({ d: running("d", { of: "a", offset: 20, ...more }) });
  const withAbsent = (node) =>
    inSite("c d e a?", { absent: [{ port: 7001, reason: "down", ...node }] });
  const durable = (found) => {
    const copy = (id, offset) =>
      running(id, {
        of: "a",
        offset,
        facts: { durable: { memberIds: ["c", "d"], trouble: causeText(found), causes: [found] } },
      });
    return outage({ c: copy("c", 10), d: copy("d", 20) });
  };
  const servers = (kind) =>
    outage(
      {},
      judgedState(
        changed(sampleFleet({ kind }), {
          0: failedNode,
          1: { facts: { link: { state: "down" } } },
        }),
      ),
    );

  test.each([
    ["takes the replica that is ahead", outage(), "takeOver d; claim d"],
    [
      "counts the file of a restarted replica",
      withD({ facts: { replication: { offset: 1, fileOffset: 20, descent: descentOf(20) } } }),
      "takeOver d",
    ],
    ["passes over an emptied replica", withD({ keys: 0, shortfall: "cut" }), "takeOver c"],
    [
      "passes over an incomplete replica",
      withD({ offset: 10, keys: 2, shortfall: "cut" }),
      "takeOver c",
    ],
    [
      "leaves the choice to the operator if that replica is ahead",
      withD({ shortfall: "cut" }),
      "chooseCopy",
    ],
    [
      "does not compare the offsets of two branches",
      withD({ descent: descentOf(20, "second", 5) }),
      "chooseCopy",
    ],
    ["nor those of unrelated histories", withD({ descent: descentOf(20, "other") }), "chooseCopy"],
    [
      "takes a history that continues the other",
      withD({ descent: descentOf(20, "second", 10) }),
      "takeOver d",
    ],
    [
      "ignores pings on an abandoned branch",
      outage({
        c: running("c", { of: "a", offset: 90, descent: descentOf(5) }),
        d: running("d", { of: "a", offset: 20, descent: descentOf(20, "second", 5) }),
      }),
      "takeOver d",
    ],
    [
      "does not count the keys of restarted replicas",
      outage({
        c: running("c", { of: "a", offset: 1 }),
        d: running("d", { of: "a", offset: 1, keys: 9 }),
      }),
      "chooseCopy",
    ],
    [
      "does not pass over an incomplete replica without an offset",
      withD({ offset: 1, shortfall: "cut" }),
      "chooseCopy",
    ],
    [
      "finds a copy that follows another lost node",
      outage({ d: running("d", { of: "e", offset: 20 }), e: lost("e") }),
      "takeOver d",
    ],
    [
      "waits for a primary that has not heard of its successor",
      outage({
        e: lost("e"),
        a: running("a", { slots: low }),
        d: running("d", {
          of: "e",
          view: { id: "d", slots: [], primaryId: "e", primarySlots: low, reachedIds: [] },
        }),
      }),
      "do not agree about d",
    ],
    ["does not bring deleted keys back", withD({ keys: 0 }), "takeOver d"],
    [
      "prefers an incomplete replica to a new one",
      outage({
        c: running("c", { of: "a", shortfall: "cut" }),
        d: running("d", { of: "a", keys: 0, offset: 1 }),
      }),
      "takeOver c",
    ],
    [
      "spares a primary that one other node reaches",
      withD({ reachedIds: ["a"] }),
      "is still running according to d:7000",
    ],
    [
      "spares one without room for a client",
      withA({ problem: refusalOf("INFO", { text: "ERR max number" }) }),
      "cannot be asked",
    ],
    ["gives lost slots to an empty primary", outage({ e: running("e") }), "claim e"],
    ["gives none to a witness", outage({ e: running("e", { isWitness: true }) }), "claim d"],
    ["leaves time for an election", outage({}, { steadyMs: 4000 }), "wait: the nodes may still"],
    [
      "waits for a loading primary",
      withA({ facts: { isLoading: true } }),
      "wait: a:7000 is starting",
    ],
    [
      "spares a primary that the others reach",
      withA({ standing: "up" }),
      "wait: a:7000 does not answer this command",
    ],
    [
      "spares one that refuses the login",
      withA({ problem: { code: "denied", text: "" } }),
      "cannot be asked",
    ],
    [
      "spares one in a script",
      withA({ problem: refusalOf("INFO", { text: "BUSY" }) }),
      "stuck in a script",
    ],
    ["notices a partition", withD({ standing: "suspected" }), "do not agree about d"],
    [
      "notices an election that is not known yet",
      withD({ view: { id: "d", slots: low, reachedIds: [] } }),
      "do not agree about d",
    ],
    [
      "trusts durable nodes about the best copy",
      durable(cause("durable-minority", { subject: "c:7000", count: 2, total: 5, needed: 3 })),
      "loseData c",
    ],
    ["never forces a durable election", durable(cause("durable-electing", {})), "instruct"],
    ["needs a box for a site", withD({ facts: { keeper: {} } }), "on one of its boxes"],
    ["only advises servers", servers("servers"), "REPLICAOF NO ONE"],
    ["only advises sentinels", servers("sentinel"), "SENTINEL FAILOVER"],
    ["removes each silent box", inSite("c d a a? b?"), "takeOver d; abandon a:7000,b:7000"],
    ["needs the majority of the boxes", inSite("c a? b?"), "Bring back a:7000, b:7000"],
    ["needs three boxes to remain", inSite("c a a? b?"), "Bring back b:7000."],
    ["recognizes a new address", inSite("c a? b?", {}, { hasMoved: true }), "new addresses"],
    [
      "waits with the keeper",
      inSite("c d e a?", {}, { isSettling: true }),
      "wait: the nodes may still",
    ],
    [
      "spares a primary that its box reaches",
      inSite("a c d", { nodes: [{ id: "a", slots: [] }] }),
      "all nodes of a",
    ],
    ["waits for a node of a box", withAbsent({ reason: "loading" }), "wait: c:7001 is starting"],
    ["lets a box restart its node", withAbsent({}), "trying to start"],
    [
      "spares a damaged last copy",
      withAbsent({ damage: { command: "check-aof" } }),
      "with: check-aof",
    ],
  ])("%s", (_, situation, expected) => expect(summary(situation)).toContain(expected));

  test("announces no loss while a box reports a node that is missing at its old address", () => {
    const plan = planOf(inSite("c a? b?", { nodes: [{ id: "b", slots: [] }] }));
    expect(plan).toMatchObject({ later: [], instruction: expect.stringContaining("--join") });
  });

  test("gives nodes that all answer again the time to reach each other", () => {
    const situation = {
      ...inSite("a b c", {}, { outlook: { state: "idle", text: "" } }),
      fleet: {
        kind: "cluster",
        nodes: [running("a", { slots: low }), running("b", { slots: high })],
      },
      health: { level: "at-risk", causes: [], reason: "the nodes of b do not reach a:7000" },
    };
    const kinds = [4999, 5000].map((verdictMs) => planOf({ ...situation, verdictMs }).kind);
    expect(kinds).toEqual(["wait", "instruct"]);
  });

  test("counts another --bind as a new address", () => {
    expect(
      ["127.0.0.1", "127.0.0.2", "127.0.0.3"].map((bind) => hasMoved("127.0.0.2", bind)),
    ).toEqual([false, false, true]);
  });

  test("leaves time for an election that an earlier step has made possible", () => {
    const kindWith = (changes) => {
      const situation = outage(
        {
          a: lost("a", { slots: low, standing: "suspected" }),
          e: running("e", { slots: [[100, 100]] }),
          ...changes,
        },
        { steadyMs: 2000 },
      );
      return planOf(situation, {
        consent: { situation, steps: [] },
        performed: [{ kind: "outrank", expelled: [] }],
      }).kind;
    };
    const slots = [[101, 16_383]];
    expect(kindWith({ b: lost("b", { slots, standing: "suspected" }) })).toBe("act");
    expect(kindWith({ b: running("b", { slots }) })).toBe("wait");
  });
});

describe("the plan for several durable shards", () => {
  const confirming = durableNode("d", "de", undefined, { slots: [[200, 16_383]] });
  const b = durableNode("b", "bf", undefined, { slots: [[100, 199]] });
  const lostIds = (situation) =>
    planOf(situation)
      .steps.at(-1)
      .lost.map(({ id }) => id);

  test("continues each shard with its own copy, and abandons the one without a copy", () => {
    const situation = durableSite("c a b a? b?");
    expect(summary(situation)).toMatch(
      /^outrank \w+; loseData c; loseData d; abandon a:7000,b:7000$/,
    );
    expect(lostIds(situation)).toEqual(["b"]);
  });

  test("spares the shards that confirm or can elect", () => {
    const c = durableNode("c", "ac", "durable-electing", { of: "a" });
    const situation = durableSite("c d e a? b?", { c, d: confirming });
    expect(summary(situation)).toBe("abandon a:7000,b:7000");
    expect(lostIds(situation)).toEqual(["b"]);
  });

  test("continues with a dropped replica, and needs a third box only for three members", () => {
    const withMembers = (members) =>
      durableSite("c d a?", {
        b,
        c: durableNode("c", members, "durable-minority", { of: "a" }),
        d: confirming,
      });
    expect(summary(withMembers("a"))).toBe("loseData c");
    expect(summary(withMembers("acg"))).toContain("Bring back a:7000");
  });

  test("removes the lost boxes while a primary waits for their votes", () => {
    const situation = durableSite("c a b a? b?", {
      a: durableNode("a", "", "durable-electing", { slots: low }),
      b,
      c: durableNode("c", "ac", undefined, { of: "a" }),
      d: confirming,
    });
    expect(summary(situation)).toMatch(/^outrank \w+; abandon a:7000,b:7000$/);
  });
});

describe("a session", () => {
  const healthy = outage({}, { fleet: { nodes: [] }, health: { level: "healthy" } });
  const promoted = { a: lost("a"), c: running("c", { of: "d" }), d: running("d", { slots: low }) };

  /** Each collection returns the next situation, and the last one repeats. */
  async function run(
    situations,
    { answers, refusal, lines = [], ...options } = { isConfirmed: true },
  ) {
    const steps = [];
    let nowMs = 0;
    const session = new RecoverySession(options, {
      poll: async () => {
        const next = situations.length > 1 ? situations.shift() : situations[0];
        if (next instanceof Error) throw next;
        return next;
      },
      perform: async ({ kind, heir, nodes, lost }) => {
        if (refusal) throw new Error(refusal);
        steps.push(`${kind} ${heir?.id ?? (nodes ?? lost).map(({ id }) => id)}`);
      },
      ask: answers && (async () => answers.shift()),
      print: (line) => lines.push(line),
      showProgress: () => {},
      sleep: async (ms) => {
        nowMs += ms;
      },
      nowMs: () => nowMs,
    });
    return { code: await session.run(), steps, text: lines.join("\n") };
  }

  test("names the way out when --alone is refused", async () => {
    const boxes = [{ name: "a", silence: "is off" }, { name: "b" }, { name: "c" }];
    await expect(run([{ ...outage(), site: { boxes, wantsAlone: true } }])).rejects.toThrow(
      /more than one box answers.*without --alone/s,
    );
  });

  test("plans for an outage of the last box, although its verdict is still at risk", async () => {
    const boxes = [
      { name: "a", silence: "is off", nodes: [], absent: [] },
      { name: "b", silence: "is off", nodes: [], absent: [] },
      { name: "c", isApplicant: false, nodes: [], absent: [] },
    ];
    const nodes = [
      lost("a", { role: "replica", primary: "c:7000" }),
      lost("b", { role: "replica", primary: "c:7000" }),
      running("c", { slots: [[0, 16_383]] }),
    ];
    const down = {
      ...outage(),
      fleet: { kind: "cluster", nodes, cluster: { isDown: true } },
      site: { boxes, wantsAlone: true, outlook: { state: "waiting", text: "" } },
    };
    const early = { ...down, steadyMs: 0, health: { ...down.health, level: "at-risk" } };
    const { code, steps } = await run([early, down, down, down, healthy], { answers: ["yes"] });
    expect([code, ...steps.map((step) => step.split(" ")[0])]).toEqual([0, "outrank", "abandon"]);
  });

  test("offers the lossless way, announces the loss, and collects before each step", async () => {
    const result = await run([outage(), outage(), outage(), outage(promoted), healthy], {
      answers: ["yes"],
    });
    expect(result).toMatchObject({ code: 0, steps: ["outrank d", "takeOver d", "claim d"] });
    expect(result.text).toMatch(
      /without losing data.*Start a:7000.*9 seconds.*at least 100 B.*All keys in 16,284 slots.*cannot reach the old primary a:7000.*copy its folder first.*healthy$/s,
    );
  });

  test.each([
    [{ isDryRun: true, answers: ["yes"] }, "without --dry-run"],
    [{}, "add --yes"],
    [{ answers: ["y"] }, "changed nothing"],
  ])("changes nothing with %j", async (options, part) => {
    expect(await run([outage()], options)).toEqual({
      code: 1,
      steps: [],
      text: expect.stringContaining(part),
    });
  });

  test.each([
    ["the old primary returns", { a: running("a", { slots: low }) }, "a:7000 came back"],
    ["the best copy fails", { d: lost("d") }, "would now differ"],
    [
      "the best copy restarts",
      { d: running("d", { of: "a", offset: 15, facts: { runId: "new" } }) },
      "would now differ",
    ],
  ])("stops if %s after the confirmation", async (_, change, part) => {
    expect(await run([outage(), outage(change)])).toEqual({
      code: 1,
      steps: [],
      text: expect.stringContaining(part),
    });
  });

  test("stops between two steps if the loss has grown", async () => {
    const worse = outage({ ...promoted, d: lost("d", { slots: low }) });
    expect((await run([outage(), outage(), outage(), worse])).steps).toEqual([
      "outrank d",
      "takeOver d",
    ]);
  });

  test("shows copies that cannot be ranked, and lets only the operator choose", async () => {
    const forked = outage({ c: running("c", { of: "a", descent: descentOf(10, "second", 5) }) });
    const { steps, text } = await run([forked]);
    expect(steps).toEqual([]);
    expect(text).toMatch(/c:7000 has 5 B .* later primary.*d:7000 has 15 B .* replaced.*--keep/s);
    for (const choice of [{ answers: ["c:7000", "yes"] }, { keep: "c:7000", isConfirmed: true }]) {
      const chosen = await run([forked], choice);
      expect(chosen.steps).toEqual(["outrank c", "takeOver c"]);
      expect(chosen.text).toContain("Anything in 100 slots (0–99) that only d:7000 has");
      expect(chosen.text).not.toContain("lacks at least");
    }
    await expect(run([forked], { answers: ["a:7000"] })).rejects.toThrow("not one of the copies");
    await expect(run([forked], { keep: "a:7000" })).rejects.toThrow("not a running copy");
    await expect(run([forked], { keep: "c:7000,d:7000" })).rejects.toThrow("keep only one");
  });

  test("announces the range of a surviving primary with its age, and needs consent for it", async () => {
    const withB = (facts) => outage({ b: running("b", { slots: high, facts }) });
    const { text, steps } = await run([withB({ dataAgeSeconds: 7200 })]);
    expect(text).toMatch(/writes to 16,284 slots \(100–16383\).*about 2 h ago/);
    expect(steps[0]).toBe("outrank b,d");
    const restarted = await run([withB({ replication: {} }), withB({ runId: "new" })]);
    expect(restarted.steps).toEqual([]);
    expect(restarted.text).toMatch(/age of its data is unknown.*would now differ/s);
    expect((await run([inSite("c a? b?")])).text).toContain("changes of users");
  });

  test("removes the lost nodes at the end if the servers cannot outrank them", async () => {
    const down = outage({ b: lost("b") }, { cannotOutrank: true });
    const serving = {
      ...down,
      ...outage({ ...promoted, b: lost("b") }),
      health: { level: "at-risk", causes: [] },
    };
    const { steps } = await run([down, down, down, serving, healthy]);
    expect(steps).toEqual(["outrank d", "takeOver d", "expel a,b"]);
    expect((await run([serving])).text).toContain("only with empty folders");
  });

  test("announces missing data, and the copies that it passes over", async () => {
    const c = running("c", { of: "a", shortfall: "of a gap" });
    const d = running("d", { of: "a", offset: 20, shortfall: "of an error" });
    expect((await run([outage({ c, d })], {})).text).toMatch(
      /older data, because of an error.*only c:7000 has.*10 B behind.*because of a gap/s,
    );
  });

  test("shows the box's verdict, but does not succeed while a node cannot be asked", async () => {
    const full = { facts: null, problem: refusalOf("INFO", { text: "ERR max number" }) };
    const fleet = { ...changed(sampleFleet(), { 0: full }), isThorough: true };
    const site = inSite("a b c", {}, { outlook: { state: "idle" } });
    const { code, text } = await run([
      { ...site, ...judgedState(fleet, { level: "healthy", causes: [] }) },
    ]);
    expect(text).toMatch(/^healthy\n.*What to do: .*max number/s);
    expect(code).toBe(2);
  });

  test("outlasts a stalled node, and has given its warning if the node stays silent", async () => {
    const begun = [outage(), outage(), new Error("no reply")];
    expect((await run([...begun, outage(promoted), healthy])).code).toBe(0);
    const lines = [];
    await expect(run(begun, { isConfirmed: true, lines })).rejects.toThrow("no reply");
    expect(lines.join()).toContain("copy its folder first");
  });

  test("warns of a restart that would empty the replicas, and of the rotation of backups", async () => {
    expect((await run([outage()], {})).text).toMatch(/do not start a primary.*backups, copy them/s);
  });

  test("warns of durable copies that the cluster has already forgotten", async () => {
    const durable = { state: "confirming", memberIds: ["a", "b", "c"], causes: [], trouble: "" };
    const fleet = { kind: "cluster", nodes: [running("a", { slots: low, facts: { durable } })] };
    expect((await run([outage({}, { fleet })], {})).text).toMatch(
      /cannot reach the lost copies.*Never start/s,
    );
  });

  test("announces the loss of each durable shard by its slots", async () => {
    const { text } = await run([durableSite("c a b a? b?")], {});
    expect(text).toMatch(/All writes to 100 slots \(0–99\), even confirmed ones, .* reach c:7000/);
    expect(text).toMatch(/All writes to 16,184 slots \(200–16383\), even .* reach d:7000/);
    expect(text).toContain("All keys in 100 slots (100–199)");
    expect(text).toContain("Continue with the data of c:7000 for 100 slots (0–99).");
  });

  test("announces the old data of a durable shard that reports no trouble yet", async () => {
    const d = durableNode("d", "de", undefined, { slots: [[200, 16_383]] });
    const situation = durableSite("c a? b?", { d });
    const { text } = await run(
      [{ ...situation, site: { ...situation.site, wantsAlone: true } }],
      {},
    );
    expect(text).toContain("Any writes to 16,184 slots");
  });

  test("accepts --keep for the best copy of any durable shard, and for no other node", async () => {
    const keeping = (keep) =>
      run([durableSite("c a b a? b?", { e: durableNode("e", "de", undefined, { of: "d" }) })], {
        keep,
      });
    expect((await keeping("d:7000")).text).toContain("add --yes");
    await expect(keeping("c:7000,e:7000")).rejects.toThrow("leave out --keep");
  });

  test("continues an interrupted run", async () => {
    expect((await run([...Array(3).fill(outage(promoted)), healthy])).steps).toEqual([
      "outrank d",
      "claim d",
    ]);
  });

  test("ends if a step has no effect, or keeps failing", async () => {
    expect(await run([outage()])).toMatchObject({ code: 1, steps: ["outrank d", "takeOver d"] });
    await expect(run([outage()], { isConfirmed: true, refusal: "NOPERM" })).rejects.toThrow(
      "NOPERM",
    );
  });

  test("leaves the choice between two versions to the operator", async () => {
    const { c, d } = promoted;
    const differing = outage(promoted, {
      health: { level: "at-risk", causes: [], reason: "the copies differ" },
      differences: [{ primary: d, versions: [[d], [c]], examples: [] }],
    });
    expect(await run([differing])).toMatchObject({ code: 2, steps: [] });
    await expect(run([differing], { keep: "x:1" })).rejects.toThrow("not one of the copies");
    const chosen = await run([differing, differing, differing, healthy], {
      answers: ["c:7000", "yes"],
    });
    expect(chosen.steps).toEqual(["keep c"]);
  });
});

test("a running box is repaired before another is replaced, and one with another secret is never replaced", () => {
  const planFor = (code) =>
    summary({
      ...inSite("a b? c?"),
      health: healthFrom("down", [cause("box-minority", {}), usualCause(code, { subject: "b" })]),
    });
  expect(planFor("disk-full")).toMatch(/free some space.*start an empty box/);
  expect(planFor("wrong-secret")).toMatch(
    /the same secret file[^.]*\. Then run atoll recover again\.$/,
  );
});

test("a box of an older release gets an upgrade, and no recovery", () => {
  const situation = inSite("c a? b?", {}, { wantsAlone: true });
  situation.site.boxes[1].silence = silences.olderRelease;
  expect(planOf(situation)).toMatchObject({
    kind: "instruct",
    instruction: expect.stringMatching(/^a:7000 is not lost, .* start them with the newer one\.$/),
  });
});
