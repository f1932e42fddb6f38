/** Uses packages from npm as their users do, in Node.js. Prints the name of each part that has worked. */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import session from "express-session";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { defineScript } from "redis";
import Redlock from "redlock";
import { ioredis, nodeRedis, size, toPrimaries } from "./connect.mjs";

const client = ioredis();
const requests = size / 10;
const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));

/** Each tenth job fails twice, each seventh is delayed, and a worker is killed in the middle of one. */
async function jobs() {
  const queue = new Queue("{jobs}", { connection: client });
  const delayOf = (n) => (n % 7 === 0 ? 200 : 0);
  const optionsOf = (n) => ({ attempts: 3, backoff: 20, delay: delayOf(n), priority: n % 3 });
  await queue.addBulk(times(size, (n) => ({ name: "double", data: { n }, opts: optionsOf(n) })));
  const stuck = fork(new URL("stuck-worker.mjs", import.meta.url));
  const [lostId] = await once(stuck, "message");
  stuck.kill("SIGKILL");
  const done = [];
  const work = async ({ data: { n }, attemptsMade }) => {
    if (n % 10 === 0 && attemptsMade < 2) throw new Error("not yet");
    done.push(n);
    return 2 * n;
  };
  const options = { connection: client, concurrency: 20, stalledInterval: 200 };
  const workers = times(2, () => new Worker(queue.name, work, options));
  while ((await queue.getJobCountByTypes("completed", "failed")) < size) await sleep(50);
  assert.deepEqual(
    done.sort((left, right) => left - right),
    times(size, (n) => n),
  );
  assert.equal(await queue.getCompletedCount(), size);
  for (const job of await queue.getCompleted()) {
    const { n } = job.data;
    assert.equal(job.returnvalue, 2 * n);
    assert.equal(job.attemptsMade, n % 10 === 0 ? 3 : 1);
    assert.equal(job.stalledCounter, job.id === lostId ? 1 : 0);
    assert.ok(job.processedOn >= job.timestamp + delayOf(n));
  }
  for (const worker of workers) await worker.close();
}

async function rateLimits() {
  const limiter = new RateLimiterRedis({
    storeClient: client,
    points: requests / 2,
    duration: 600,
  });
  for (const user of ["ann", "bob", "cy"]) {
    const results = await Promise.allSettled(times(requests, () => limiter.consume(user)));
    assert.equal(results.filter(({ value }) => value !== undefined).length, requests / 2);
    assert.equal(results.filter(({ reason }) => reason?.msBeforeNext > 0).length, requests / 2);
  }
}

/** Five clients read and write a counter, which is right only if the lock works. */
async function locks() {
  const count = async () => {
    const redlock = new Redlock([ioredis()], { retryCount: -1, retryDelay: 2, retryJitter: 2 });
    for (let round = 0; round < requests / 5; round++) {
      const lock = await redlock.lock("lock", 600_000);
      const value = Number(await client.get("counter"));
      await lock.extend(600_000);
      await client.set("counter", value + 1);
      await lock.unlock();
    }
  };
  await Promise.all(times(5, count));
  assert.equal(Number(await client.get("counter")), requests);
}

async function sessions() {
  const store = new RedisStore({ client: await nodeRedis() });
  const withSession = session({ store, secret: "test", resave: false, saveUninitialized: false });
  const server = createServer((request, response) =>
    withSession(request, response, () => {
      request.session.views = (request.session.views ?? 0) + 1;
      if (request.url === "/logout") request.session.destroy(() => response.end());
      else response.end(String(request.session.views));
    }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  for (let user = 0; user < requests / 4; user++) {
    const first = await fetch(url);
    const headers = { cookie: first.headers.get("set-cookie").split(";")[0] };
    const pages = [await first.text()];
    for (const path of ["/", "/logout", "/"])
      pages.push(await (await fetch(url + path, { headers })).text());
    assert.deepEqual(pages, ["1", "2", "", "1"]);
  }
}

/** Both clients send a script again when the server has forgotten it. */
async function scriptsAndFunctions() {
  const lua = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  const command = {
    NUMBER_OF_KEYS: 1,
    parseCommand(parser, key, amount) {
      parser.pushKey(key);
      parser.push(String(amount));
    },
  };
  client.defineCommand("add", { numberOfKeys: 1, lua });
  const library = `#!lua name=sums\nredis.register_function('add', function(KEYS, ARGV) ${lua} end)`;
  await toPrimaries(client, "FUNCTION", "LOAD", library);
  const other = await nodeRedis({
    scripts: { add: defineScript({ ...command, SCRIPT: `${lua} -- not the script of ioredis` }) },
    functions: { sums: { add: command } },
  });
  for (let n = 0; n < requests; n++) {
    if (n === requests / 2) await toPrimaries(client, "SCRIPT", "FLUSH");
    const key = `sum:${n}`;
    assert.deepEqual(
      [await client.add(key, 1), await other.add(key, 2), await other.sums.add(key, 3)],
      [1, 3, 6],
    );
  }
}

for (const part of [jobs, rateLimits, locks, sessions, scriptsAndFunctions]) {
  await part();
  process.stdout.write(`${part.name} `);
}
process.exit(0);
