/** Reads the JUnit report of `bun test`, for `bun-test.ts`. */

export interface TestReport {
  readonly passed: number;
  /** The file, the name and the start of the error of each failed test. */
  readonly failed: readonly string[];
  readonly skipped: readonly string[];
}

const CAUSE_LENGTH_MAX = 200;
const ATTRIBUTES = `(?:[^>"]|"[^"]*")*?`;
const TEST = new RegExp(String.raw`<testcase\b(${ATTRIBUTES})(?:/>|>([\s\S]*?)</testcase>)`, "g");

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
  return { passed, failed, skipped };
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
