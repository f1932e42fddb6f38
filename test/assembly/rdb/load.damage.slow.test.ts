import { expect, test } from "bun:test";
import { startEngines } from "../../support/engine/harness.ts";
import { seedOr } from "../../support/run/seed.ts";
import { loadDamaged } from "./damage.ts";

const seed = seedOr(1);
const count = 5_000;

for (const instance of await startEngines()) {
  test(`${count} damaged files are refused or load cleanly (${instance.name})`, () => {
    const accepted = loadDamaged(instance, seed, count);
    expect(accepted).toBeGreaterThan(count / 20);
    expect(accepted).toBeLessThan(count / 2);
  });
}
