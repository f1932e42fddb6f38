/** `atoll benchmark` prints what redis-benchmark prints, with other numbers. */
import { afterAll, expect, test } from "bun:test";
import { LatencyHistogram } from "../../../../src/cli/benchmark/histogram.ts";
import { ReplyCounter } from "../../../../src/cli/benchmark/reply-counter.ts";
import { requireTool, testWithRedis } from "../../../support/servers/oracle.ts";
import { atollCommand, startServer, until } from "../../../support/servers/server.ts";

const server = await startServer({ args: ["--save", ""] });
afterAll(() => server.stop());

async function run(command: readonly string[], ...args: string[]): Promise<[string, number]> {
  const all = [...command, "-p", String(server.port), ...args];
  const child = Bun.spawn(all, { stdout: "pipe", stderr: "pipe" });
  const [output, errors] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  return [output + errors, await child.exited];
}

const ours = (...args: string[]): Promise<[string, number]> =>
  run([...atollCommand(), "benchmark"], ...args);

/** Removes live lines, and the rows and numbers that differ from run to run. */
function shape(text: string): string {
  return text
    .replace(/[^\r\n]*\r/g, "")
    .replace(/^[\d.]+% <= .*\n/gm, "")
    .replace(/\d+\.\d+/g, "N")
    .replace(/ +N/g, " N");
}

testWithRedis("reports have the form of redis-benchmark", async () => {
  const redis = [requireTool("redis-benchmark")];
  for (const args of [
    ["-n", "300", "-t", "ping,set,lrange_100,mset", "-r", "50"],
    // For a run within one millisecond, redis-benchmark prints the rate "inf".
    ["-n", "6000", "-c", "3", "-P", "4", "-q", "-t", "get,zadd"],
    ["-n", "300", "--csv", "-d", "100"],
    ["-n", "200", "-k", "0", "-q", "incr", "counter"],
  ]) {
    const [text, code] = await ours(...args);
    const [expected] = await run(redis, ...args);
    expect(code, text).toBe(0);
    expect(shape(text)).toBe(shape(expected.replace(/^WARNING: Keepalive.*\n/gm, "")));
  }
});

test("an error reply and an unknown option end it", async () => {
  const [text, code] = await ours("-n", "10", "-q", "nonsense");
  expect(text).toContain("Error from server: ERR unknown command 'nonsense'");
  expect(code, text).toBe(1);
  expect((await ours("--what"))[1]).toBe(1);
  const noCluster = await ours("-e", "--cluster");
  expect(noCluster[0]).toContain(
    "replied with error:\nERR This instance has cluster support disabled\n",
  );
  expect(noCluster[1]).toBe(1);
});

test("settings that the server does not show are not reported as empty", async () => {
  const client = await server.connect();
  await client.call("ACL", "SETUSER", "limited", "on", ">pw", "+ping");
  client.close();
  const [text] = await ours("--user", "limited", "-a", "pw", "-n", "1", "ping");
  expect(text).toContain("WARNING: Could not fetch server CONFIG\n");
  expect(text).not.toContain("host configuration");
});

test("one lost connection ends it", async () => {
  const client = await server.connect();
  const running = ours("-c", "2", "-n", "2", "-q", "blpop", "empty", "0");
  const blocked = async () => [
    ...String(await client.call("CLIENT", "LIST")).matchAll(/^id=(\d+) .*cmd=blpop/gm),
  ];
  await until(async () => (await blocked()).length === 2);
  await client.call("CLIENT", "KILL", "ID", (await blocked())[0]![1]!);
  client.close();
  expect(await running).toEqual([
    expect.stringContaining("Error: Server closed the connection\n"),
    1,
  ]);
});

test("a reader that has seen enough ends it without a report", async () => {
  const args = ["benchmark", "-p", String(server.port), "-l", "-q", "-n", "100", "-t", "ping"];
  const command = [...atollCommand(), ...args].map((word) => `'${word}'`).join(" ");
  // Standard error goes through the second pipe, standard output ends at head.
  const script = `{ ${command} 2>&3 | head -c 1 >/dev/null; } 3>&1`;
  const child = Bun.spawn(["sh", "-c", script], { stdout: "pipe" });
  expect(await new Response(child.stdout).text()).toBe("");
});

test("percentiles and steps are those of redis-benchmark", () => {
  const histogram = new LatencyHistogram();
  for (let value = 1; value <= 1000; value++) histogram.record(value * 3);
  expect(histogram.percentile(50)).toBe(1503);
  expect(histogram.max).toBe(3007);
  const percentiles = histogram.byPercentile();
  expect(percentiles.slice(0, 5).map(({ percent }) => percent)).toEqual([0, 50, 75, 87.5, 93.75]);
  expect(percentiles.at(-1)).toEqual({ percent: 100, value: 3007, cumulative: 1000 });
  const steps = histogram.cumulative().map(({ value }) => value);
  expect(steps.slice(0, 3)).toEqual([103, 207, 303]);
  expect(steps.slice(-3)).toEqual([2007, 2103, 3103]);
});

test("replies are counted wherever the stream is divided", () => {
  const replies =
    "+OK\r\n:5\r\n$5\r\na\r\nbc\r\n$-1\r\n*2\r\n$1\r\nx\r\n*1\r\n:1\r\n*0\r\n%1\r\n+a\r\n_\r\n-ERR no\r\n";
  for (let size = 1; size < 12; size++) {
    const counter = new ReplyCounter();
    let count = 0;
    for (let at = 0; at < replies.length; at += size) {
      count += counter.push(Buffer.from(replies.slice(at, at + size)));
    }
    expect([size, count, counter.error]).toEqual([size, 8, "ERR no"]);
  }
});

test("idle mode ends when the server refuses a connection", async () => {
  const full = await startServer({ args: ["--maxclients", "3"] });
  try {
    const { stderr } = await Bun.$`${atollCommand()} benchmark -p ${full.port} -c 5 -I`
      .nothrow()
      .quiet();
    expect(String(stderr)).toBe("Error: ERR max number of clients reached\n");
  } finally {
    await full.stop();
  }
});
