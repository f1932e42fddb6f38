/**
 * The modules that a server loads before its first reply: each large module of the runtime would delay it by
 * milliseconds.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const root = join(import.meta.dir, "..", "..");

/** Small modules, and modules that the first reply needs. */
const expected = ["bun:ffi", "bun:jsc", "node:fs", "node:os", "node:path"];

/**
 * Returns all runtime modules and packages that `path` imports, directly or indirectly. Dynamic imports do not count.
 */
function foreignImports(path: string, seen = new Set<string>()): Set<string> {
  const foreign = new Set<string>();
  if (seen.has(path)) return foreign;
  seen.add(path);
  const { imports } = new Bun.Transpiler({ loader: "ts" }).scan(readFileSync(path, "utf8"));
  for (const { path: name, kind } of imports) {
    if (kind !== "import-statement" || name.endsWith(".wasm")) continue;
    if (!name.startsWith(".")) foreign.add(name);
    else for (const each of foreignImports(join(dirname(path), name), seen)) foreign.add(each);
  }
  return foreign;
}

test("a server starts without the runtime's large modules", () => {
  const found = [...foreignImports(join(root, "src", "main.ts"))].filter((name) => name !== "bun");
  expect(found.sort()).toEqual([...expected, "zod/mini"]);
});

test("other threads compile the engine while the rest of the program is evaluated", () => {
  const source = readFileSync(join(root, "src", "main.ts"), "utf8");
  const [first] = new Bun.Transpiler({ loader: "ts" }).scan(source).imports;
  expect(first?.path).toBe("./io/wasm/engine-module.ts");
});
