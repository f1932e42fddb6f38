/** Single steps of listed voters. `test/simulator/one-shard.slow.test.ts` has whole clusters. */
import { expect, test } from "bun:test";
import { type MessageBody, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { VoterList } from "../../../../src/cluster/bus/voter-list.ts";
import {
  a,
  kinds,
  logs,
  me,
  record,
  replica,
  rival,
  slotsOf,
  Teller,
} from "../../../support/cluster/core.ts";

const agrees = { stance: "agrees" } as const;
const list = { primaryId: a, epoch: 2, version: 4, ids: [a, me, rival] };

/** `primaryId` has all slots, and the other nodes replicate it. */
function shard(primaryId: string, ids: readonly string[], voterList?: VoterList): Teller {
  const nodes = ids.map((id) => {
    const own = id === me ? NodeFlag.myself : 0;
    return id === primaryId
      ? record(id, { flags: own | NodeFlag.primary, configEpoch: 2, slots: slotsOf([0, 16_383]) })
      : record(id, { flags: own | NodeFlag.replica, primaryId });
  });
  const config = { nodes, currentEpoch: 5, lastVoteEpoch: 0, ...(voterList && { voterList }) };
  return new Teller(config, { asksForVotes: true }).connect();
}

const showing = (voters?: VoterList): MessageBody => ({
  type: "pong",
  gossip: [],
  extensions: voters === undefined ? {} : { voters },
});

test("a primary saves a list before it sends it, and makes the next when a majority has it", () => {
  const teller = shard(me, [me, a, replica, rival]);
  const saved = (): VoterList | undefined => teller.core.queries.config().voterList;
  teller.hear(a, showing(), agrees);
  expect(saved()).toBeUndefined();
  const effects = teller.hear(replica, showing(), agrees);
  expect(effects[0]).toMatchObject({ kind: "saveConfig", need: "vital" });
  expect(kinds(effects)).toContain("send pong");
  expect(logs(effects)).toContain(
    "Replicas vote in this shard: 2 of 3 nodes are needed for the master to accept writes, or to elect a new master.",
  );
  teller.hear(rival, showing(), agrees);
  expect(saved()?.ids).toEqual([me, a, replica]);
  teller.hear(a, showing(saved()), agrees);
  expect(saved()?.ids).toEqual([me, a, replica, rival]);
});

test("a late message from before a replica joined does not end the voting", () => {
  const teller = shard(me, [me, a, replica]);
  teller.hear(a, showing(), agrees);
  teller.hear(replica, showing(), agrees);
  const alone = { ...agrees, primaryId: "", configEpoch: 0, slots: slotsOf() };
  teller.pong(replica, alone);
  expect(teller.core.queries.config().voterList?.ids).toHaveLength(3);
  teller.nowMs += 1001;
  teller.pong(replica, alone);
  expect(teller.core.queries.config().voterList?.ids).toEqual([]);
});

/** Returns the log of a replica with the offset 100 that is asked for its vote. */
function ask(shown: VoterList, replicationOffset: number, changes = {}): string {
  const teller = shard(a, [a, me, rival], list);
  const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: false, loading: false };
  teller.handle({ kind: "replication", facts: { ...facts, ...changes } });
  teller.hear(rival, showing(shown), agrees);
  teller.hear(rival, { type: "fail", nodeId: a }, agrees);
  const request = { ...agrees, currentEpoch: 6, replicationOffset };
  return logs(teller.hear(rival, { type: "failoverAuthRequest" }, request)).join();
}

test("a replica votes for one with the same list and as much data", () => {
  expect(ask(list, 100)).toContain("Failover auth granted");
  expect(ask({ ...list, version: 3 }, 100)).toContain("its list of voters is older than mine");
  expect(ask(list, 99)).toContain("its offset (99) < my offset (100)");
});

test("an outvoted replica votes for one with less data, and stands only after it", () => {
  expect(ask(list, 99, { isOutvoted: true })).toContain("Failover auth granted");
  const ticksUntilRequest = (changes): number => {
    const teller = shard(a, [a, me, rival], list);
    const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: false, loading: false };
    teller.handle({ kind: "replication", facts: { ...facts, ...changes } });
    teller.hear(rival, { type: "fail", nodeId: a }, agrees);
    return Array.from({ length: 80 }).findIndex(() => {
      teller.pong(rival, agrees);
      return logs(teller.wait(100)).join().includes("Starting a failover election");
    });
  };
  expect(ticksUntilRequest({ isOutvoted: true })).toBeGreaterThan(ticksUntilRequest({}) + 40);
});

test.each([
  ["current", 5000],
  ["older", 0],
])(
  "asked to take over, a restarted replica with %s data stands with offset %d",
  (heldData, offset) => {
    const teller = shard(a, [a, me, rival], list);
    teller.core["context"].state.heldData = heldData;
    teller.handle({ kind: "site", voterIds: null, isUnfit: false });
    const facts = {
      offset: 0,
      loadedOffset: 5000,
      lastContactMs: 0,
      linkUp: false,
      loading: false,
    };
    teller.handle({ kind: "replication", facts });
    teller.hear(a, { type: "fail", nodeId: a }, agrees);
    expect(teller.core["context"].comparableOffset).toBe(offset);
  },
);

test.each([
  [100, "up", "intact", "Failover auth granted"],
  [99, "up", "damaged", "its offset (99) < my offset (100)"],
  [99, "failed", "damaged", "Failover auth granted"],
  [99, "failed", "intact", "it lags too far behind"],
])(
  "a site's primary that hands over is asked with offset %d while the other replica is %s and its own files are %s",
  (replicationOffset, other, files, answer) => {
    const teller = shard(me, [me, a, rival], { ...list, primaryId: me });
    const facts = { offset: 100, lastContactMs: 0, linkUp: false, loading: false };
    teller.handle({ kind: "site", voterIds: null, isUnfit: false });
    teller.handle({ kind: "replication", facts });
    teller.handle({ kind: "dataLoaded", slotsWithKeys: [], hasLostData: files === "damaged" });
    teller.handle({ kind: "replicaAhead" });
    teller.hear(rival, showing(teller.core.queries.config().voterList), agrees);
    if (other === "failed") teller.hear(rival, { type: "fail", nodeId: a }, agrees);
    const request = { ...agrees, currentEpoch: 6, replicationOffset };
    expect(logs(teller.hear(rival, { type: "failoverAuthRequest" }, request)).join()).toContain(
      answer,
    );
  },
);

test("a voter that has voted for one replica is free for another after a second", () => {
  const voters = { ...list, ids: [a, me, rival, replica] };
  const teller = shard(a, voters.ids, voters);
  teller.hear(rival, { type: "fail", nodeId: a }, agrees);
  const request = (id: string, currentEpoch: number): string => {
    teller.hear(id, showing(voters), agrees);
    return logs(
      teller.hear(id, { type: "failoverAuthRequest" }, { ...agrees, currentEpoch }),
    ).join();
  };
  expect(request(rival, 6)).toContain("granted");
  expect(request(replica, 7)).toContain("can't vote about this master before 1000 milliseconds");
  teller.nowMs += 1000;
  expect(request(replica, 8)).toContain("granted");
});

test("a candidate's own vote does not count when its list has ended", () => {
  const teller = shard(a, [a, me, rival], list);
  const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: true, loading: false };
  teller.handle({ kind: "replication", facts });
  expect(kinds(teller.admin({ kind: "failover", mode: "force" }))).toContain(
    "send failoverAuthRequest",
  );
  teller.hear(a, showing({ ...list, version: 5, ids: [] }), agrees);
  expect(kinds(teller.wait(200))).not.toContain("becomePrimary");
});

test("a manual failover whose primary fails before it pauses forces no votes", () => {
  const teller = shard(a, [a, me, rival], list);
  const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: true, loading: false };
  teller.handle({ kind: "replication", facts });
  teller.admin({ kind: "failover", mode: "normal" });
  teller.hear(rival, { type: "fail", nodeId: a }, agrees);
  const request = teller
    .wait(200)
    .find((effect) => effect.kind === "send" && effect.message.body.type === "failoverAuthRequest");
  expect(request).toMatchObject({ message: { messageFlags: 0 } });
});

test("a list from the primary ends the suspicion of it", () => {
  const teller = shard(a, [a, me, rival], list);
  teller.wait(1200);
  expect(teller.core.queries.info()).toContain("cluster_slots_pfail:16384");
  teller.hear(a, showing(list), agrees);
  expect(teller.core.queries.info()).toContain("cluster_slots_pfail:0");
});

test("a replica drops the list when its primary returns as another server", () => {
  const teller = shard(a, [a, me, rival], list);
  expect(logs(teller.pong(a))).toContain(
    "The replicas of this shard no longer vote in failover elections.",
  );
  teller.hear(rival, showing(list), agrees);
  expect(teller.core.queries.info()).toContain("cluster_replicas_vote:0");
});
