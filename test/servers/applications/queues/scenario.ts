/**
 * A job queue whose server fails. A producer enqueues half of the jobs. The server fails while a worker is busy with
 * them, or after it has done them. The producer gets the other half at once. Each job appends its number and the time
 * to a file, so the count does not depend on the server.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { elapse, pace, within } from "../../../support/run/time.ts";
import type { Broker } from "./brokers.ts";
import { environmentFor, type QueueSystem } from "./systems.ts";

export interface QueueResult {
  /** Jobs for which the producer got an error. They may have run all the same. */
  readonly refused: number;
  /** Accepted jobs that never ran. */
  readonly missing: readonly number[];
  /** Jobs that the system would run again later, or shows as failed. */
  readonly kept: number;
  readonly repeated: number;
  /** How often the worker ended, and was started again as a service manager would do. */
  readonly workerExits: number;
  /** From the kill until a server has the data again. */
  readonly servedAfterMs: number;
  /** From the kill to the end of the worker's longest pause. */
  readonly resumedAfterMs: number;
  readonly workerLog: string;
}

/** The run fails if no job is accepted or done for this time. */
const PROGRESS_WITHIN_MS = 90_000;
/** More than the timeout of Sidekiq's BRPOP. */
const FETCH_MS_MAX = 2500;
const POLL_MS = 50;

export async function runQueue(
  system: QueueSystem,
  broker: Broker,
  jobCount: number,
  moment: "busy" | "idle",
): Promise<QueueResult> {
  const run = new QueueRun(system, broker.port);
  try {
    const half = Math.floor(jobCount / 2);
    run.enqueue(0, half);
    await run.until("the first half", () => run.lines("producer").length === half);
    run.startWorker();
    await run.until("a quarter of the jobs", () => run.lines("done").length >= half / 2);
    if (moment === "idle") {
      await run.until("the end of the first half", () => run.lines("done").length === half);
      await run.until("an idle worker", () => run.isWorkerBlocked());
    }
    const killedAtMs = Date.now();
    await broker.fail();
    // Its worker may give up a BRPOP from the outage at any moment, and would drop the reply. Those end first.
    const mustWait = moment === "idle" && system.name === "Sidekiq";
    if (!mustWait) run.enqueue(half, jobCount);
    await broker.recover();
    const servedAfterMs = Date.now() - killedAtMs;
    if (mustWait) {
      await run.until("a worker that waits again", () => run.isWorkerBlocked());
      await elapse(FETCH_MS_MAX);
      run.enqueue(half, jobCount);
    }
    await run.until("the second half", () => run.lines("producer").length === jobCount);
    await run.until("an empty queue", async () => (await run.count("LLEN", system.queueKey)) === 0);
    // Workers fetch jobs ahead, and give them back when they are stopped.
    const last = String(run.accepted.at(-1));
    await run.until("the last job", () => run.lines("done").some(([number]) => number === last));
    // Celery before 5.3 can hang if the signal interrupts its work: https://github.com/celery/celery/pull/7339.
    await run.until("an idle worker at the end", () => run.isWorkerBlocked());
    await run.stopWorker();
    return { ...(await run.result(killedAtMs)), servedAfterMs };
  } finally {
    await run.end();
  }
}

export class QueueRun {
  private readonly directory = mkdtempSync(join(tmpdir(), "atoll-queue-"));
  private readonly producer: Bun.Subprocess<"pipe">;
  private worker: Bun.Subprocess | undefined;
  private workerExits = 0;
  private earlierLogs = "";

  constructor(
    private readonly system: QueueSystem,
    private readonly port: number,
  ) {
    for (const name of ["done", "producer", "producer-errors", "worker", "worker-errors"]) {
      writeFileSync(join(this.directory, name), "");
    }
    this.producer = this.spawn(system.producer, "producer");
  }

  private spawn(command: readonly string[], name: string): Bun.Subprocess<"pipe"> {
    const { directory } = this;
    return Bun.spawn([...command], {
      cwd: directory,
      env: environmentFor(this.port, join(directory, "done")),
      // A process group of its own, so that `end` reaches the children of a worker.
      detached: true,
      stdin: "pipe",
      stdout: Bun.file(join(directory, name)),
      stderr: Bun.file(join(directory, `${name}-errors`)),
    });
  }

  enqueue(first: number, end: number): void {
    const numbers = Array.from({ length: end - first }, (_, index) => `${first + index}\n`);
    this.producer.stdin.write(numbers.join(""));
    this.producer.stdin.flush();
  }

  startWorker(): void {
    this.earlierLogs = this.workerLog;
    for (const name of ["worker", "worker-errors"]) writeFileSync(join(this.directory, name), "");
    this.worker = this.spawn(this.system.worker, "worker");
  }

  async stopWorker(): Promise<void> {
    this.worker!.kill("SIGTERM");
    try {
      await within(this.worker!.exited, PROGRESS_WITHIN_MS, "the end of the worker");
    } catch (cause) {
      // The clients show whether the worker still waits for a reply.
      throw new Error(`${cause}\n${await this.call("CLIENT", "LIST")}\n${this.logs}`, { cause });
    }
  }

  private text(name: string): string {
    return readFileSync(join(this.directory, name), "utf8");
  }

  /** Returns the words of each complete line. */
  lines(name: "done" | "producer"): string[][] {
    const lines = this.text(name).split("\n").slice(0, -1);
    return lines.map((line) => line.split(" "));
  }

  forgetDone(): void {
    writeFileSync(join(this.directory, "done"), "");
  }

  get accepted(): number[] {
    return this.lines("producer").flatMap(([word, number]) =>
      word === "accepted" ? Number(number) : [],
    );
  }

  private get workerLog(): string {
    return this.earlierLogs + this.text("worker") + this.text("worker-errors");
  }

  get logs(): string {
    const ends = [this.text("producer-errors"), this.workerLog].map((log) => log.slice(-4000));
    return [`The logs of ${this.system.name}:`, ...ends].join("\n");
  }

  private async call(...command: readonly string[]): Promise<unknown> {
    const client = await RespClient.connect({ port: this.port });
    return await client.call(...command).finally(() => client.close());
  }

  async count(...command: readonly string[]): Promise<number> {
    return Number(await this.call(...command));
  }

  async isWorkerBlocked(): Promise<boolean> {
    return /^blocked_clients:[1-9]/m.test(String(await this.call("INFO", "clients")));
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    let progress = { size: -1, atMs: 0 };
    while (!(await holds())) {
      if (this.worker !== undefined && this.worker.exitCode !== null) {
        this.workerExits++;
        this.startWorker();
      }
      const size = this.text("done").length + this.text("producer").length;
      if (size > progress.size) progress = { size, atMs: Date.now() };
      if (Date.now() - progress.atMs > PROGRESS_WITHIN_MS || this.producer.exitCode !== null) {
        throw new Error(`waited in vain for ${what}\n${this.logs}`);
      }
      // Long files are read less often.
      await pace(POLL_MS + size / 1000);
    }
  }

  async result(killedAtMs: number): Promise<Omit<QueueResult, "servedAfterMs">> {
    const done = this.lines("done");
    const numbers = new Set(done.map(([number]) => Number(number)));
    const { accepted, workerExits, workerLog, system } = this;
    let kept = await this.count("LLEN", system.queueKey);
    for (const command of system.countsOfKept) kept += await this.count(...command);
    const timesMs = done.map(([, seconds]) => Number(seconds) * 1000 - killedAtMs);
    return {
      refused: this.lines("producer").length - accepted.length,
      missing: accepted.filter((number) => !numbers.has(number)),
      kept,
      repeated: done.length - numbers.size,
      workerExits,
      resumedAfterMs: endOfLongestPause(timesMs.filter((time) => time > 0)),
      workerLog,
    };
  }

  async end(): Promise<void> {
    for (const child of [this.producer, this.worker]) {
      if (child?.exitCode !== null || child.signalCode !== null) continue;
      process.kill(-child.pid, "SIGKILL");
      await child.exited;
    }
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function endOfLongestPause(timesMs: readonly number[]): number {
  const sorted = timesMs.toSorted((left, right) => left - right);
  const pauses = sorted.map((time, index) => time - (sorted[index - 1] ?? 0));
  return sorted[pauses.indexOf(Math.max(...pauses))] ?? Number.NaN;
}
