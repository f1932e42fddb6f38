/** The tests mirror the source, so that the list of files shows where the test of a file is. */
import { expect, test } from "bun:test";
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { root } from "../build/tools.ts";

const mirrored = ["assembly", "build", "src"];
const others = [
  "bench",
  "compat",
  "docs",
  "guests",
  "install",
  "servers",
  "simulator",
  "soak",
  "support",
];

const filesIn = (pattern: string) => [...new Bun.Glob(pattern).scanSync(root)].sort();
const tests = mirrored.flatMap((top) => filesIn(`test/${top}/**/*.test.ts`));

test("test/ has the mirrors and a few other folders", () => {
  const folders = readdirSync(join(root, "test"), { withFileTypes: true }).filter((each) =>
    each.isDirectory(),
  );
  expect(
    folders.map(({ name }) => name).filter((name) => ![...mirrored, ...others].includes(name)),
  ).toEqual([]);
});

test("a test in a mirror is named after a source file, or after its folder", () => {
  const strays = tests.filter((path) => {
    const folder = dirname(path).slice("test/".length);
    const [name] = basename(path).split(".");
    const sources = name === basename(folder) ? [""] : [`${name}.ts`, `${name}.tsx`];
    return !sources.some((source) => existsSync(join(root, folder, source)));
  });
  expect(strays).toEqual([]);
});

test("every source file has a test of its own name, or one of its folder's name", () => {
  const named = new Set(tests.map((path) => path.slice("test/".length).split(".")[0]));
  const without = filesIn("{assembly,src}/**/*.{ts,tsx}").filter((path) => {
    const folder = dirname(path);
    return (
      !path.endsWith(".d.ts") &&
      !named.has(path.replace(/\.tsx?$/, "")) &&
      !named.has(join(folder, basename(folder)))
    );
  });
  expect(without).toEqual([]);
});
