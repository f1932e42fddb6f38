import { expect, test } from "bun:test";
import { dataWarnings, failing } from "../../../src/uplink-daemon/key-causes.ts";

const waiting = { needsConfirmation: true };

test.each([
  [{ evicted: 1 }, "key-evicted"],
  [{ evicted: 1, outbox: { needsConfirmation: false } }, "key-evicted"],
  [{ evicted: 1, outbox: waiting }, "outbox-key-missing"],
  [{ evicted: 1, outbox: { ...waiting, problem: { code: "outbox-denied" } } }, "outbox-denied"],
  [{ hasVanished: true }, "key-vanished"],
  [{ hasVanished: true, outbox: waiting }, "outbox-key-missing"],
])("a key with %j is reported as %s", (state, code) => {
  const copy = { key: "p:a", stateKey: "state", lostAt: () => ({ through: 1 }) };
  const key = { track: { source: { key: "a" }, checkpoints: {}, copy, evicted: 0, ...state } };
  const causes = [failing, ...dataWarnings].flatMap((rule) => rule(key, 0) ?? []);
  expect(causes).toMatchObject([{ code }]);
});
