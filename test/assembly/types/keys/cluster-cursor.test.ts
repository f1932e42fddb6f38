import { expect } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { effort } from "../../../support/run/effort.ts";

testEngines("the first cursor of each slot hashes to it", (session) => {
  session.engine.setSetting(Setting.ClusterEnabled, 1);
  const wrong: number[] = [];
  for (let slot = 0; slot < 16384; slot += effort(129, 1)) {
    const [cursor] = session.call("CLUSTERSCAN", 0, "SLOT", slot) as [string];
    if (hashSlot(cursor) !== slot) wrong.push(slot);
  }
  expect(wrong).toEqual([]);
});
