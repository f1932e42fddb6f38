import { expect, test } from "bun:test";
import { master, settled } from "../../../support/sentinel/core.ts";

type All = ReturnType<typeof settled>;

/** The primary is back before anybody considers it down. */
function restarted(arrange: (all: All) => unknown = () => undefined) {
  const all = settled();
  const { rig, primary } = all;
  arrange(all);
  for (const replica of rig.replicas) {
    replica.info.master_link_status = "down";
    rig.drop(replica);
  }
  rig.pass(200);
  Object.assign(primary.info, {
    run_id: "again",
    master_replid: "empty",
    rdb_last_load_keys_loaded: 0,
    db0: undefined,
  });
  rig.drop(primary);
  return all;
}

test("an emptied primary is kept from its replicas, and one of them takes over", () => {
  const { rig, primary, first } = restarted();
  rig.until("+try-failover");
  expect(primary.requests(/^SLAVEOF|KILL/)).toEqual([
    "SLAVEOF 10.0.0.2 6379",
    "CLIENT KILL TYPE slave",
  ]);
  expect(rig.until("+switch-master")).toBeWithin(0, 20);
  expect(rig.primaryHost).toBe(first.host);
  expect(rig.logs(/restarted without its data, which 10.0.0.2:6379 still has/)).toHaveLength(1);
});

test("its clients are closed, since it takes no more writes", () => {
  const { rig, primary } = restarted();
  rig.pass(1000);
  expect(primary.got).toContain("CLIENT KILL TYPE normal");
});

test("afterwards it is a replica that is not down", () => {
  const { rig, group } = restarted();
  rig.pass(1000);
  expect(group.replicas.map(({ role, downSinceMs }) => [role, downSinceMs])).toEqual([
    ["slave", 0],
    ["slave", 0],
  ]);
});

test("a write since the restart does not hide the loss", () => {
  const { rig, primary } = restarted();
  primary.info.db0 = "keys=1";
  expect(rig.until("+switch-master")).toBeWithin(0, 200);
});

test("a replica that has the data wins over a preferred one that is wiped already", () => {
  const { rig, second } = restarted(({ first }) =>
    Object.assign(first.info, { slave_priority: 1, master_replid: "empty", db0: undefined }),
  );
  rig.until("+switch-master");
  expect(rig.primaryHost).toBe(second.host);
});

test("a primary that has loaded its file is left alone", () => {
  const { rig, primary } = restarted();
  Object.assign(primary.info, { loading: 1 });
  rig.pass(2000);
  Object.assign(primary.info, { loading: 0, rdb_last_load_keys_loaded: 5, db0: "keys=5" });
  rig.pass(5000);
  expect(rig.events()).toEqual([`+reboot ${master}`]);
});

test.each([
  ["its time as a replica", "earlier", 100, "first", 1],
  ["its last moment as the primary", "first", 100, "first", 0],
  ["before the replicas' last write", "first", 99, "first", 1],
  ["a history that may be later than the replicas'", "earlier", 100, "earliest", 0],
])("a primary restarts with a file from %s", (_, loaded, offset, ofReplicas, failovers) => {
  const { rig, primary } = restarted(({ rig }) => {
    for (const replica of rig.replicas) replica.info.master_replid = ofReplicas;
  });
  Object.assign(primary.info, {
    master_replid2: loaded,
    second_repl_offset: offset + 1,
    rdb_last_load_keys_loaded: 5,
    db0: "keys=5",
  });
  rig.pass(5000);
  expect(rig.events(/switch-master/)).toHaveLength(failovers);
});

test.each([
  ["no replica has keys", { db0: undefined }, "well"],
  ["the replicas have its new history", { master_replid: "empty" }, "well"],
  ["no replica may be promoted", { slave_priority: 0 }, "well"],
  ["no leader can be elected", {}, "dead"],
] as const)("an emptied primary keeps serving if %s", (_, info, health) => {
  const { rig, primary } = restarted(({ rig }) => {
    for (const replica of rig.replicas) Object.assign(replica.info, info);
    for (const peer of rig.peers) peer.health = health;
  });
  rig.pass(10_000);
  expect([primary.requests(/^SLAVEOF/), rig.events(/ master /)]).toEqual([
    [],
    [`+reboot ${master}`],
  ]);
});
