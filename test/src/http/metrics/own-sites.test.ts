import { expect, test } from "bun:test";
import { sitesScrapeMsMax } from "../../../../src/base/limits.ts";
import { Rig } from "../dashboard/support.ts";

function start(settings = "http-sites-metrics yes") {
  const rig = new Rig(settings);
  rig.must("MSET a:atoll-uplink:status text b:atoll-uplink:status text");
  return rig;
}

/** Returns whether the list is complete, followed by the prefixes. */
async function scrape(rig: Rig, authorization = "") {
  const response = await rig.fetch(
    new Request("http://localhost/metrics", { headers: { authorization } }),
  );
  const text = await response.text();
  expect(text).toContain("redis_up 1");
  return text.match(/(?<=^atoll_centre_sites_)complete \d|(?<=prefix=")[^"]+/gm)?.join(" ");
}

test("by default, a scrape names no site and reads no key", async () => {
  const rig = start("");
  expect(await scrape(rig)).toBeUndefined();
  expect(rig.must("INFO commandstats")).not.toMatch(/scan|eval/);
});

test("the list of a node that refuses writes is incomplete", async () => {
  const rig = start();
  rig.must("CONFIG SET min-replicas-to-write 1");
  expect(await scrape(rig)).toBe("complete 0 a: a: b: b:");
});

test("only the first scrape searches the keys, and none leaves a client behind", async () => {
  const rig = start();
  expect(await scrape(rig)).toBe("complete 1 a: b:");
  rig.must("CONFIG RESETSTAT");
  expect(await scrape(rig)).toBe("complete 1 a: b:");
  expect(rig.must("INFO commandstats")).not.toContain("cmdstat_scan");
  expect(rig.clients).toBeEmpty();
  rig.must("CONFIG SET http-sites-metrics no");
  expect(await scrape(rig)).toBeUndefined();
});

test("an ACL user gets the sites whose records it may read, and the token gets all", async () => {
  const rig = start();
  const login = `Basic ${btoa("watcher:secret")}`;
  rig.must("ACL SETUSER watcher on >secret +info");
  expect(await scrape(rig, login)).toBe("complete 0");
  rig.must("ACL SETUSER watcher +hmget ~a:*");
  expect(await scrape(rig, login)).toBe("complete 0 a:");
  rig.must("ACL SETUSER watcher %R~*atoll-uplink:status");
  expect(await scrape(rig, login)).toBe("complete 1 a: b:");
  rig.must("ACL SETUSER default resetkeys");
  expect(await scrape(rig)).toBe("complete 0");
  rig.must("CONFIG SET http-token token");
  expect(await scrape(rig, "Bearer token")).toBe("complete 1 a: b:");
});

test("a pause of all clients does not hold back the other metrics", async () => {
  const rig = start();
  await scrape(rig);
  rig.must("CLIENT PAUSE 1000000 ALL");
  const result = scrape(rig);
  await rig.pass(sitesScrapeMsMax);
  expect(await result).toBe("complete 0");
});

test("http-sites-db chooses the database, and one that does not exist makes the list incomplete", async () => {
  const rig = start();
  rig.must("MOVE b:atoll-uplink:status 3");
  expect(await scrape(rig)).toBe("complete 1 a:");
  rig.must("CONFIG SET http-sites-db 3");
  expect(await scrape(rig)).toBe("complete 1 b:");
  rig.must("CONFIG SET http-sites-db 99");
  expect(await scrape(rig)).toBe("complete 0");
});

test("expected sites are listed at once, and also after the centre has lost its data", async () => {
  const rig = start("http-sites-metrics yes expected-sites a:,c:");
  rig.must("FLUSHALL");
  expect(await scrape(rig)).toBe("complete 1 a: c:");
  rig.must("CONFIG SET expected-sites d:");
  expect(await scrape(rig)).toBe("complete 1 d:");
});
