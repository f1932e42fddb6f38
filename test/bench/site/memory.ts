/**
 * The memory of a site with one shard over hours, at 100 requests a second, beside a site of the release. Late requests
 * and failovers do not end the run, so the machine may do other work meanwhile.
 */

import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import type { BoxNode } from "../../support/site/site-box.ts";
import { type ComparedRow, FLOORS } from "../comparison.ts";
import { type Programs, say } from "../pair.ts";
import { MIX } from "../peers/light.ts";
import { median, table, verdict } from "../report.ts";
import { ownBytesOf } from "../server.ts";

const REQUEST_GAP_MS = 10;
/** Requests that are later than this are left out, so that a stall does not turn into a burst. */
const LATE_MS_MAX = 500;
const RETRY_MS = 1000;
const SAMPLES_PER_MINUTE = 12;
/** Memory rises and falls between collections, so the verdict compares medians of periods. The first is the warm-up. */
const PERIODS_MIN = 3;
const PERIOD_MINUTES_MAX = 10;
const PROCESSES = 6;
/** Memory counts as level if it grows by at most half a megabyte for each process. */
const GROWTH_MEGABYTES_MAX = PROCESSES / 2;

function megabytesOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + (attempt(() => ownBytesOf(pid)) ?? 0), 0) / 2 ** 20;
}

class MeasuredSite {
  private readonly samples: { boxes: number; nodes: number; total: number }[] = [];
  private readonly seenPids = new Set<number>();
  private runningCount = 0;
  private answered = 0;
  private failed = 0;
  private failovers = 0;

  constructor(
    readonly name: string,
    private readonly site: TestSite,
  ) {}

  /** A process that has ended or restarted would hide its growth. */
  get hasKeptProcesses(): boolean {
    return this.seenPids.size === PROCESSES && this.runningCount === PROCESSES;
  }

  async sendUntil(endMs: number): Promise<void> {
    let before: BoxNode | undefined;
    while (performance.now() < endMs) {
      const primary = ownersOf(await this.site.poll())[0]?.node;
      if (primary !== undefined) {
        if (before !== undefined && primary !== before) this.failovers++;
        before = primary;
        await this.sendTo(primary, endMs).catch(() => this.failed++);
      }
      await pace(RETRY_MS);
    }
  }

  private async sendTo(primary: BoxNode, endMs: number): Promise<void> {
    let dueMs = performance.now();
    while (dueMs < endMs) {
      await primary.must(...MIX[this.answered % MIX.length](this.answered));
      this.answered++;
      const nowMs = performance.now();
      dueMs = Math.max(dueMs + REQUEST_GAP_MS, nowMs - LATE_MS_MAX);
      if (dueMs > nowMs) await pace(dueMs - nowMs);
    }
  }

  sample(): void {
    const boxPids = this.site.running.map(({ pid }) => pid);
    const nodePids = this.site.running.flatMap(({ childPids }) => childPids);
    for (const pid of [...boxPids, ...nodePids]) this.seenPids.add(pid);
    this.runningCount = boxPids.length + nodePids.length;
    const boxes = megabytesOf(boxPids);
    const nodes = megabytesOf(nodePids);
    this.samples.push({ boxes, nodes, total: boxes + nodes });
  }

  /** Returns the median of the `minutes` before `endMinute`. */
  megabytes(
    endMinute: number,
    minutes: number,
    part: "boxes" | "nodes" | "total" = "total",
  ): number {
    const end = endMinute * SAMPLES_PER_MINUTE;
    return median(
      this.samples.slice(end - minutes * SAMPLES_PER_MINUTE, end).map((each) => each[part]),
    );
  }

  describeMinute(minute: number): string {
    const of = (part) => this.megabytes(minute, 1, part).toFixed(1);
    const load = `${this.answered} answered, ${this.failed} failed, ${this.failovers} failovers`;
    return `${this.name} ${of("total")} (boxes ${of("boxes")}, nodes ${of("nodes")}; ${load})`;
  }
}

async function foundSite(name: string, program: string, stack: AsyncDisposableStack) {
  // The site runs a copy, because a build may replace the executable during the run.
  const directory = mkdtempSync(join(tmpdir(), "atoll-bench-"));
  stack.defer(() => rmSync(directory, { recursive: true }));
  const executable = join(directory, "atoll");
  copyFileSync(program, executable);
  const site = await TestSite.create({
    executable,
    args: ["--shards", "1"],
    isAsynchronous: true,
    nodeTimeoutMs: "default",
    isOnLoopback: true,
    waitMs: 300_000,
  });
  await stack.use(site).found();
  return new MeasuredSite(name, site);
}

/** Prints the table, and returns the rows for the comparison. Each period after the warm-up is a round. */
function conclude(atoll: MeasuredSite, release: MeasuredSite, minutes: number): ComparedRow[] {
  const period = Math.min(PERIOD_MINUTES_MAX, Math.floor(minutes / PERIODS_MIN));
  const at = (site: MeasuredSite, end: number) => site.megabytes(end, period);
  const growthOf = (site: MeasuredSite) => at(site, minutes) - at(site, 2 * period);
  const ends: number[] = [];
  for (let end = minutes; end >= 2 * period; end -= period) ends.push(end);
  const atMost = (value: number, limit: number) => verdict(value <= limit, `<= ${limit}`);
  const both = (cell: (site: MeasuredSite) => string) => [atoll, release].map(cell);
  const text = table([
    [`own MB, medians of ${period} minutes`, "atoll", "release", "goal"],
    ["after the warm-up", ...both((site) => at(site, 2 * period).toFixed(1))],
    ["at the end", ...both((site) => at(site, minutes).toFixed(1))],
    [
      "growth",
      ...both((site) => growthOf(site).toFixed(1)),
      atMost(growthOf(atoll), GROWTH_MEGABYTES_MAX),
    ],
    [
      "the same processes throughout",
      ...both((site) => (site.hasKeptProcesses ? "yes" : "no")),
      verdict(atoll.hasKeptProcesses && release.hasKeptProcesses, "yes"),
    ],
  ]);
  say(text);
  const row = (name: string, floor, figuresOf: (site: MeasuredSite) => number[]) => ({
    name,
    floor,
    ours: figuresOf(atoll),
    theirs: figuresOf(release),
  });
  return [
    row("a site: own MB", FLOORS.megabytes, (site) => ends.map((end) => at(site, end))),
    row("a site: growth in MB", FLOORS.growthMegabytes, (site) => [growthOf(site)]),
  ];
}

export async function measureSiteMemory(
  { minutes, only }: { readonly minutes: number; readonly only: RegExp },
  programs: Programs,
): Promise<void> {
  if (programs.release === undefined) throw new Error("site-memory needs --release");
  if (minutes < PERIODS_MIN) throw new Error(`site-memory needs at least ${PERIODS_MIN} minutes`);
  const measure = () => watchSites(minutes, only.source === "idle", programs);
  await programs.comparison.judge(await measure(), measure);
}

async function watchSites(minutes: number, isIdle: boolean, programs: Programs) {
  await using stack = new AsyncDisposableStack();
  const release = await foundSite("release", programs.release[0], stack);
  const atoll = await foundSite("atoll", programs.atoll[0], stack);
  const sites = [atoll, release];
  const startedMs = performance.now();
  const loads = isIdle ? [] : sites.map((site) => site.sendUntil(startedMs + minutes * 60_000));
  say(`\nOwn MB of a site, ${isIdle ? "idle" : "at 100 requests a second"}\n`);
  for (let count = 1; count <= minutes * SAMPLES_PER_MINUTE; count++) {
    const minute = count / SAMPLES_PER_MINUTE;
    await elapse(Math.max(0, startedMs + minute * 60_000 - performance.now()));
    for (const site of sites) site.sample();
    if (!Number.isInteger(minute)) continue;
    say(`minute ${minute}: ${sites.map((site) => site.describeMinute(minute)).join("; ")}\n`);
  }
  await Promise.all(loads);
  return conclude(atoll, release, minutes);
}
