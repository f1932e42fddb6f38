import { expect, test } from "bun:test";
import { readClusterFacts } from "../../../src/resp/cluster-info.ts";

test("a flag that is off differs from one that the server does not report", () => {
  const info = "cluster_state:ok\r\ncluster_replicas_vote:0\r\ncluster_witnesses:a,b\r\n";
  expect(readClusterFacts(info)).toMatchObject({
    state: "ok",
    replicasVote: false,
    failsOver: undefined,
    witnessIds: ["a", "b"],
  });
});
