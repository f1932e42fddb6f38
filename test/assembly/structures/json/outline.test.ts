/**
 * Tests the lookup indexes of large JSON objects and arrays. The limit on a command's work reveals whether it has
 * scanned a whole container.
 */
import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { sound } from "../../../support/engine/harness.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";

const upTo = (count: number) => [...Array(count).keys()];
const mapOf = (count: number, make = (at: number): unknown => at) =>
  Object.fromEntries(upTo(count).map((at) => [`m${at}`, make(at)]));

testEngines("members and elements are found without a walk", (session) => {
  const document = { map: mapOf(50_000, (n) => ({ n })), list: upTo(50_000) };
  session.call("JSON.SET", "k", "$", JSON.stringify(document));
  const late = upTo(5000).map((at) => 49_999 - at);
  const read = (path: string) => session.call("JSON.GET", "k", path);
  expect(read(`$.map[${late.map((at) => `"m${at}"`)}].n`)).toBe(`[${late}]`);
  expect(read(`$.list[${late.map((at) => at - 50_000)}]`)).toBe(`[${late}]`);
  const triples = late.flatMap((at) => [
    ...["k", `$.map.m${at}.n`, at - 1],
    ...["k", `$.list[${at}]`, at - 2],
  ]);
  expect(session.call("JSON.MSET", ...triples)).toBe("OK");
  expect(read("$.list[-1]") + read("$.map.m49999.n")).toBe("[49997][49998]");
  session.call("JSON.SET", "k", "$", "{}");
  expect(session.call("JSON.MSET", ...upTo(30_000).flatMap((at) => ["k", `$.m${at}`, at]))).toBe(
    "OK",
  );
  expect(read(".")).toBe(JSON.stringify(mapOf(30_000)));
});

testEngines("long names with long values are found as fast", (session) => {
  const nameOf = (at: number) => `${at}`.padStart(70, "n");
  const members = upTo(2000).map((at) => [nameOf(at), "v".repeat(4000)]);
  session.call("JSON.SET", "k", "$", JSON.stringify(Object.fromEntries(members)));
  const path = `$[${Array(800).fill(`"${nameOf(1599)}"`)}]`;
  expect(session.call("JSON.STRLEN", "k", path)).toEqual(Array(800).fill(4000));
});

testEngines("the bytes that JSON.MSET moves count as work", (session) => {
  session.call("JSON.SET", "k", "$", JSON.stringify({ a: 0, b: "x".repeat(8 << 20) }));
  const triples = upTo(3000).flatMap((at) => ["k", "$..a", at % 2 === 0 ? 1000 : 1]);
  expect(session.call("JSON.MSET", ...triples).error).toContain("too many steps");
  expect(session.call("JSON.GET", "k", "a")).toBe("0");
});

testEngines("an outline counts for its key, goes with it, and is not needed", (session) => {
  const text = JSON.stringify(mapOf(5000));
  const usage = () => session.call("MEMORY", "USAGE", "k");
  const limit = entry(session.instance.build, "limitMemoryChecks");
  session.call("JSON.SET", "k", "$", text);
  const before = session.engine.usedMemory;
  const bare = usage();
  limit(0);
  expect(session.call("JSON.GET", "k", "m4999")).toBe("4999");
  limit(-1);
  for (const ending of ["DEL k", "JSON.SET k $ 1", "JSON.MSET k $ 1", "JSON.CLEAR k", "SET k v"]) {
    session.call("JSON.GET", "k", "m1");
    expect(usage() - bare).toBe(session.engine.usedMemory - before);
    expect(usage() - bare).toBeWithin(5000 * 8, 5000 * 10);
    session.call("COPY", "k", "copy");
    session.call(...ending.split(" "));
    expect(session.call("JSON.GET", "copy", "m7")).toBe("7");
    session.call("DEL", "k", "copy");
    session.call("JSON.SET", "k", "$", text);
    expect(session.engine.usedMemory).toBe(before);
  }
});

/** Changes the model, and returns the command that does the same. */
function randomChange(prng: Prng, model, isGrowing: boolean): unknown[] {
  const value = () => prng.pick([1, 1000, "s".repeat(prng.below(200)), { n: 1 }, [1, 2]]);
  const place = prng.pick(["a", "b"]);
  const { map, list } = model[place];
  const names = upTo(prng.pick([1, 1, 3, 80])).map(() => `m${prng.below(900)}`);
  const [name] = names;
  const index = prng.pick([0, list.length - 1, prng.below(list.length)]);
  const added = upTo(prng.pick([1, 1, 20, 600])).map(() => prng.below(200));
  const one = value();
  const kinds = isGrowing ? ["set", "merge", "insert", "append"] : ["del", "pop", "trim", "merge"];
  switch (prng.pick([...kinds, ...kinds, "element", "inner", "every", "renew", "fail"])) {
    case "set":
      map[name] = one;
      return [prng.pick(["SET", "MSET"]), `$.${place}.map.${name}`, one];
    case "merge": {
      const patch = Object.fromEntries(
        names.map((each) => [each, prng.chance(isGrowing ? 0.2 : 0.9) ? null : value()]),
      );
      for (const [each, change] of Object.entries(patch)) {
        if (change === null) delete map[each];
        else map[each] = change;
      }
      return ["MERGE", "$", { [place]: { map: patch } }];
    }
    case "del":
      for (const each of names) delete map[each];
      return ["DEL", `$.${place}.map[${names.map((each) => `"${each}"`)}]`];
    case "insert":
      list.splice(index, 0, ...added);
      return ["ARRINSERT", `$.${place}.list`, index, ...added];
    case "pop":
      if (list.length < 2) break;
      list.splice(index, 1);
      return ["ARRPOP", `$.${place}.list`, index];
    case "trim": {
      const first = prng.pick([0, 1, 40]);
      const last = list.length - prng.pick([1, 2, 400]);
      if (first > last) break;
      model[place].list = list.slice(first, last + 1);
      return ["ARRTRIM", `$.${place}.list`, first, last];
    }
    case "element":
      list[index] = one;
      return ["SET", `$.${place}.list[${index}]`, one];
    case "inner":
      if (typeof map[name] === "string") map[name] += "more";
      return ["STRAPPEND", `$.${place}.map.${name}`, "more"];
    case "every":
      for (const each of [model.a.list, model.b.list])
        for (let at = 0; at < each.length; at += 7) if (Array.isArray(each[at])) each[at].push(5);
      return ["ARRAPPEND", "$.*.list[::7]", 5];
    case "renew":
      if (prng.chance(0.9)) break;
      model[place].list = upTo(700).reverse();
      return ["SET", `$.${place}.list`, model[place].list];
    case "fail":
      return ["MSET", `$.${place}.map.${name}`, one, Buffer.from("k"), Buffer.from("$.no.x"), 1];
  }
  list.push(...added);
  return ["ARRAPPEND", `$.${place}.list`, ...added];
}

testEngines("outlines stay right through random changes", (session) => {
  const prng = new Prng(testSeed);
  const part = () => ({ map: mapOf(500), list: upTo(500) });
  const model = { a: part(), b: part() };
  session.call("JSON.SET", "k", "$", JSON.stringify(model));
  for (let round = 0; round < effort(500, orSoak(1500, 20_000)); round++) {
    const [name, path, ...rest] = randomChange(prng, model, round % 500 < 200);
    const words = rest.map((each) => (each instanceof Buffer ? each : JSON.stringify(each)));
    session.call(`JSON.${name}`, "k", path, ...words);
    const place = prng.pick(["a", "b"]);
    const { map, list } = model[place];
    const member = `m${prng.below(900)}`;
    const index = prng.below(list.length);
    const found = session.call(
      "JSON.GET",
      "k",
      `$.${place}.map.${member}`,
      `$.${place}.list[${index}]`,
    );
    expect(Object.values(JSON.parse(found)), `${name} ${path}`).toEqual([
      member in map ? [map[member]] : [],
      [list[index]],
    ]);
    if (round % 10 !== 0) continue;
    expect(sound(session.instance), `${name} ${path}`).toBe(true);
    expect(session.call("JSON.GET", "k")).toBe(JSON.stringify(model));
  }
});
