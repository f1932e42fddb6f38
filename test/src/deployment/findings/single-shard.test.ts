import { expect, test } from "bun:test";
import { judgeFailover as judgeFacts } from "../../../../src/deployment/findings/single-shard.ts";
import { readClusterFacts } from "../../../../src/resp/cluster-info.ts";

const judgeFailover = (infos: string[]) => judgeFacts(infos.map(readClusterFacts));

function info(vote: number, voters: number, reachable: number, automatic: number): string {
  return (
    `cluster_size:1\r\ncluster_replicas_vote:${vote}\r\ncluster_voters:${voters}\r\n` +
    `cluster_voters_reachable:${reachable}\r\ncluster_automatic_failover:${automatic}\r\n`
  );
}

test("only a single shard is judged", () => {
  expect(judgeFailover(["cluster_size:3\r\n"])).toBeUndefined();
  expect(judgeFailover([info(1, 3, 3, 1), "cluster_size:2\r\n"])).toBeUndefined();
  expect(judgeFailover([""])).toBeUndefined();
});

test.each([
  [[info(1, 3, 3, 1), ""], true, "fails over by itself."],
  [["cluster_size:1\r\n"], false, "cluster-replicas-vote yes"],
  [[info(0, 1, 1, 0)], false, "needs two replicas"],
  [[info(1, 3, 3, 1), info(1, 3, 2, 0)], false, "only 2 of its 3 voters"],
  [[info(1, 3, 3, 0)], false, "no replica is ready"],
])("verdict %#", (infos, isAutomatic, text) => {
  expect(judgeFailover(infos)).toMatchObject({ isAutomatic, text: expect.stringContaining(text) });
});
