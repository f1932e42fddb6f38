/**
 * Takes a site through all its shapes as a user would, with real boxes of 512 MB that are half full, and with the
 * default timeouts. It prints how long each phase took, and the longest wait of a client on a plain port.
 */
import { expect } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { infoNumber } from "../../src/resp/info-fields.ts";
import { Application, plainPortOf } from "../servers/site/reshaping.ts";
import { untilMoreWrites } from "../servers/site/scenarios.ts";
import { pace } from "../support/run/time.ts";
import { startServer, until } from "../support/servers/server.ts";
import { untilAccepted } from "../support/site/advice.ts";
import { ownersOf, TestSite } from "../support/site/site.ts";
import { Machine, testWithWeather } from "../support/site/weather.ts";
import { ConfirmedWrites } from "../support/workloads/confirmed-writes.ts";

const TIMEOUT_MS = 30 * 60_000;
const WAIT_MS_MAX = 3000;
/** Before the site is durable, a power cut may lose the writes of this last period. */
const UNSAFE_MS = 2000;
const VALUE_BYTES = 10_000;
const BATCH = 200;
const STREAMS = [..."abcdef"].map((name) => `events:${name}`);
const CUTS = ["no box", "a primary's box", "all boxes"] as const;

function createSite(): Promise<TestSite> {
  return TestSite.create({ memory: [512, 512, 512], nodeTimeoutMs: "default", waitMs: 120_000 });
}

/** Fills the site half with random values. Returns a function that checks them. */
async function fillHalf(application: Application): Promise<() => Promise<void>> {
  const batches: { keys: string[]; hash: unknown }[] = [];
  for (;;) {
    const info = String(await application.must(["INFO", "memory"]));
    if (2 * infoNumber(info, "used_memory") >= infoNumber(info, "maxmemory")) break;
    const keys = Array.from({ length: BATCH }, (_, at) => `bulk:${batches.length}:${at}`);
    const values = keys.map(() => randomBytes(0.75 * VALUE_BYTES).toString("base64"));
    await application.must(...keys.map((key, at) => ["SET", key, values[at]]));
    batches.push({ keys, hash: Bun.hash(values.join()) });
  }
  await application.must(["SET", "filled", 1], ["WAITAOF", 1, 0, 0]);
  return async () => {
    for (const { keys, hash } of batches) {
      const values = await application.must(...keys.map((key) => ["GET", key]));
      expect(Bun.hash(values.join())).toBe(hash);
    }
  };
}

/** Starts a centre and the uplink. Returns a function that adds entries, and checks that all have arrived once. */
async function startUplink(site: TestSite, stack: AsyncDisposableStack) {
  const host = site.network.address(-1);
  const centre = await startServer({
    args: ["--bind", "127.0.0.1", host, "--protected-mode", "no"],
  });
  stack.defer(() => centre.stop());
  const atCentre = await centre.connect();
  const file = join(site.directory, "shared.conf");
  const lines = [
    await site.box(0).must("config", "show"),
    `uplink-target redis://${host}:${centre.port}`,
    "uplink-keys events:*",
    "uplink-prefix plant7:",
    "uplink-interval 1s",
  ];
  await Bun.write(file, lines.join("\n"));
  await site.box(0).must("config", "apply", file);
  const producer = new Application(site, site.box(0), 0);
  const ranges = (prefix: string) => STREAMS.map((key) => ["XRANGE", prefix + key, "-", "+"]);
  return async (): Promise<void> => {
    await producer.must(...STREAMS.map((key) => ["XADD", key, "*", "a", 1]), ["WAITAOF", 1, 0, 0]);
    const own = await producer.must(...ranges(""));
    const haveArrived = async () =>
      Bun.deepEquals(await atCentre.pipeline(ranges("plant7:")), own) ||
      pace(200).then(() => false);
    await until(haveArrived, site.waitMs, () => `the entries at the centre\n${site.history}`);
  };
}

class Trial {
  readonly applications: Application[] = [];
  readonly checks: (() => Promise<void>)[] = [];
  /** The long waits and the error replies of a trial without power cuts. */
  readonly complaints: string[] = [];
  private readonly machines: Machine[];

  constructor(
    private readonly site: TestSite,
    private readonly cut: (typeof CUTS)[number],
  ) {
    this.machines = site.boxes.map((box) => new Machine(site, box));
  }

  /** The power is cut when `isUnderWay` returns true. `change` must repeat its command until that succeeds. */
  async phase(name: string, change: () => Promise<unknown>, isUnderWay): Promise<void> {
    const { site, applications } = this;
    const startMs = performance.now();
    for (const application of applications) {
      application.writer.longestPauseMs = 0;
      application.connectionCount = 0;
      application.errors.clear();
    }
    const changed = change();
    if (this.cut !== "no box") {
      changed.catch(() => undefined);
      const isDue = async () => (await isUnderWay()) || pace(50).then(() => false);
      await until(isDue, site.waitMs, () => `${name} to begin\n${site.history}`);
      await this.cutPower();
    }
    await changed;
    await site.untilHealthy();
    const seconds = Math.round((performance.now() - startMs) / 1000);
    for (const { writer } of applications) await writer.untilConfirmed();
    const waits = applications.map(({ writer }) => Math.round(writer.longestPauseMs));
    const errors = applications.flatMap((each) => [...each.errors]);
    const connections = applications.map((each) => each.connectionCount);
    const line = `${name}: ${seconds} s; longest waits ${waits} ms; new connections ${connections}; errors [${errors}]`;
    console.log(line);
    if (this.cut === "no box" && (Math.max(...waits) > WAIT_MS_MAX || errors.length > 0))
      this.complaints.push(`${line}\n${site.history}`);
    // Scripts are kept only in memory, and while the site grows, only the first box may have them.
    if (this.cut !== "no box") await applications[0].loadScript();
    for (const application of applications) await application.expectIntact();
    for (const check of this.checks) await check();
    expect(site.memoryKills).toEqual([]);
  }

  /** Returns a condition that holds once a keeper has begun such a step. */
  nextStep(pattern: RegExp): () => boolean {
    const count = () => this.site.steps.filter((step) => pattern.test(step)).length;
    const before = count();
    return () => count() > before;
  }

  private async cutPower(): Promise<void> {
    const [owner] = ownersOf(await this.site.poll());
    const hit = this.machines.filter(
      ({ box }) => this.cut === "all boxes" || box === owner.node.box,
    );
    const cutMs = performance.now();
    await Promise.all(hit.map((machine) => machine.losePower()));
    const offMs = performance.now();
    for (const application of this.applications) {
      application.hangUp();
      for (const [key, atMs] of application.confirmed)
        if (atMs > cutMs - UNSAFE_MS && atMs < offMs) application.confirmed.delete(key);
    }
    // The other boxes get the time for a failover.
    if (hit.length === 1) await pace(10_000);
    for (const { box } of hit) box.start();
  }
}

for (const cut of CUTS) {
  testWithWeather(
    `one box grows to three, to three shards and back, and becomes durable; in each phase, the power fails on ${cut}`,
    async () => {
      await using stack = new AsyncDisposableStack();
      const site = stack.use(await createSite());
      const trial = new Trial(site, cut);
      const [first, ...others] = site.boxes;
      for (const box of site.boxes)
        box.args = [...box.args.with(1, first.name), "--plain-port", `${plainPortOf(site)}`];
      const run = (line: string) => () => untilAccepted(first, ...line.split(" "));
      const attach = async (application: Application) => {
        trial.applications.push(stack.use(application));
        await application.startWriting(20);
      };
      first.start();
      await run("found")();
      await run("durable --off --yes")();
      await site.untilServed();
      const application = new Application(site, first);
      await application.install();
      const expectBulk = await fillHalf(application);
      const expectUplink = await startUplink(site, stack);
      await expectUplink();
      trial.checks.push(expectBulk, expectUplink);
      await attach(application);

      const grow = async () => others.map((box) => box.start());
      await trial.phase("three boxes", grow, trial.nextStep(/a replica of/));
      for (const box of others) await attach(new Application(site, box));
      await trial.phase(
        "three shards",
        run("reshape --shards 3 --yes"),
        trial.nextStep(/move \d+/),
      );
      expect(ownersOf(await site.untilHealthy())).toHaveLength(3);
      await trial.phase("one shard", run("reshape --shards 1 --yes"), trial.nextStep(/move \d+/));
      const isSwitching = async () =>
        (await Bun.file(join(first.directory, "atoll-box.json")).json()).record.site.isDurable;
      await trial.phase("durable", run("durable --yes"), isSwitching);
      expect(await first.must("status")).toContain("confirming, 3 of 3");
      expect(trial.complaints).toEqual([]);
    },
    TIMEOUT_MS,
  );
}

testWithWeather(
  "a default site gets a plain port, 16 databases and durable writes, keeps its backups, and goes back to Redis",
  async () => {
    await using stack = new AsyncDisposableStack();
    const site = stack.use(await createSite());
    await site.found();
    const [first] = site.boxes;
    const writes = new ConfirmedWrites(site);
    stack.defer(() => writes.stop());
    await untilMoreWrites(writes);
    const target = join(site.directory, "backups");
    mkdirSync(target);
    const where = [first.nodes[0].address, target, "--secret-file", "site.key"];
    await first.must("config", "set", "backup-allow-unencrypted", "yes");
    await first.must("config", "set", "backup-target", target);
    const untilBackup = (number: number) =>
      until(
        () => site.boxes.some(({ output }) => output.includes(`Backup ${number} of site-`)),
        site.waitMs,
      );
    await untilBackup(1);

    await untilAccepted(first, "reshape", "--shards", "1", "--yes");
    for (const box of site.boxes) {
      await box.must("down");
      await until(() => !box.isRunning, site.waitMs);
      box.args.push("--plain-port", `${plainPortOf(site)}`, "--", "--databases", "16");
      box.start();
      await site.untilCopied();
      await site.untilOutlook(/^(?:healthy|idle)/);
    }
    await untilAccepted(first, "durable", "--yes");
    const [{ node }] = ownersOf(await site.untilHealthy());
    await untilMoreWrites(writes);
    await writes.stop();
    const application = new Application(site, first, 15);
    await application.install();
    await application.must(["SET", "a", "last"], ["RENAME", "a", "b"]);

    const redis = await startServer({
      real: true,
      args: ["--replicaof", node.host, `${node.port}`, "--masterauth", first.password],
    });
    stack.defer(() => redis.stop());
    const atRedis = await redis.connect();
    await atRedis.must("SELECT", 15);
    await until(async () => (await atRedis.call("GET", "b")) === "last", site.waitMs);
    await application.must(["DEL", "b"]);
    await until(async () => (await atRedis.call("GET", "b")) === null, site.waitMs);
    await atRedis.must("REPLICAOF", "NO", "ONE");
    await atRedis.must("SELECT", 0);
    const values = await atRedis.pipeline([...writes.values.keys()].map((key) => ["GET", key]));
    expect(values).toEqual([...writes.values.values()]);

    await first.must("config", "set", "backup-interval", "10s", "--yes");
    await untilBackup(2);
    await first.must("restore", ...where, "--number", "1", "--yes");
    expect(await node.must("DBSIZE")).toBeWithin(1, writes.values.size);
  },
  TIMEOUT_MS,
);
