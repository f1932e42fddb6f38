/**
 * The modules that a server loads before its first reply, and a health probe before its request: each large module of the
 * runtime would delay them by milliseconds.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const root = join(import.meta.dir, "..", "..");

/** The executable contains only one small function of it, which reads a byte order mark. */
const marks = "@exodus/bytes/encoding-lite.js";
/** Small modules, and modules that the first reply needs. */
const expected = [marks, "bun:ffi", "bun:jsc", "node:fs", "node:os", "node:path"];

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

/** What `src/main.ts` and these files of `src/` import. */
function loadedWith(...paths: readonly string[]): string[] {
  const found = ["main.ts", ...paths].flatMap((path) => [
    ...foreignImports(join(root, "src", path)),
  ]);
  return [...new Set(found)].filter((name) => name !== "bun").sort();
}

test("a server starts without the runtime's large modules", () => {
  expect(loadedWith("io/wasm/engine-module.ts", "server/server.ts")).toEqual([
    ...expected,
    "zod/mini",
  ]);
});

test("health probes load neither the server nor TLS", () => {
  expect(loadedWith("cli/client/client.ts")).toEqual([marks, "node:fs"]);
  expect(loadedWith("cli/ping.ts")).toEqual(["node:fs", "node:util"]);
});
