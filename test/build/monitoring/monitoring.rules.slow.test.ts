/** Gives promtool the series of healthy nodes with one fault each, and expects exactly the alerts of that fault. */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../../support/run/programs.ts";
import { rules, rulesPath, testWithPrometheus } from "./support.ts";

/** Values in promtool's notation, one a minute. A number stays as it is. The clock begins at 0. */
type Series = Record<string, string | number>;

const day = 86_400;
const primaryRole = 'redis_instance_info{role="master",maxmemory_policy="noeviction"}';
const replicaLabels = '{slave_ip="r",slave_port="1",slave_state="online"}';
const certificate = 'atoll_tls_certificate_expiry_timestamp_seconds{use="server"}';
const oom = 'redis_errors_total{err="OOM"}';

const process = { up: 1, atoll_build_info: 1, atoll_ready: 1, redis_start_time_seconds: 0 };
const single: Series = {
  ...process,
  [primaryRole]: 1,
  [certificate]: 90 * day,
  redis_connected_clients: 5,
  redis_config_maxclients: 100,
  redis_rejected_connections_total: 7,
  redis_cpu_user_main_thread_seconds_total: "0+20x70",
  redis_cpu_sys_main_thread_seconds_total: "0+20x70",
  redis_memory_used_bytes: 50,
  redis_memory_max_bytes: 100,
  redis_rdb_last_bgsave_status: 1,
  redis_rdb_last_save_timestamp_seconds: -9 * day,
  redis_rdb_changes_since_last_save: 0,
  atoll_save_points: 3,
  redis_aof_enabled: 0,
  redis_aof_last_write_status: 1,
  redis_aof_last_bgrewrite_status: 1,
  redis_connected_slaves: 0,
  redis_db_keys: 9,
};
const primary: Series = {
  ...single,
  redis_connected_slaves: 1,
  redis_replica_resyncs_full: "0 1x70",
  redis_master_repl_offset: "10+100x70",
  [`redis_connected_slave_offset_bytes${replicaLabels}`]: "0+100x70",
  [`redis_connected_slave_lag_seconds${replicaLabels}`]: 1,
};
const cluster = { redis_cluster_state: 1, redis_cluster_slots_ok: 16384, redis_cluster_size: 3 };
const member = { ...primary, ...cluster, redis_cluster_known_nodes: 6 };
const centre = (condition: string, values: string | number = 1, instance = "n"): Series => ({
  ...single,
  [`atoll_centre_site_condition{instance="${instance}",prefix="a:",condition="${condition}"}`]:
    values,
});
const checked = {
  ...member,
  atoll_compare_differing_nodes: 0,
  atoll_compare_overdue: 0,
  atoll_file_check_damaged_files: 0,
  atoll_file_check_bad_disk: 0,
  atoll_file_check_overdue: 0,
};
const sentinel: Series = {
  ...process,
  redis_sentinel_tilt: 0,
  redis_sentinel_master_status: 1,
  redis_sentinel_master_ckquorum_status: 1,
  redis_sentinel_master_sentinels: 3,
  redis_sentinel_master_ok_sentinels: 3,
  redis_sentinel_master_ok_slaves: 2,
};
const keeper = (state: string) => `atoll_keeper_state{state="${state}"}`;
const site = (healthy, atRisk, down) => ({
  ...member,
  'atoll_site_health{level="healthy"}': healthy,
  'atoll_site_health{level="at-risk"}': atRisk,
  'atoll_site_health{level="down"}': down,
});
const uplink = (state: string, figures: Series = {}) => ({
  ...single,
  'atoll_uplink_state{state="offline"}': 0,
  'atoll_uplink_state{state="failing"}': 0,
  [`atoll_uplink_state{state="${state}"}`]: 1,
  atoll_uplink_state_seconds: day,
  atoll_uplink_lag_seconds: 0,
  atoll_uplink_lost: 0,
  atoll_uplink_warnings: 0,
  ...figures,
});
const unsaved = { ...single, redis_rdb_changes_since_last_save: 1 };

/** The name, the alerts without "Atoll", the series, and the minute in which they are expected. */
const cases: [string, string[], Series, minute?: number][] = [
  ["an idle single server", [], single, 65],
  ["a primary", [], primary],
  ["a node of a cluster", [], member],
  ["a cluster without replicas", [], { ...single, ...cluster, redis_cluster_known_nodes: 3 }],
  [
    "a new, empty node",
    [],
    { ...member, redis_connected_slaves: 0, redis_replica_resyncs_full: 0, redis_db_keys: 0 },
  ],
  ["a sentinel", [], sentinel],
  ["a full cache", [], { ...single, [primaryRole]: "_", redis_memory_used_bytes: 100 }],
  ["no ceiling", [], { ...single, redis_memory_max_bytes: 0 }],
  ["a server that is not meant to save", [], { ...unsaved, atoll_save_points: 0 }, 65],
  ["changes in the append-only file", [], { ...unsaved, redis_aof_enabled: 1 }, 65],
  ["old errors, when Prometheus is new", [], { ...single, [oom]: 4 }, 2],
  ["a restart", [], { ...single, up: "1x4 0 1x9", redis_start_time_seconds: "0x4 _ 360x9" }, 6],
  ["another program", [], { up: 0, redis_cluster_state: 0, redis_rdb_last_bgsave_status: 0 }],
  ["a dead node", ["Down"], { up: "1 0x70", atoll_build_info: "1 stale" }],
  ["a node that never answered", ["Down"], { 'up{job="my-atoll"}': 0 }],
  ["a long load", ["NotReady"], { ...single, atoll_ready: 0 }],
  ["crashes", ["RestartsOften"], { ...single, redis_start_time_seconds: "0+60x70" }],
  ["many clients", ["ConnectionsNearLimit"], { ...single, redis_connected_clients: 95 }],
  ["too many", ["RejectsConnections"], { ...single, redis_rejected_connections_total: "0+1x70" }],
  [
    "load",
    ["ProcessorBusy"],
    { ...single, redis_cpu_sys_main_thread_seconds_total: "0+39x70" },
    25,
  ],
  ["a week's certificate", ["CertificateExpiresSoon"], { ...single, [certificate]: 7 * day }],
  ["an expired certificate", ["CertificateExpires"], { ...single, [certificate]: 1 }],
  ["little memory", ["MemoryNearCeiling"], { ...single, redis_memory_used_bytes: 95 }],
  ["the first refusals", ["OutOfMemory"], { ...single, [oom]: "_x18 4x9" }],
  ["more refusals", ["OutOfMemory"], { ...single, [oom]: "1+1x70" }],
  ["a failed save", ["SaveFailed"], { ...single, redis_rdb_last_bgsave_status: 0 }],
  ["an old save", ["SaveOld"], unsaved, 65],
  ["a full disk", ["AppendOnlyWriteFailed"], { ...single, redis_aof_last_write_status: 0 }],
  [
    "no rewrite",
    ["AppendOnlyRewriteFailed"],
    { ...single, redis_aof_enabled: 1, redis_aof_last_bgrewrite_status: 0 },
  ],
  ["a slow disk", ["DiskSlow"], { ...single, redis_aof_delayed_fsync: "0+2x70" }],
  ["a lost replica", ["PrimaryWithoutReplica"], { ...single, redis_connected_slaves: "1 0x70" }],
  ["a promoted replica", ["PrimaryWithoutReplica"], { ...single, redis_slave_info: "1 stale" }],
  [
    "a shard that lacks what others have",
    ["PrimaryWithoutReplica"],
    { ...single, ...cluster, redis_cluster_known_nodes: 5 },
  ],
  ["no link", ["ReplicaLinkDown"], { ...process, redis_master_link_up: 0 }],
  [
    "a silent replica",
    ["ReplicaLags"],
    { ...primary, [`redis_connected_slave_lag_seconds${replicaLabels}`]: 30 },
  ],
  ["a slow replica", ["ReplicaBehind"], { ...primary, redis_master_repl_offset: "0+200x70" }],
  [
    "a small backlog",
    ["FullSynchronizationsRepeat"],
    { ...primary, redis_replica_resyncs_full: "0+1x70" },
  ],
  [
    "a lost shard",
    ["ClusterDown"],
    { ...member, redis_cluster_state: 0, redis_cluster_slots_ok: 9 },
  ],
  ["the same without full coverage", ["SlotsNotServed"], { ...member, redis_cluster_slots_ok: 9 }],
  [
    "a healthy site",
    [],
    { ...site(1, 0, 0), [keeper("healthy")]: 1, [keeper("absent")]: 0, [keeper("waiting")]: 0 },
    65,
  ],
  ["a failover in a site", [], site("1x19 0", 0, "0x19 1")],
  ["a box that reboots", [], site("1x14 0x9", "0x14 1x9", 0)],
  ["a site that stays at risk", ["SiteAtRisk"], { ...site(0, 1, 0), [keeper("idle")]: 1 }, 65],
  ["the same, and down for a moment", ["SiteAtRisk"], site(0, "1x14 0 1x9", "0x14 1 0x9")],
  ["a site that stays down", ["SiteDown"], site(0, 0, 1)],
  ["a recent backup", [], { ...member, 'atoll_backup_state{state="overdue"}': 0 }],
  ["an old one", ["BackupOverdue"], { ...member, 'atoll_backup_state{state="overdue"}': 1 }],
  ["checks that find nothing", [], checked],
  ["copies that differ", ["ComparisonFails"], { ...checked, atoll_compare_differing_nodes: 1 }],
  ["a damaged file", ["FileCheckFails"], { ...checked, atoll_file_check_damaged_files: 1 }],
  ["a bad disk", ["FileCheckFails"], { ...checked, atoll_file_check_bad_disk: 1 }],
  [
    "overdue checks",
    ["ComparisonFails", "FileCheckFails"],
    { ...checked, atoll_compare_overdue: 1, atoll_file_check_overdue: 1 },
  ],
  ["hidden samples", ["SamplesHidden"], { ...member, atoll_hidden_series: 3 }],
  ["a full target", ["BackupFails"], { ...member, 'atoll_backup_failure{reason="full"}': 1 }],
  ["an uplink that has lost something long ago", [], uplink("current", { atoll_uplink_lost: 9 })],
  ["a short outage of its line", [], uplink("offline", { atoll_uplink_state_seconds: "0+60x70" })],
  ["old losses, counted again", [], uplink("current", { atoll_uplink_lost: "9x49 0 9x20" }), 65],
  [
    "and new ones",
    ["UplinkLostData"],
    uplink("current", { atoll_uplink_lost: "9x49 0 10x20" }),
    65,
  ],
  ["an uplink with a warning", ["UplinkWarns"], uplink("current", { atoll_uplink_warnings: 1 })],
  ["a long outage", ["UplinkBehind"], uplink("offline")],
  ["a slow line", ["UplinkBehind"], uplink("behind", { atoll_uplink_lag_seconds: 4000 })],
  ["a key that the centre refuses", ["UplinkFails"], uplink("failing")],
  ["an uplink that has ended", ["UplinkFails"], uplink("stopped")],
  [
    "entries trimmed unsent",
    ["UplinkLostData"],
    uplink("behind", { atoll_uplink_lost: "9x9 12x60" }),
  ],
  ["a centre whose sites are well", [], { ...single, atoll_centre_sites_complete: 1 }],
  ["a site without a record", ["CentreSiteNoRecord"], centre("no-record")],
  ["a site whose uplink warns", ["CentreSiteWarns"], centre("warning")],
  ["a silent site", ["CentreSiteSilent"], centre("silent")],
  ["a site that has reported again", [], centre("silent", "1x18 stale")],
  ["a remote site that is down", ["CentreSiteDown"], centre("down")],
  ["a site that has just fallen silent", [], centre("silent", "_x15 1x9")],
  ["a remote site that has recovered", [], centre("down", "1x18 stale")],
  [
    "a site that was down and falls silent",
    ["CentreSiteDown", "CentreSiteSilent"],
    { ...centre("down", "1x18 stale"), ...centre("silent", "_x19 1x5") },
  ],
  [
    "a site that was down and stops its uplink",
    ["CentreSiteDown"],
    { ...centre("down", "1x9 stale"), ...centre("stopped", "_x10 1x15") },
    19,
  ],
  [
    "a site that was failing and falls silent",
    ["CentreSiteSilent"],
    { ...centre("failing", "1x18 stale"), ...centre("silent", "_x19 1x5") },
  ],
  [
    "a site with a warning that has just fallen silent",
    [],
    { ...centre("warning", "1x18 stale"), ...centre("silent", "_x19 1x5") },
  ],
  [
    "a site that was briefly down and later stops its uplink",
    [],
    { ...centre("down", "_x10 1 stale"), ...centre("stopped", "_x16 1x9") },
    19,
  ],
  ["a remote site at risk", ["CentreSiteAtRisk"], centre("at-risk")],
  ["a site that is catching up", [], centre("behind")],
  ["a site that stays behind", ["CentreSiteBehind"], centre("behind"), 65],
  ["a site that has lost data", ["CentreSiteLostData"], centre("losing")],
  ["a site whose keys are refused", ["CentreSiteFails"], centre("failing")],
  ["a site whose uplink has ended", ["CentreSiteFails"], centre("stopped")],
  ["an invalid record", ["CentreSiteUnreadable"], centre("unreadable")],
  [
    "a silent site that two nodes report",
    ["CentreSiteSilent"],
    { ...centre("silent"), ...centre("silent", 1, "other") },
  ],
  [
    "a silent site during a failover of the centre",
    ["CentreSiteSilent"],
    { ...centre("silent", "1x17 stale"), ...centre("silent", "_x18 1x5", "other") },
  ],
  ["missing sites", ["CentreListIncomplete"], { ...single, atoll_centre_sites_complete: 0 }],
  ["durable writes", [], { ...member, 'atoll_durable_state{state="confirming"}': 1 }],
  [
    "no majority for them",
    ["DurableWritesStopped"],
    { ...member, 'atoll_durable_state{state="refusing"}': 1 },
  ],
  ["a port scan", [], { ...member, atoll_bus_links_refused_total: "0x16 9x9" }],
  ["a wrong secret", ["BusRefusesLinks"], { ...member, atoll_bus_links_refused_total: "0+9x70" }],
  ["a long move", [], { ...member, [keeper("working")]: 1 }, 65],
  ["a short pause", [], { ...member, [keeper("paused")]: 1 }],
  [
    "a keeper that waits, and is then paused",
    ["KeeperStalled"],
    { ...member, [keeper("waiting")]: "1x19 0x30", [keeper("paused")]: "0x19 1x30" },
    35,
  ],
  ["no box process", ["KeeperAbsent"], { ...member, [keeper("absent")]: 1 }],
  [
    "a dead primary, while the label of its state changes",
    ["SentinelPrimaryDown"],
    {
      ...process,
      'redis_sentinel_master_status{master_status="sdown"}': "0x19 stale",
      'redis_sentinel_master_status{master_status="odown"}': "_x20 0",
    },
  ],
  [
    "one dead sentinel",
    ["SentinelPeerDown"],
    { ...sentinel, redis_sentinel_master_ok_sentinels: 2 },
  ],
  ["no quorum", ["SentinelNoQuorum"], { ...sentinel, redis_sentinel_master_ckquorum_status: 0 }],
  ["dead replicas", ["SentinelNoReplica"], { ...sentinel, redis_sentinel_master_ok_slaves: 0 }],
  ["stalls", ["SentinelTilt"], { ...sentinel, redis_sentinel_tilt: 1 }],
];

function withTarget(series: string): string {
  const [name, labels = ""] = series.split(/[{}]/);
  const instance = labels.includes("instance=") ? "" : 'instance="n",';
  return `${name}{${instance}${labels.includes("job=") ? "" : 'job="cache",'}${labels}}`;
}

test("each rule has a case, a severity, and says what to do", () => {
  const covered = new Set(cases.flatMap(([, alerts]) => alerts.map((name) => `Atoll${name}`)));
  expect(rules.map(({ alert }) => alert).sort()).toEqual([...covered].sort());
  for (const { alert, labels, annotations } of rules) {
    expect(labels.severity).toBeOneOf(["warning", "critical"]);
    const subject = alert.startsWith("AtollCentreSite") ? "prefix" : "instance";
    expect(annotations.summary).toContain(`{{ $labels.${subject} }}`);
    expect(annotations.description).toEndWith(".");
  }
});

testWithPrometheus("the rules are valid, and each fault fires its alert and no other", async () => {
  expect(await outputOf(["promtool", "check", "rules", "--lint-fatal", rulesPath])).toContain(
    `SUCCESS: ${rules.length} rules`,
  );
  const tests = cases.map(([name, alerts, series, minute = 20]) => ({
    name,
    interval: "1m",
    input_series: Object.entries(series).map(([each, values]) => ({
      series: withTarget(each),
      values: typeof values === "number" ? `${values}+0x${minute}` : values,
    })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: `${minute}m`,
        exp_samples: alerts.map((alert) => ({ labels: `{alertname="Atoll${alert}"}`, value: 1 })),
      },
    ],
  }));
  const directory = mkdtempSync(join(tmpdir(), "atoll-rules-"));
  try {
    const path = join(directory, "tests.json");
    writeFileSync(path, JSON.stringify({ rule_files: [rulesPath], tests }));
    // With Go's defaults, promtool spends much of its time in garbage collection and in switching threads.
    const env = { GOGC: "800", GOMAXPROCS: "1" };
    expect(await outputOf(["promtool", "test", "rules", path], { env })).toContain("SUCCESS");
  } finally {
    rmSync(directory, { recursive: true });
  }
});
