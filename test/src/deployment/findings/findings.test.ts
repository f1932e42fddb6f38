import { expect, test } from "bun:test";
import { adviceOf, shareText } from "../../../../src/deployment/findings/finding.ts";
import type { Fleet } from "../../../../src/deployment/fleet.ts";
import { judge } from "../../../../src/deployment/judge.ts";
import {
  changed,
  failedNode,
  judged,
  keeperSays,
  kept,
  sampleFacts,
  sampleFleet,
  silentNode,
  withViews,
} from "../../../support/dashboard/sample-fleets.ts";

const six = sampleFleet();
const pair = sampleFleet({ kind: "servers" });
const single = sampleFleet({ kind: "servers", replicas: 0 });
const watched = sampleFleet({ kind: "sentinel" });
const shard = sampleFleet({ primaries: 1, replicas: 2 });
const withCluster = (fleet, state) => ({ ...fleet, cluster: { ...fleet.cluster, ...state } });
const withGroup = (fleet, more) =>
  withViews({ ...fleet, groups: [{ ...fleet.groups[0], ...more }] });
const empty = { role: "primary", primary: null, facts: { link: null } };
const witness = { ...empty, isWitness: true };
const link = (state, lagBytes = null) => ({ facts: { link: { state, lagBytes } } });
const memory = (part, evicts = false) => ({
  facts: { memoryBytes: part, ceilingBytes: 100, evicts },
});
const save = (more) => ({ facts: { save: { ...sampleFacts().save, ...more } } });
const seven = sampleFleet({ replicas: 4 });
const boxes = sampleFleet({ machines: [1, 2, 3, 2, 3, 1] });
const uneven = changed(boxes, { 0: { slots: [[0, 99]] }, 1: { slots: [[100, 10_922]] } });

/** The fleet, the codes of its findings in their order, and the first one's severity and text. */
const cases: Record<string, [Fleet, string, string?]> = {
  "six machines": [six, ""],
  "three machines, crosswise": [sampleFleet({ machines: [1, 2, 3, 2, 3, 1] }), ""],
  "one machine": [
    sampleFleet({ machines: [1, 1, 1, 1, 1, 1] }),
    "one-machine",
    "remark: All 6 nodes run on one machine.",
  ],
  "three boxes": [kept(boxes, "healthy"), ""],
  "a box with a spare node": [kept(changed(seven, { 6: empty }), "healthy"), ""],
  "two boxes and a witness": [kept(changed(shard, { 2: witness }), "healthy"), ""],
  "a keeper that moves slots": [kept(uneven, "working"), ""],
  "a keeper that is paused everywhere": [
    kept(uneven, "paused", "", true),
    "keeper-paused imbalance",
  ],
  "a keeper that one node pauses": [
    changed(kept(boxes, "paused"), { 4: keeperSays("paused", "", true) }),
    "keeper-paused",
    "warning: The keeper is paused on 7004: after a failure, nothing restores replicas and primaries.",
  ],
  "a box without its process": [
    changed(kept(boxes, "waiting"), { 0: keeperSays("absent"), 5: keeperSays("absent") }),
    "keeper-absent",
    "warning: The box process on 10.0.0.1 is not reporting: if a node there exits, it will not be restarted.",
  ],
  "a single server": [single, ""],
  "a cluster of one": [sampleFleet({ primaries: 1, replicas: 0 }), ""],
  "a primary with a replica": [pair, ""],
  "a sentinel": [watched, ""],
  "no replica": [
    sampleFleet({ replicas: 2 }),
    "no-replica",
    "warning: 7002 has no replica: a failure of this machine stops a third of the keys.",
  ],
  "no replicas at all": [
    sampleFleet({ primaries: 100, replicas: 0 }),
    "no-replica",
    "warning: 7000, 7001 and 98 more have no replica: a failure of one machine can stop 1 % of the keys.",
  ],
  "a replica beside its primary": [
    sampleFleet({ machines: [1, 2, 3, 1, 3, 2] }),
    "replica-beside",
    "warning: 7000 has its replica on its own machine: if that machine fails, both copies are unavailable.",
  ],
  "two machines": [
    sampleFleet({ machines: [1, 1, 2, 2, 2, 1] }),
    "crowded-votes",
    "warning: 10.0.0.1 has 2 of the 3 voters: if that machine fails, nothing fails over.",
  ],
  "a primary has just fallen silent": [
    changed(six, { 1: silentNode }),
    "silent-primary",
    "warning: 7001 does not answer: that may stop a third of the keys.",
  ],
  "a primary has failed": [
    changed(six, { 1: failedNode, 4: link("down") }),
    "lost-waiting",
    "bad: 7001 has failed: that stops a third of the keys until 7004 takes over.",
  ],
  "a shard has failed": [
    withCluster(changed(six, { 1: failedNode, 4: failedNode }), { isDown: true }),
    "lost-alone failed",
    "bad: 7001 has failed, and no replica can take over: that stops the cluster.",
  ],
  "no majority": [
    changed(six, { 1: failedNode, 2: { ...silentNode, standing: "suspected" } }),
    "no-majority lost-stuck",
    "bad: The cluster is down: it reaches 1 of its 3 voters, which is not a majority.",
  ],
  "a replica has failed": [
    changed(six, { 5: failedNode }),
    "failed no-replica",
    "warning: 7005 has failed, but all keys are still served.",
  ],
  "a spare replica is silent": [changed(seven, { 6: silentNode }), "silent"],
  "the cluster is starting": [withCluster(six, { isDown: true }), "cluster-down"],
  "uncovered slots": [
    changed(six, { 0: { slots: [[1, 5460]] } }),
    "uncovered",
    "bad: 1 slot has no owner: that stops a few keys.",
  ],
  "no slots": [
    changed(sampleFleet({ primaries: 1, replicas: 0 }), { 0: { slots: [] } }),
    "no-slots",
  ],
  "loading, before it knows its slots": [
    changed(sampleFleet({ primaries: 1, replicas: 0 }), {
      0: { slots: [], facts: { isLoading: true } },
    }),
    "loading",
    "bad: 7000 is loading its data, and cannot serve keys yet.",
  ],
  "an open slot": [
    changed(six, { 0: { migrating: [[5, "x"]] } }),
    "open-slots",
    "warning: 1 slot is being moved away from 7000.",
  ],
  "an empty primary": [changed(seven, { 6: empty }), "empty-primary"],
  "a handshake": [
    changed(seven, { 6: { ...empty, ...silentNode, standing: "joining" } }),
    "joining",
  ],
  "uneven slots": [
    changed(six, { 0: { slots: [[0, 9000]] }, 1: { slots: [[9001, 10_922]] } }),
    "imbalance",
    "remark: The slots are spread unevenly: 7000 has 9,001, and 7001 has 1,922.",
  ],
  "two shards": [sampleFleet({ primaries: 2 }), "no-election"],
  "one shard without votes": [
    shard,
    "no-election",
    "remark: The single shard does not fail over by itself.",
  ],
  "one shard without votes has failed": [
    changed(shard, { 0: failedNode }),
    "lost-stuck no-election",
  ],
  "one shard whose replicas vote": [withCluster(shard, { replicasVote: true }), ""],
  "one shard has lost its voters": [
    withCluster(changed(shard, { 1: failedNode, 2: failedNode }), { replicasVote: true }),
    "no-majority failed no-replica",
  ],
  "a witness": [changed(shard, { 2: witness }), ""],
  "a witness helps to elect": [changed(shard, { 0: failedNode, 2: witness }), "lost-waiting"],
  "a link is down": [changed(six, { 3: link("down") }), "link-down"],
  "a full synchronization": [
    changed(six, { 3: { facts: { ...link("synchronizing").facts, isLoading: true } } }),
    "synchronizing",
  ],
  "a small lag": [changed(six, { 3: link("up", 100_000) }), ""],
  "large lags": [
    changed(six, { 3: link("up", 2 ** 24), 4: link("up", 2 ** 25) }),
    "lag",
    "warning: 7004 and 7003 are up to 32 MiB behind: a failure of the primary would lose those writes.",
  ],
  "high memory": [
    changed(six, { 0: memory(93), 3: memory(93) }),
    "memory-high",
    "warning: 7000 uses 93 % of its memory, and cannot evict keys.",
  ],
  "full memory": [changed(single, { 0: memory(100) }), "memory-full"],
  "a full cache": [changed(single, { 0: memory(100, true) }), ""],
  "a failed save": [
    changed(single, { 0: save({ hasFailed: true }) }),
    "failed-save",
    "bad: 7000 could not save: it may refuse writes, and a restart loses data.",
  ],
  "hidden samples": [
    changed(single, { 0: { facts: { hiddenSeries: 2 } } }),
    "hidden-samples",
    "warning: 7000 hides samples of time series, and will free them within a day.",
  ],
  "no persistence": [
    changed(single, { 0: save({ ageSeconds: 7200 }) }),
    "unsaved",
    "remark: 7000 has not saved for 2 h: a restart may lose the changes since.",
  ],
  "an append-only file": [
    changed(single, { 0: save({ ageSeconds: 7200, isAppendOnly: true }) }),
    "",
  ],
  "only the replica saves": [changed(pair, { 0: save({ ageSeconds: 7200 }) }), ""],
  "mixed versions": [
    changed(six, { 4: { facts: { product: "Valkey", version: "9.1.0" } } }),
    "versions",
    "remark: The nodes run Atoll 1.0.0 and Valkey 9.1.0.",
  ],
  "a primary without a cluster is silent": [
    changed(pair, { 0: silentNode, 1: link("down") }),
    "lost-stuck",
    "bad: 7000 does not answer, and no replica takes over by itself: that stops all writes.",
  ],
  "the dashboard gets no answer from a primary that feeds its replica": [
    changed(pair, { 0: silentNode, 1: { facts: { replication: { hearsPrimary: true } } } }),
    "silent-primary",
    "warning: 7000 does not answer: that may stop all writes.",
  ],
  "no replica may take over": [changed(six, { 3: { isBarred: true } }), "takeover-forbidden"],
  "one of two replicas may take over": [changed(seven, { 3: { isBarred: true } }), ""],
  "a paused replica": [
    changed(watched, { 1: { facts: { pauseLeftMs: 4500 } } }),
    "writes-held",
    "warning: CLIENT PAUSE holds back all writes on 7001 for up to 5 s.",
  ],
  "a failed rewrite": [changed(six, { 3: save({ hasFailedRewrite: true }) }), "failed-rewrite"],
  "a full disk": [changed(single, { 0: save({ lacksRoom: true }) }), "failed-rewrite"],
  "a failed first rewrite": [
    changed(single, { 0: save({ hasFailedRewrite: true, lacksFile: true }) }),
    "failed-rewrite",
    "warning: 7000 could not create its append-only file, so a crash loses data.",
  ],
  "a server refuses the user": [
    changed(watched, {
      1: { facts: null, problem: { code: "denied", text: "" }, reportedLink: "down" },
    }),
    "link-down denied",
  ],
  "no quorum": [
    withGroup(changed(watched, { 3: failedNode, 4: failedNode }), { reachableSentinelCount: 1 }),
    "no-quorum failed failed",
    "warning: No sentinel can be elected: only 1 of 3 sentinels would vote, and 2 are needed.",
  ],
  "a sentinel in TILT mode": [changed(watched, { 2: { facts: { isTilted: true } } }), "tilt"],
  "a lone sentinel": [
    withGroup(watched, { quorum: 1, sentinels: ["10.0.0.3:7002"], reachableSentinelCount: 1 }),
    "few-sentinels",
  ],
  "sentinels on one machine": [
    sampleFleet({ kind: "sentinel", machines: [1, 2, 1, 1, 2] }),
    "crowded-votes",
  ],
  "sentinels fail over": [
    withGroup(changed(watched, { 0: failedNode }), { isFailingOver: true }),
    "primary-down failing-over",
  ],
};

test.each(Object.entries(cases))("%s", (_, [fleet, codes, first]) => {
  const findings = judge(fleet).findings;
  expect(findings.map(({ code }) => code).join(" ")).toBe(codes);
  if (first !== undefined) expect(`${findings[0]?.severity}: ${findings[0]?.text}`).toBe(first);
  for (const finding of findings) {
    const { code, text } = finding;
    const advice = adviceOf(finding);
    expect(`${text} ${advice}`).not.toMatch(/undefined|NaN|null/);
    // While the sentinels replace a primary, there is nothing to do.
    expect(advice).toMatch(code === "primary-down" ? /^$/ : /^[A-Z].*\.$/);
  }
});

test.each([1, 4])("the advice says why node %d is silent", (index) => {
  expect(adviceOf(judge(changed(six, { [index]: silentNode })).findings[0])).toStartWith(
    "No way. ",
  );
});

test.each([
  [16_384, "all keys"],
  [16_380, "nearly all keys"],
  [8192, "half of the keys"],
  [10_923, "two thirds of the keys"],
  [2000, "12 % of the keys"],
])("%d slots are %s", (count, text) => {
  expect(shareText(count)).toBe(text);
});

test("in a site, no advice works against the keeper", () => {
  const allAdvice = (fleet: Fleet) => judge(fleet).findings.map(adviceOf).join(" ");
  const lost = changed(boxes, { 3: failedNode });
  const site = (fleet, state) => judged(fleet, "at-risk", "", state);
  expect(allAdvice(site(lost, "waiting"))).toContain("atoll leave --box");
  expect(allAdvice(site(lost, "waiting"))).not.toMatch(/remove|add a replica/i);
  expect(allAdvice(site(lost, "paused"))).toContain("that has paused it does not answer");
  expect(allAdvice(kept(lost, "paused", "", true))).toContain("paused no` on all nodes");
  const beside = sampleFleet({ machines: [1, 2, 3, 1, 3, 2] });
  expect(allAdvice(site(beside, "idle"))).toContain("Give each box a machine");
  const bare = changed(boxes, { 0: { slots: [] }, 1: { slots: [] }, 2: { slots: [] } });
  expect(allAdvice(bare)).toContain("atoll cluster create");
  expect(allAdvice(site(bare, "forming"))).not.toContain("atoll cluster");
});
