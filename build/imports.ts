/** Follows the imports of TypeScript files, for the inputs of build steps and for the pools of the test runner. */
import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { attempt } from "../src/base/attempt.ts";

const transpilers = {
  ts: new Bun.Transpiler({ loader: "ts" }),
  tsx: new Bun.Transpiler({ loader: "tsx" }),
};

/**
 * Returns the absolute paths of the project's files that a file imports, without packages and imports of types.
 * A file that cannot be parsed has none: the program that runs it reports the error.
 */
export function importsOf(path: string): string[] {
  if (!/\.(?:tsx?|mjs)$/.test(path)) return [];
  const transpiler = path.endsWith(".tsx") ? transpilers.tsx : transpilers.ts;
  const imports = attempt(() => transpiler.scanImports(readFileSync(path))) ?? [];
  return imports
    .filter((each) => each.path.startsWith("."))
    .map((each) => resolve(dirname(path), each.path));
}

/** Returns `entry`, and all files that it imports directly or through others. */
export function reachableFiles(entry: string, next = importsOf): Set<string> {
  const found = new Set([entry]);
  for (const path of found) {
    for (const imported of next(path)) found.add(imported);
  }
  return found;
}
