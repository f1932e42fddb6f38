import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { startServer, until } from "../../../support/servers/server.ts";

const scoreOf = (pid: number): number =>
  Number(readFileSync(`/proc/${pid}/oom_score_adj`, "latin1"));

test("oom-score-adj follows the role and CONFIG SET, and is undone by `no`", async () => {
  const original = scoreOf(process.pid);
  const raised = (by: number): number => Math.min(original + by, 1000);
  const args = ["--oom-score-adj", "yes", "--oom-score-adj-values", "10 20 30"];
  const server = await startServer({ args });
  try {
    const client = await server.connect();
    expect(scoreOf(server.pid)).toBe(raised(10));
    await client.must("REPLICAOF", "127.0.0.1", 1);
    await until(() => scoreOf(server.pid) === raised(20), 10_000);
    await client.must("CONFIG", "SET", "oom-score-adj-values", "10 2000 2000");
    expect(scoreOf(server.pid)).toBe(1000);
    await client.must("CONFIG", "SET", "oom-score-adj", "no");
    expect(scoreOf(server.pid)).toBe(original);
    client.close();
  } finally {
    await server.stop();
  }
});
