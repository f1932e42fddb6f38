/** What the comparison of copies and the check of files cost a primary, beside a background save of the same data. */
import { readFileSync } from "node:fs";
import { infoNumber } from "../../../src/resp/info-fields.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";
import { median, table } from "../report.ts";
import { cpuMsOf } from "../server.ts";

const ROUNDS = 5;
const DAY_MS = 86_400_000;
/** The last writes get their checksum and their sync in this time. */
const SETTLE_MS = 12_000;
const jobs = [
  { command: "CLUSTER VERIFY DATA", field: "compare_in_progress", everyMs: DAY_MS },
  { command: "CLUSTER VERIFY FILES", field: "file_check_in_progress", everyMs: 7 * DAY_MS },
  // All nodes compare at once, and here they share the cores. So all of them save, too.
  { command: "BGSAVE", field: "rdb_bgsave_in_progress", isOnAll: true },
];

const writtenBy = (pid: number) =>
  Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))[1]);

export async function checksTable(fill: (site: TestSite) => Promise<void>): Promise<string> {
  await using site = await TestSite.create({
    args: ["--shards", "1"],
    isAsynchronous: true,
    nodeTimeoutMs: "default",
    waitMs: 600_000,
  });
  await site.found();
  await fill(site);
  await site.box(0).must("verify");
  await elapse(SETTLE_MS);
  const [{ node }] = ownersOf(await site.untilHealthy());
  const pid = await node.pid();
  const pids = await Promise.all(site.members.map((member) => member.pid()));
  const written = () => pids.reduce((sum, each) => sum + writtenBy(each), 0);
  const client = await connect(node);

  async function run({ command, field, isOnAll }) {
    const runOn = async (member) => {
      await member.must(...command.split(" "));
      while (infoNumber(await member.must("INFO", "verification", "persistence"), field))
        await pace(100);
    };
    await Promise.all((isOnAll ? site.members : [node]).map(runOn));
  }

  async function longestWaitMs(job) {
    let isRunning = true;
    let longestMs = 0;
    const running = run(job).finally(() => (isRunning = false));
    for (; isRunning; await pace(1)) {
      const sentMs = performance.now();
      await client.must("PING");
      longestMs = Math.max(longestMs, performance.now() - sentMs);
    }
    await running;
    return longestMs;
  }

  const rows = [["", "processor ms", "% of a core", "longest wait ms", "KB written by all nodes"]];
  for (const job of jobs) {
    const times = [];
    const waits = [];
    const writtenBefore = written();
    for (let round = 0; round < ROUNDS; round++) {
      const beforeMs = cpuMsOf(pid);
      await run(job);
      times.push(cpuMsOf(pid) - beforeMs);
      waits.push(await longestWaitMs(job));
    }
    rows.push([
      job.command,
      median(times).toFixed(0),
      job.everyMs ? ((100 * median(times)) / job.everyMs).toFixed(5) : "",
      median(waits).toFixed(1),
      ((written() - writtenBefore) / 1024 / (2 * ROUNDS)).toFixed(1),
    ]);
  }
  client.close();
  return table(rows);
}
