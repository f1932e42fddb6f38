import { expect, test } from "bun:test";
import { sentinelNamesMax, sentinelWarningsMax } from "../../../src/base/limits.ts";
import { Rig } from "../../support/sentinel/core.ts";

function resolving() {
  const rig = new Rig();
  rig.state.settings.resolveHostnames = true;
  rig.state.names.set("db.example", { ip: "10.0.0.1", askedMs: 0 });
  return rig;
}

test.each([
  ["fd00::1", "FD00:0:0::1", true],
  ["DB.example", "10.0.0.1", true],
  ["new.example", "NEW.example", true],
  ["new.example", "other.example", false],
  ["10.0.0.1", "10.0.0.2", false],
])("%s and %s are the same host: %p", (left, right, expected) => {
  const { context } = resolving();
  expect(context.isSame({ host: left, port: 1 }, { host: right, port: 1 })).toBe(expected);
  expect(context.isSame({ host: left, port: 1 }, { host: right, port: 2 })).toBe(false);
});

test.each(["a b", "a\n", "x".repeat(256), "1:2", ""])("%j is not looked up", (host) => {
  const { context } = resolving();
  expect([context.isUsable(host), context.takeEffects()]).toEqual([false, []]);
});

test("an unknown name is looked up at most once a second", () => {
  const { context } = resolving();
  for (const stepMs of [0, 999, 1]) {
    context.nowMs += stepMs;
    context.isUsable("new.example");
  }
  expect(context.takeEffects()).toHaveLength(2);
});

test("unknown names are bounded, and do not displace known ones", () => {
  const { context, state } = resolving();
  for (let at = 0; at < sentinelNamesMax + 10; at++) context.isUsable(`host${at}`);
  expect(state.names.size).toBeLessThanOrEqual(sentinelNamesMax);
  expect(context.ipOf("db.example")).toBe("10.0.0.1");
});

test("the warnings that a group remembers are bounded", () => {
  const { context, group } = resolving();
  for (let at = 0; at <= sentinelWarningsMax; at++) context.warnOnce(group, String(at), "text");
  expect(group.warned.size).toBeLessThanOrEqual(sentinelWarningsMax);
});

test("an event has one save, before all its other effects", () => {
  const { context } = resolving();
  context.log("notice", "text");
  context.save();
  context.save();
  expect(context.takeEffects().map(({ type }) => type)).toEqual(["save", "log"]);
  expect(context.takeEffects()).toEqual([]);
});
