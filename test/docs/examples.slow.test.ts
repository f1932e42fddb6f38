/**
 * Runs the shell examples of the manual. A block of `text` directly after an example is its output; a line `...` there
 * stands for any lines. An example that cannot run on one machine has `<!-- not run: reason -->` in the line above it.
 */
import { describe, expect, test } from "bun:test";
import { buildExecutable } from "../../build/executable.ts";
import { describeWith } from "../support/run/needs.ts";
import { examplesOf, readPages } from "./markdown.ts";
import { needsOf, PAGE_MS_MAX, problemsOf } from "./reader.ts";

const atoll = process.env["ATOLL_BINARY"] ?? (await buildExecutable());

/** Pages mostly wait for their clusters, so several run at once. All at once would starve other tests. */
const lanes: Promise<unknown>[] = Array.from({ length: 4 }, () => Promise.resolve());

function inTurn<T>(work: () => Promise<T>): Promise<T> {
  const result = Promise.resolve(lanes.shift()).then(work);
  lanes.push(result.catch(() => {}));
  return result;
}

for (const { path, text } of readPages("README.md", "docs/{start,run,use,reference}/*.md")) {
  const examples = examplesOf(text);
  if (examples.length === 0) continue;
  describeWith(needsOf(examples), path, () => {
    test.concurrent(
      "the examples work",
      async () => expect(await inTurn(() => problemsOf(examples, atoll))).toEqual([]),
      4 * PAGE_MS_MAX,
    );
  });
}

describe("the check itself", () => {
  const block = (language: string, content: string): string =>
    `\`\`\`${language}\n${content}\n\`\`\`\n`;

  test("leaves out only what has a reason", () => {
    const page = [
      block("sh", "first"),
      `<!-- not run: needs root -->\n${block("sh", "second")}`,
      `<!-- not run: -->\n${block("bash", "third")}`,
    ];
    const found = examplesOf(page.join("\n")).map(({ commands }) => commands);
    expect(found).toEqual(["first\n", "third\n"]);
  });

  describeWith(needsOf([]), "finds", () => {
    test.concurrent.each([
      ["a command that fails", block("sh", "atoll ping\ntrue"), "does not complete"],
      [
        "an error reply",
        block("sh", "atoll server --daemonize yes\natoll cli get"),
        "gets an error",
      ],
      ["other output", block("sh", "seq 3") + block("text", "...\n2"), "prints something else"],
    ])("%s", async (_, page, problem) => {
      const problems = await problemsOf(examplesOf(page), atoll);
      expect(problems).toEqual([expect.stringContaining(`line 1 ${problem}`)]);
    });
  });
});
