/** A node that stops sends the replies to all commands that have run. The owner of the keys is frozen meanwhile. */
import { expect, test } from "bun:test";
import { drainMsMax } from "../../../src/base/limits.ts";
import { infoNumber } from "../../../src/resp/info-fields.ts";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePort } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";

/** The key belongs to the first primary. The last node has no slots, and forwards. */
const key = "{b}sales";

async function start(shards: number) {
  const httpPort = freePort();
  const rest = ["--http-port", `${httpPort}`, "--http-rest", "yes", "--http-rest-token", "token"];
  const plain = await PlainCluster.start({
    shards,
    empty: 1,
    ownArgs: [...Array.from({ length: shards }, () => []), rest],
    nodeTimeoutMs: scaled(15_000),
  });
  const request = (command: string) =>
    fetch(`http://127.0.0.1:${httpPort}/${command}`, {
      headers: { Authorization: "Bearer token" },
      keepalive: false,
    });
  const owner = plain.member(0);
  const forwarder = plain.member(shards);
  return {
    plain,
    owner,
    forwarder,
    request,
    async [Symbol.asyncDispose]() {
      process.kill(owner.pid, "SIGCONT");
      await plain.stop();
    },
  };
}

test.each([1, 2])(
  "with %d shards, plain clients and REST get their last replies",
  async (shards) => {
    await using rig = await start(shards);
    const { plain, owner, forwarder, request } = rig;
    const [writer, worker, transaction] = await Promise.all(
      [1, 2, 3].map(() => plain.connect(shards)),
    );
    await writer.must("INCR", key);
    await transaction.pipeline([["MULTI"], ["INCR", key]]);
    worker.send("BRPOP {b}jobs 0\r\n");
    await until(async () =>
      /blocked_clients:1\b/.test(String(await owner.must("INFO", "clients"))),
    );

    process.kill(owner.pid, "SIGSTOP");
    const written = writer.pipeline([
      ["INCR", key],
      ["INCR", key],
    ]);
    const connectionCount = async () =>
      infoNumber(String(await forwarder.must("INFO", "stats")), "total_connections_received");
    const countBefore = await connectionCount();
    const requested = request(`incrby/${key}/10`);
    await until(async () => (await connectionCount()) > countBefore);
    process.kill(forwarder.pid, "SIGTERM");
    await until(() => /last replies|bye bye/.test(forwarder.log));
    writer.send(`INCR ${key}\r\n`);
    expect((await request(`incr/${key}`)).status).toBe(503);
    expect((await request("readyz")).status).toBe(503);
    expect(await forwarder.must("INFO", "server")).toContain("shutdown_in_milliseconds");
    process.kill(owner.pid, "SIGCONT");

    expect(await written).toEqual([expect.any(Number), expect.any(Number)]);
    expect((await requested).status).toBe(200);
    for (const client of [writer, worker, transaction]) {
      await client.untilClosed(20_000);
      expect(client.leftover).toBe("");
    }
    await until(() => !forwarder.isRunning);
    expect(forwarder.log).not.toContain("Closing them anyway");
    expect(await owner.must("GET", key)).toBe("13");
    expect(await owner.must("RPUSH", "{b}jobs", "job")).toBe(1);
    expect(await owner.must("LLEN", "{b}jobs")).toBe(1);
  },
);

test("the wait can be aborted, and has a bound", async () => {
  await using rig = await start(1);
  const { plain, owner, forwarder } = rig;
  const stopWith = async (client) => {
    await client.must("PING");
    process.kill(owner.pid, "SIGSTOP");
    const count = forwarder.log.split("last replies").length;
    process.kill(forwarder.pid, "SIGTERM");
    await until(() => forwarder.log.split("last replies").length > count);
  };
  await stopWith(await plain.connect(1));
  const latecomer = await plain.connect(1);
  const reply = latecomer.call("INCR", key);
  await forwarder.must("SHUTDOWN", "ABORT");
  process.kill(owner.pid, "SIGCONT");
  expect(await reply).toBe(1);

  await stopWith(latecomer);
  await until(() => !forwarder.isRunning);
  expect(forwarder.log).toContain(`within ${drainMsMax} ms`);
});
