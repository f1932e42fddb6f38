/** Sentinels of Atoll and of Redis in one quorum. */
import { expect } from "bun:test";
import type { Reply } from "../../support/clients/resp-client.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import {
  type DataServer,
  GROUP,
  SETTLE_MS,
  type SentinelProcess,
  TestGroup,
} from "../../support/sentinel/processes.ts";
import type { NodeKind } from "../../support/servers/member.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { expectFairElections } from "./rounds.ts";

/** Kills the primary. Only `leader` can reach its quorum, for which it needs the opinions and the votes of all. */
async function failOverBy(group: TestGroup, leader: SentinelProcess): Promise<void> {
  for (const sentinel of group.sentinels)
    await sentinel.must("SENTINEL", "SET", GROUP, "quorum", sentinel === leader ? 3 : 4);
  const old = await group.untilSettled();
  await old.kill();
  await group.untilSettled([old]);
  const vote = `${await leader.id()} ${(await leader.primary())["config-epoch"]}`;
  await leader.running.untilLogged(`+elected-leader master ${GROUP} ${old.host} ${old.port}`);
  for (const sentinel of group.sentinels)
    await until(() => sentinel.events("+vote-for-leader").includes(vote), SETTLE_MS);
  await old.start();
  await group.untilSettled();
}

/** The other program takes over its file. */
async function replaceBy(sentinel: SentinelProcess, kind: NodeKind): Promise<void> {
  await sentinel.kill();
  sentinel.kind = kind;
  await sentinel.start();
}

/** What the file must carry over. */
async function knowledgeOf(sentinel: SentinelProcess): Promise<unknown> {
  const primary = await sentinel.primary();
  const settings = ["config-epoch", "quorum", "down-after-milliseconds", "failover-timeout"];
  return {
    id: await sentinel.id(),
    primary: await sentinel.primaryAddress(),
    settings: settings.map((name) => primary[name]),
    replicas: (await sentinel.list("REPLICAS")).map(({ name }) => name).sort(),
    sentinels: (await sentinel.list("SENTINELS")).map(({ runid, port }) => [runid, port]).sort(),
  };
}

/** Returns the leader and the epoch of its last vote. */
async function askForVote(
  sentinel: SentinelProcess,
  { host, port }: DataServer,
  epoch: number,
  candidate: string,
): Promise<Reply[]> {
  const words = ["IS-MASTER-DOWN-BY-ADDR", host, port, epoch, candidate];
  return ((await sentinel.must("SENTINEL", ...words)) as Reply[]).slice(1);
}

testWithRedis(
  "Redis leads with Atoll's votes; Atoll takes over its file, and leads with Redis's votes",
  () =>
    TestGroup.run(
      {
        servers: ["atoll", "redis"],
        sentinels: ["redis", "atoll", "atoll"],
        downAfterMs: scaled(2000),
      },
      async (group) => {
        const [first, second] = group.sentinels as [SentinelProcess, SentinelProcess];
        await group.store("key");
        await failOverBy(group, first);
        for (const [sentinel, kind] of [
          [first, "atoll"],
          [second, "redis"],
        ] as const) {
          const before = await knowledgeOf(sentinel);
          await replaceBy(sentinel, kind);
          expect(await knowledgeOf(sentinel)).toEqual(before);
        }
        await failOverBy(group, first);
        expectFairElections(group);
        expect(await (await group.untilSettled()).must("GET", "key")).toBe("stored");
      },
    ),
  180_000,
);

testWithRedis(
  "a sentinel votes once in an epoch, also after a crash and in the other program",
  () =>
    TestGroup.run({ servers: ["redis"], sentinels: ["atoll"] }, async (group) => {
      const [primary, sentinel] = group.members as [DataServer, SentinelProcess];
      const early = "a".repeat(40);
      const late = "b".repeat(40);
      for (const [index, next] of (["atoll", "redis", "atoll"] as const).entries()) {
        const epoch = index + 1;
        expect(await askForVote(sentinel, primary, epoch, early)).toEqual([early, epoch]);
        expect(await askForVote(sentinel, primary, epoch, late)).toEqual([early, epoch]);
        await replaceBy(sentinel, next);
        // The file has only the epoch.
        expect(await askForVote(sentinel, primary, epoch, late)).toEqual(["*", epoch]);
      }
    }),
);
