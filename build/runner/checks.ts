/** The checks and builds that come before the tests. Each counts as one test. */
import { buildExecutable } from "../executable.ts";
import { runTool } from "../tools.ts";
import { buildStale, serverModules } from "../wasm.ts";
import { messageOf, type Results, say } from "./results.ts";

/** Checks the types and the lint. */
export async function checkSources(results: Results): Promise<void> {
  await check("types of src and build (tsc)", results, async () => {
    for (const project of [".", "src/dashboard/page"])
      await runTool("typescript", "tsc", "-p", project);
  });
  await check("format and lint (biome)", results, () =>
    runTool("@biomejs/biome", "biome", "ci", ".", "--colors=off", "--diagnostic-level=error"),
  );
}

/** Builds the optimized executable, and the engines for a full or a quick run. Returns false if that fails. */
export async function buildForTests(isFull: boolean, results: Results): Promise<boolean> {
  const buildEngines = (): Promise<unknown> =>
    isFull
      ? buildStale([...serverModules, "engine-release", "engine-verify"])
      : Promise.all([buildStale(serverModules), buildStale(["engine-draft"], "draft")]);
  return (
    (await check("the engine and Lua (asc)", results, buildEngines)) &&
    (await check("the executable (bun build)", results, () => buildExecutable()))
  );
}

async function check(
  name: string,
  results: Results,
  run: () => Promise<unknown>,
): Promise<boolean> {
  const startedAt = performance.now();
  say(`${name}...`);
  try {
    await run();
    results.passed += 1;
    say(`(pass) ${name} [${((performance.now() - startedAt) / 1000).toFixed(1)} s]`);
    return true;
  } catch (error) {
    results.fail(name);
    say(messageOf(error));
    say(`(fail) ${name}`);
    return false;
  }
}
