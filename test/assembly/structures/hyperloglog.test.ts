import { expect, test } from "bun:test";
import { Session, startEngines } from "../../support/engine/harness.ts";

test("each kind of sparse run gives the same registers as the dense layout", async () => {
  const [instance] = await startEngines();
  const session = new Session(instance);
  // Three zeros, twice the value 5, and 16 379 zeros.
  const runs = [0b00_000010, 0b1_00100_01, 0b01_111111, 0b1111_1010];
  session.call("SET", "k", Buffer.from([...Buffer.from("HYLL"), 1, ...Array(11).fill(0), ...runs]));
  expect(session.call("PFDEBUG", "GETREG", "k")).toEqual([0, 0, 0, 5, 5, ...Array(16_379).fill(0)]);
  expect(session.call("STRLEN", "k")).toBe(16 + 12_288);
});
