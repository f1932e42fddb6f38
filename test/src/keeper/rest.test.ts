/**
 * Tests when a box may rest (stop polling), using the keeper of box a. The simulator's scenario "resting" tests the
 * same rules with whole sites.
 */
import { expect, test } from "bun:test";
import { Keeper } from "../../../src/keeper/core.ts";
import { essenceOf } from "../../../src/keeper/report.ts";
import { statusOf } from "../../support/tools/uplink-status.ts";
import { answer, derivedSettings, reportsOf, usual, viewOf } from "./sites.ts";

const wallOffsetMs = Date.UTC(2027, 0, 1);
const list = ["a:7000", "b:7000", "c:7000"];

class Bench {
  readonly reports = reportsOf(usual, { site: { modeVersion: 2 } });
  readonly keeper = new Keeper(
    { ...derivedSettings, list, port: 7000, isWitness: false, shape: {}, nodeTimeoutMs: 5000 },
    "run-a",
    { id: "a", site: this.reports[0].site, nodeCount: 2, hasEnded: false },
  );
  nowMs = 0;
  /** Changes to the observation of box a, and to the reports of the others. */
  observation = {};
  others = {};

  reportOf(index: number) {
    const report = this.reports[index];
    const { layout } = this.keeper.report().nodes[0];
    return {
      ...report,
      nodes: report.nodes.map((node) => ({ ...node, layout })),
      hasHeartbeats: true,
      level: "healthy",
      clock: { wallMs: this.nowMs + wallOffsetMs },
      ...this.others,
    };
  }

  /** Returns the number of rounds until the box rests, or "never". */
  settle() {
    const { keeper, reports } = this;
    const nodes = reports[0].nodes.map((node) => ({ ...node, view: viewOf(reports, node.id) }));
    for (let count = 1; count < 15; count++) {
      this.nowMs += 1000;
      keeper.observe({ ...reports[0], nodes, wallOffsetMs, changeCount: 1, ...this.observation });
      const all = [keeper.report(), this.reportOf(1), this.reportOf(2)];
      keeper.round(
        all.map((report) => answer(report)),
        this.nowMs,
      );
      if (keeper.rest.isResting) return count;
    }
    return "never";
  }

  /** Makes the next check. The boxes in `senders` have just sent a heartbeat. */
  beat(senders = "bc", pulse = {}) {
    const { keeper } = this;
    const nowMs = keeper.rest.checkMs;
    this.nowMs = nowMs;
    for (const id of senders) keeper.onHeartbeat(`run-${id}`, nowMs + wallOffsetMs, nowMs);
    return keeper.rest.check(
      { changeCount: 1, nodesHeardMs: nowMs, wallOffsetMs, ...pulse },
      nowMs,
    );
  }

  /** Returns for how long the rest goes on while all heartbeats arrive. */
  restMs(): number {
    const startMs = this.nowMs;
    while (this.beat() === undefined)
      expect(this.keeper.healthAt(this.nowMs).level).toBe("healthy");
    return this.nowMs - startMs;
  }
}

function resting(): Bench {
  const bench = new Bench();
  expect(bench.settle()).toBeGreaterThan(3);
  return bench;
}

test("a rest lasts 45 seconds, and one round that finds nothing new begins the next", () => {
  const bench = resting();
  expect(bench.restMs()).toBe(45_000);
  expect(bench.keeper.onCall(bench.reportOf(1), "10.0.0.2", bench.nowMs).isStale).toBeUndefined();
  expect(bench.settle()).toBe(1);
  bench.observation = { changeCount: 2 };
  expect(bench.settle()).toBe(4);
});

test.each([
  ["a box without heartbeats", { others: { hasHeartbeats: false } }],
  ["a node without heartbeats", { observation: { changeCount: undefined } }],
  ["a box with another verdict", { others: { level: "at-risk" } }],
  ["an answer without a clock", { others: { clock: undefined } }],
  ["a bad disk", { observation: { diskTrouble: "has a full disk" } }],
])("there is no rest with %s", (_, changes) => {
  expect(Object.assign(new Bench(), changes).settle()).toBe("never");
});

test.each([
  ["late node", { nodesHeardMs: 0 }],
  ["changed node", { changeCount: 2 }],
  ["clock", { wallOffsetMs: wallOffsetMs - 300 }],
])("a check ends the rest: %s", (reason, pulse) => {
  const bench = resting();
  expect([bench.beat(), bench.beat("bc", pulse), bench.settle()]).toEqual([undefined, reason, 4]);
});

test("a silent box ends the rest after 1.9 seconds, and the verdict after 2.5", () => {
  const bench = resting();
  const { keeper, nowMs: heardMs } = bench;
  expect(bench.beat("b")).toBeUndefined();
  // A heartbeat that has waited in the network proves nothing about the present.
  keeper.onHeartbeat("run-c", heardMs + wallOffsetMs, bench.nowMs);
  expect([bench.beat("b"), bench.nowMs - heardMs]).toEqual(["late box", 1900]);
  const levels = [2500, 2501].map((ms) => keeper.healthAt(heardMs + ms).level);
  expect(levels).toEqual(["healthy", "at-risk"]);
});

test("a heartbeat from the future ends the rest", () => {
  const { keeper, nowMs } = resting();
  keeper.onHeartbeat("run-b", nowMs + wallOffsetMs + 60_000, nowMs);
  expect(keeper.rest.isResting).toBe(false);
});

test("a call ends the rest, unless it follows our own round and brings nothing new", () => {
  const wakes = (afterMs: number, changes = {}) => {
    const bench = resting();
    bench.nowMs += afterMs;
    return bench.keeper.isWokenBy({ ...bench.reportOf(1), ...changes }, bench.nowMs);
  };
  expect([wakes(1000), wakes(0, { freeBytes: 1 })]).toEqual([false, false]);
  expect([wakes(1001), wakes(0, { wantsTurn: true }), wakes(0, { runId: "new" })]).not.toContain(
    false,
  );
});

test("traffic does not change the essence of a report", () => {
  const [report] = reportsOf(usual);
  const at = (figure: number, lost = 0) =>
    essenceOf({
      ...report,
      nodes: [
        { ...report.nodes[0], usedBytes: figure, durable: { waitUs: figure, waits: figure } },
      ],
      uplink: { standing: statusOf("current", { sent: figure, state_seconds: figure, lost }) },
    });
  expect(at(1)).toBe(at(2));
  expect(at(1)).not.toBe(at(1, 1));
});

test("the rest waits for the check of a backup, and ends when the next backup is due", () => {
  const bench = resting();
  const { backups } = bench.keeper;
  const savedAtMs = bench.nowMs;
  backups.follow({ id: "plan", intervalMs: 40_000, target: "", accessWords: [], words: [] });
  backups.onEnded(
    { savedMs: savedAtMs + wallOffsetMs, number: 1, hasProgressed: false },
    savedAtMs,
  );
  expect(bench.settle()).toBe("never");
  backups.onChecked({ number: 1 }, bench.nowMs);
  bench.settle();
  bench.restMs();
  expect(bench.nowMs - savedAtMs).toBe(40_000);
});

test("the rest waits for a runner of the uplink, and ends when an offline one must be checked", () => {
  const runner = resting();
  runner.keeper.uplink.follow(true);
  expect([runner.settle(), runner.keeper.uplink.task]).toEqual([9, "run"]);

  const bench = resting();
  const noticedMs = bench.nowMs + 1000;
  bench.keeper.uplink.follow(true);
  bench.others = { uplink: { term: 0, standing: statusOf("offline") } };
  for (let rests = 0; rests < 2; rests++) {
    bench.settle();
    bench.restMs();
  }
  expect(bench.nowMs - noticedMs).toBe(60_000);
  expect([bench.settle(), bench.keeper.uplink.task]).toEqual(["never", "check"]);
});

test("heartbeats keep the address at which the others call this box", () => {
  const bench = resting();
  bench.keeper.onCall(bench.reportOf(1), "10.0.0.2", bench.nowMs, "10.0.1.1");
  bench.restMs();
  bench.keeper.onHeartbeat("run-b", bench.nowMs + wallOffsetMs, bench.nowMs, "10.0.1.1");
  bench.settle();
  expect(bench.keeper.instructions(bench.nowMs).ip).toBe("10.0.1.1");
});

test("after a stall, a box's answers count again as soon as it has polled its nodes", () => {
  const bench = resting();
  const { keeper } = bench;
  bench.nowMs += 10_000;
  keeper.rest.end();
  const isStale = () => keeper.onCall(bench.reportOf(1), "10.0.0.2", bench.nowMs).isStale;
  expect(isStale()).toBe(true);
  keeper.rest.onFirstPoll(bench.nowMs);
  expect(isStale()).toBeUndefined();
  expect(keeper.healthAt(bench.nowMs).level).toBe("at-risk");
});
