/** The scripts that write and read status records, on each kind of centre. */
import { afterEach, describe, expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { isAllWell } from "../../../../src/cli/sites/report.ts";
import { sitesMax } from "../../../../src/config/site-prefixes.ts";
import { stateKeyOf } from "../../../../src/uplink/names.ts";
import { clockKeysOf, statusKeyOf } from "../../../../src/uplink/status.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { describeWithLater } from "../../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";
import { addSiteUser, listAt, recordCommand } from "../../../support/tools/site-records.ts";
import { End, endAll, ends } from "../../uplink-daemon/tool-rig.ts";

afterEach(endAll);

const reader = { user: "reader", password: "word" };
/** As in docs/reference/sites.md. */
const readerRules =
  "on >word %R~*atoll-uplink:status +ping +info +select +cluster|nodes +cluster|info +eval_ro +scan +time +hstrlen +hmget".split(
    " ",
  );
const futureMs = 4_000_000_000_000;

function testCentre(real, kind) {
  test("a record outlasts restarts of the uplink, a clock that is set back, and a full centre", async () => {
    const { call, port, server } = await new End({ real }).start();
    await addSiteUser(call, "site", "a:");
    await call("ACL", "SETUSER", "reader", ...readerRules);
    const client = await server.connect();
    ends.push(() => client.close());
    await client.must("AUTH", "site", "");
    const rowAfter = async (changes = {}) => {
      await client.must(...recordCommand("a:", changes));
      const { sites, gaps } = await listAt(port, reader);
      expect(gaps).toEqual([]);
      return sites[0];
    };
    expect(await rowAfter()).toMatchObject({ prefix: "a:", status: "ok", dataAgeSeconds: null });
    expect((await rowAfter({ lost: 5, losses: [["a", 5]], dataAgeMs: 9e6 })).status).toBe("losing");
    await call("HINCRBY", statusKeyOf("a:"), "lost_at", -86_400_000);
    await rowAfter({ lost: 0 });
    const restarted = await rowAfter({ lost: 5, losses: [["a", 5]] });
    expect(restarted).toMatchObject({ status: "ok", lost: 5 });
    expect(Math.floor(restarted.dataAgeSeconds / 3600)).toBe(2);
    expect((await rowAfter({ phase: "last", writer: "former", report: "" })).status).toBe("ok");
    const outdated = { expected: { owner: "former", rival: "" }, report: "" };
    expect((await rowAfter(outdated)).status).toBe("ok");
    expect((await rowAfter({ ...outdated, phase: "last" })).status).toBe("unreadable");
    // A restart forgets the losses of deleted keys, so the same count may be a new loss.
    expect(await rowAfter({ lost: 5, losses: [["b", 5]] })).toMatchObject({
      status: "losing",
      lost: 10,
    });
    // The centre's clock was at 1970 when the loss was reported.
    await call("HSET", statusKeyOf("a:"), "lost_at", 1000, "heard_at", 2000);
    expect((await rowAfter()).status).toBe("losing");
    await call("HINCRBY", statusKeyOf("a:"), "lost_at", -86_400_000);

    await call("XADD", clockKeysOf("a:")[0], futureMs, "clock", "");
    await call("HSET", statusKeyOf("a:"), "heard_at", futureMs);
    expect((await listAt(port)).sites[0].status).toBe("silent");
    expect((await rowAfter()).status).toBe("ok");

    await call("HSET", statusKeyOf("a:"), "retired", 1);
    expect((await listAt(port)).sites).toEqual([]);
    await call("CONFIG", "SET", "maxmemory", 1);
    expect((await rowAfter({ lost: 1, losses: [["c", 1]] })).status).toBe("losing");

    await call("DEL", ...clockKeysOf("a:"), statusKeyOf("a:"));
    await call("ACL", "SETUSER", "site", "+info");
    expect((await rowAfter()).status).toBe("ok");
    expect(await call("KEYS", "*")).toEqual([statusKeyOf("a:")]);
    expect(await call("ACL", "LOG")).toEqual([]);
  });

  test("no site is ok at a centre that refuses writes", async () => {
    const { call, port, directory } = await new End({ real }).start();
    await call("ACL", "SETUSER", "reader", ...readerRules);
    await call(...recordCommand("a:"));
    const expectRefusal = async (reason) =>
      expect(await listAt(port, reader)).toMatchObject({
        sites: [{ status: "failing", text: "the centre refuses writes" }],
        gaps: [expect.stringContaining(reason)],
      });
    await call("CONFIG", "SET", "min-replicas-to-write", 1);
    await expectRefusal("too few replicas");
    await call("CONFIG", "SET", "min-replicas-to-write", 0, "save", "3600 1");
    mkdirSync(`${directory}/dump.rdb`);
    await call("BGSAVE");
    await until(async () => (await call("INFO")).includes("rdb_last_bgsave_status:err"));
    await expectRefusal("its disk");
    await call("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
    expect(isAllWell(await listAt(port, reader))).toBe(true);
  });

  test("bad records only spoil their own rows, and missing rights make the list incomplete", async () => {
    const { call, port } = await new End({ real }).start();
    const huge = "x".repeat(orSoak(1e6, 1e8));
    await call(...recordCommand("good:"));
    expect(await call("DBSIZE")).toBe(1);
    await call(...recordCommand("huge:", { report: huge }));
    await call(...recordCommand("junk:", { report: '\x1b[2J{"prefix":"good:"}' }));
    await call("XADD", statusKeyOf("stream:"), "*", "a", "b");
    await call("HSET", stateKeyOf("old:", "door"), "head", "");
    for (const prefix of [huge, "bad:\ngood:", ""])
      await call("HSET", statusKeyOf(prefix), "a", "b");
    const { sites, gaps } = await listAt(port);
    expect(sites.map(({ prefix, status, text }) => `${prefix} ${status} ${text}`)).toEqual([
      "huge: unreadable its record is too large",
      "junk: unreadable its record is malformed",
      "stream: unreadable its record is not a hash",
      expect.stringMatching(/^old: no-record /),
      "good: ok ",
    ]);
    expect(gaps).toEqual([]);
    for (const rules of [["-info"], ["-scan"], ["-time"], ["resetkeys", "~good:*"]]) {
      await call("ACL", "SETUSER", "reader", ...readerRules, ...rules);
      const list = await listAt(port, reader);
      expect([list.gaps.length, isAllWell(list)]).toEqual([1, false]);
    }
  });

  test("a cluster lists prefixes with and without hash tags, and admits a lost shard", async () => {
    const cluster = await TestCluster.start({ kinds: [kind, kind], nodeTimeoutMs: 60_000 });
    ends.push(() => cluster.stop());
    await cluster.form(2);
    const prefixes = ["a:", "b:", "c:", "eu:{b}:", "{a}:"];
    for (const member of cluster.members) {
      await member.must("ACL", "SETUSER", "default", "-time", "-info");
      await member.must("ACL", "SETUSER", "reader", ...readerRules);
    }
    for (const prefix of prefixes) {
      await cluster.callCluster("XADD", clockKeysOf(prefix)[0], futureMs, "clock", "");
      await cluster.callCluster(...recordCommand(prefix));
    }
    const { port } = cluster.member(0);
    expect(await listAt(port, reader)).toMatchObject({
      gaps: [],
      sites: prefixes.map((prefix) => ({ prefix, status: "ok" })),
    });
    await cluster.member(1).kill();
    const list = await listAt(port, reader);
    expect(list.gaps).toEqual([expect.stringContaining(`${cluster.member(1).port}`)]);
    expect(list.sites).not.toEqual([]);
    expect(isAllWell(list)).toBe(false);
  });
}

describe("Atoll", () => testCentre(undefined, "atoll"));
describeWithRedis("Redis 7.0", () => testCentre(true, "redis"));
describeWithLater(["valkey9"], "Valkey", () => testCentre("valkey9", "valkey9"));

test("a flood of records under one prefix hides no other site", async () => {
  const { call, port } = await new End().start();
  const honest = Array.from({ length: 100 }, (_, at) => `plant${at}:`);
  await Promise.all(honest.map((prefix) => call(...recordCommand(prefix))));
  const flood = `for at = 1, ${3 * sitesMax} do redis.call('HSET', 'plant7:' .. at .. ARGV[1], 'report', '') end`;
  await call("EVAL", flood, 0, statusKeyOf(""));
  const { sites, gaps } = await listAt(port);
  expect(sites).toHaveLength(sitesMax);
  expect(sites.filter(({ status }) => status === "ok").map(({ prefix }) => prefix)).toEqual(
    honest.toSorted(),
  );
  expect(gaps).toEqual([expect.stringContaining("more than 10,000 sites")]);
});
