/** The view's reads and changes, without a browser, on Atoll and on the other servers that a fleet can have. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import {
  keySearchBudget,
  keySearchCountMax,
  seriesPointsMax,
  wholeValueBytesMax,
} from "../../../../../src/base/limits.ts";
import { decodeReplies } from "../../../../../src/dashboard/page/data/replies.ts";
import { patternOf } from "../../../../../src/dashboard/page/keys/escapes.ts";
import {
  changeDocument,
  changeString,
  json,
  kinds,
} from "../../../../../src/dashboard/page/keys/kinds.ts";
import { type Item, pageCountOf, setPage } from "../../../../../src/dashboard/page/keys/pages.ts";
import { Search } from "../../../../../src/dashboard/page/keys/search.ts";
import {
  filterFor,
  findSeries,
  readCurves,
} from "../../../../../src/dashboard/page/keys/series.ts";
import { type Calls, Store } from "../../../../../src/dashboard/page/keys/store.ts";
import {
  createKey,
  exactTtlText,
  expire,
  readDocument,
  readString,
  renameKey,
  summarizeAll,
  ttlMsOf,
} from "../../../../../src/dashboard/page/keys/whole-key.ts";
import type { Words } from "../../../../../src/dashboard/protocol.ts";
import type { RespClient } from "../../../../support/clients/resp-client.ts";
import { effort, isFull } from "../../../../support/run/effort.ts";
import { describeWithLater, laterServers } from "../../../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../../../support/servers/oracle.ts";
import {
  type ServerOptions,
  startServer,
  type TestServer,
} from "../../../../support/servers/server.ts";

const bytes = (words: Words) => words.map((word) => Buffer.from(word, "latin1"));
const numbered = (count: number, prefix = "") =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const farMs = 4_000_000_000_000;
const replyBytesMax = 2 * wholeValueBytesMax;

function searchOf(store: Store, typed: string, more = {}): Search {
  const quiet = { pause: async () => {}, onChange: () => {} };
  return new Search(store, {
    pattern: patternOf(typed),
    type: "",
    sources: ["*"],
    ...quiet,
    ...more,
  });
}

function onServer(real: ServerOptions["real"]): void {
  const hasFieldTtls = real !== true;
  let server: TestServer;
  let other: RespClient;
  let own: RespClient;
  let sent: Words[];
  let beforeMulti: () => unknown;
  const calls: Calls = {
    may: async (commands) =>
      (await other.pipeline(commands.map((words) => ["ACL", "DRYRUN", "u", ...bytes(words)]))).map(
        (reply) => reply === "OK" || /not found/.test(String(reply)),
      ),
    runAll: async ([{ commands }]) => {
      if (commands[0][0] === "MULTI") await beforeMulti();
      sent.push(...commands);
      const raw = (await Promise.all(commands.map((words) => own.rawCall(...bytes(words))))).join(
        "",
      );
      if (raw.length > replyBytesMax) return [{ code: "too-long", text: "too long" }];
      return [decodeReplies(Buffer.from(raw, "latin1"))];
    },
  };
  const store = new Store(calls, "*", 0);
  const of = (type: string) => kinds.get(type).elements;
  async function pagesOf(type: string, find = "", count = 50): Promise<Item[][]> {
    const pages = [];
    for (let position = { cursor: "" }; position !== undefined;) {
      const page = await of(type).page({ store, key: "k", position, find, count });
      pages.push(page.items);
      position = page.next;
    }
    return pages;
  }
  const itemsOf = async (type: string, find = "") => (await pagesOf(type, find)).flat();
  const valuesOf = async (type: string, find = "") =>
    (await itemsOf(type, find)).map(({ values }) => values);

  beforeAll(async () => {
    server = await startServer({ real, args: ["--save", ""] });
    [other, own] = [await server.connect(), await server.connect()];
    await other.must("ACL", "SETUSER", "u", "on", "nopass");
    await own.must("AUTH", "u", "any");
  });
  afterAll(() => server.stop());
  beforeEach(async () => {
    await other.must("FLUSHALL");
    await other.must("ACL", "SETUSER", "u", "allkeys", "+@all");
    sent = [];
    beforeMulti = () => {};
  });

  test.each([
    ["hash", ["", "00014"], ["\xff", "a\r\n "]],
    ["list", [""], ["9223372036854775807"]],
    ["set", [""], ["\xef\xbb\xbf"]],
    ["zset", ["", "-inf"], ["\xff", "inf"]],
  ])(
    "the only element of a %s is changed, and the key keeps its expiry",
    async (type, old, values) => {
      await store.apply(createKey("k", kinds.get(type), old, 60_000));
      const expiry = await other.call("PEXPIRETIME", "k");
      expect(expiry).toBeGreaterThan(0);
      const [item] = await itemsOf(type);
      expect(item.values).toEqual(old);
      await store.apply(of(type).change("k", item, values));
      expect([await valuesOf(type), await other.call("PEXPIRETIME", "k")]).toEqual([
        [values],
        expiry,
      ]);
      await expect(store.apply(of(type).change("k", item, old))).rejects.toThrow(
        "Someone has changed",
      );
      await store.apply(of(type).add("k", old));
      if (type !== "list")
        await expect(store.apply(of(type).add("k", old))).rejects.toThrow("exists already");
      for (let left = 2; left > 0; left--)
        await store.apply(of(type).remove("k", (await itemsOf(type))[0]));
      await expect(store.apply(of(type).add("k", old))).rejects.toThrow("no longer exists");
      expect(await other.call("EXISTS", "k")).toBe(0);
    },
  );

  test("a string keeps its expiry, and is not saved over a change, however late that comes", async () => {
    await other.must("SET", "k", "", "PXAT", farMs);
    await store.apply(changeString("k", "", "a"));
    expect(await other.call("PEXPIRETIME", "k")).toBe(farMs);
    beforeMulti = () => other.must("SET", "k", "theirs");
    await expect(store.apply(changeString("k", "a", "b"))).rejects.toThrow("Someone has changed");
    expect(await other.call("GET", "k")).toBe("theirs");
    await other.must("DEL", "k");
    await expect(store.apply(changeString("k", "", "b"))).rejects.toThrow("no longer exists");
  });

  test("of a large string only the beginning is read, and that cannot be saved", async () => {
    await other.must("SETRANGE", "k", wholeValueBytesMax, "x");
    const part = await readString(store, "k");
    expect([part.bytes.length, part.length]).toEqual([256, wholeValueBytesMax + 1]);
    await expect(store.apply(changeString("k", part.bytes, "b"))).rejects.toThrow(
      "Nothing was saved",
    );
  });

  test("a change of another field means a new attempt, but not for ever", async () => {
    await other.must("HSET", "k", "a", "1");
    const [item] = await itemsOf("hash");
    beforeMulti = () => other.must("HINCRBY", "k", "hits", 1);
    await expect(store.apply(of("hash").change("k", item, ["a", "2"]))).rejects.toThrow("so often");
    let left = 2;
    beforeMulti = () => left-- > 0 && other.must("HINCRBY", "k", "hits", 1);
    await store.apply(of("hash").change("k", item, ["a", "2"]));
    expect(await other.call("HGET", "k", "a")).toBe("2");
  });

  if (hasFieldTtls)
    test("a field keeps its expiry, also under a new name", async () => {
      await other.must("HSET", "k", "a", "1");
      await store.apply(expire("k", "a", 60_000));
      const expiry = await other.call("HPEXPIRETIME", "k", "FIELDS", 1, "a");
      const [item] = await itemsOf("hash");
      expect(item.ttlMs).toBeGreaterThan(0);
      await store.apply(of("hash").change("k", item, ["b", "2"]));
      expect(await other.call("HPEXPIRETIME", "k", "FIELDS", 1, "b")).toEqual(expiry);
      await store.apply(expire("k", "b", undefined));
      expect((await itemsOf("hash"))[0].ttlMs).toBe(-1);
      await expect(store.apply(expire("k", "a", 1000))).rejects.toThrow("no longer exists");
    });

  test("a list whose indexes have shifted is left alone, also among equal elements", async () => {
    await other.must("RPUSH", "k", "a", "b", "a", "a", "a");
    const items = await itemsOf("list");
    await other.must("RPOPLPUSH", "k", "k");
    await expect(store.apply(of("list").remove("k", items[3]))).rejects.toThrow("changed the list");
    await store.apply(of("list").remove("k", (await itemsOf("list"))[3]));
    expect(await other.call("LRANGE", "k", 0, -1)).toEqual(["a", "a", "b", "a"]);
    const [first] = await itemsOf("list");
    await store.apply(of("list").add("k", ["a", "First"]));
    await expect(store.apply(of("list").change("k", first, ["x"]))).rejects.toThrow(
      "changed the list",
    );
  });

  test("a score stays exact, and a bad one costs no member", async () => {
    await other.must("ZADD", "k", "0.1", "a");
    const [item] = await itemsOf("zset", "a*");
    for (const score of ["", "nan", "1e999", "1e-999", "1,5", "NX"])
      expect(() => of("zset").change("k", item, ["b", score])).toThrow("A score is");
    await store.apply(of("zset").change("k", item, ["b", "1e-17"]));
    expect(Number((await valuesOf("zset", "b"))[0][1])).toBe(1e-17);
  });

  test("an entry of a stream keeps repeated fields", async () => {
    await expect(store.apply(of("stream").add("k", ["*", "a", "1"]))).rejects.toThrow("no longer");
    await store.apply(createKey("k", kinds.get("stream"), ["1-1", "a", "1", "a", "2"]));
    await store.apply(of("stream").add("k", ["*", "", ""]));
    expect(await valuesOf("stream")).toEqual([
      ["", ""],
      ["a", "1", "a", "2"],
    ]);
    expect(() => of("stream").add("k", ["MAXLEN", "0", "*"])).toThrow("An ID");
    await store.apply(of("stream").remove("k", { id: "1-1" }));
    expect(await other.call("XLEN", "k")).toBe(1);
  });

  test("creating and renaming overwrite nothing", async () => {
    await other.must("MSET", "a", "1", "b", "2");
    await expect(store.apply(renameKey("a", "b"))).rejects.toThrow("exists already");
    await expect(store.apply(createKey("b", kinds.get("string"), ["3"]))).rejects.toThrow(
      "exists already",
    );
    await store.apply(renameKey("a", ""));
    expect(await other.call("MGET", "", "a", "b")).toEqual(["1", null, "2"]);
  });

  test.each([
    ["hash", 120, (name) => ["HSET", "k", name, "v"]],
    ["hash", 600, (name) => ["HSET", "k", name, "v"]],
    ["set", 300, (name) => ["SADD", "k", name]],
    ["list", 101, (name) => ["RPUSH", "k", name]],
    ["zset", 100, (name) => ["ZADD", "k", 1, name]],
    ["stream", 100, (name) => ["XADD", "k", "*", name, "v"]],
    ["stream", 101, (name) => ["XADD", "k", "*", name, "v"]],
  ])("the pages of a %s of %d have each element once", async (type, count, put) => {
    await other.pipeline(numbered(count).map(put));
    const pages = await pagesOf(type);
    expect(
      pages
        .flat()
        .map(({ values }) => values[0])
        .sort(),
    ).toEqual(numbered(count).sort());
    expect(pages.filter(({ length }) => length > 100 || length === 0)).toEqual([]);
    if (type !== "list" && type !== "stream") {
      expect([(await itemsOf(type, "7?")).length, (await itemsOf(type, "7")).length]).toEqual([
        10, 1,
      ]);
    }
  });

  test("an element that is too large does not hide the others", async () => {
    const huge = "x".repeat(replyBytesMax);
    await other.must("RPUSH", "k", "a", huge, "b");
    expect(await valuesOf("list")).toEqual([["a"], [], ["b"]]);
    await other.pipeline([
      ["DEL", "k"],
      ["SADD", "k", huge, ...numbered(40, "m")],
    ]);
    // Those in the same step of the scan are left out with it.
    expect((await itemsOf("set")).length).toBeWithin(20, 41);
  });

  if (hasFieldTtls)
    test("a field that is too large does not hide the others", async () => {
      const huge = "x".repeat(replyBytesMax);
      await other.must("HSET", "k", "huge", huge, "small", "v");
      expect((await itemsOf("hash")).find(({ id }) => id === "huge").missingBytes).toBe(
        huge.length,
      );
      expect(sent.filter(([name]) => name === "HGET")).toEqual([["HGET", "k", "small"]]);
    });

  test("a search scans only as far as it must, and looks a plain name up", async () => {
    await other.must("MSET", ...numbered(1500, "s:").flatMap((key) => [key, "v"]));
    await other.must("SADD", "a:[1]", "m");
    const search = searchOf(store, "s:*");
    await search.fill(51);
    expect([search.state, sent.length]).toEqual(["resting", 1]);
    await search.fill(5000);
    expect([search.state, search.names.toSorted()]).toEqual(["done", numbered(1500, "s:").sort()]);
    for (const each of [searchOf(store, "", { type: "set" }), searchOf(store, "a:[1]")]) {
      await each.fill(51);
      expect(each.names).toEqual(["a:[1]"]);
    }
    sent = [];
    const direct = searchOf(store, "s:7");
    await direct.fill(51);
    expect([direct.names, sent]).toEqual([["s:7"], [["TYPE", "s:7"]]]);
  });

  test("nothing is sent that the user may not run", async () => {
    await other.must("MSET", "app:1", "abc", "secret", "x");
    await other.must("ACL", "SETUSER", "u", "resetkeys", "~app:*", "-@all", "+@read");
    expect(Object.fromEntries(await summarizeAll(store, ["secret", "app:1"]))).toEqual({
      secret: "no access",
      "app:1": { type: "string", expiresAtMs: Infinity, length: 3 },
    });
    await expect(store.apply(changeString("app:1", "abc", ""))).rejects.toThrow("may not run SET");
    expect(await other.call("ACL", "LOG")).toEqual([]);
  });

  // The other servers are packaged without JSON.
  if (real) return;

  test("a document is not saved over a change of someone else", async () => {
    await store.apply(createKey("k", json, ["[3]"]));
    beforeMulti = () => other.must("JSON.SET", "k", "$[0]", "3.0");
    await expect(store.apply(changeDocument("k", "[3]", "[4]"))).rejects.toThrow(
      "changed the document",
    );
    expect(await readDocument(store, "k")).toEqual({ text: "[3.0]" });
  });

  test("a large document is measured, but not loaded", async () => {
    const key = "k".repeat(40);
    await other.must("ACL", "SETUSER", "u", "resetkeys", `~${key}`);
    await other.must("JSON.SET", key, "$", `"${"x".repeat(wholeValueBytesMax)}"`);
    expect((await summarizeAll(store, [key])).get(key).length).toBeGreaterThan(wholeValueBytesMax);
    expect(await readDocument(store, key)).toEqual({});
    expect(sent.flat()).not.toContain("JSON.GET");
  });

  test("a long series comes in few buckets, which keep its spikes and NaN", async () => {
    const first = 1_798_000_000_000_000_001n;
    const valueAt = (at: number) => ({ 777: 99, 778: -99 })[at] ?? (at >= 2900 ? "nan" : 1);
    await store.apply(createKey("k", kinds.get("TSDB-TYPE"), [`${first}`, "1"]));
    const samples = numbered(2999).map((_, at) => ["k", `${first + BigInt(at + 1)}`, valueAt(at)]);
    await other.must("TS.MADD", ...samples.flat());
    await other.must("TS.ADD", "few", `${first + 7n}`, 0.5);
    await other.must("TS.CREATE", "empty");
    expect((await summarizeAll(store, ["k"])).get("k").length).toBe(3000);
    const { from, curves } = await readCurves(store, ["few", "k", "empty"], Infinity, 0);
    const [few, { points, bucket }, empty] = curves;
    expect([from, bucket, points.length]).toEqual([first, 6n, seriesPointsMax]);
    expect(points[129]).toEqual({ time: first + 774n, low: -99, high: 99, count: 6, last: -99 });
    expect(points.at(-1)).toMatchObject({ low: NaN, high: NaN, count: 6 });
    expect(few.points).toEqual([{ time: first + 7n, low: 0.5, high: 0.5, count: 1, last: 0.5 }]);
    expect(empty.points).toEqual([]);
    const ranges = sent.filter(([name]) => name === "TS.RANGE");
    expect(ranges.map((words) => words[4])).toEqual(["COUNT", "COUNT", "COUNT", "ALIGN"]);
    expect(await readCurves(store, ["empty"], Infinity, 0)).toBeUndefined();
  });

  test("series are found by any label, as far as the user may read them", async () => {
    const name = "a b\\";
    const value = "\xff =\n";
    for (const key of ["app:10", "app:9", "secret"])
      await other.must("TS.CREATE", key, "LABELS", ...bytes([name, value]), "key", key);
    await other.must("ACL", "SETUSER", "u", "resetkeys", "~app:*", "-ts.range");
    const filter = filterFor(name, value);
    expect(await findSeries(store, filter)).toEqual(["app:9", "app:10"]);
    expect(await findSeries(store, ` ${filter}  key!=app:9`)).toEqual(["app:10"]);
    expect([filterFor("a=b", "c"), filterFor("a!", "c")]).toEqual([undefined, undefined]);
    for (const typed of ["hall", "a!=b", "a=", "a=\\q", " "])
      await expect(findSeries(store, typed)).rejects.toThrow("Filters look like");
    await other.must("TS.ADD", "app:9", 1, 1);
    await expect(readCurves(store, ["app:9"], 1, 0)).rejects.toThrow("may not run TS.RANGE");
    expect(await other.call("ACL", "LOG")).toEqual([]);
  });
}

describe("on Atoll", () => onServer(false));
if (isFull) describeWithRedis("on Redis 7.0", () => onServer(true));
for (const real of laterServers.slice(0, effort(0, 2)))
  describeWithLater([real], `on ${real}`, () => onServer(real));

describe("a search of a database without end", () => {
  const storeOf = (namesAt: (cursor: number) => string[]) => {
    const runAll = async ([{ commands }]) => {
      const cursor = Number(commands[0][1]);
      const items = namesAt(cursor).map((text) => ({ text }));
      return [[{ type: "array", items: [{ text: `${cursor + 1}` }, { items }] }]];
    };
    return new Store({ runAll, may: async (commands) => commands.map(() => true) }, "*", 0);
  };

  test("stops after its budget or when told to, continues, and lists no key twice", async () => {
    let pause = () => {};
    const search = searchOf(
      storeOf(() => ["again"]),
      "a*",
      { pause: async () => pause() },
    );
    await search.fill(51);
    expect([search.state, search.names]).toEqual(["stopped", ["again"]]);
    const before = search.examinedCount;
    expect(before).toBeWithin(keySearchBudget, keySearchBudget + keySearchCountMax);
    pause = () => search.stop();
    await search.fill(51);
    expect([search.state, search.examinedCount]).toEqual(["stopped", before + keySearchCountMax]);
  });

  test("keeps a bounded list", async () => {
    const search = searchOf(
      storeOf((cursor) => numbered(999, `${cursor}:`)),
      "",
    );
    await search.fill(Infinity);
    expect([search.state, search.names.length]).toEqual(["full", 10_000]);
  });
});

test("large elements come in small pages", () => {
  expect([
    pageCountOf(undefined, 9),
    pageCountOf(1e8, 1e6),
    pageCountOf(1e7, 100),
    pageCountOf(1e9, 10),
  ]).toEqual([50, 50, 10, 1]);
});

test("a time to live has units, and never deletes at once", () => {
  expect(["", "90", "1.5 min", "1 d 12h", "5ms"].map(ttlMsOf)).toEqual([
    undefined,
    90_000,
    90_000,
    129_600_000,
    5,
  ]);
  expect([93_605_200, 3].map(exactTtlText)).toEqual(["1 d 2 h 5 s", "1 s"]);
  for (const text of ["0", "-1", "1 month", "1e30", "9".repeat(20)])
    expect(() => ttlMsOf(text)).toThrow("greater than zero");
});

test("a scan that ends with empty steps has no empty last page", async () => {
  const steps = [numbered(50, "a"), [], numbered(50, "b"), [], []];
  const read = async ([, , cursor]) => ({
    items: [
      { text: `${(Number(cursor) + 1) % steps.length}` },
      { items: steps[cursor].map((text) => ({ text })) },
    ],
  });
  const query = { store: { read }, key: "k", find: "", count: 50 };
  const first = await setPage({ ...query, position: { cursor: "" } });
  const second = await setPage({ ...query, position: first.next });
  expect([first, second].map(({ items }) => items.map(({ id }) => id))).toEqual([
    steps[0],
    steps[2],
  ]);
  expect(second.next).toBeUndefined();
});
