import { expect, test } from "bun:test";
import { scriptOverheadBytes, setupBurstBytes } from "../../../../src/cluster/limits.ts";
import { decodeSetup, encodeSetup } from "../../../../src/cluster/setup/messages.ts";
import { ScriptPool } from "../../../../src/cluster/setup/script-pool.ts";
import { SendBudget } from "../../../../src/cluster/setup/send-budget.ts";

test("a message keeps every byte of its script, and a malformed one is ignored", () => {
  const flush = { epoch: 1, count: 2 };
  const events = { ...flush, value: "", configNumber: 0, isRevoked: false };
  const label = { ...flush, name: "a", isNamed: true };
  const message = { kind: "script", flush, events, label, text: "\n\0\x80\xff" };
  expect(decodeSetup(encodeSetup(message))).toEqual(message);
  for (const change of [{ kind: "later" }, { kind: "list" }, { label: {} }, { events: flush }])
    expect(decodeSetup(encodeSetup({ ...message, ...change }))).toBeUndefined();
});

test("a full pool drops its oldest script, and does not send it", () => {
  const pool = new ScriptPool(2 * scriptOverheadBytes);
  const scripts = ["a", "b", "c"].map((name) => ({ label: { name }, text: "" }));
  for (const script of scripts) pool.unsent.add(script);
  expect(scripts.flatMap((script) => pool.add(script))).toEqual(["a"]);
  expect(pool.takeUnsent(0)).toEqual(scripts.slice(1));
});

test("a budget refills, but saves up no more than one burst", () => {
  const budget = new SendBudget();
  const dayMs = 86_400_000;
  const taken = [0, 0, dayMs, dayMs].map((nowMs) => budget.take(setupBurstBytes / 2, nowMs));
  expect(taken).toEqual([true, false, true, false]);
});
