/**
 * Debian's Sidekiq on the plain port of one box, while one box after another loses power. Sidekiq fetches with BRPOP. If
 * the pop survives and its reply does not, the job is neither queued nor run. Each thread has one such pop at a time.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { QueueRun } from "../servers/applications/queues/scenario.ts";
import { queueSystems } from "../servers/applications/queues/systems.ts";
import { parseReply } from "../support/clients/resp-client.ts";
import { missingProgram, unless } from "../support/run/needs.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../support/site/site.ts";
import type { BoxNode, TestBox } from "../support/site/site-box.ts";
import { Machine, missingWeather } from "../support/site/weather.ts";
import { PLAIN_PORT } from "../support/workloads/ledger.ts";
import { stopNodes, whenRepaired } from "./durable-days.ts";

const JOBS = Number(process.env["ATOLL_JOBS"] ?? 10_000);
/** The worker needs the primary and the gateway, which is the box that it connects to. A bystander is neither. */
const VICTIMS = ["primary", "bystander", "primary", "gateway"];
/** Sidekiq's default. */
const THREADS = 10;
/** Is written when a run begins, since each numbers its jobs from 0. */
const RUN_KEY = "run";
const sidekiq = queueSystems.find(({ name }) => name === "Sidekiq")!;

/** Replays the primary's append-only file. Returns the jobs that a pop has taken; only workers pop. */
function poppedJobs({ box, port }: BoxNode): Set<number> {
  const files = [
    ...new Bun.Glob("*/*.incr.aof").scanSync({
      cwd: join(box.directory, `${port}`),
      absolute: true,
    }),
  ];
  const bytes = Buffer.concat(files.sort().map((path) => readFileSync(path)));
  const queue = [] as number[];
  const popped = new Set<number>();
  for (let at = 0; at < bytes.length;) {
    if (bytes[at] === 0x23) {
      at = bytes.indexOf("\n", at) + 1 || bytes.length;
      continue;
    }
    const command = parseReply(bytes, at);
    if (command === null) break;
    at = command.end;
    const [name, key, ...jobs] = command.value as string[];
    if (key === RUN_KEY) popped.clear();
    if (key !== sidekiq.queueKey) continue;
    const numbers = jobs.map((job) => JSON.parse(job).args[0]);
    if (/^lpush$/i.test(name)) queue.push(...numbers);
    else if (/^rpush$/i.test(name)) queue.unshift(...numbers.reverse());
    else if (/^rpop$/i.test(name)) popped.add(queue.shift()!);
    else throw new Error(`${name} has changed the queue`);
  }
  return popped;
}

/** The power fails while the producer enqueues, and the worker has a backlog. */
async function runWithCut(site: TestSite, gateway: TestBox, victim: Machine, jobs: number) {
  const hasMode = !gateway.isAsynchronous;
  const { host, password } = gateway;
  const env = ["env", `REDIS_URL=redis://:${encodeURIComponent(password)}@${host}:${PLAIN_PORT}`];
  const [producer, worker] = [sidekiq.producer, sidekiq.worker].map((words) => [...env, ...words]);
  const run = new QueueRun({ ...sidekiq, producer, worker }, PLAIN_PORT);
  const ask = (...words: string[]) => whenRepaired(site, hasMode, (node) => node.must(...words));
  const done = (): number[] => run.lines("done").map(([number]) => Number(number));
  try {
    await ask("INCR", RUN_KEY);
    const backlog = Math.floor(0.7 * jobs);
    run.enqueue(0, backlog);
    await run.until("the backlog", () => run.lines("producer").length === backlog);
    run.startWorker();
    await run.until("a busy worker", () => done().length > THREADS);
    run.enqueue(backlog, jobs);
    await run.until("a busy producer", () => run.accepted.length > backlog);
    const lastBeforeCut = run.accepted.at(-1)!;
    const doneBeforeStop = done().length;
    await stopNodes([victim]);
    const doneAtStop = done().length;
    await victim.losePower();
    const doneAtCut = done().length;
    await site.untilServed();
    victim.box.start();
    await run.until("all jobs", () => run.lines("producer").length === jobs);
    await run.until("an empty queue", async () => (await ask("LLEN", sidekiq.queueKey)) === 0);
    await run.stopWorker();
    const queued = (await ask("LRANGE", sidekiq.queueKey, "0", "-1")) as string[];
    const ran = new Set(done());
    const kept = new Set([...ran, ...queued.map((job) => JSON.parse(job).args[0])]);
    const missing = run.accepted.filter((number) => !kept.has(number));
    const popped = await whenRepaired(site, hasMode, poppedJobs);
    const lostPushes = missing.filter((number) => !popped.has(number));
    if (hasMode) expect(lostPushes).toEqual([]);
    // No reply is lost before the cut.
    expect(missing.filter((number) => number < doneBeforeStop - THREADS)).toEqual([]);
    // No pop is undone. Later jobs may run twice, because the producer repeats a push that got no reply.
    const early = done().filter((number) => number <= lastBeforeCut);
    if (hasMode) expect(early.length).toBe(new Set(early).size);
    return {
      accepted: run.accepted.length,
      refused: jobs - run.accepted.length,
      ran: ran.size,
      twice: done().length - ran.size,
      queued: queued.length,
      doneAtStop,
      doneAtCut,
      lastBeforeCut,
      missing: missing.filter((number) => popped.has(number)),
      lostPushes,
    };
  } finally {
    await run.end();
  }
}

unless(missingWeather() ?? missingProgram("sidekiq"), test).each([true, false])(
  "of the jobs that were stored, a power cut costs Sidekiq only those that its threads were fetching (durable: %p)",
  async (hasMode) => {
    await using site = await TestSite.create({
      args: ["--plain-port", `${PLAIN_PORT}`],
      isAsynchronous: !hasMode,
    });
    const machines = site.boxes.map((box) => new Machine(site, box));
    await site.found();
    // The first cut must strike a primary to which the gateway forwards.
    const gateway = await whenRepaired(site, hasMode, (node) =>
      site.boxes.find((box) => box !== node.box),
    );
    for (const kind of VICTIMS) {
      const primary = await whenRepaired(site, hasMode, ({ box }) => box);
      const bystander = site.boxes.find((box) => box !== primary && box !== gateway);
      const box = { primary, bystander, gateway }[kind];
      const victim = machines[site.boxes.indexOf(box)];
      const result = await runWithCut(site, gateway, victim, Math.floor(JOBS / VICTIMS.length));
      const role = victim.box === primary ? "primary" : "replica";
      const { missing, doneAtStop, doneAtCut } = result;
      console.log(
        `${victim.box.name}, ${role}: ${missing.length} missing ${JSON.stringify(result)}`,
      );
      const carriesWorker = kind !== "bystander";
      expect(missing.length).toBeLessThanOrEqual(carriesWorker ? THREADS : 0);
      // A worker that does not need the victim goes on while that one's disk is mounted again.
      expect((carriesWorker ? doneAtCut : doneAtStop) + THREADS).toBeLessThan(result.lastBeforeCut);
      // Pops take the oldest jobs. A lost push would be among the newest.
      expect(missing.filter((number) => number >= doneAtCut + THREADS)).toEqual([]);
    }
  },
  SITE_TIMEOUT_MS,
);
