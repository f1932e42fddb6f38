import { expect, test } from "bun:test";
import { Backing } from "../../../src/keeper/turn.ts";

test("a box backs one other, until that has finished or is silent for long", () => {
  const backing = new Backing(1000);
  const hear = (runId: string, wantsTurn: boolean, nowMs: number): string | undefined => {
    backing.hear({ runId, wantsTurn }, nowMs);
    return backing.runId;
  };
  expect(hear("a", false, 0)).toBeUndefined();
  expect(hear("a", true, 0)).toBe("a");
  expect(hear("b", true, 900)).toBe("a");
  expect(hear("a", true, 900)).toBe("a");
  expect(hear("b", true, 1899)).toBe("a");
  expect(hear("b", true, 1900)).toBe("b");
  expect(hear("b", false, 1901)).toBeUndefined();
});
