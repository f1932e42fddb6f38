/**
 * Random changes of random documents, beside a model whose paths are those of `jsonpath-rfc9535`. What differs from the
 * RFC is listed in `test/assembly/structures/json/path.test.ts`.
 */
import { expect } from "bun:test";
import { exec } from "jsonpath-rfc9535";
import { Prng } from "../../../../src/base/prng.ts";
import { type Session, sound } from "../../../support/engine/harness.ts";
import { randomPath, randomValue, several } from "./random.ts";

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);
const bytesOf = (value) => Buffer.from(JSON.stringify(value)).toString("latin1");
const gone = Symbol("gone");

function merged(target, patch) {
  if (!isObject(patch)) return patch;
  const result = isObject(target) ? { ...target } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = merged(result[name], value);
  }
  return result;
}

/** Returns a copy in which `change` has been applied at these places, to inner ones first. */
function changed(value, places: Set<string>, change, place = "") {
  if (typeof value === "object" && value !== null) {
    const entries = Object.entries(value)
      .map(([name, each]) => [name, changed(each, places, change, `${place}/${name}`)])
      .filter(([, each]) => each !== gone);
    value = Array.isArray(value) ? entries.map(([, each]) => each) : Object.fromEntries(entries);
  }
  return places.has(place) ? change(value) : value;
}

/** A command, its arguments after the path, its effect on one match, and its reply for one. */
function randomChange(prng: Prng) {
  const value = randomValue(prng, 2);
  const values = several(prng, 3, () => randomValue(prng, 1));
  const from = prng.below(4);
  const to = prng.below(4);
  const text = "t".repeat(prng.below(140));
  const only = (fits, change, reply = (old) => change(old).length) => [
    (old) => (fits(old) ? change(old) : old),
    (old) => (fits(old) ? reply(old) : null),
  ];
  const is = (type) => (old) => typeof old === type;
  const popped = (old) => Math.min(from, old.length - 1);
  const cleared = (old) =>
    Array.isArray(old) ? [] : isObject(old) ? {} : is("number")(old) ? 0 : old;
  return prng.pick([
    ["SET", [value], () => value],
    ["MSET", [value], () => value],
    ["MERGE", [value], (old) => merged(old, value)],
    ["DEL", [], () => gone],
    ["CLEAR", [], cleared],
    ["NUMINCRBY", [from * 50], (old) => (is("number")(old) ? old + from * 50 : old)],
    [
      "TOGGLE",
      [],
      ...only(
        is("boolean"),
        (old) => !old,
        (old) => +!old,
      ),
    ],
    [
      "STRAPPEND",
      [text],
      ...only(
        is("string"),
        (old) => old + text,
        (old) => Buffer.byteLength(old + text),
      ),
    ],
    ["ARRAPPEND", values, ...only(Array.isArray, (old) => [...old, ...values])],
    ["ARRINSERT", [0, ...values], ...only(Array.isArray, (old) => [...values, ...old])],
    ["ARRTRIM", [from, to], ...only(Array.isArray, (old) => old.slice(from, to + 1))],
    [
      "ARRPOP",
      [from],
      ...only(
        (old) => Array.isArray(old) && old.length > 0,
        (old) => old.toSpliced(popped(old), 1),
        (old) => bytesOf(old[popped(old)]),
      ),
    ],
  ]);
}

/** Returns the document after one random command; `gone` if there is none. */
function step(session: Session, prng: Prng, model) {
  const path = randomPath(prng);
  const matches = [];
  exec(model, path, (value, names) => {
    matches.push({ value, place: names.map((name) => `/${name}`).join("") });
  });
  const call = (name, ...rest) =>
    session.call(`JSON.${name}`, "k", Buffer.from(path), ...rest.map(bytesOf));
  // The RFC leaves a part of the order of descendants open.
  const inOrder = (list) => (path.includes("..") ? list.map(bytesOf).sort() : list);
  const found = JSON.parse(Buffer.from(call("GET"), "latin1").toString());
  expect(inOrder(found.map(bytesOf)), path).toEqual(
    inOrder(matches.map(({ value }) => bytesOf(value))),
  );
  if (matches.length === 0) return model;
  const [name, rest, change, replyOf] = randomChange(prng);
  const reply = call(name, ...rest);
  const places = new Set(matches.map(({ place }) => place));
  const outermost = [...places].filter(
    (each) => ![...places].some((other) => each.startsWith(`${other}/`)),
  );
  if (name === "MERGE" && isObject(rest[0]) && outermost.length < places.size) {
    expect(reply.error).toContain("contain each other");
    return model;
  }
  if (replyOf)
    expect(inOrder(reply), `${name} ${path}`).toEqual(
      inOrder(matches.map(({ value }) => replyOf(value))),
    );
  let result = changed(model, places, change);
  if (name === "DEL") {
    expect(reply, path).toBe(outermost.length);
    if (Object.keys(result).length === 0) result = gone;
  }
  expect(session.call("JSON.GET", "k"), `${name} ${path} ${[...places]}`).toBe(
    result === gone ? null : bytesOf(result),
  );
  return result;
}

export function runModel(session: Session, seed: number, documents: number): void {
  const prng = new Prng(seed);
  for (let round = 0; round < documents; round++) {
    let model = randomValue(prng, 4);
    expect(
      session.call("JSON.SET", "k", "$", Buffer.from(JSON.stringify(model, null, prng.below(2)))),
    ).toBe("OK");
    for (let steps = 0; steps < 12 && model !== gone && bytesOf(model).length < 500_000; steps++) {
      model = step(session, prng, model);
    }
    if (model !== gone) {
      // The digest is that of the stored form, which must not depend on the way to it.
      const digest = session.engine.debug.digest();
      expect(session.call("RESTORE", "k", 0, session.call("DUMP", "k"), "REPLACE")).toBe("OK");
      expect(session.engine.debug.digest()).toBe(digest);
    }
  }
  expect(sound(session.instance)).toBe(true);
}
