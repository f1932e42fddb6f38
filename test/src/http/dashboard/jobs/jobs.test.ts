/** Tests dashboard jobs with a fake tool and a fake clock. */
import { expect, test } from "bun:test";
import {
  jobLineLengthMax,
  jobLinesMax,
  jobStallMsMax,
  jobWatchMs,
  toolStopMsMax,
} from "../../../../../src/base/limits.ts";
import type { StartTool } from "../../../../../src/http/context.ts";
import { Jobs, type JobsModules } from "../../../../../src/http/dashboard/jobs/jobs.ts";
import type { Visitor } from "../../../../../src/http/dashboard/visitor.ts";
import { changed, sampleFleet } from "../../../../support/dashboard/sample-fleets.ts";
import { until } from "../../../../support/servers/server.ts";

const fleet = changed(sampleFleet(), { 5: { role: "primary", primary: null } });

class Rig {
  nowMs = 0;
  timers: (() => void)[] = [];
  readonly signals: string[] = [];
  tool!: Parameters<StartTool>[0];
  readonly exit = Promise.withResolvers<void>();
  readonly visitor: Visitor;
  readonly jobs = new Jobs({
    node: {
      clock: { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      system: { after: (_: number, action: () => void) => this.timers.push(action) },
      log: { notice() {}, warning() {} },
    } as unknown as JobsModules["node"],
    census: { patientFleet: async () => fleet },
    startTool: (start) => {
      this.tool = start;
      return { ended: this.exit.promise, signal: (name) => this.signals.push(name) };
    },
  });

  constructor(password = "secret") {
    const ownAddress = fleet.nodes[0]!.address;
    this.visitor = { user: "anna", password, ownAddress, may: () => true, ask: async () => [] };
  }

  start() {
    return this.jobs.start(this.visitor, { kind: "rebalance" }, "127.0.0.1");
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= jobWatchMs) {
      this.nowMs += jobWatchMs;
      for (const action of this.timers.splice(0)) action();
    }
  }

  async end(...errors: string[]) {
    if (errors.length > 0) this.tool.onOutput(`${JSON.stringify({ ok: false, errors })}\n`);
    this.exit.resolve();
    await until(() => this.jobs.job(this.visitor)?.state !== "running");
    return this.jobs.job(this.visitor)!;
  }
}

test("of two starts at the same moment one is refused", async () => {
  const rig = new Rig();
  const results = await Promise.allSettled([rig.start(), rig.start()]);
  expect(results).toMatchObject([{ status: "fulfilled" }, { reason: { status: 409 } }]);
});

test.each(["secret", "secret\nword", "secret\r", "secret\xff"])(
  "password %# is only in the tool's input",
  async (password) => {
    const rig = new Rig(password);
    await rig.start();
    expect(rig.tool.input).toBe(`${Buffer.from(password, "latin1").toString("hex")}\n`);
    expect(rig.tool.words).toContain("--askpass-hex");
    expect(JSON.stringify(rig.tool)).not.toContain("secret");
  },
);

test("reports may arrive in pieces; the output is bounded, and has no control characters", async () => {
  const rig = new Rig();
  await rig.start();
  for (const piece of 'noise\n{"progress":{"done":7,"total":9,"unit":"slots"}}\n')
    rig.tool.onOutput(piece);
  rig.tool.onErrorOutput("early\n".repeat(1000));
  for (let count = 0; count < 100; count++) rig.tool.onErrorOutput("\x1b[".repeat(1000));
  rig.tool.onErrorOutput("\n");
  const { progress, lines, summary } = await rig.end();
  expect(progress).toEqual({ done: 7, total: 9, unit: "slots" });
  expect(lines).toHaveLength(jobLinesMax);
  expect(lines.at(-1)).toBe("_[".repeat(jobLineLengthMax / 2));
  expect(summary).toBe('"atoll cluster" has ended without a result.');
});

test("the summary of a failure is its cause, not the advice after it", async () => {
  const rig = new Rig();
  await rig.start();
  const { summary } = await rig.end(
    "[WARNING] The following slots are open: 5.",
    "*** Please fix your cluster problems before rebalancing",
  );
  expect(summary).toBe('The following slots are open: 5. "atoll cluster fix" repairs that.');
});

test("a tool without progress is told to stop, once, and killed if it does not", async () => {
  const rig = new Rig();
  await rig.start();
  rig.pass(jobStallMsMax);
  rig.tool.onOutput('{"progress":{"done":1,"total":9,"unit":"slots"}}\n');
  rig.pass(jobStallMsMax);
  expect(rig.signals).toEqual([]);
  rig.pass(toolStopMsMax);
  expect(rig.signals).toEqual(["SIGTERM"]);
  rig.pass(2 * jobWatchMs);
  expect(rig.signals).toEqual(["SIGTERM", "SIGKILL"]);
  expect(await rig.end()).toMatchObject({
    state: "failed",
    summary: "Stopped after 30 min without progress.",
  });
});

test("only a user who could have started a job may stop it", async () => {
  const rig = new Rig();
  const { id } = await rig.start();
  expect(() => rig.jobs.stop({ ...rig.visitor, may: () => false }, id, "")).toThrow("not running");
  expect(() => rig.jobs.stop(rig.visitor, id + 1, "")).toThrow("not running");
  expect(rig.signals).toEqual([]);
});

test("a name that cannot be passed on unchanged is refused", async () => {
  const rig = new Rig("secret");
  Object.assign(rig.visitor, { user: "\xff" });
  await rig.start();
  expect((await rig.end()).summary).toContain("UTF-8");
});
