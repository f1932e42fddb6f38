import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { sound } from "../../../support/engine/harness.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { testSeed } from "../../../support/run/seed.ts";

testEngines("JSON.MSET makes thousands of changes at the front of a large document", (session) => {
  const front = { same: 0, list: Array(9000).fill(0), map: {} };
  session.call("JSON.SET", "k", "$", JSON.stringify({ front, rest: "x".repeat(8 << 20) }));
  const words = [];
  for (let at = 0; at < front.list.length; at++) {
    front.same = (at % 2) * 1000;
    front.list[at] = 1000 + at;
    front.map[`m${at}`] = at;
    words.push("k", "$.front.same", front.same);
    words.push("k", `$.front.list[${at}]`, 1000 + at);
    words.push("k", `$.front.map.m${at}`, at);
  }
  expect(session.call("JSON.MSET", ...words)).toBe("OK");
  expect(session.call("JSON.GET", "k", "front")).toBe(JSON.stringify(front));
});

testEngines("JSON.MSET gives the same documents as one JSON.SET for each triple", (session) => {
  const prng = new Prng(testSeed);
  const large = Object.fromEntries(
    Array.from({ length: 320 }, (_, at) => [`member${at}`, "value"]),
  );
  const values = [1, "x".repeat(300), {}, [{}, [2], {}], { a: {}, b: [1, {}] }, large];
  const segments = [
    ".a",
    ".a",
    ".b",
    ".b",
    ".c",
    ".member16",
    ".member319",
    "[0]",
    "[-1]",
    "[2]",
    ".*",
  ];
  for (let round = 0; round < 60; round++) {
    const start = JSON.stringify({ a: prng.pick(values), b: prng.pick(values) });
    for (const key of ["j", "k", "single:j", "single:k"]) session.call("JSON.SET", key, "$", start);
    const words = ["k", "$", start];
    for (let step = 0; step < 60; step++) {
      const key = prng.pick(["j", "k"]);
      const path = `$${Array.from({ length: 1 + prng.below(3) }, () => prng.pick(segments)).join("")}`;
      const value = JSON.stringify(prng.pick(values.slice(0, path.includes("*") ? -1 : undefined)));
      if (session.call("JSON.SET", `single:${key}`, path, value) === "OK")
        words.push(key, path, value);
    }
    expect(session.call("JSON.MSET", ...words)).toBe("OK");
    expect(session.call("JSON.MGET", "j", "k", ".")).toEqual(
      session.call("JSON.MGET", "single:j", "single:k", "."),
    );
    expect(sound(session.instance)).toBe(true);
  }
});
