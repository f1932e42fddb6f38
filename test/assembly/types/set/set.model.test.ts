/** Random commands on sets, compared with Sets of JavaScript. */

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { LoadStatus } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { type Instance, sound, startEngines } from "../../../support/engine/harness.ts";
import { loadAll, snapshotOf } from "../../../support/engine/rdb.ts";
import { open, sorted } from "../../../support/engine/sets.ts";
import { orSoak } from "../../../support/run/effort.ts";
import {
  between,
  commandOf,
  forAll,
  listOf,
  stepsOf,
  weighted,
} from "../../../support/run/property.ts";

for (const instance of await startEngines()) {
  describe(`sets (${instance.name})`, () => {
    test("random commands against a model, saved, loaded and replayed", async () => {
      for (const [intsetMax, range] of [
        [512, 40],
        [4, 40],
        [64, 4_000],
      ] as const) {
        await forAll(1, stepsOf(setCommands(range), orSoak(2_000, 6_000)), (steps) =>
          runModel(instance, intsetMax, steps),
        );
      }
    });
  });
}

function setCommands(range: number): fc.Arbitrary<string[]> {
  const key = fc.constantFrom("k0", "k1", "k2", "k3", "k4");
  const keys = listOf(key, 3, 1);
  const integer = fc.nat(range - 1).map((number) => (number % 3 === 0 ? -number : number));
  const member = weighted([199, integer], [1, integer.map((number) => `x${number}`)]);
  const members = listOf(member, 8, 1);
  return weighted(
    [12, commandOf("SADD", key, members)],
    [6, commandOf("SREM", key, members)],
    [3, commandOf("SPOP", key, fc.nat())],
    [3, commandOf("SRANDMEMBER", key, between(-20, 39))],
    [3, commandOf("SMOVE", key, key, member)],
    [5, commandOf("SMISMEMBER", key, members)],
    [9, commandOf(fc.constantFrom("SINTER", "SUNION", "SDIFF"), keys)],
    [6, commandOf(fc.constantFrom("SINTERSTORE", "SDIFFSTORE"), key, keys)],
    [1, commandOf("SUNIONSTORE", key, keys)],
  );
}

function runModel(instance: Instance, intsetMax: number, commands: readonly string[][]): void {
  const { engine } = instance;
  const session = open(instance, intsetMax);
  session.call("FLUSHALL");
  engine.setSetting(Setting.Journal, 1);
  session.take();
  session.journalText();
  const model = new Map<string, Set<string>>();
  const of = (key: string): Set<string> => model.get(key) ?? new Set();
  const put = (key: string, members: Set<string>): number => {
    model.set(key, members);
    return members.size;
  };
  const combined = (name: string, keys: string[]): Set<string> => {
    const method = name.startsWith("SINTER")
      ? "intersection"
      : name.startsWith("SUNION")
        ? "union"
        : "difference";
    return keys.map(of).reduce((all, each) => all[method](each));
  };
  for (const [step, [name = "", key = "", ...rest]] of commands.entries()) {
    const set = of(key);
    if (name === "SPOP") rest[0] = String(Number(rest[0]) % (set.size + 3));
    const reply = session.call(name, key, ...rest);
    if (name === "SADD") expect(reply).toBe(put(key, set.union(new Set(rest))) - set.size);
    else if (name === "SREM")
      expect(reply).toBe(set.size - put(key, set.difference(new Set(rest))));
    else if (name === "SPOP" || name === "SRANDMEMBER") {
      const count = Number(rest[0]);
      const picked = new Set(reply as string[]);
      expect(reply).toHaveLength(
        count < 0 && set.size > 0 ? -count : Math.min(Math.abs(count), set.size),
      );
      expect(picked.isSubsetOf(set)).toBe(true);
      if (count > 0) expect(reply).toHaveLength(picked.size);
      if (name === "SPOP") put(key, set.difference(picked));
    } else if (name === "SMOVE") {
      const [target = "", member = ""] = rest;
      expect(reply).toBe(set.has(member) ? 1 : 0);
      if (set.delete(member)) put(target, of(target).add(member));
    } else if (name === "SMISMEMBER") {
      expect(reply).toEqual(rest.map((member) => (set.has(member) ? 1 : 0)));
      expect(session.call("SCARD", key)).toBe(set.size);
    } else if (name.endsWith("STORE")) expect(reply).toBe(put(key, new Set(combined(name, rest))));
    else {
      const wanted = [...combined(name, [key, ...rest])];
      expect(sorted(reply)).toEqual(wanted.toSorted());
      if (name === "SINTER")
        expect(session.call("SINTERCARD", 1 + rest.length, key, ...rest)).toBe(wanted.length);
    }
    if (step % 500 === 0) expect(sound(instance)).toBe(true);
    for (const [each, members] of step % 100 === 0 ? model : []) {
      expect(sorted(session.call("SMEMBERS", each))).toEqual([...members].toSorted());
    }
  }
  const journal = session.journal.splice(0);
  const digest = engine.debug.digest();
  engine.setSetting(Setting.Journal, 0);
  const file = snapshotOf(engine);
  expect(loadAll(engine, file, 100)).toBe(LoadStatus.Done);
  expect([engine.debug.digest(), sound(instance)]).toEqual([digest, true]);
  session.call("FLUSHALL");
  session.feed(Buffer.concat(journal));
  session.raw();
  expect([engine.debug.digest(), sound(instance)]).toEqual([digest, true]);
  session.call("FLUSHALL");
  session.free();
}
