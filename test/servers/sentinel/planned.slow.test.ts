/** Failovers that an operator asks for. */
import { expect, test } from "bun:test";
import { GROUP, PASSWORD, SETTLE_MS, TestGroup } from "../../support/sentinel/processes.ts";
import { until } from "../../support/servers/server.ts";

const kinds = ["atoll", "atoll"] as const;
const options = { servers: kinds, sentinels: kinds, downAfterMs: 600_000 };

test.each([
  [[], 200],
  [[], 1],
  [["COORDINATED"], 200],
])(
  "a paused primary is a replica before its writes continue: SENTINEL FAILOVER %p, hellos every %d ms",
  (mode, helloMs) =>
    TestGroup.run(options, async (group) => {
      const old = await group.untilSettled();
      await group.store("before");
      const writer = await old.running.connect();
      await writer.must("AUTH", PASSWORD);
      await old.must("CLIENT", "PAUSE", 600_000, "WRITE");
      const written = writer.call("SET", "held", 1).catch(() => "closed");
      const heldHellos = async () =>
        String(await old.must("CLIENT", "LIST")).match(/name=sentinel-\S+-cmd .*flags=b/g)?.length;
      await until(async () => (await heldHellos()) === 2, SETTLE_MS);
      // A period below the time for a new link. The other sentinel must not step in.
      if (helloMs === 1) await group.sentinels[1].kill();
      await group.sentinels[0].must("SENTINEL", "DEBUG", "publish-period", helloMs);
      await group.sentinels[0].beginFailover(...mode);
      await until(() => Bun.peek.status(written) !== "pending", SETTLE_MS);
      expect(String(await written)).toMatch(/closed|READONLY/);
      await until(
        async () => (await old.follows().catch(() => "primary")) !== "primary",
        SETTLE_MS,
      );
    }),
  180_000,
);

test(
  "COORDINATED works back and forth when the sentinels know a server by its name",
  () =>
    TestGroup.run(options, async (group) => {
      const [first, second] = group.servers;
      const [sentinel] = group.sentinels;
      for (const each of group.sentinels) {
        for (const name of ["resolve-hostnames", "announce-hostnames"])
          await each.must("SENTINEL", "CONFIG", "SET", name, "yes");
        await each.must("SENTINEL", "REMOVE", GROUP);
        await each.must("SENTINEL", "MONITOR", GROUP, "localhost", first.port, 1);
        await each.must("SENTINEL", "SET", GROUP, "auth-pass", PASSWORD);
      }
      for (const next of [second, first]) {
        const isReady = async () => {
          const [replica] = await sentinel.list("REPLICAS");
          const { flags } = await sentinel.primary();
          const isLinked =
            replica?.port === `${next.port}` && replica["master-link-status"] === "ok";
          return isLinked && replica.flags === "slave" && flags === "master";
        };
        await until(isReady, SETTLE_MS);
        await sentinel.beginFailover("COORDINATED");
        await until(async () => (await sentinel.primary()).port === `${next.port}`, SETTLE_MS);
      }
      expect(sentinel.log).not.toContain("refuses FAILOVER");
    }),
  180_000,
);
