/**
 * No turn of the event loop may be long when data is deleted, however large it is: values with many elements are freed
 * in slices.
 */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { loadThreadUsage } from "../../../src/io/process/thread-usage.ts";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { orSoak } from "../../support/run/effort.ts";
import { settle, untilCronRuns } from "../../support/servers/barriers.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { infoFields } from "../../support/servers/shared-server.ts";
import { expectSlices, meterFields, turnsWith } from "../../support/servers/turns.ts";

const elementCount = orSoak(600_000, 1_000_000);
/** The elements of sorted sets and lists are freed several times faster, so it takes more of them to fill the slices. */
const quickElementCount = 1_500_000;
const perCommand = 5000;
/** For each type, the command that adds elements and the arguments for one element. */
const fillers: Readonly<
  Record<string, readonly [command: string, element: (at: number) => string]>
> = {
  set: ["SADD", (at) => bulk(`member:${at}`)],
  hash: ["HSET", (at) => `${bulk(`field:${at}`)}${bulk("value")}`],
  zset: ["ZADD", (at) => `${bulk(String(at))}${bulk(`member:${at}`)}`],
  list: ["RPUSH", (at) => bulk(`element:${at}`)],
};

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

describe("DEBUG TURN-LENGTH", () => {
  let server: TestServer;
  let client: RespClient;

  beforeAll(async () => {
    server = await startServer({ args: ["--enable-debug-command", "yes", "--save", ""] });
    client = await server.connect();
  });
  afterAll(() => server.stop());

  test("reports what the longest turn has done", async () => {
    await client.must("DEBUG", "POPULATE", 200_000);
    // Its first run compiles much code, and may take longer than KEYS.
    await untilCronRuns(client, 1);
    await client.must("DEBUG", "TURN-LENGTH", "START");
    await client.must("KEYS", "none*");
    await client.must("PING");
    const fields = await meterFields(client, "STOP");
    const [, micros] = /^keys x1 (\d+) us, .*host \d+ us, \d+ page faults/.exec(
      String(fields.get("spent-on")),
    ) as RegExpExecArray;
    expect(Number(micros)).toBeGreaterThan(0);
    expect(Number(fields.get("longest-cpu-us"))).toBeGreaterThanOrEqual(Number(micros));
  });

  test("counts the turns with each kind of work, since START", async () => {
    // The cron counts the keys, too, for the history.
    await client.must("DEBUG", "PAUSE-CRON", 1);
    await client.must("DEBUG", "TURN-LENGTH", "START");
    for (let turns = 1; turns <= 3; turns++) {
      await client.must("DEBUG", "HTSTATS", 0);
      expect(await turnsWith(client, "keyCount")).toBe(turns);
      // The meter's timer ends the turn.
      await client.must("DEBUG", "SLEEP", "0.002");
      await settle(client);
    }
    await client.must("DEBUG", "TURN-LENGTH", "START");
    expect(await turnsWith(client, "keyCount")).toBe(0);
    await client.must("DEBUG", "PAUSE-CRON", 0);
    await meterFields(client, "STOP");
  });

  test("does not keep the loop awake: it looks at most once a millisecond", async () => {
    const startedMs = performance.now();
    await client.must("DEBUG", "TURN-LENGTH", "START");
    await until(async () => (await turnsWith(client, "resizeTables")) >= 2);
    const turns = Number((await meterFields(client, "STOP")).get("turns"));
    const turnsMax = Math.ceil(performance.now() - startedMs);
    expect(turns).toBeWithin(1, turnsMax + 1);
  });

  test("uses a clock that is more exact than the kernel's tick", () => {
    const usage = loadThreadUsage();
    // Such a clock shows a new time at almost every reading; one that follows the tick, a few times in all.
    const readings = new Set(Array.from({ length: 1000 }, () => usage.cpuMs()));
    expect(readings.size).toBeGreaterThan(100);
  });
});

describe("large values are freed in slices", () => {
  let server: TestServer;
  let client: RespClient;

  beforeAll(async () => {
    server = await startServer({ args: ["--enable-debug-command", "yes", "--save", ""] });
    client = await server.connect();
  });
  afterAll(() => server.stop());

  async function fill(kind: string, key: string): Promise<void> {
    const [command, element] = fillers[kind] as (typeof fillers)[string];
    const words = element(0).split("$").length - 1;
    const count = kind === "zset" || kind === "list" ? quickElementCount : elementCount;
    for (let first = 0; first < count; first += perCommand) {
      const elements = Array.from({ length: perCommand }, (_, at) => element(first + at));
      const header = `*${2 + words * perCommand}\r\n${bulk(command)}${bulk(key)}`;
      client.send(header + elements.join(""));
      await client.next();
    }
  }

  async function memoryField(name: string): Promise<number> {
    return Number(infoFields(String(await client.must("INFO", "memory"))).get(name));
  }

  function untilFreed(): Promise<void> {
    return until(async () => (await memoryField("lazyfree_pending_objects")) === 0, 20_000);
  }

  const removals: Readonly<Record<string, (key: string) => Promise<unknown>>> = {
    UNLINK: (key) => client.must("UNLINK", key),
    DEL: (key) => client.must("DEL", key),
    SET: (key) => client.must("SET", key, "x"),
    expiry: async (key) => {
      await client.must("PEXPIRE", key, 5);
      await until(async () => (await client.must("DBSIZE")) === 1);
    },
    FLUSHALL: () => client.must("FLUSHALL"),
  };

  const cases: Readonly<Record<string, readonly string[]>> = {
    set: Object.keys(removals),
    hash: ["DEL", "expiry"],
    zset: ["DEL", "FLUSHALL"],
    list: ["DEL", "UNLINK"],
  };
  for (const [kind, names] of Object.entries(cases)) {
    test(`a ${kind}`, async () => {
      const before = await memoryField("used_memory");
      // A list is freed by nodes, which hold hundreds of elements by default.
      await client.must("CONFIG", "SET", "list-max-listpack-size", 1);
      await fill(kind, "source");
      for (const name of names) {
        const remove = removals[name] as (key: string) => Promise<unknown>;
        await client.must("COPY", "source", "big");
        await expectSlices(client, "lazyFree", async () => {
          await remove("big");
          await untilFreed();
        });
        await client.must("DEL", "big");
      }
      // All memory must be released.
      await client.must("FLUSHALL");
      await untilFreed();
      expect(await memoryField("used_memory")).toBeLessThan(before + 4_000_000);
    });
  }
});
