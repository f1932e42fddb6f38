/**
 * Tests forwarding from a site that runs Redis or Valkey, where the uplink stores its progress in a hash next to the
 * stream.
 */
import { expect, test } from "bun:test";
import { checkpointsKeyOf } from "../../../src/uplink/names.ts";
import { firstOf } from "../../support/run/effort.ts";
import {
  describeWithLater,
  laterServers,
  laterTitles,
} from "../../support/servers/later-servers.ts";
import { entriesOf, PREFIX } from "../../support/tools/uplink.ts";
import {
  add,
  centre,
  counting,
  Sender,
  site,
  siteCopy,
  siteLink,
  useServers,
  valuesAt,
} from "./sender.ts";

const hashOf = (key: string) => checkpointsKeyOf(PREFIX, key);

for (const real of firstOf(1, laterServers)) {
  describeWithLater([real], `a stream on ${laterTitles[real]}`, () => {
    useServers({ real }, { real });

    test("has no group, continues after a restart, and leaves nothing when it is deleted", async () => {
      await add("plain", 1, 30);
      await new Sender("plain", "stream").settle();
      await add("plain", 31, 31);
      const sender = await new Sender("plain", "stream").settle();
      expect([sender.sent, ...(await valuesAt("plain"))]).toEqual([1, ...counting(1, 31)]);
      expect(await site("XINFO", "GROUPS", "plain")).toEqual([]);
      await site("DEL", "plain");
      await sender.settle();
      expect(await site("KEYS", "*plain*")).toEqual([]);
    });

    test("keeps the group for a user who may not write the hash, and replaces it once that is allowed", async () => {
      await add("rights", 1, 5);
      await site(
        "ACL",
        "SETUSER",
        "old",
        ..."on nopass ~rights +eval +xinfo +xrange +xgroup".split(" "),
      );
      await siteLink.send(["AUTH", "old", ""]);
      const first = await new Sender("rights", "stream").settle();
      await siteLink.send(["AUTH", "default", ""]);
      expect([first.sent, first.track.source.place]).toEqual([5, "denied"]);
      expect(await site("XINFO", "GROUPS", "rights")).toHaveLength(1);
      await site("HSET", hashOf("rights"), "1.outdated", "0:1:1-0:1:0");
      expect((await new Sender("rights", "stream").settle()).sent).toBe(0);
      expect(await site("XINFO", "GROUPS", "rights")).toEqual([]);
    });

    test("arrives whole when an entry is read in slices, and stops at one above 32 MB", async () => {
      await site(
        "XADD",
        "slices",
        "1-0",
        "a",
        counting(1, 60_000).join(),
        "",
        "",
        "b",
        counting(1, 9000).join(),
      );
      const entries = await entriesOf(site, "slices");
      await site("XADD", "slices", "2-0", "v", "x".repeat(2 ** 25));
      const sender = new Sender("slices", "stream");
      await sender.ask();
      while (sender.refusal === "") await sender.visit();
      await sender.deliver();
      expect(await entriesOf(centre, `${PREFIX}slices`)).toEqual(entries);
      expect(sender.refusal).toEndWith("the entry 2-0 is larger than 32 MB");
    });

    test("does not join the slices of two entries with one ID", async () => {
      const create = async (letter) => {
        await site("DEL", "joined");
        await site("XADD", "joined", "1-0", "v", letter.repeat(500_000));
      };
      await create("a");
      const sender = await new Sender("joined", "stream").poll();
      await sender.ask();
      let steps = 0;
      await sender.visit(async () => ++steps === 4 && create("b"));
      for (let left = 40; left > 0; left--) await sender.visit();
      await sender.settle();
      expect((await valuesAt("joined")).map((value) => value[0] + value.at(-1))).toEqual(["bb"]);
    });

    test.each([
      ["fewer entries", 2, (n) => `${n}`],
      ["more entries, of which an early one differs", 9, (n) => `${n === 2 ? 0 : n}`],
    ])("that is created again with %s is sent whole", async (key, last, value) => {
      await add(key, 1, 4);
      await new Sender(key, "stream").settle();
      await site("DEL", key);
      await add(key, 1, last, value);
      await new Sender(key, "stream").settle();
      expect(await valuesAt(key)).toEqual([
        ...counting(1, 4),
        ...counting(1, last).map(Number).map(value),
      ]);
    });

    test("skips nothing after a failover that uses IDs again", async () => {
      await add("failover", 1, 3);
      const sender = await new Sender("failover", "stream").settle();
      const copies = [await siteCopy("failover"), await siteCopy(hashOf("failover"))];
      await add("failover", 4, 5);
      await sender.settle();
      for (const restore of copies) await restore();
      await add("failover", 4, 5, (n) => `new${n}`);
      await sender.settle();
      expect(await valuesAt("failover")).toEqual([...counting(1, 5), "new4", "new5"]);
    });

    test("repeats nothing when its hash is evicted", async () => {
      await add("evicted", 1, 5);
      const sender = await new Sender("evicted", "stream").settle();
      await site("DEL", hashOf("evicted"));
      await add("evicted", 6, 6);
      await sender.settle();
      expect([sender.sent, (await new Sender("evicted", "stream").settle()).sent]).toEqual([6, 0]);
    });

    test("loses nothing by RENAME, but a new one has lost what was trimmed before it was found", async () => {
      await add("today", 1, 9);
      const old = await new Sender("today", "stream").settle();
      await add("today", 10, 11);
      await site("XTRIM", "today", "MAXLEN", 4);
      await old.poll();
      await site("RENAME", "today", "yesterday");
      await old.poll();
      expect((await new Sender("yesterday", "stream", true, old.ledger).settle()).lost).toBe(0);
      await add("young", 1, 10);
      await site("XTRIM", "young", "MAXLEN", 4);
      expect((await new Sender("young", "stream", true).settle()).lost).toBe(6);
    });
  });
}
