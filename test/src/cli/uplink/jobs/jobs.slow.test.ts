import { afterEach, expect, test } from "bun:test";
import { stateKeyOf } from "../../../../../src/uplink/names.ts";
import { statusKeyOf } from "../../../../../src/uplink/status.ts";
import { runProgram } from "../../../../support/run/programs.ts";
import { describeWithLater } from "../../../../support/servers/later-servers.ts";
import { atollCommand, until } from "../../../../support/servers/server.ts";
import { listAt, recordCommand } from "../../../../support/tools/site-records.ts";
import { entriesOf, PREFIX, samplesOf } from "../../../../support/tools/uplink.ts";
import { endAll, startPair, startUplink, untilLength } from "../../../uplink-daemon/tool-rig.ts";

afterEach(endAll);

const rightsOfGuide =
  "+eval +evalsha +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +info +ping +select +cluster|slots +client|setname +ts.add";
const login = ["--centre-user", "plant7"];

async function setUp(siteOptions = {}) {
  const { site, centre } = await startPair(siteOptions);
  await centre.call(
    "ACL",
    "SETUSER",
    "plant7",
    "on",
    "nopass",
    `~${PREFIX}*`,
    ...rightsOfGuide.split(" "),
  );
  const usual = [
    `127.0.0.1:${site.port}`,
    centre.url,
    "--keys",
    "r:*",
    "--prefix",
    PREFIX,
    ...login,
  ];
  const job = async (name, ...more) => {
    const { code, output, errors } = await runProgram([
      ...atollCommand(),
      "uplink",
      name,
      ...usual,
      ...more,
    ]);
    return `${output}${errors}exit ${code}`;
  };
  const start = (...more) => startUplink(site, centre.url, ...login, ...more);
  const idsAt = async (key) => (await entriesOf(centre.call, PREFIX + key)).map(([id]) => id);
  return { site, centre, job, start, idsAt };
}

test("start-now before the first start gives up the history only when confirmed, and reports no loss", async () => {
  const { site, centre, job, start, idsAt } = await setUp();
  await centre.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  const write = async (time) => {
    await site.call("XADD", "r:door", `${time}-0`, "v", 1);
    await site.call("TS.ADD", "r:hall", time, 1, "LABELS", "unit", "c");
  };
  for (const time of [1, 2, 3]) await write(time);
  const changes = async () => /rdb_changes.*/.exec(await site.call("INFO"))[0];
  const before = await changes();
  expect(await job("start-now", "--dry-run")).toMatch(
    /^r:door: 3 entries, up to 3-0\nr:hall: 3 samples, up to 3\n.*switched on later.*\nNothing was changed.\nexit 0$/,
  );
  expect(await job("start-now")).toEndWith("add --yes\nexit 1");
  expect([await changes(), await centre.call("DBSIZE")]).toEqual([before, 0]);
  expect(await job("start-now", "--yes")).toEndWith("only new data for 2 keys.\nexit 0");
  expect(await job("start-now", "--yes")).toEndWith("Nothing was changed.\nexit 0");
  await write(4);
  await start().untilReported({ state: "current", sent: 2, lost: 0, waiting: 0 });
  expect([
    await idsAt("r:door"),
    ...(await samplesOf(centre.call, `${PREFIX}r:hall`)).keys(),
  ]).toEqual([["4-0"], 4]);
  expect(await centre.call("TS.QUERYINDEX", "unit=c")).toHaveLength(1);
});

test("start-now stops a running uplink in the middle of the history", async () => {
  const { site, centre, job, start, idsAt } = await setUp();
  await site.call(
    "EVAL",
    "for n = 1, 9000 do redis.call('XADD', KEYS[1], n, 'v', ARGV[1]) end",
    1,
    "r:a",
    "x".repeat(500),
  );
  const uplink = start("--rate", "40kb");
  await until(async () => (await centre.call("XLEN", `${PREFIX}r:a`)) > 0);
  expect(await job("start-now", "--only", "r:a", "--yes")).toEndWith("for 1 key.\nexit 0");
  await site.call("XADD", "r:a", 9001, "v", "new");
  await uplink.untilReported({ state: "current", lost: 0, waiting: 0, warnings: 0 });
  const ids = await idsAt("r:a");
  expect([ids.at(-1), ids.includes("9000-0")]).toEqual(["9001-0", false]);
});

test("skip frees a blocked key while the uplink runs, counts the entry, and skips no other", async () => {
  const { site, centre, job, start, idsAt } = await setUp();
  await site.call("XADD", "r:a", 1, "v", 1);
  await site.call("XADD", "r:a", 2, ...Array(8000).fill("x"));
  await site.call("XADD", "r:a", 3, "v", 1);
  const uplink = start("--timeout", "1h");
  expect((await uplink.untilReported({ state: "failing" })).reason).toContain("atoll uplink skip");
  expect(await job("skip", "--yes")).toMatch(
    /^r:a: the entry 2-0 has more than 3950 fields\n.*exit 0$/s,
  );
  await uplink.untilReported({ state: "current", lost: 1, waiting: 0, warnings: 0 });
  await uplink.kill();

  for (const time of [4, 5]) {
    await site.call("XADD", "r:a", time, "v", 1);
    await site.call("TS.ADD", "r:s", time, 1);
  }
  const skip = (key, id) => job("skip", "--yes", "--only", key, "--id", id);
  expect(await job("skip", "--yes")).toMatch(/^r:a: the next entry is 4-0\n.*Nothing was changed/s);
  expect(await skip("r:a", "5-0")).toEndWith("which is 4-0\nexit 1");
  expect(await skip("r:a", "4-0")).toContain("Skipped");
  expect(await skip("r:a", "4-0")).toEndWith("Nothing was changed.\nexit 0");
  expect(await skip("r:s", "4")).toContain("Skipped");
  await start().untilReported({ state: "current", lost: 3, waiting: 0 });
  expect([await idsAt("r:a"), await site.call("XLEN", "r:a")]).toEqual([["1-0", "3-0", "5-0"], 5]);
  expect([...(await samplesOf(centre.call, `${PREFIX}r:s`)).keys()]).toEqual([5]);
});

async function removes(siteOptions) {
  const { site, centre, job, start } = await setUp(siteOptions);
  // Without this right, the uplink leaves a clock stream.
  await centre.call("ACL", "SETUSER", "plant7", "-info");
  const streams = ["former", "r:a", "r:gone"];
  for (const key of streams) await site.call("XADD", key, 1, "v", 1);
  const dump = await site.call("DUMP", "r:a");
  const uplink = start("--outbox", "--keys", "former");
  await uplink.untilReported({ state: "current", sent: 3, warnings: 2 });
  await until(async () => (await centre.call("EXISTS", statusKeyOf(PREFIX))) === 1);
  expect(await job("remove", "--yes")).toEndWith("Stop it first\nexit 1");
  expect(await job("remove", "--dry-run")).toMatch(
    /^former: checkpoints and the outbox's group\n.*Nothing was changed.\nexit 0$/s,
  );
  await uplink.kill("SIGTERM");
  await site.call("DEL", "r:gone");
  expect(await job("remove", "--yes")).toMatch(
    /needs \+scan.*run this at the centre: DEL plant7:.*exit 0$/s,
  );
  expect(await listAt(centre.port)).toEqual({ sites: [], gaps: [] });
  expect(await centre.call("HKEYS", statusKeyOf(PREFIX))).toEqual(["retired"]);
  expect([
    await site.call("DBSIZE"),
    await site.call("DUMP", "r:a"),
    await site.call("DUMP", "former"),
  ]).toEqual([2, dump, dump]);
  await centre.call("ACL", "SETUSER", "plant7", "+scan", "+del");
  expect(await job("remove", "--yes")).toEndWith("at the centre.\nexit 0");
  expect((await centre.call("KEYS", "*")).sort()).toEqual(streams.map((key) => PREFIX + key));
  expect(await job("remove", "--yes")).toStartWith("Nothing to remove was found");
}

test("remove leaves only the data, and names what the rights do not allow", () => removes({}));

test("remove leaves the centre alone while another site reports under the prefix", async () => {
  const { site, centre, job } = await setUp();
  await site.call("XADD", "r:a", 1, "v", 1);
  const record = statusKeyOf(PREFIX);
  for (const field of ["heard_at", "retired"]) {
    await centre.call(...recordCommand(PREFIX));
    await centre.call("HSET", stateKeyOf(PREFIX, "r:a"), "head", "other/1");
    expect(await job("remove", "--yes")).toMatch(/running at another site.*exit 1$/s);
    expect(await centre.call("HEXISTS", record, "report")).toBe(1);
    await centre.call("HSET", record, field, 1);
    expect(await job("remove", "--yes")).toEndWith("2 keys at the centre.\nexit 0");
  }
  expect(await job("remove", "--yes")).toStartWith("Nothing to remove was found");
});

describeWithLater(["redis8"], "a site on Redis", () => {
  test("remove also deletes the hashes beside the streams", () => removes({ real: "redis8" }));
});

test("the options for limits reach the centre, and remove cleans the site when the centre is gone", async () => {
  const { site, centre, job, start } = await setUp();
  for (const id of [1, 2, 3]) await site.call("XADD", "r:a", id, "v", 1);
  await site.call("TS.ADD", "r:s", 1, 1, "RETENTION", 1000);
  await centre.call("TS.CREATE", `${PREFIX}r:s`);
  expect(await job("--check", "--centre-retention", "30d")).toContain(
    "+ts.info +ts.alter +ts.range",
  );
  await centre.call("ACL", "SETUSER", "plant7", "-info");
  expect(await job("--check", "--centre-retention", "30d")).toContain("may not read the clock");
  await centre.call("ACL", "SETUSER", "plant7", "+info");
  const uplink = start("--centre-maxlen", "2", "--centre-retention", "30d");
  await untilLength(centre, "r:a", 2, uplink);
  expect((await uplink.untilReported({ warnings: 1 })).reason).toContain(
    "+ts.info +ts.alter +ts.range",
  );
  await uplink.kill();
  await centre.kill();
  expect(await job("remove", "--yes")).toMatch(
    /from 2 keys at the site.*Nothing will be removed at the centre\nexit 1$/s,
  );
  expect((await site.call("TS.MARKS", "r:s")).at(-1)).toEqual([]);
});
