import { afterEach, expect, jest, test } from "bun:test";
import { toByteText } from "../../../src/base/bytes/bytes.ts";
import { BoxUplink } from "../../../src/box/uplink.ts";
import { cause } from "../../../src/health/cause.ts";
import { unstartedUplink, uplinkSilenceMs } from "../../../src/health/uplink.ts";
import { UplinkDuty } from "../../../src/keeper/uplink.ts";
import { CallFailure } from "../../../src/remote/call-failure.ts";
import { until } from "../../support/servers/server.ts";
import { statusOf } from "../../support/tools/uplink-status.ts";

const text = 'uplink-keys "a:* -b"\nuplink-prefix p:\nuplink-target redis://centre';

afterEach(() => jest.useRealTimers());

/** A box whose tools and node are pretended. */
function pretendedBox() {
  const tools = [];
  const log = [];
  const calls = [];
  const duty = new UplinkDuty();
  const startTool = (start) => {
    const { promise, resolve } = Promise.withResolvers();
    const say = (status) => start.onOutput(`${toByteText(JSON.stringify(status))}\n`);
    const tool = { ...start, say, exit: resolve, signals: [] };
    tools.push(tool);
    return { ended: promise, signal: (name) => tool.signals.push(name) };
  };
  const uplink = new BoxUplink(duty, { secretFile: "/key" }, (line) => log.push(line), startTool);
  const node = {
    failure: undefined,
    async call(...words) {
      calls.push(words.slice(1, 4).join(" "));
      if (this.failure) throw this.failure;
    },
  };
  const act = (task) => {
    duty.task = task;
    uplink.act(() => 7000);
    return tools.at(-1);
  };
  const tell = async () => {
    uplink.tell(() => [node]);
    await Promise.resolve();
    return calls.splice(0);
  };
  return { uplink, duty, log, node, act, tell, [Symbol.dispose]: () => uplink.stop() };
}

test("the tool gets the settings, and ends with its task or their change", () => {
  using box = pretendedBox();
  box.uplink.follow(text);
  const check = box.act("check");
  const tool = box.act("run");
  const words =
    "uplink 127.0.0.1:7000 redis://centre --keys=a:* --keys=-b --prefix=p: --secret-file /key";
  expect([check.words.join(" "), check.signals]).toEqual([`${words} --check`, ["SIGKILL"]]);
  box.uplink.follow(`hz 20\n${text}`);
  expect(box.act("run")).toBe(tool);
  expect([tool.words.join(" "), tool.signals]).toEqual([`${words} --progress`, []]);
  box.uplink.follow(`${text}\nuplink-rate 20kb`);
  expect(tool.signals).toEqual(["SIGKILL"]);
  expect(box.act("run").words).toContain("--rate=20kb");
});

test("its reports reach the status and the nodes, and its log lines the log, as text", async () => {
  using box = pretendedBox();
  expect([box.uplink.lines, await box.tell()]).toEqual([[], []]);
  box.uplink.follow(text);
  expect(box.uplink.lines).toEqual(["Uplink           to redis://centre; starting"]);
  const tool = box.act("run");
  tool.onOutput("no JSON\n");
  tool.say(statusOf("offline", { reason: "refusé\x1b" }));
  tool.onErrorOutput("cut\x1b[2J\n");
  expect(box.uplink.lines[0]).toMatch(/; offline for .*: refusé_; 2 keys$/);
  expect(box.log).toEqual(["cut_[2J"]);
  expect(await box.tell()).toEqual(["REPORT state offline"]);
  // A rest may follow, so a loss must not wait for the next repetition.
  tool.say(statusOf("offline", { reason: "refusé\x1b", lost: 5 }));
  expect(await box.tell()).toEqual(["REPORT state offline"]);
  box.uplink.follow("");
  box.node.failure = new CallFailure("lost", "closed");
  expect(await box.tell()).toEqual(["FORGET"]);
  box.node.failure = new CallFailure("refused", "unknown command");
  expect([await box.tell(), await box.tell()]).toEqual([["FORGET"], []]);
});

test("the box keeps the causes of its uplink, and accepts a report without any", () => {
  using box = pretendedBox();
  box.uplink.follow(text);
  const tool = box.act("run");
  const full = cause("centre-full", { subject: "r:é", error: "OOM" });
  for (const [causes, kept] of [
    [[full], [full]],
    [undefined, []],
    [[{ ...full, code: "later" }], []],
  ]) {
    tool.say(statusOf("failing", { reason: `${causes?.[0].code}`, causes }));
    expect(box.duty.report.standing).toMatchObject({ reason: `${causes?.[0].code}`, causes: kept });
  }
});

test("a tool that cannot start says why, and the log has that once", async () => {
  using box = pretendedBox();
  box.uplink.follow(text);
  for (let tries = 0; tries < 2; tries++) {
    const tool = box.act("run");
    tool.onErrorOutput("atoll uplink: cannot read /word\nSee its help.\n");
    tool.say(unstartedUplink("cannot read /word.\nSee its help."));
    tool.exit(1);
    await until(() => tool.signals.length > 0);
  }
  expect(box.log).toEqual(["The uplink has stopped: cannot read /word."]);
  expect(box.uplink.lines[0]).toMatch(/; stopped for .*: cannot read \/word;/);
});

test("the keeper learns why a test of the centre has failed", async () => {
  using box = pretendedBox();
  const onEnded = jest.spyOn(box.duty, "onEnded");
  box.uplink.follow(text);
  const tool = box.act("check");
  tool.onErrorOutput("atoll uplink: cannot read /word.\nSee its help.\n");
  tool.exit(1);
  await until(() => tool.signals.length > 0);
  expect(onEnded).toHaveBeenCalledWith(
    false,
    cause("uplink-misconfigured", { error: "cannot read /word" }),
    expect.any(Number),
  );
});

test("the log has the last words of a tool that crashes, but not the warnings of a check", async () => {
  using box = pretendedBox();
  box.uplink.follow(text);
  box.act("check").onErrorOutput("atoll uplink: a warning\n");
  const tool = box.act("run");
  tool.onErrorOutput("atoll uplink: a crash\n");
  tool.exit(3);
  await until(() => tool.signals.length > 0);
  expect(box.log).toEqual([
    "atoll uplink: a crash",
    "The uplink has stopped: its process exited with code 3.",
  ]);
});

test("a tool that says nothing is killed", () => {
  jest.useFakeTimers();
  using box = pretendedBox();
  box.uplink.follow(text);
  const tool = box.act("run");
  jest.advanceTimersByTime(uplinkSilenceMs - 1);
  tool.say(statusOf("current"));
  jest.advanceTimersByTime(uplinkSilenceMs - 1);
  expect(tool.signals).toEqual([]);
  jest.advanceTimersByTime(1);
  expect(tool.signals).toEqual(["SIGKILL"]);
  expect(box.uplink.lines[0]).toContain("its process has stopped reporting");
});
