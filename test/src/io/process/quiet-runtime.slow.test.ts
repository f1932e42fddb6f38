/** Each variable must have its effect in the pinned runtime, and must reach only the processes that it is meant for. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../../build/tools.ts";
import { quietBoxVariables, quietVariables } from "../../../../src/io/process/quiet-runtime.ts";
import { freePort } from "../../../support/run/ports.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../../support/site/site.ts";

const PRELUDE = `
  import { readdirSync, readFileSync } from "node:fs";
  import { quietBoxVariables, quietenRuntime, quietVariables } from ${JSON.stringify(join(root, "src/io/process/quiet-runtime.ts"))};
  import { elapse } from ${JSON.stringify(join(root, "test/support/run/time.ts"))};
  quietenRuntime({ ...quietVariables, ...quietBoxVariables });
  const threads = () => readdirSync("/proc/self/task").map((id) => readFileSync("/proc/self/task/" + id + "/status", "latin1"));
  const allocate = (length) => (globalThis.kept = Array.from({ length }, (_, at) => ({ at })));
  const nap = async (count) => { while (count-- > 0) await elapse(10); };`;

const LIST_THREADS =
  "allocate(200_000); Bun.gc(true); await nap(20); console.error(threads().join());";
const countOf = (pattern: RegExp) => (output: string) => output.match(pattern)?.length ?? 0;

/** For each variable: a value that undoes it, a script, and how to count the unwanted activity in the script's output. */
const PROBES = {
  BUN_GC_TIMER_DISABLE: {
    loudValue: "0",
    env: { BUN_GC_TIMER_INTERVAL: "10", BUN_JSC_logGC: "1" },
    script: "await nap(40);",
    count: countOf(/(?:Eden|Full)Collection/g),
  },
  MIMALLOC_PURGE_HOLES_MIN_INTERVAL: {
    loudValue: "1",
    script: "await nap(100); console.error(threads().join());",
    count: (output) => Number(/mi-scav.*?\nvoluntary_ctxt_switches:\s+(\d+)/s.exec(output)?.[1]),
  },
  BUN_JSC_numberOfGCMarkers: {
    loudValue: "4",
    script: LIST_THREADS,
    count: countOf(/HeapHelper|HelperThread/g),
  },
  BUN_JSC_useConcurrentGC: {
    loudValue: "1",
    env: { BUN_JSC_logGC: "1", BUN_JSC_minimumGCPauseMS: "0.01" },
    script: "allocate(500_000); Bun.gc(true);",
    // The log has this mark wherever a collection lets the program continue.
    count: countOf(/\)\.\.\.\]/g),
  },
  BUN_JSC_useWarmUpMarkedBlocks: {
    loudValue: "1",
    script: LIST_THREADS,
    count: countOf(/JSCWarm/g),
  },
  BUN_JSC_thresholdForFTLOptimizeAfterWarmUp: {
    loudValue: "64000",
    env: { BUN_JSC_useConcurrentJIT: "0", BUN_JSC_reportFTLCompileTimes: "1" },
    script: `function warm(at) { return at + 1; }
      require("bun:jsc").noInline(warm);
      for (let at = 0; at < 40_000; at++) warm(at);`,
    count: countOf(/Optimized warm.* using FTL/g),
  },
  BUN_JSC_codeBlockAgingLeaseMultiplier: {
    loudValue: "3",
    // With the first variable, code ages in milliseconds.
    env: {
      BUN_JSC_useEagerCodeBlockJettisonTiming: "1",
      BUN_JSC_useConcurrentJIT: "0",
      BUN_JSC_reportBaselineCompileTimes: "1",
    },
    script: `function warm(at) { return at + 1; }
      const work = () => { for (let at = 0; at < 60; at++) warm(at); };
      work();
      for (let left = 6; left > 0; left--) { await nap(12); Bun.gc(true); }
      console.error("after the pause");
      work();`,
    count: countOf(/after the pause.*Optimized warm/gs),
  },
};

test.each(Object.keys({ ...quietVariables, ...quietBoxVariables }))(
  "%s has its effect, unless the user has set another value",
  async (name) => {
    const { loudValue, env, script, count } = PROBES[name];
    const activityWith = async (given) => {
      await using child = Bun.spawn([process.execPath, "-e", PRELUDE + script], {
        env: { ...env, ...given },
        stderr: "pipe",
      });
      const output = await child.stderr.text();
      expect(await child.exited, output).toBe(0);
      return count(output);
    };
    const [quiet, loud] = await Promise.all([{}, { [name]: loudValue }].map(activityWith));
    expect(quiet).toBeLessThan(loud / 2);
  },
);

/** Returns the variables with which the runtime of a process has started. */
function variablesOf(pid: number) {
  const entries = readFileSync(`/proc/${pid}/environ`, "latin1").split("\0");
  return Object.fromEntries(entries.map((entry) => entry.split("=")));
}

test("a server has the variables", async () => {
  await using stack = new AsyncDisposableStack();
  // Without `env`, the helper would set the variables itself.
  const server = stack.adopt(await startServer({ env: {} }), (it) => it.stop());
  expect(variablesOf(server.pid)).toMatchObject(quietVariables);
});

test(
  "a box and its nodes have the variables",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"], isOnLoopback: true });
    await site.found();
    expect(variablesOf(site.box(0).pid)).toMatchObject(quietBoxVariables);
    const ofNode = variablesOf(await site.members[0].pid());
    expect(ofNode).toMatchObject(quietVariables);
    expect(ofNode.MIMALLOC_PURGE_HOLES_MIN_INTERVAL).toBeUndefined();
  },
  SITE_TIMEOUT_MS,
);

test("a sentinel has the variables, and its scripts get only those of the user", async () => {
  await using stack = new AsyncDisposableStack();
  const env = { BUN_GC_TIMER_DISABLE: "1", BUN_JSC_numberOfGCMarkers: "2" };
  const config = `sentinel deny-scripts-reconfig no\nsentinel monitor main 127.0.0.1 ${freePort()} 2\n`;
  const sentinel = stack.adopt(await startServer({ config, env, args: ["--sentinel"] }), (it) =>
    it.stop(),
  );
  expect(variablesOf(sentinel.pid)).toMatchObject({ ...quietVariables, ...env });

  const script = join(sentinel.directory, "notify");
  writeFileSync(script, '#!/bin/sh\nenv > "$0.$$" && mv "$0.$$" "$0.out"\n', { mode: 0o755 });
  const client = stack.adopt(await sentinel.connect(), (it) => it.close());
  await client.must(
    "SENTINEL",
    "SET",
    "main",
    "notification-script",
    script,
    "down-after-milliseconds",
    100,
  );
  await until(() => existsSync(`${script}.out`));
  const lines = readFileSync(`${script}.out`, "latin1").split("\n");
  const ours = lines.filter((line) =>
    Object.keys(quietVariables).some((name) => line.includes(name)),
  );
  expect(ours.sort()).toEqual(["BUN_GC_TIMER_DISABLE=1", "BUN_JSC_numberOfGCMarkers=2"]);
});
