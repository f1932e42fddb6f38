import { expect, test } from "bun:test";
import { factsOf } from "../../../../src/deployment/collect/facts.ts";

const answer = (fields: string, keyspace = "", answeredMs = 0) => ({
  info: `# Server\r\n${fields.replaceAll(" ", "\r\n")}\r\n# Clients\r\n# Keyspace\r\n${keyspace}`,
  askedMs: 0,
  answeredMs,
});

test.each([
  ["redis_version:7.4.0 atoll_version:0.1.0", { product: "Atoll", version: "0.1.0" }],
  ["redis_version:7.2.4 valkey_version:9.1.0", { product: "Valkey", version: "9.1.0" }],
  ["redis_version:6.2.1", { product: "Redis", version: "6.2.1", link: null }],
  ["replica_lacks_data:why", { replication: { shortfall: "why" } }],
  ["maxmemory:5 total_system_memory:9", { ceilingBytes: 5, evicts: false }],
  [
    "maxmemory:0 total_system_memory:9 maxmemory_policy:allkeys-lru",
    { ceilingBytes: 9, evicts: false },
  ],
  ["maxmemory:5 maxmemory_policy:allkeys-lru", { evicts: true }],
  ["maxmemory:5 maxmemory_policy:volatile-lru", { evicts: false }],
  ["server_time_usec:50000000 rdb_last_save_time:20", { save: { ageSeconds: 30 } }],
  ["rdb_last_save_time:20", { save: { ageSeconds: 80, hasFailed: false } }],
  [
    "cluster_keeper_state:waiting cluster_keeper_next:k\xc3\xbcche%3A7000",
    { keeper: { state: "waiting", next: "küche:7000", isPausedHere: false } },
  ],
  [
    "cluster_keeper_state:idle cluster_site_health:down cluster_site_reason:k\xc3\xbcche%3A7000\x1b",
    { keeper: { state: "idle", health: { level: "down", reason: "küche:7000_" } } },
  ],
  [
    "cluster_keeper_state:idle cluster_site_boxes_vote:1 cluster_site_voters:5 cluster_site_has_vote:1",
    { boxVotes: { hasOne: true, count: 5 } },
  ],
  ["sentinel_tilt:1", { isTilted: true }],
  ["rdb_last_bgsave_status:err", { save: { hasFailed: true } }],
  ["aof_rewrite_missing_bytes:4096", { save: { lacksRoom: true } }],
  ["aof_is_missing:1", { save: { lacksFile: true } }],
  ["aof_enabled:1 aof_last_write_status:err", { save: { hasFailed: true, isAppendOnly: true } }],
  ["role:slave master_link_status:down", { link: { state: "down" } }],
  ["role:slave master_sync_in_progress:1", { link: { state: "synchronizing" } }],
  ["role:slave master_link_status:up", { link: { state: "up", lagBytes: null } }],
])("%s", (fields, facts) => {
  expect(factsOf(answer(fields), undefined, 100_000)).toMatchObject(facts);
});

test("keys of all databases; those that expire can be evicted", () => {
  const keyspace =
    "db0:keys=3,expires=0,avg_ttl=0\r\ndb12:keys=4,expires=1,avg_ttl=0,subexpiry=0\r\n";
  const facts = factsOf(
    answer("maxmemory:5 maxmemory_policy:volatile-ttl", keyspace),
    undefined,
    0,
  );
  expect(facts).toMatchObject({
    keys: [
      [0, 3],
      [12, 4],
    ],
    evicts: true,
  });
});

test.each([
  ["is the distance of the offsets", "master_replid:a master_repl_offset:3000", 2000],
  ["is not negative", "master_replid:a master_repl_offset:900", 0],
  ["is unknown in another history", "master_replid:b master_repl_offset:3000", null],
  [
    "lacks what was sent between the two answers",
    "master_replid:a master_repl_offset:3000 instantaneous_output_repl_kbps:10.00",
    976,
  ],
])("lag %s", (_, fields, lagBytes) => {
  const replica = answer("role:slave master_link_status:up master_replid:a slave_repl_offset:1000");
  expect(factsOf(replica, answer(fields, "", 100), 0).link?.lagBytes).toBe(lagBytes);
});
