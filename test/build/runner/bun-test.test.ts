/** Runs small test files through the runner, in a process of its own, so that their output does not count in this run. */
import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { canCreateCgroups } from "../../../build/runner/cgroup.ts";
import { root } from "../../../build/tools.ts";
import { outputDirectory } from "../../../build/wasm.ts";
import { outputOf } from "../../support/run/programs.ts";

mkdirSync(outputDirectory, { recursive: true });
const work = mkdtempSync(join(outputDirectory, "runner-"));
afterAll(() => {
  rmSync(work, { recursive: true });
  rmSync(join(outputDirectory, "tests-sample.xml"), { force: true });
});

async function run(sources, flags = []) {
  const files = Object.entries(sources).map(([name, source]) => {
    const path = join(work, `${name}.sample.js`);
    writeFileSync(path, `const { test } = require("bun:test"); ${source}`);
    return relative(root, path);
  });
  const batch = { name: "sample", files, processes: 2, slowness: 1, flags };
  const script = `const results = new (require("./build/runner/results.ts").Results)();
    await require("./build/runner/bun-test.ts").runBatch({ ...${JSON.stringify(batch)}, costs: new Map() }, results);
    console.log(JSON.stringify(results));
    process.exit();`;
  const output = await outputOf([process.execPath, "-e", script], { cwd: root });
  return { output, ...JSON.parse(output.split("\n").at(-1)) };
}

const passing = 'test("passes", () => {});';
/** A shell command that takes 0.2 s of processor time on any machine. */
const burn = `"${process.execPath}" -e "while (process.cpuUsage().user < 2e5) Bun.hash(Buffer.alloc(1e4));"`;
const running = (command) =>
  `test("runs", () => { Bun.spawnSync(["sh", "-c", ${JSON.stringify(command)}]); });`;

test("a failed test, a file that does not load and a process that exits each count as a failure", async () => {
  for (const bad of [
    'test("fails", () => { throw 1; });',
    'require("./missing.js");',
    'test("exits", () => process.exit(0));',
  ]) {
    expect(await run({ passing, bad })).toMatchObject({ passed: 1, failed: 1 });
  }
  expect(await run({ alone: 'test("exits", () => process.exit(0));' })).toMatchObject({
    failed: 1,
  });
});

test("a process that keeps the output open does not hold up the run", async () => {
  // The child lives as long as the runner, unless the runner kills it.
  const leak = `test("leaks", () => {
    const script = "while kill -0 " + process.ppid + "; do sleep 0.2; done";
    Bun.spawn(["sh", "-c", script], { detached: true, stdio: ["ignore", "ignore", "inherit"] }).unref();
  });`;
  expect(await run({ leak })).toMatchObject({ passed: 1, failed: 0 });
});

test("the shards run each file once, and an empty shard passes", async () => {
  const shards = await Promise.all(
    [1, 2, 3].map((part) => run({ a: passing, b: passing }, [`--shard=${part}/3`])),
  );
  expect(shards.map(({ failed }) => failed)).toEqual([0, 0, 0]);
  const paths = shards.flatMap(({ measurements }) =>
    measurements.map(({ path }) => path.split("/").at(-1)),
  );
  expect(paths.sort()).toEqual(["a.sample.js", "b.sample.js"]);
});

test("the cost of a file includes its children, and with a cgroup also its daemons, which end with the run", async () => {
  const hasDaemons = canCreateCgroups();
  // The subshell ends at once, but `cat` waits until its orphan has closed the pipe.
  const daemon = running(
    hasDaemons ? `(${burn} &) | cat; setsid -f sleep 600 >/dev/null 2>&1` : burn,
  );
  const { measurements, output } = await run({ child: running(burn), daemon });
  expect(measurements).toMatchObject([{ hasDaemons }, { hasDaemons }]);
  for (const { processor } of measurements) expect(processor).toBeGreaterThan(0.18);
  expect(/left running: .*sleep 600/.test(output)).toBe(hasDaemons);
});
