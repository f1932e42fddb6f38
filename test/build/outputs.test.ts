import { afterAll, expect, test } from "bun:test";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isCurrent, produce } from "../../build/outputs.ts";
import { outputDirectory } from "../../build/wasm.ts";
import { buildServerModules } from "../support/servers/server-modules.ts";

const work = mkdtempSync(join(tmpdir(), "atoll-outputs-"));
afterAll(() => rmSync(work, { recursive: true }));

/** A step that copies one file, with a script that imports a helper. */
async function built() {
  const folder = mkdtempSync(join(work, "step-"));
  const path = (name) => join(folder, name);
  writeFileSync(path("source"), "one");
  writeFileSync(path("script.ts"), 'import "./helper.ts";');
  writeFileSync(path("helper.ts"), "");
  const output = path("output");
  const build = (meanwhile = () => {}) =>
    produce({
      outputs: [output],
      script: path("script.ts"),
      variant: "draft",
      async make(temporary) {
        writeFileSync(temporary(output), readFileSync(path("source")));
        meanwhile();
        return [path("source")];
      },
    });
  await build();
  expect(isCurrent(output, "draft")).toBe(true);
  return { path, output, build };
}

test.each([
  ["an input is edited", (path) => writeFileSync(path("source"), "two")],
  ["an input is deleted", (path) => rmSync(path("source"))],
  ["an import of the script is edited", (path) => writeFileSync(path("helper.ts"), "1;")],
  ["the output is deleted", (path) => rmSync(path("output"))],
  ["the output is replaced", (path) => writeFileSync(path("output"), "other")],
  ["the record is cut short", (path) => writeFileSync(path("output.inputs.json"), "{")],
])("an output is stale when %s", async (_, change) => {
  const { path, output } = await built();
  change(path);
  expect(isCurrent(output, "draft")).toBe(false);
});

test("the content of an input decides, and not its date", async () => {
  const { path, output } = await built();
  const { atime, mtime } = statSync(path("source"));
  writeFileSync(path("source"), "two");
  utimesSync(path("source"), atime, mtime);
  expect(isCurrent(output, "draft")).toBe(false);
  writeFileSync(path("source"), "one");
  expect(isCurrent(output, "draft")).toBe(true);
});

test("a draft does not pass for an optimized build", async () => {
  expect(isCurrent((await built()).output, "optimized")).toBe(false);
});

test("an edit during the build leaves the output stale", async () => {
  const { path, output, build } = await built();
  await build(() => writeFileSync(path("source"), "two"));
  expect(isCurrent(output, "draft")).toBe(false);
});

test("a failed build keeps the old output, which stays stale, and leaves no other file", async () => {
  const { path, output, build } = await built();
  const names = readdirSync(path("")).sort();
  writeFileSync(path("source"), "two");
  const fail = () => {
    throw new Error("a syntax error");
  };
  await expect(build(fail)).rejects.toThrow("a syntax error");
  expect([readFileSync(output, "utf8"), isCurrent(output, "draft")]).toEqual(["one", false]);
  expect(readdirSync(path("")).sort()).toEqual(names);
});

test("the real steps depend on what they import from other folders, and not on whole folders", async () => {
  await buildServerModules();
  const inputsOf = (name) =>
    Object.keys(
      JSON.parse(readFileSync(join(outputDirectory, `${name}.inputs.json`), "utf8")).inputs,
    );
  expect(inputsOf("dashboard.js.gz")).toContain("src/deployment/judge.ts");
  expect(inputsOf("engine.wasm")).toContain("assembly/types/set/set.ts");
  expect(inputsOf("engine.wasm")).toContain("build/wasm-bytes.ts");
  expect(inputsOf("lua.wasm")).toContain("assembly/lua-abi.ts");
  expect(inputsOf("lua.wasm")).toContain("assembly/lua/env.wat");
  expect(inputsOf("lua.wasm")).not.toContain("assembly/types/set/set.ts");
});
