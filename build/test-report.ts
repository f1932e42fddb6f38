/** Reads the JUnit report of `bun test`, for `test.ts`. */

export interface TestReport {
  readonly passed: number;
  /** The file, the name and the start of the error of each failed test. */
  readonly failed: readonly string[];
  readonly skipped: readonly string[];
  /** How long each file has run, with its imports and hooks. */
  readonly files: readonly FileTime[];
}

export interface FileTime {
  readonly path: string;
  readonly seconds: number;
}

const SLOWEST_FILES = 20;
const CAUSE_LENGTH_MAX = 200;
const ATTRIBUTES = `(?:[^>"]|"[^"]*")*?`;
const TEST = new RegExp(String.raw`<testcase\b(${ATTRIBUTES})(?:/>|>([\s\S]*?)</testcase>)`, "g");
const SUITE = new RegExp(String.raw`<testsuite\b(${ATTRIBUTES})>`, "g");

/** Counts the tests one by one. The totals of nested suites would count them twice. */
export function readReport(text: string): TestReport {
  const failed: string[] = [];
  const skipped: string[] = [];
  let passed = 0;
  for (const [, attributes = "", body = ""] of text.matchAll(TEST)) {
    const name = `${attribute(attributes, "file")}: ${attribute(attributes, "name")}`;
    if (/<(?:failure|error)\b/.test(body)) failed.push(`${name}: ${causeOf(body)}`);
    else if (/<skipped\b/.test(body)) skipped.push(name);
    else passed += 1;
  }
  // The other suites are the groups inside a file.
  const files = [...text.matchAll(SUITE)]
    .map(([, attributes = ""]) => attributes)
    .filter((each) => attribute(each, "name") === attribute(each, "file"))
    .map((each) => ({ path: attribute(each, "file"), seconds: Number(attribute(each, "time")) }));
  return { passed, failed, skipped, files };
}

/** Returns a heading and a line for each of the slowest files. */
export function slowestLines(files: readonly FileTime[]): string[] {
  const slowest = files.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES);
  const lines = slowest.map(({ path, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${path}`);
  return lines.length === 0 ? [] : [`the slowest of ${files.length} files:`, ...lines];
}

function causeOf(body: string): string {
  return attribute(body, "message")
    .replace(/(?:&#10;|\s)+/g, " ")
    .slice(0, CAUSE_LENGTH_MAX)
    .trim();
}

function attribute(text: string, name: string): string {
  const value = new RegExp(`\\b${name}="([^"]*)"`).exec(text)?.[1] ?? "";
  return value
    .replace(/&(lt|gt|quot|apos|amp|#39);/g, (_, entity: string) => ENTITIES[entity] ?? "")
    .trim();
}

const ENTITIES: Record<string, string> = {
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
  "#39": "'",
  amp: "&",
};
