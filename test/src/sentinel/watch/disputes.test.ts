import { expect, test } from "bun:test";
import { fresh, settled } from "../../../support/sentinel/core.ts";
import { FakeServer } from "../../../support/sentinel/core-fakes.ts";

/** Both other sentinels name 10.0.0.8, with our epoch. */
function disputed(ours: object, theirs: object) {
  const all = fresh();
  const other = all.rig.add(new FakeServer("10.0.0.8"));
  Object.assign(all.primary.info, ours);
  Object.assign(other.info, { master_replid: "other" }, theirs);
  for (const peer of all.rig.peers) peer.claim = { host: other.host, epoch: 0 };
  return { ...all, other };
}

test("a sentinel that was told to monitor a replica moves to its primary, and names the mistake", () => {
  const { rig, group, primary, first } = fresh({ monitored: "10.0.0.2" });
  rig.pass(40_000);
  expect(rig.events(/switch|failover|down/)).toEqual([
    "+switch-master m 10.0.0.2 6379 10.0.0.1 6379",
  ]);
  expect(rig.logs(/is a replica of 10.0.0.1:6379.*must name the same primary/)).toHaveLength(1);
  expect([group.configEpoch, group.replicas.length, group.rivals.length]).toEqual([0, 2, 0]);
  expect([...primary.requests(/^SLAVEOF/), ...first.requests(/^SLAVEOF/)]).toEqual([]);
});

test("a chain of replicas is followed to its primary", () => {
  const { rig, second } = fresh({ monitored: "10.0.0.3", peers: "" });
  second.follow("10.0.0.2");
  rig.pass(10_000);
  expect(rig.primaryHost).toBe("10.0.0.1");
});

test("a loopback address gives way to the one that the replicas use", () => {
  const { rig, group, primary } = fresh({ monitored: "127.0.0.1", peers: "" });
  rig.hosts.set("127.0.0.1", primary);
  rig.pass(10_000);
  expect([rig.primaryHost, group.replicas.length]).toEqual(["10.0.0.1", 2]);
  expect(rig.logs(/other machines know it as 10.0.0.1:6379/)).toHaveLength(1);
});

test.each([
  ["has keys, and ours has none", { db0: undefined }, {}],
  ["continues the history of ours", {}, { master_replid2: "first" }],
])("we move to the others' primary if it %s", (_, ours, theirs) => {
  const { rig, group, other } = disputed(ours, theirs);
  rig.pass(8000);
  expect([rig.primaryHost, group.configEpoch]).toEqual([other.host, 0]);
});

test("we move to the others' primary if ours is down", () => {
  const { rig, primary, other } = disputed({}, {});
  primary.health = "dead";
  rig.pass(8000);
  expect(rig.primaryHost).toBe(other.host);
});

test.each([
  ["has no keys", {}, { db0: undefined }],
  ["has the history that ours continues", { master_replid2: "other" }, {}],
  ["has fewer replicas, and the same origin", { master_replid2: "x" }, { master_replid2: "x" }],
  ["is a replica", {}, { role: "slave" }],
])("ours gets a new epoch, and no server is changed, if theirs %s", (_, ours, theirs) => {
  const { rig, group, a, other } = disputed(ours, theirs);
  rig.pass(20_000);
  expect(a.requests(/^SENTINEL/)[0]).toStartWith(
    "SENTINEL is-master-down-by-addr 10.0.0.8 6379 1 5",
  );
  expect(a.claim).toEqual({ host: "10.0.0.1", epoch: 1 });
  expect(rig.events(/failover|switch|elected/)).toEqual([]);
  expect([group.rivals, other.requests(/^SLAVEOF/)]).toEqual([[], []]);
  expect([...rig.links.values()].filter(({ fake }) => fake === other)).toEqual([]);
});

test("two primaries with unrelated data are left alone, and the log says so once", () => {
  const { rig } = disputed({}, {});
  rig.pass(40_000);
  expect([rig.primaryHost, rig.state.currentEpoch]).toEqual(["10.0.0.1", 0]);
  expect(rig.logs(/unrelated data: 10.0.0.1:6379 and 10.0.0.8:6379/)).toHaveLength(1);
});

test("a server that another sentinel takes for the primary is not converted", () => {
  const { rig, first, a } = settled();
  Object.assign(first.info, { role: "master", master_replid: "other" });
  a.claim = { host: first.host, epoch: 0 };
  rig.pass(40_000);
  expect(first.requests(/^SLAVEOF/)).toEqual([]);
});

test("the claim of a sentinel that is down does not count", () => {
  const { rig, group, a, b } = disputed({}, {});
  rig.pass(4000);
  expect(group.rivals).toHaveLength(1);
  a.health = b.health = "dead";
  rig.pass(4000);
  expect(group.rivals).toEqual([]);
});
