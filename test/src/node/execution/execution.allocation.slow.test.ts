/** Commands that the engine runs, and short scripts, must not create JavaScript objects in the host. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { buildServerModules } from "../../../support/servers/server-modules.ts";

await buildServerModules();

const commandCount = 500_000;
/** With this many calls, one collection per megabyte means 10 bytes for each call. */
const cronCalls = 100_000;

/**
 * Returns the number of garbage collections in the log between two marks. One is requested after each megabyte of
 * allocations (`gcMaxHeapSize`).
 */
function collections(log: string, from: string, to: string): number {
  const start = log.indexOf(from);
  const end = log.indexOf(to);
  // The collector's own lines contain words such as END.
  expect(start >= 0 && start < end).toBe(true);
  return log.slice(start, end).split("Requesting GC").length - 1;
}

test("commands allocate no JavaScript objects, and an idle server's cron almost none", async () => {
  const script = join(import.meta.dir, "allocation-run.ts");
  const child = Bun.spawn([process.execPath, script, String(commandCount), String(cronCalls)], {
    env: {
      ...process.env,
      BUN_JSC_logGC: "1",
      BUN_JSC_gcMaxHeapSize: "1000000",
      // Code that is not compiled yet allocates more, and on a busy machine a separate compiler thread would be late.
      BUN_JSC_useConcurrentJIT: "0",
    },
    stdout: "ignore",
    stderr: "pipe",
  });
  const log = await new Response(child.stderr).text();
  expect(await child.exited, log).toBe(0);
  // One 16-byte object per command would be 8 MB, which means eight collections.
  expect(collections(log, "COMMANDS BEGIN", "COMMANDS END")).toBe(0);
  // The tick of the replication core takes about 200 bytes.
  expect(collections(log, "IDLE", "CANARY BEGINS")).toBeLessThan(30);
  expect(collections(log, "CANARY BEGINS", "CANARY\n")).toBeGreaterThan(3);
});
