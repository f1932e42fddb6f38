import { afterEach, test as anyTest, beforeEach, expect } from "bun:test";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commitName, findCommit, PINNED_COMMIT } from "../../build/commit.ts";
import { releaseVersion } from "../../build/release/release.ts";
import { root } from "../../build/tools.ts";
import { missingProgram, unless } from "../support/run/needs.ts";
import { commitAll, outputOf } from "../support/run/programs.ts";

const test = unless(missingProgram("git", "tar"), anyTest);

let directory: string;
let id: string;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "atoll-commit-"));
  for (const folder of ["build", "src"]) mkdirSync(join(directory, folder));
  cpSync(join(root, ".gitattributes"), join(directory, ".gitattributes"));
  writeFileSync(join(directory, "build/commit.txt"), "$Format:%H %ct$\n");
  for (const name of ["src/main.ts", "README.md"]) writeFileSync(join(directory, name), "one");
  id = await commitAll(directory);
});

afterEach(() => rmSync(directory, { recursive: true }));

test.each([
  ["a changed source", true, "echo two > src/main.ts"],
  ["a changed document", true, "echo two > README.md"],
  ["a staged change", true, "echo two > src/main.ts; git add -A"],
  ["a new source", true, "echo two > 'src/é b.ts'"],
  ["a missing source", true, "rm src/main.ts"],
  ["a touched source", false, "touch src/main.ts"],
  ["a new file beside the sources", false, "echo two > notes"],
  ["a container's context", false, "rm README.md .git/config"],
])("%s: dirty is %p", async (_, isDirty, change) => {
  await outputOf(["sh", "-ec", change], { cwd: directory });
  expect(findCommit(directory, "")).toMatchObject({ id, isDirty });
});

test("a pinned commit outlasts changes of documents, but only in its own directory", async () => {
  const before = process.env[PINNED_COMMIT] ?? "";
  using stack = new DisposableStack();
  stack.defer(() => Object.assign(process.env, { [PINNED_COMMIT]: before }));
  writeFileSync(join(directory, "README.md"), "two");
  const later = await commitAll(directory);
  writeFileSync(join(directory, "README.md"), "three");
  process.env[PINNED_COMMIT] = `${id}:${directory}`;
  expect(findCommit(directory, "")).toMatchObject({ id, isDirty: false });
  process.env[PINNED_COMMIT] = `${id}:${root}`;
  expect(findCommit(directory, "")).toMatchObject({ id: later, isDirty: true });
});

test("an archive knows its commit, also inside another repository", async () => {
  const before = findCommit(directory, "");
  await outputOf(["sh", "-ec", "git archive --prefix=inner/ HEAD | tar x"], { cwd: directory });
  expect(await commitAll(directory)).not.toBe(id);
  expect(findCommit(join(directory, "inner"), "")).toEqual(before);
});

test("a plain copy knows no commit, unless it is given", () => {
  rmSync(join(directory, ".git"), { recursive: true });
  expect(findCommit(directory, "")).toBeUndefined();
  expect(commitName(findCommit(directory, `${id}-dirty`)!)).toBe(`${id.slice(0, 8)}-dirty`);
  expect(() => findCommit(directory, "main")).toThrow(/ATOLL_COMMIT must be .* not "main"/);
});

test("the version of a release has the time before the commit", () => {
  const commit = { id: "1a2b3c4d5e", seconds: Date.UTC(2026, 0, 31, 9, 5) / 1000 };
  expect(releaseVersion({ ...commit, isDirty: false })).toEndWith("+20260131.090500.g1a2b3c4d");
  expect(releaseVersion({ ...commit, isDirty: true })).toEndWith(".g1a2b3c4d.dirty");
});
