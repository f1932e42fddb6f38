import { afterEach, expect, test } from "bun:test";
import { freePort } from "../../support/run/ports.ts";
import { HttpNode } from "./support.ts";

afterEach(() => HttpNode.stopAll());

const checking = "503 checking the primaries\n";

test("a sentinel is ready once it has checked its primaries, or has tried long enough", async () => {
  const [primary, sentinel] = await Promise.all([HttpNode.start(), HttpNode.startSentinel("\n")]);
  const call = (...words: (string | number)[]) => sentinel.client.must("SENTINEL", ...words);
  await call("DEBUG", "info-period", 600_000);
  expect(await sentinel.get("/readyz")).toBe("200 ok\n");

  await primary.freeze();
  await call("MONITOR", "slow", "127.0.0.1", primary.port, 2);
  expect(await sentinel.get("/readyz")).toBe(checking);
  expect(await sentinel.get("/healthz")).toBe("200 ok\n");
  expect((await sentinel.metrics())["atoll_ready"]).toBe(0);
  primary.server.process.kill("SIGCONT");
  await sentinel.untilReadiness("200 ok\n");

  // Neither a primary that is down nor a missing quorum keeps it from being ready.
  await call("MONITOR", "down", "127.0.0.1", freePort(), 2);
  expect(await sentinel.get("/readyz")).toBe(checking);
  await call("SET", "down", "down-after-milliseconds", 50);
  await sentinel.untilReadiness("200 ok\n");

  await call("MONITOR", "unknown", "127.0.0.1", freePort(), 2);
  expect(await sentinel.get("/readyz")).toBe(checking);
  await call("DEBUG", "info-period", 1);
  expect(await sentinel.get("/readyz")).toBe("200 ok\n");
});
