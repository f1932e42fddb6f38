/**
 * `bun-test.ts` preloads this file into each test process. After each test file, it appends that file's cost to a list.
 */
import { afterAll } from "bun:test";
import { appendFileSync, readFileSync } from "node:fs";
import { relative } from "node:path";
import { root } from "../tools.ts";
import { enterCgroup, processorSecondsOf } from "./cgroup.ts";
import type { Cost, Measurement } from "./costs.ts";

/** The unit of the times in /proc, on all architectures that Atoll runs on. */
const TICKS_PER_SECOND = 100;

const list = process.env["ATOLL_METER_FILE"] ?? "/dev/null";
const parent = process.env["ATOLL_METER_CGROUP"];
const cgroup = parent ? enterCgroup(parent) : undefined;

/**
 * Returns the time of this process and of the descendants that it has waited for: fields 14 to 17 of proc_pid_stat(5).
 */
function familySeconds(): number {
  const stat = readFileSync("/proc/self/stat", "latin1");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

function read(): Cost {
  return {
    processor: cgroup === undefined ? familySeconds() : processorSecondsOf(cgroup),
    elapsed: performance.now() / 1000,
  };
}

// A file's cost counts from the end of the previous file, so that it includes the imports.
let before = read();

afterAll(() => {
  const now = read();
  const measurement: Measurement = {
    path: relative(root, Bun.main),
    processor: now.processor - before.processor,
    elapsed: now.elapsed - before.elapsed,
    hasDaemons: cgroup !== undefined,
  };
  before = now;
  appendFileSync(list, `${JSON.stringify(measurement)}\n`);
});
