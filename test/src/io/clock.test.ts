import { expect, test } from "bun:test";
import { expectAtLeast } from "../../support/run/time.ts";
import { untilBlocked } from "../../support/servers/barriers.ts";
import { Shared } from "../../support/servers/shared-server.ts";

/** The time does not change during a transaction, but after it (`fixed_time_expire` in Redis's server.c). */

const shared = new Shared({ args: ["--enable-debug-command", "yes"] });

/** Sends all commands in one packet, so that only the transaction itself takes time between them. */
function pipeline(commands: readonly string[]): Promise<unknown[]> {
  return shared.client.pipeline(commands.map((command) => command.split(" ")));
}

test("no key expires during a transaction", async () => {
  const replies = await pipeline([
    "SET k v PX 60",
    "MULTI",
    "GET k",
    "DEBUG SLEEP 0.1",
    "GET k",
    "PTTL k",
    "EXEC",
    "GET k",
  ]);
  const [first, , second, left] = replies[6] as unknown[];
  expect([first, second]).toEqual(["v", "v"]);
  expect(left).toBeGreaterThan(0);
  expect(replies[7]).toBe(null);
});

test("a key that expires before the end of its transaction does not serve blocked clients", async () => {
  const waiting = await shared.server.connect();
  const served = waiting.call("BLPOP", "list", "0");
  await untilBlocked(shared, 1);
  await pipeline(["MULTI", "RPUSH list old", "PEXPIRE list 20", "DEBUG SLEEP 0.1", "EXEC"]);
  await shared.call("RPUSH", "list", "new");
  expect(await served).toEqual(["list", "new"]);
  waiting.close();
});

test("a pause that starts late in a transaction has its full length", async () => {
  const other = await shared.server.connect();
  await expectAtLeast(249, async () => {
    await pipeline(["MULTI", "DEBUG SLEEP 0.15", "CLIENT PAUSE 100 WRITE", "EXEC"]);
    await other.call("SET", "k", "v");
  });
  other.close();
});

test("TIME never decreases", async () => {
  const times = (await pipeline(Array.from({ length: 20_000 }, () => "TIME"))).map(
    (reply) => Number((reply as string[])[0]) * 1e6 + Number((reply as string[])[1]),
  );
  const steps = times.slice(1).filter((time, index) => time < (times[index] as number));
  expect(steps).toEqual([]);
});

test("a time to live begins after the slow command before it in the same packet", async () => {
  await shared.call(
    "RPUSH",
    "big",
    ...Array.from({ length: 100_000 }, (_, at) => `e${(at * 7919) % 100_003}`),
  );
  await shared.call("CONFIG", "SET", "slowlog-log-slower-than", "2000");
  await shared.call("SLOWLOG", "RESET");
  await pipeline(["SET before A PX 900000", "SORT big ALPHA LIMIT 0 1", "SET after A PX 900000"]);
  const log = (await shared.call("SLOWLOG", "GET")) as [number, number, number, string[]][];
  const [before, after] = (await pipeline(["PEXPIRETIME before", "PEXPIRETIME after"])) as number[];
  const sortMs = log.find(([, , , words]) => words[0] === "SORT")![2] / 1000;
  expect(after! - before!).toBeGreaterThanOrEqual(Math.floor(sortMs) - 1);
});
