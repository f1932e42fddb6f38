import { expect, test } from "bun:test";
import { describeNode } from "../../../../src/cli/status/local.ts";
import { commandRate, readingOf, StatusProbe } from "../../../../src/cli/up/probe.ts";
import { summarize } from "../../../../src/cli/up/summary.ts";
import { CallFailure } from "../../../../src/remote/call-failure.ts";
import { StatusLine } from "../../../../src/terminal/status-line.ts";

const info = [
  "# Stats",
  "total_commands_processed:100",
  "# Replication",
  "role:master",
  "connected_slaves:1",
  "# Memory",
  "used_memory:2097152",
  "# Keyspace",
  "db0:keys=7,expires=0,avg_ttl=0",
  "db3:keys=2,expires=0,avg_ttl=0",
].join("\r\n");
const clusterInfo = "cluster_state:ok\r\ncluster_slots_ok:16384\r\n";

/** The fields of `first` take precedence. */
function reading(first = "", cluster = clusterInfo) {
  return { ...readingOf(`${first}\r\n${info}`, cluster), operationsPerSecond: 10 };
}

test("sums up a cluster without counting keys and commands of replicas", () => {
  const replica = reading("role:slave\r\nmaster_link_status:up");
  expect(summarize({}, [reading(), reading(), reading(), replica, replica, replica])).toEqual({
    health: "cluster ok | 3 primaries, 3 replicas | 16384 slots",
    load: "27 keys | 30 ops/s | 12 MiB",
    isOk: true,
  });
});

test("reports nodes that are down or not in sync", () => {
  const healthOf = (...readings) => summarize({}, readings).health;
  expect(healthOf(reading(), reading(), undefined, reading("role:slave"))).toBe(
    "cluster ok | 2 primaries, 1 replicas (1 not in sync), 1 down | 16384 slots",
  );
  expect(healthOf(reading(), reading("", "cluster_state:fail"))).toContain("cluster inconsistent");
  expect(healthOf(undefined)).toBe("cluster down | 0 primaries, 0 replicas, 1 down | 0 slots");
});

test("the command rate excludes acknowledgements and the tool's own commands", () => {
  const after = (count) => reading(`total_commands_processed:${count}`);
  expect(commandRate(reading(), after(100 + 3), 1000)).toBe(0);
  expect(commandRate(reading(), after(100 + 2004), 2000)).toBe(1000);
  expect(commandRate(reading(), after(5), 1000)).toBe(0);
});

test("a terminal's status line is updated and cut to its width; other outputs get new lines", () => {
  let text = "";
  const write = (each: string): void => {
    text += each;
  };
  let columns = 5;
  const line = new StatusLine(write, () => columns);
  line.set("abcdefgh");
  line.print("said\n");
  expect(text).toBe("\r\x1b[Jabcd\r\x1b[Jsaid\n");
  text = "";
  columns = 9;
  line.set("abcdefgh");
  // The terminal now shows the eight characters on three lines.
  columns = 3;
  line.set("abcdefgh");
  expect(text).toBe("\r\x1b[Jabcdefgh\r\x1b[2A\x1b[Jab");
  text = "";
  new StatusLine(write, () => undefined).set("abcdefgh");
  expect(text).toBe("abcdefgh\n");
});

test.each([
  ["-NOAUTH Authentication required.", "needs a password; set REDISCLI_AUTH"],
  ["-WRONGPASS invalid username-password pair", "refuses the password of REDISCLI_AUTH"],
  [
    "-ERR AUTH <password> called without any password configured",
    "has no password; unset REDISCLI_AUTH",
  ],
  ["-LOADING Redis is loading the dataset in memory", "is loading its data"],
  ["-BUSY script", "does not reply (NODE replied to INFO: BUSY script)"],
  [":1", "does not reply (NODE: the reply to INFO is not a string)"],
])("a node that replies %s", async (reply, expected) => {
  const socket = { data: (client: Bun.Socket) => void client.write(`${reply}\r\n`) };
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  const { port } = server;
  const probe = new StatusProbe({ host: "127.0.0.1", port, directory: "", kind: "server" }, 30_000);
  expect(describeNode(await probe.read(), process.pid, probe.failure)).toBe(
    `process ${process.pid} ${expected.replace("NODE", `127.0.0.1:${port}`)}`,
  );
});

test("a node that refuses the password is not down, even if its process cannot be found", () => {
  const failure = new CallFailure("refused", "", "WRONGPASS invalid username-password pair");
  expect(describeNode(undefined, undefined, failure)).toBe("refuses the password of REDISCLI_AUTH");
  expect(describeNode(undefined, undefined, new CallFailure("unreachable", ""))).toBe("down");
});
