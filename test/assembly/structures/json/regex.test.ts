import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { several } from "../../types/json/random.ts";
import { testLines } from "../../types/json/transcript.ts";

const jsonOf = (value) => Buffer.from(JSON.stringify(value));

function matching(session, pattern: string, texts: string[]) {
  session.call("JSON.SET", "k", "$", jsonOf(texts));
  const reply = session.call("JSON.GET", "k", Buffer.from(`$[?@ =~ ${JSON.stringify(pattern)}]`));
  return reply.error ?? JSON.parse(Buffer.from(reply, "latin1").toString());
}

testLines(
  "=~ takes strings on both sides, also from the document",
  `
  set k $ {"p":"^b","l":[{"n":"Alloy"},{"n":"bike"},{"n":1},{"n":["bike"]},{"n":"x","p":"x|y"}]} => OK
  get k $.l[?(@.n·=~·"(?i)al")].n => ["Alloy"]
  get k $.l[?@.n=~$.p].n => ["bike"]
  get k $.l[?@.n=~@.p||@.n=~'y$'].n => ["Alloy","x"]
  get k $.l[?@.n=~1] => []
  del k $.l[?!(@.n=~"")] => :2`,
);

testEngines("the syntax is that of Rust", (session) => {
  const texts = ["", "ab", "AB", "a\nb", "é1", "É_", "a-]", "σ ς", "😀"];
  for (const [pattern, expected] of [
    ["(?i)^Éω?\\w$", ["é1", "É_"]],
    ["(?i:a)B", ["AB"]],
    ["(?i)a(?-i)b|^Σ Σ$", ["ab"]],
    ["(?i)^Σ Σ$", ["σ ς"]],
    ["(?i)^ς [σ]$", ["σ ς"]],
    ["(?m)^b", ["a\nb"]],
    ["(?s)a.b", ["a\nb"]],
    ["\\A.?\\z", ["", "😀"]],
    ["(?P<x>a)(?<y>[]-]){2}", ["a-]"]],
    ["^[[:upper:][:digit:]]+$", ["AB"]],
    ["[[:xdigit:]][[:cntrl:][:punct:]]", ["a\nb", "a-]"]],
    ["\\x41|\\u00e9|\\x{1F600}", ["AB", "é1", "😀"]],
    ["\\bς\\b", ["σ ς"]],
  ])
    expect(matching(session, pattern, texts), pattern).toEqual(expected);
  for (const wrong of [
    "(a",
    "a)",
    "[a",
    "*",
    "a{2,1}",
    "a{",
    "[b-a]",
    "\\1",
    "\\",
    "(?=a)",
    "\\xg",
  ])
    expect(matching(session, `|${wrong}`, texts), wrong).toEqual([]);
  for (const leftOut of ["\\p{L}", "[a&&b]", "[a[b]]", "(?x)a", "\\b{start}a"])
    expect(matching(session, leftOut, texts)).toContain("not supported");
  for (const large of ["(a{200}){200}", "(".repeat(99)])
    expect(matching(session, large, texts)).toContain("too long");
});

function randomPattern(prng: Prng, depth: number): string {
  const piece = () => {
    if (prng.chance(0.15)) return prng.pick(["^", "$", "\\b", "\\B"]);
    const atom =
      depth > 0 && prng.chance(0.3)
        ? `(${randomPattern(prng, depth - 1)})`
        : prng.pick(["a", "b", "1", ".", "[ab]", "[^a]", "[0-9 ]", "\\d", "\\W", "\\s", "[^\\Sa]"]);
    return (
      atom + prng.pick(["", "", "", "*", "+", "?", "*?", "{2}", "{0}", "{0,2}", "{2,}", "{1,3}"])
    );
  };
  return several(prng, 3, () => several(prng, 5, piece).slice(1).join("")).join("|");
}

testEngines("random patterns match as those of JavaScript do", (session) => {
  const prng = new Prng(testSeed);
  const text = () =>
    several(prng, 7, () => prng.pick([..."aab1 \nA"]))
      .slice(1)
      .join("");
  for (let round = 0; round < effort(500, orSoak(2000, 10_000)); round++) {
    const flags = prng.pick(["", "i", "m", "s"]);
    const pattern = prng.pick(["^(#)$", "#"]).replace("#", () => randomPattern(prng, 1));
    const texts = Array.from({ length: 12 }, text);
    expect(matching(session, `${flags && `(?${flags})`}${pattern}`, texts), pattern).toEqual(
      texts.filter((each) => new RegExp(pattern, flags).test(each)),
    );
  }
});

testEngines("the work is linear in the text, and bounded", (session) => {
  const texts = ["a".repeat(100_000)];
  expect(matching(session, "^(a+)+(a|aa)*b", texts)).toEqual([]);
  expect(matching(session, ".{0,100}error", Array(1000).fill("x".repeat(85)))).toEqual([]);
  expect(matching(session, "(a?){3000}b", texts)).toContain("too many steps");
});
