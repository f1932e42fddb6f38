import { describe, expect, test } from "bun:test";
import { master, settled } from "../../support/sentinel/core.ts";

describe("TILT", () => {
  test.each([
    [1900, 0],
    [2100, 1],
    [-500, 1],
  ])("a step of the clock by %d ms enters it %d times", (stepMs, count) => {
    const { rig } = settled();
    rig.nowMs += stepMs;
    rig.pass(1000);
    expect(rig.events()).toEqual(Array(count).fill("+tilt #tilt mode entered"));
  });

  test("it ends thirty seconds after the last stall", () => {
    const { rig } = settled();
    for (const _ of [1, 2]) {
      rig.pass(10_000);
      rig.nowMs += 5000;
      rig.until("+tilt");
    }
    expect(rig.until("-tilt")).toBeWithin(30_000, 30_101);
    expect(rig.events().at(-1)).toBe("-tilt #tilt mode exited");
  });

  test("it watches but does not act, and acts afterwards", () => {
    const { rig, first } = settled();
    rig.nowMs += 5000;
    rig.killPrimary();
    rig.pass(29_000);
    expect(rig.events()).toEqual(["+tilt #tilt mode entered"]);
    expect(first.requests(/^INFO/).length).toBeGreaterThan(1);
    expect(rig.until("+switch-master")).toBeWithin(1000, 1300);
  });

  test("the first question after a stall is told that nothing is down", () => {
    const { rig, primary } = settled();
    primary.health = "dead";
    rig.until("+sdown");
    expect(rig.ask("*", 0)[0]).toBe(1);
    rig.nowMs += 5000;
    expect(rig.ask("*", 0)[0]).toBe(0);
  });

  test("it takes a later configuration, but converts no server", () => {
    const { rig, primary, first, a } = settled();
    rig.nowMs += 5000;
    first.promote();
    rig.announce(a, first.host, 1);
    rig.pass(25_000);
    expect([rig.primaryHost, primary.requests(/^SLAVEOF/)]).toEqual([first.host, []]);
  });
});

test("a failed save is repeated each second until it succeeds", () => {
  const { rig, a } = settled();
  rig.canSave = false;
  rig.ask(a.id, 1);
  rig.forget().pass(3100);
  expect(rig.ofType("save")).toHaveLength(3);
  rig.canSave = true;
  rig.pass(5000);
  expect(rig.ofType("save")).toHaveLength(4);
});

test("a sentinel that cannot save still says that the primary is down", () => {
  const { rig, primary, a } = settled();
  rig.canSave = false;
  primary.health = "dead";
  rig.until("+sdown");
  expect([rig.ask(a.id, 1), rig.events(/down/)]).toEqual([[1, "*", 0], [`+sdown ${master}`]]);
});
