import { expect, test } from "bun:test";
import { WAKE_MARK, WAKE_SIGNAL } from "../../../../src/replication/lazy-rules.ts";
import { startRelay } from "../../../support/faults/relay.ts";
import { numberOf, startMember, untilLazy } from "../../../support/replication/lazy.ts";
import { freePort } from "../../../support/run/ports.ts";
import { elapse, pace } from "../../../support/run/time.ts";
import { until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

const transports = ["clear", "default TLS", "built-in"];
const slowWrite = "for i = 1, 3e6 do end redis.call('SET', 'key', ARGV[1])";

/** On a busy machine even an eager replica may be behind. */
async function expectInSomeAttempt(isCurrent: () => Promise<boolean>): Promise<void> {
  let left = 10;
  while (left > 0 && !(await isCurrent())) left--;
  expect(left).toBeGreaterThan(0);
}

async function startPair(stack: AsyncDisposableStack, transport = "clear", isRelayed = false) {
  const authority =
    transport === "clear" ? undefined : stack.adopt(new TestAuthority(), (it) => it.remove());
  const tls = (port: number) =>
    authority
      ? [...authority.serverArguments, "--tls-replication", "yes", "--tls-port", `${port}`]
      : [];
  const tlsPort = freePort();
  const primary = await startMember(stack, {
    args: tls(tlsPort),
    env: isRelayed ? { ATOLL_TLS: transport } : {},
  });
  const port = authority ? tlsPort : primary.server.port;
  const relay = isRelayed ? stack.use(await startRelay(port)) : undefined;
  const replica = await startMember(stack, {
    args: [...tls(freePort()), "--replicaof", "127.0.0.1", `${relay?.port ?? port}`],
    env: { ATOLL_TLS: transport },
  });
  await untilLazy(replica);
  /** The primary sends to its replicas after its reply, but before it reads the next request. */
  const write = async (...words: (string | number)[]) => {
    const reply = await primary.client.must(...words);
    await primary.client.must("PING");
    return reply;
  };
  return { primary, replica, write, relay };
}

test.concurrent.each(transports)(
  "%s: a lazy replica sleeps through writes, but has them for a reader and after a crash",
  async (transport) => {
    await using stack = new AsyncDisposableStack();
    const { primary, replica, write } = await startPair(stack, transport);
    await until(async () => {
      const before = await numberOf(replica, "eventloop_cycles");
      for (let left = 60; left > 0; left--) await Promise.all([write("INCR", "n"), pace(2)]);
      return (await numberOf(replica, "eventloop_cycles")) - before < 20;
    });
    // The long burst exceeds the congestion window.
    for (const burst of [1, 3, 100]) {
      await expectInSomeAttempt(async () => {
        for (let left = burst; left > 0; left--) await write("INCR", "n");
        return (await replica.client.must("GET", "n")) === (await primary.client.must("GET", "n"));
      });
    }

    await write("SET", "last", "write");
    await primary.server.signal("SIGKILL");
    await replica.server.untilLogged("Connection with master lost");
    expect(await replica.client.must("GET", "last")).toBe("write");
  },
);

test.concurrent.each(transports)(
  "%s: slow writes and WAIT wake a lazy replica, with few bytes",
  async (transport) => {
    await using stack = new AsyncDisposableStack();
    const { primary, replica, write, relay } = await startPair(stack, transport, true);
    await primary.client.must("CONFIG", "SET", "repl-ping-replica-period", 3600);
    await replica.client.must("DEBUG", "PAUSE-CRON", 1);
    const sentBytes = () => numberOf(primary, "total_net_repl_output_bytes");
    const uncountedBytes = async () =>
      (await sentBytes()) - (await numberOf(primary, "master_repl_offset"));

    const beforeWrite = await uncountedBytes();
    await write("DEBUG", "SLEEP", 0.005);
    expect(await uncountedBytes()).toBe(beforeWrite);
    relay.textToClient = "";
    // DEBUG SLEEP sends the stream, so the socket gets three writes in one turn. The signal must keep its own TLS record.
    await primary.client.pipeline([
      ["INCR", "n"],
      ["DEBUG", "SLEEP", 0],
      ["EVAL", slowWrite, 0, "x".repeat(1000)],
    ]);
    await until(() => relay.textToClient.includes(WAKE_MARK));
    await until(async () => (await uncountedBytes()) >= beforeWrite + WAKE_SIGNAL.length);

    const beforeWait = await sentBytes();
    expect(await primary.client.must("WAIT", 1, 0)).toBe(1);
    expect((await sentBytes()) - beforeWait).toBeWithin(WAKE_SIGNAL.length, 700);
    await replica.server.untilLogged("stream eagerly");
    const offset = await numberOf(primary, "master_repl_offset");
    for (const name of ["slave_repl_offset", "slave_read_repl_offset"])
      await until(async () => (await numberOf(replica, name)) === offset);
  },
);

test.concurrent("FAILOVER to a lazy replica needs no copy", async () => {
  await using stack = new AsyncDisposableStack();
  const { primary, replica, write } = await startPair(stack);
  await write("SET", "key", "value");
  await primary.client.must("FAILOVER");
  await until(async () => (await numberOf(replica, "sync_partial_ok")) === 1);
  expect(await replica.client.must("GETDEL", "key")).toBe("value");
});

test.concurrent("a replica stops being lazy as soon as anybody listens", async () => {
  await using stack = new AsyncDisposableStack();
  const primary = await startMember(stack);
  const commands = [
    "PSUBSCRIBE *",
    "MONITOR",
    "CLIENT PAUSE 600000 WRITE",
    "CLIENT TRACKING on",
    "XREAD BLOCK 0 STREAMS s $",
    "PSYNC ? -1",
    "CONFIG SET appendfsync always",
  ];
  const args = ["--replicaof", "127.0.0.1", `${primary.server.port}`];
  const check = async (command: string) => {
    const replica = await startMember(stack, { args });
    await untilLazy(replica);
    await replica.client.must("DEBUG", "PAUSE-CRON", 1);
    replica.client.send(`${command}\r\n`);
    await replica.server.untilLogged("stream eagerly");
  };
  await Promise.all(commands.map(check));
});

// This test runs alone. A primary that is short of processor time sends the pipeline in parts, and wakes the replica
// for each. A reader may rightly get in between them, and several such signals make the replica eager.
test("a reader does not get in while the replica catches up with slow commands", async () => {
  await using stack = new AsyncDisposableStack();
  const { primary, replica, write } = await startPair(stack);
  // The value is large only on the replica, because the primary would wake it after slow commands of its own.
  await write("SETBIT", "bits", 0, 1);
  await replica.client.must("CONFIG", "SET", "replica-read-only", "no");
  await replica.client.must("SETBIT", "bits", 8_000_000, 1);
  const slow = Array.from({ length: 30 }, () => [
    ["BITOP", "NOT", "bits", "bits"],
    ["PUBLISH", "a", "b"],
  ]).flat();
  await expectInSomeAttempt(async () => {
    // An eager replica needs a ping to become lazy again. Later pings would shorten the time that it has slept.
    await primary.client.must("CONFIG", "SET", "repl-ping-replica-period", 1);
    await untilLazy(replica);
    await primary.client.must("CONFIG", "SET", "repl-ping-replica-period", 3600);
    const last = String(await write("INCR", "n"));
    await until(async () => (await replica.client.must("GET", "n")) === last);
    await elapse(1000);
    await primary.client.pipeline(slow);
    const count = await write("INCR", "n");
    return (await replica.client.must("GET", "n")) === String(count);
  });
});
