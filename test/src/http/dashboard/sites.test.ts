import { expect, test } from "bun:test";
import { checkpointsKeyOf, stateKeyOf } from "../../../../src/uplink/names.ts";
import { clockKeysOf } from "../../../../src/uplink/status.ts";
import { recordCommand } from "../../../support/dashboard/site-records.ts";
import { own, Rig } from "./support.ts";

async function start() {
  const rig = new Rig();
  const heard_at = rig.node.clock.nowMs();
  const records = [
    recordCommand("a:", {}, { heard_at }),
    recordCommand("b:", { state: "failing" }, { heard_at }),
  ];
  await rig.visitor().visit.ask(own, records);
  return rig;
}

const list = (client, mustSearch = false) => client.call("sites", { mustSearch });
const rowsOf = ({ sites }) => sites.map(({ prefix, status }) => `${prefix} ${status}`);

test("each call reads the records, but searches the keys only on demand", async () => {
  const rig = await start();
  const client = rig.client();
  expect(rowsOf(await list(client))).toEqual(["b: failing", "a: ok"]);
  rig.must("CONFIG RESETSTAT");
  rig.must("MSET a:atoll-uplink:status text c:atoll-uplink:status text");
  expect(rowsOf(await list(client))).toEqual(["b: failing", "a: unreadable"]);
  expect(rig.must("INFO commandstats")).not.toContain("cmdstat_scan");
  expect(rowsOf(await list(client, true))).toContain("c: unreadable");
});

test("a visitor sees only what the user may read now, whatever was found before", async () => {
  const rig = await start();
  await list(rig.client());
  rig.must("ACL SETUSER a on >secret ~* +@read +info +eval_ro +time");
  const client = await rig.client().logIn("a", "secret");
  expect(rowsOf(await list(client))).toHaveLength(2);
  rig.must("ACL SETUSER a resetkeys %R~a:* %W~b:*");
  const partial = await list(client);
  expect(rowsOf(partial)).toEqual(["a: ok"]);
  expect(partial.gaps).toEqual(["Sites whose keys this user may not read are left out."]);
  rig.must("ACL SETUSER a -scan -time");
  expect(await list(client)).toEqual({ kind: "forbidden", commands: ["SCAN", "TIME"] });
  expect(rig.must("ACL LOG")).toBe("*0\r\n");
});

test("other clients are served during a search", async () => {
  const rig = await start();
  rig.must(`EVAL "for i = 1, 20000 do redis.call('SET', i, '') end" 0`);
  const counts = new Set();
  let isDone = false;
  const poll = () => {
    counts.add(/cmdstat_scan:calls=\d+/.exec(rig.must("INFO commandstats"))?.[0]);
    if (!isDone) setImmediate(poll);
  };
  poll();
  await list(rig.client());
  isDone = true;
  expect(counts.size).toBeGreaterThan(4);
});

test("http-sites-db chooses the database, and the list says if that does not exist", async () => {
  const rig = await start();
  rig.must("MOVE b:atoll-uplink:status 3");
  expect(rowsOf(await list(rig.client()))).toEqual(["a: ok"]);
  rig.must("CONFIG SET http-sites-db 3");
  expect(rowsOf(await list(rig.client()))).toEqual(["b: failing"]);
  rig.must("CONFIG SET http-sites-db 99");
  expect((await list(rig.client())).gaps.join()).toContain("DB index is out of range");
});

test("an expected site is silent if it has no record or was retired", async () => {
  const rig = await start();
  rig.must("CONFIG SET expected-sites a:,b:,c:");
  rig.must("HSET b:atoll-uplink:status retired 1");
  expect(rowsOf(await list(rig.client()))).toEqual(["b: silent", "c: silent", "a: ok"]);
});

test.each(["atoll-uplink:", "atoll-uplink:{x}:", "a:atoll-uplink:b:", "a:atoll-uplink:{x}:"])(
  "the prefix %s is listed once, with or without its record",
  async (prefix) => {
    const rig = new Rig();
    for (const name of [
      stateKeyOf(prefix, "k"),
      checkpointsKeyOf(prefix, "k"),
      clockKeysOf(prefix)[0],
    ])
      rig.must(`HSET ${name} a b`);
    expect(rowsOf(await list(rig.client()))).toEqual([`${prefix} no-record`]);
    rig.must(`DEL ${stateKeyOf(prefix, "k")}`);
    await rig
      .visitor()
      .visit.ask(own, [recordCommand(prefix, {}, { heard_at: rig.node.clock.nowMs() })]);
    expect(rowsOf(await list(rig.client(), true))).toEqual([`${prefix} ok`]);
  },
);

test("an expected site that sends data without a record is not silent", async () => {
  const rig = new Rig();
  rig.must("CONFIG SET expected-sites a:");
  rig.must(`HSET ${stateKeyOf("a:", "k")} a b`);
  expect(rowsOf(await list(rig.client()))).toEqual(["a: no-record"]);
});
