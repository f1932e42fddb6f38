/** The thorough collection against scripted nodes. The test of the dashboard's census covers the walks between nodes. */

import { expect, test } from "bun:test";
import { collectFrom } from "../../../../src/deployment/collect/entry.ts";
import { adviceOf } from "../../../../src/deployment/findings/finding.ts";
import { THIS_MACHINE } from "../../../../src/deployment/groups.ts";
import { judge } from "../../../../src/deployment/judge.ts";
import { isRecoverable } from "../../../../src/deployment/recoverable.ts";

const replyOf = (value = "-NOPERM") =>
  Array.isArray(value)
    ? { type: "array", text: "", items: value.map(replyOf) }
    : {
        type: value.startsWith("-") ? "error" : "string",
        text: value.replace(/^-/, ""),
        items: [],
      };

/** `nodes` has the replies by address and command. The collection begins at `a:1`. */
async function run(nodes) {
  const asked = new Set();
  const source = {
    isThorough: true,
    followsAnnouncements: false,
    nowMs: () => 0,
    locate: async ({ host, port }, namedBy) => {
      const machine = host === "127.0.0.1" ? (namedBy?.machine ?? THIS_MACHINE) : host;
      return { host, port, ip: host, machine };
    },
    ask: async (address, commands) =>
      commands.map((words) => replyOf(nodes[address][words.join(" ")])),
    async read(address) {
      asked.add(address);
      if (!(address in nodes)) return { code: "silent", text: "refused" };
      return { info: nodes[address].INFO.replaceAll(" ", "\r\n"), askedMs: 0, answeredMs: 0 };
    },
  };
  const fleet = await collectFrom(source, "a:1");
  if ("code" in fleet) return { outline: fleet.text };
  const { verdict, findings } = judge(fleet);
  const codes = findings.filter(({ severity }) => severity !== "remark").map(({ code }) => code);
  const outline = [verdict, ...codes, ...(isRecoverable(fleet, verdict) ? ["(recover)"] : [])].join(
    " ",
  );
  if (!isRecoverable(fleet, verdict))
    expect(findings.map(adviceOf).join()).not.toContain("atoll recover");
  return { outline, asked: [...asked] };
}

const line = (id, flags, slots = "", host = id) =>
  `${id} ${host}:1@2 ${flags} ${flags.includes("slave") ? "a" : "-"} 0 0 1 connected ${slots}`;
const member = (role, state, ...lines) => ({
  INFO: `cluster_enabled:1 role:${role} connected_slaves:1 master_link_status:up master_last_io_seconds_ago:1`,
  "CLUSTER NODES": lines.join("\n"),
  "CLUSTER INFO": `cluster_size:1\r\ncluster_state:${state}`,
});
const all = "0-16383";
const owner = (state, host = "b") =>
  member("master", state, line("a", "myself,master", all), line("b", "slave", "", host));
const follower = (state, slots = all) =>
  member("slave", state, line("a", "master", slots), line("b", "myself,slave"));
const rival = member("master", "ok", line("a", "master,fail"), line("b", "myself,master", all));

test.each([
  ["healthy", owner("ok"), follower("ok")],
  ["down two-primaries", owner("ok"), rival],
  ["down cut-off cluster-down disagreement", owner("fail"), rival],
  ["down cluster-down (recover)", owner("fail"), follower("fail")],
  ["at-risk cut-off", owner("ok"), follower("fail")],
  ["at-risk disagreement", owner("ok"), follower("ok", "0-99")],
  ["at-risk no-failover", owner("ok\r\ncluster_automatic_failover:0"), follower("ok")],
  ["at-risk unchecked", owner("ok"), { INFO: follower("ok").INFO }],
])("a cluster: %s", async (expected, first, second) => {
  expect((await run({ "a:1": first, "b:1": second })).outline).toBe(expected);
});

const replicaOf = (host, link) =>
  `role:slave master_host:${host} master_port:1 master_link_status:${link}`;

test.each([
  ["down loading", "role:master loading:1"],
  ["at-risk loading", "role:slave cluster_enabled:1 loading:1"],
  ["down too-few-replicas unchecked", "role:master min_slaves_good_slaves:0"],
  ["at-risk unchecked", "role:master min_slaves_good_slaves:1"],
  ["at-risk memory-high", "role:master maxmemory:100 used_memory:100 mem_not_counted_for_evict:5"],
  ["down no-primary link-down", "role:slave master_host:a master_port:1"],
  ["at-risk out-of-reach", replicaOf("b", "up master_last_io_seconds_ago:10")],
  ["at-risk out-of-reach", replicaOf("a", "up master_last_io_seconds_ago:10")],
  ["down silent-primary", replicaOf("b", "up master_last_io_seconds_ago:16")],
  ["down lost-stuck", replicaOf("b", "down master_last_io_seconds_ago:-1")],
  [
    "at-risk synchronizing out-of-reach",
    replicaOf("b", "down master_sync_in_progress:1 master_sync_last_io_seconds_ago:0"),
  ],
  ["at-risk out-of-reach", "role:master slave0:ip=b,port=1,state=online,offset=1,lag=1"],
  [
    "at-risk silent out-of-reach",
    "role:master slave0:ip=b,port=1,state=online,offset=1,lag=1 slave1:ip=c,port=1,state=online,offset=1,lag=55",
  ],
  ["at-risk silent no-replica", "role:master slave0:ip=b,port=1,state=online,offset=1,lag=16"],
  ["use the usual port of a node", "role:master plain_client:1"],
  ["usual port to see why", "sentinel_masters:0"],
  ["names no role", "hello"],
])("%s: %s", async (expected, INFO) => {
  expect((await run({ "a:1": { INFO } })).outline).toEndWith(expected);
});

test("the loopback address of another machine is not tried on this one", async () => {
  expect(await run({ "a:1": owner("ok", "127.0.0.1") })).toEqual({
    outline: "at-risk unchecked",
    asked: ["a:1"],
  });
  const sentinel = {
    INFO: "sentinel_masters:1 tcp_port:1",
    "SENTINEL MASTERS": [["name", "m", "ip", "127.0.0.1", "port", "2", "quorum", "1"]],
    "SENTINEL SLAVES m": [],
    "SENTINEL SENTINELS m": [],
  };
  expect(await run({ "a:1": sentinel })).toMatchObject({
    outline: expect.stringContaining("loopback"),
    asked: ["a:1"],
  });
});

test.each([
  ["master", /^down silent-primary(?!.*recover)/],
  ["master,fail?", /^down lost-alone.*\(recover\)$/],
])("a suspected primary that another node lists as %s", async (flags, outline) => {
  const node = (a, b, c) =>
    member("master", "ok", line("a", a, "0"), line("b", b, "1"), line("c", c, "2-16383"));
  const nodes = {
    "a:1": node("myself,master", "master", "master,fail?"),
    "b:1": node("master", "myself,master", flags),
  };
  expect((await run(nodes)).outline).toMatch(outline);
});

test("a replica without the cluster bus is not told to replace a primary that still feeds it", async () => {
  const lines = [
    "a a:1@2 myself,slave b 0 0 1 connected",
    line("b", "master,fail?", "0"),
    line("c", "master,fail?", "1-16383"),
  ];
  const replica = member("slave master_last_io_seconds_ago:1", "fail", ...lines);
  expect((await run({ "a:1": replica })).outline).toBe(
    "down no-majority lost-alone silent-primary",
  );
});

test("two replicas of each other are down at once, although they have just heard each other", async () => {
  const heard = "up master_last_io_seconds_ago:1";
  const ring = { "a:1": { INFO: replicaOf("b", heard) }, "b:1": { INFO: replicaOf("a", heard) } };
  expect((await run(ring)).outline).toStartWith("down no-primary");
});

test("a site's Sentinel port that names a failed primary is not taken for a problem of reach", async () => {
  const INFO = "sentinel_masters:1 master0:name=shop,status=odown,address=b:1";
  expect((await run({ "a:1": { INFO } })).outline).toContain("knows no working primary");
});
