/**
 * Checks five rules for tests: they wait for conditions and not for times, assert no times, do not return early, await
 * their properties, and do not run several sites at once.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";

const SLEEP = /\bBun\.sleep(?:Sync)?\b|\bsetTimeout\b|\btimers\/promises\b|\bAtomics\.wait\b/g;
const CLOCK = String.raw`(?:performance\.now|Date\.now|Bun\.nanoseconds|process\.(?:hrtime|cpuUsage)[.\w]*)\(\)`;
/** A clock minus an earlier reading, or the reverse. A clock minus a number is a point in time. */
const DURATION = new RegExp(String.raw`${CLOCK}(?: / \d+)? - [a-z]|[\w)] - ${CLOCK}`);
const UPPER_BOUND = /\.(?:toBeLessThan|toBeLessThanOrEqual)\(/;
const BARE_RETURN = /\breturn(?: undefined)?;/;
/** The start of a block that is no function, or of a callback that is an argument on its own line. */
const INNER_BLOCK = /^(?:(?:if|else|for|while|do|try|switch|case|default)\b|(?:async )?\(.*=> \{$)/;
const UNAWAITED = /(?<!await )\b(?:forAll|sampleOf|fc\.assert)\(/g;
const REGISTRATION = /^(?:test|describe|unless)\w*[.(]/;

/** The files that may sleep directly. */
const SLEEPERS = [
  "support/run/time.ts",
  // Node.js runs it, and cannot import the helpers. It polls.
  "servers/applications/applications.mjs",
  // It replaces these functions with simulated ones.
  "servers/uplink/runtime.ts",
];

interface Source {
  readonly path: string;
  /** The text without comments. */
  readonly code: string;
}

/** All files of test/, except for those that only name what they forbid. */
const sources: readonly Source[] = [...new Bun.Glob("**/*.{ts,mjs}").scanSync(import.meta.dir)]
  .filter((path) => !path.startsWith("tidy"))
  .map((path) => {
    const text = readFileSync(join(import.meta.dir, path), "utf8");
    return { path, code: text.replace(/^\s*(?:\/\/|\/?\*).*$/gm, "") };
  });

/** Returns the assertions on a duration: one that they compute, or one that a variable holds and they limit. */
function timedAssertions(code: string): string[] {
  const names = [...code.matchAll(/\b(?:const|let) (\w+) = ([^;{]*);/g)]
    .filter(([, , value]) => DURATION.test(value as string))
    .map(([, name]) => name as string);
  return (code.match(/\bexpect\([^;]*;/g) ?? []).filter(
    (assertion) =>
      DURATION.test(assertion) ||
      (UPPER_BOUND.test(assertion) && names.some((name) => assertion.startsWith(`expect(${name}`))),
  );
}

/** Returns the lines that begin the statements around a line, innermost first. It relies on the formatter's indentation. */
function enclosingLines(lines: readonly string[], at: number): string[] {
  const found: string[] = [];
  let depth = (lines[at] as string).search(/\S/);
  for (const line of lines.slice(0, at).reverse()) {
    const indent = line.search(/\S/);
    if (indent < 0 || indent >= depth || /^\s*[)\]}]/.test(line)) continue;
    found.push(line.trim());
    depth = indent;
  }
  return found;
}

/** Returns the lines that leave the body of a test or a group. What follows them is skipped, unseen by `--no-skips`. */
function earlyReturns(code: string): string[] {
  const lines = code.split("\n");
  return lines.filter((line, at) => {
    if (!BARE_RETURN.test(line)) return false;
    const owner = enclosingLines(lines, at).find((start) => !INNER_BLOCK.test(start));
    return REGISTRATION.test(owner ?? "");
  });
}

test("tests sleep only through the helpers of support/run/time.ts", () => {
  const found = sources
    .filter(({ path }) => !SLEEPERS.includes(path))
    .flatMap(({ path, code }) => (code.match(SLEEP) ?? []).map((call) => `${path}: ${call}`));
  expect(found).toEqual([]);
});

test("no test asserts a duration", () => {
  const found = sources.flatMap(({ path, code }) =>
    timedAssertions(code).map((assertion) => `${path}: ${assertion}`),
  );
  expect(found).toEqual([]);
});

test.each([
  ["expect(performance.now() - startedMs).toBeLessThan(300);", 1],
  ["expect(Math.abs(seconds - Date.now() / 1000)).toBeLessThan(3);", 1],
  ["const tookMs = Date.now() - startedMs;\nexpect(tookMs, note).toBeLessThanOrEqual(\n5,\n);", 1],
  ["expect(load(file, Date.now() - 1000)).toBe(true);", 0],
  ["expect(seconds).toBeWithin(before, Date.now() + 1);", 0],
])("the check of durations, on %j", (code, count) => {
  expect(timedAssertions(code)).toHaveLength(count);
});

test("no test returns early: one that cannot run says so with `unless` of support/run/needs.ts", () => {
  const found = sources.flatMap(({ path, code }) =>
    earlyReturns(code).map((line) => `${path}: ${line.trim()}`),
  );
  expect(found).toEqual([]);
});

test.each([
  ['test("a", () => {\n  run();\n\n  if (code === 77) return;\n});', 1],
  [
    'test.each([\n  1,\n])("a", () => {\n  try {\n    run();\n  } catch {\n    return;\n  }\n});',
    1,
  ],
  ['unless(reason, test)(\n  "a",\n  async () => {\n    if (!isRoot) return;\n  },\n);', 1],
  ['describe("a", () => {\n  if (!hasIpv6) return;\n});', 1],
  ['test("a", () => {\n  forAll(inputs, (input) => {\n    if (!input) return;\n  });\n});', 0],
  ['test("a", () => {\n  run();\n});\nfunction run() {\n  if (isDone) return;\n}', 0],
])("the check of early returns, on %j", (code, count) => {
  expect(earlyReturns(code)).toHaveLength(count);
});

test("every property is awaited, or its test would end before it has failed", () => {
  const found = sources
    .filter(({ path }) => path !== "support/run/property.test.ts")
    .flatMap(({ path, code }) => (code.match(UNAWAITED) ?? []).map((call) => `${path}: ${call}`));
  expect(found).toEqual([]);
});

test("tests of sites are not concurrent, because their processes would starve the other tests", () => {
  const crowded = sources.filter(
    ({ code }) => code.includes("SITE_TIMEOUT_MS") && code.includes(".concurrent"),
  );
  expect(crowded.map(({ path }) => path)).toEqual([]);
});
