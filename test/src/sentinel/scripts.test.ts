import { expect, test } from "bun:test";
import { sentinelRunningScriptsMax, sentinelScriptsMax } from "../../../src/base/limits.ts";
import { master, Rig, settled } from "../../support/sentinel/core.ts";

function queued(count: number) {
  const rig = new Rig();
  rig.state.groups.clear();
  const queue = (from: number, to: number) => {
    for (let at = from; at < to; at++) rig.context.queueScript(["/script", String(at)]);
    rig.pass(100);
  };
  queue(0, count);
  const runs = () => rig.ofType("runScript");
  const end = (code: number, signal = 0) =>
    rig.handle({ type: "scriptEnded", id: runs()[0]!.id, code, signal });
  return { rig, queue, runs, end };
}

test("the notification script gets a group's warnings as two arguments, and no notices", () => {
  const { rig, primary, first, a } = settled({ notificationScript: "/notify" });
  first.info.run_id = "again";
  primary.health = "dead";
  rig.until("+reboot");
  rig.ask(a.id, 1);
  expect(rig.ofType("runScript").map(({ argv }) => argv)).toEqual([
    ["/notify", "+sdown", master],
    ["/notify", "+new-epoch", "1"],
    ["/notify", "+vote-for-leader", `${a.id} 1`],
  ]);
});

test.each([
  [0, []],
  [2, ["-script-error /script 0 2"]],
])("a script that exits with %d is not repeated", (code, events) => {
  const { rig, end } = queued(1);
  end(code);
  expect([rig.state.scripts, rig.events()]).toEqual([[], events]);
});

test.each([
  [1, 0],
  [0, 9],
])("after code %d and signal %d it runs ten times, with doubling delays", (code, signal) => {
  const { rig, runs, end } = queued(1);
  rig.state.periods.scriptRetryDelay = 200;
  for (let attempt = 1; attempt < 10; attempt++) {
    end(code, signal);
    rig.pass(100 * 2 ** attempt - 100);
    expect(runs()).toHaveLength(attempt);
    rig.pass(100);
    expect(runs()).toHaveLength(attempt + 1);
  }
  end(code, signal);
  expect([rig.state.scripts, rig.events()]).toEqual([
    [],
    [`-script-error /script ${signal} ${code}`],
  ]);
});

test("a script is killed after a minute, once", () => {
  const { rig, runs } = queued(1);
  const { id } = runs()[0]!;
  rig.handle({ type: "scriptStarted", id, pid: 77 });
  expect(rig.until("-script-timeout")).toBe(60_100);
  rig.pass(1000);
  expect(rig.events()).toEqual(["-script-timeout /script 77"]);
  expect(rig.ofType("killScript")).toEqual([{ type: "killScript", id }]);
});

test("a few run at once, and the next when one ends", () => {
  const { runs, end } = queued(20);
  expect(runs()).toHaveLength(sentinelRunningScriptsMax);
  expect(end(0)).toMatchObject([{ argv: ["/script", String(sentinelRunningScriptsMax)] }]);
});

test("a full queue drops the oldest that do not run", () => {
  const { rig, queue } = queued(16);
  queue(16, sentinelScriptsMax + 4);
  const numbers = rig.state.scripts.map(({ argv }) => Number(argv[1]));
  expect(numbers).toHaveLength(sentinelScriptsMax);
  expect(numbers.slice(14, 18)).toEqual([14, 15, 20, 21]);
});
