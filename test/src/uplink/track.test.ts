import { describe, expect, spyOn, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import type { Batch } from "../../../src/uplink/track.ts";
import { checkpointsMax } from "../../../src/uplink/watermarks.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { testSeed } from "../../support/run/seed.ts";
import { entriesOf, PREFIX, samplesOf } from "../../support/tools/uplink.ts";
import {
  add,
  centre,
  centreCopy,
  counting,
  Sender,
  site,
  siteCopy,
  siteLink,
  useServers,
  valuesAt,
} from "./sender.ts";

useServers();

/** Of six entries, the first stays pending, and the last stays, too. */
async function trimAcked(key: string) {
  await site("XGROUP", "CREATE", key, "app", "0");
  await site("XREADGROUP", "GROUP", "app", "one", "STREAMS", key, ">");
  await site("XACK", key, "app", ...counting(2, 6));
  await site("XTRIM", key, "MAXLEN", 2, "ACKED");
}

describe("a stream", () => {
  test("arrives with its IDs, also those beyond 53 bits, and its words", async () => {
    await site("XADD", "ids", "9007199254740993-1", "a", "", "a", "x y");
    await site("XADD", "ids", "9007199254740993-9007199254740993", "b", "2");
    await site("XADD", "ids", "18446744073709551615-7", "c", "3");
    await new Sender("ids", "stream").settle();
    expect(await entriesOf(centre, `${PREFIX}ids`)).toEqual(await entriesOf(site, "ids"));
  });

  test("that is created again with the same IDs and values follows the old one", async () => {
    await add("again", 1, 3);
    await new Sender("again", "stream").settle();
    await site("DEL", "again");
    await add("again", 1, 5);
    const sender = await new Sender("again", "stream").settle();
    const entries = await entriesOf(centre, `${PREFIX}again`);
    expect(entries.map(([id]) => id)).toEqual("1-0 2-0 3-0 3-1 3-2 3-3 4-0 5-0".split(" "));
    expect(await valuesAt("again")).toEqual([...counting(1, 3), ...counting(1, 5)]);
    expect(sender.lost).toBe(0);
  });

  test("after a failover that uses sent IDs again, loses none and repeats none that is equal", async () => {
    await add("failover", 1, 3);
    const sender = await new Sender("failover", "stream").settle();
    await add("failover", 4, 5);
    const failOver = await siteCopy("failover");
    await add("failover", 6, 8);
    await sender.settle();
    await failOver();
    await add("failover", 6, 8, (n) => (n === 8 ? "8" : `new${n}`));
    await sender.settle();
    expect(await valuesAt("failover")).toEqual([...counting(1, 8), "new6", "new7", "8"]);
  });

  test("is not repeated when the site returns to a copy from before the uplink", async () => {
    await add("older", 1.8e12 + 1, 1.8e12 + 30, (n) => `${n - 1.8e12}`);
    const loseWrites = await siteCopy("older");
    const sender = await new Sender("older", "stream").settle();
    await loseWrites();
    await sender.settle();
    expect(await valuesAt("older")).toEqual(counting(1, 30));
  });

  test("with counted IDs is not repeated when the site returns to a copy from before the first batch", async () => {
    await add("counted", 1, 5);
    const sender = await new Sender("counted", "stream").poll();
    const loseWrites = await siteCopy("counted");
    await sender.settle();
    await loseWrites();
    await sender.settle();
    expect(await valuesAt("counted")).toEqual(counting(1, 5));
  });

  test("skips nothing when its IDs go back between the two readings of a visit", async () => {
    await add("between", 1, 3);
    const sender = await new Sender("between", "stream").settle();
    await add("between", 4, 4);
    sender.track.slowDown();
    let steps = 0;
    await sender.visit(async () => {
      if (++steps !== 3) return;
      await site("XTRIM", "between", "MAXLEN", 0);
      await site("XSETID", "between", "1-0");
      await add("between", 2, 5);
    });
    await sender.settle();
    expect(await valuesAt("between")).toEqual([...counting(1, 3), ...counting(2, 5)]);
  });

  test("is not repeated for a gap that ACKED has left behind an older checkpoint", async () => {
    await add("gap", 1, 2);
    await new Sender("gap", "stream").settle();
    await add("gap", 3, 6);
    const sender = await new Sender("gap", "stream").settle();
    await trimAcked("gap");
    await site("XGROUP", "DESTROY", "gap", "app");
    await sender.settle();
    expect(await valuesAt("gap")).toEqual(counting(1, 6));
  });

  test("goes on after XSETID has taken back an ID from a wrong clock", async () => {
    await add("repaired", 1, 3);
    await add("repaired", 9999, 9999);
    await site("XGROUP", "CREATE", "repaired", "app", "0");
    const sender = await new Sender("repaired", "stream").settle();
    await site("XTRIM", "repaired", "MAXLEN", 0);
    await site("XSETID", "repaired", "3-0");
    await add("repaired", 4, 5);
    await sender.settle();
    expect([sender.lost, ...(await valuesAt("repaired"))]).toEqual([
      0,
      "1",
      "2",
      "3",
      "9999",
      "4",
      "5",
    ]);
  });

  test.each([
    ["few", 5],
    ["more than one reading has", 300],
  ])(
    "skips nothing when its IDs go back and pass the sent one between two polls: %s",
    async (key, last) => {
      await add(key, 1, 3);
      const sender = await new Sender(key, "stream").settle();
      await add(key, 4, 4, () => "unsent");
      await sender.poll();
      await site("XTRIM", key, "MAXLEN", 0);
      await site("XSETID", key, "1-0");
      await add(key, 2, last);
      await sender.settle();
      expect([sender.lost, ...(await valuesAt(key))]).toEqual([
        1,
        ...counting(1, 3),
        ...counting(2, last),
      ]);
    },
  );

  test.each([false, true])(
    "skips nothing when only its last entry is taken back, and its ID is passed again; restart: %p",
    async (isRestarted) => {
      const key = `ahead:${isRestarted}`;
      const now = 1.8e12;
      const write = (from, to) => add(key, now + from, now + to, (n) => `${n - now}`);
      await write(1, 3);
      await write(6, 6);
      const sender = await new Sender(key, "stream").settle();
      await site("XDEL", key, `${now + 6}-0`);
      await site("XSETID", key, `${now + 6}-0`, "MAXDELETEDID", "0-1");
      await site("XSETID", key, `${now + 3}-0`);
      await write(4, 5);
      await write(7, 7);
      await (isRestarted ? new Sender(key, "stream", false, sender.ledger) : sender).settle();
      expect([sender.lost, ...(await valuesAt(key))].join(" ")).toBe("0 1 2 3 6 4 5 7");
    },
  );

  test.each(["XDEL", "XTRIM"])(
    "repeats nothing when %s removes unsent entries behind a sent one",
    async (key) => {
      await add(key, 1, 2);
      const sender = await new Sender(key, "stream").settle();
      await add(key, 3, 6);
      if (key === "XDEL") await site("XDEL", key, ...counting(2, 5));
      else await trimAcked(key);
      await sender.settle();
      expect([sender.lost, ...(await valuesAt(key))]).toEqual([3, "1", "2", "6"]);
    },
  );

  test.each(["old", "new"])(
    "that is renamed has lost only what it no longer has, if the %s name is seen first",
    async (first) => {
      const from = `from:${first}`;
      const to = `to:${first}`;
      await add(from, 1, 2);
      const old = await new Sender(from, "stream").settle();
      await add(from, 3, 4);
      await old.visit();
      await add(from, 5, 9);
      await site("XTRIM", from, "MAXLEN", 6);
      await site("RENAME", from, to);
      const heir = new Sender(to, "stream", true, old.ledger);
      for (const sender of first === "old" ? [old, heir] : [heir, old]) await sender.poll();
      await heir.settle();
      expect([heir.lost, heir.waiting, ...(await valuesAt(to))]).toEqual([1, 0, ...counting(4, 9)]);
    },
  );

  test("that replaces a quiet one with higher IDs has lost nothing", async () => {
    await add("busy", 1, 5);
    await add("calm", 100, 101);
    const calm = await new Sender("calm", "stream").settle();
    const busy = await new Sender("busy", "stream", false, calm.ledger).poll();
    await site("RENAME", "busy", "calm");
    await busy.poll();
    for (let round = 0; round < 14; round++) {
      await calm.visit();
      calm.ledger.onSearch();
    }
    expect((await calm.settle()).lost).toBe(0);
  });

  test("that is swapped for another of its name counts the losses of both", async () => {
    const sender = new Sender("swapped", "stream", true);
    const lose = async (first: number, items: number) => {
      await add("swapped", first, first + items);
      await site("XTRIM", "swapped", "MAXLEN", 1);
      await sender.settle();
    };
    await lose(1, 2);
    const swapBack = await siteCopy("swapped");
    await site("DEL", "swapped");
    await lose(10, 5);
    await swapBack();
    await lose(20, 1);
    expect(sender.lost).toBe(8);
  });

  test("that leaves and returns while its batch gets no reply has lost nothing", async () => {
    await add("absent", 1, 3);
    const sender = new Sender("absent", "stream");
    await sender.ask();
    while (sender.flying.length === 0) await sender.visit();
    const putBack = await siteCopy("absent");
    await site("DEL", "absent");
    await sender.visit();
    await putBack();
    const next = await new Sender("absent", "stream", true, sender.ledger).settle();
    sender.cut();
    expect([next.search().lost, ...(await valuesAt("absent"))]).toEqual([0, "1", "2", "3"]);
  });

  test("that is copied, and then deleted with a new backlog, has lost that", async () => {
    await add("original", 1, 2);
    const sender = await new Sender("original", "stream").settle();
    await site("COPY", "original", "copy");
    await new Sender("copy", "stream", true, sender.ledger).settle();
    await add("original", 3, 5);
    await sender.poll();
    await site("DEL", "original");
    expect((await sender.settle()).lost).toBe(3);
  });

  test.each([
    ["soon", 3],
    ["late", 5],
  ])("that leaves and returns %s does not count its losses again", async (key, lost) => {
    await add(key, 1, 1);
    const sender = await new Sender(key, "stream").settle();
    await add(key, 2, 6);
    await site("XTRIM", key, "MAXLEN", 2);
    await sender.poll();
    const putBack = await siteCopy(key);
    await site("DEL", key);
    expect(await sender.poll()).toMatchObject({ lost: 3, waiting: 2 });
    if (key === "late") sender.search();
    await putBack();
    expect(await new Sender(key, "stream", true, sender.ledger).settle()).toMatchObject({
      lost,
      waiting: 0,
    });
    expect(await valuesAt(key)).toEqual(["1", "5", "6"]);
  });

  test("that is renamed arrives under its new name, and has lost nothing", async () => {
    await add("today", 1, 9);
    await new Sender("today", "stream").settle();
    await site("XTRIM", "today", "MAXLEN", 2);
    await site("RENAME", "today", "yesterday");
    const sender = await new Sender("yesterday", "stream", true).settle();
    expect([sender.lost, ...(await valuesAt("yesterday"))]).toEqual([0, "8", "9"]);
  });

  test("that another is renamed to has lost what was waiting", async () => {
    for (const key of ["target", "origin"]) await add(key, 1, 4);
    await new Sender("origin", "stream").settle();
    const sender = new Sender("target", "stream");
    while (sender.waiting === 0) await sender.visit();
    await site("RENAME", "origin", "target");
    expect((await sender.settle()).lost).toBe(4);
  });

  test("stops at an entry with too many fields, and repeats none before it", async () => {
    await centre("XADD", `${PREFIX}wide`, "99-0", "v", "0");
    await add("wide", 1, 5);
    await site("XADD", "wide", "6-0", ...counting(1, 8200));
    const sender = new Sender("wide", "stream");
    for (let tries = 0; tries < 8; tries++) {
      await sender.ask();
      await sender.visit();
      await sender.deliver();
    }
    expect(sender.refusal).toContain("the entry 6-0 has more than 3950 fields");
    expect(await valuesAt("wide")).toEqual(counting(0, 5));
  });

  test.each([
    ["confirmed", 0],
    ["cut off", 3],
  ])(
    "that is deleted while its batch is under way, which is then %s, has lost %d",
    async (name, lost) => {
      await add(name, 1, 3);
      const sender = new Sender(name, "stream");
      await sender.ask();
      while (sender.flying.length === 0) await sender.visit();
      await site("DEL", name);
      expect(await sender.visit()).toBe("gone");
      if (name === "confirmed") await sender.deliver();
      sender.cut();
      expect(sender.search()).toMatchObject({ lost, waiting: 0 });
    },
  );

  test("is not repeated when the centre has evicted only its cursor", async () => {
    await add("evicted", 1, 30);
    const sender = await new Sender("evicted", "stream", true).settle();
    await centre("DEL", sender.track.copy.stateKey);
    await add("evicted", 31, 32);
    await sender.settle();
    expect(await valuesAt("evicted")).toEqual(counting(1, 32));
  });

  test("counts what is trimmed, deleted or expired unsent, also without the centre and after a restart", async () => {
    await add("lossy", 1, 10);
    await site("XTRIM", "lossy", "MAXLEN", 5);
    const first = await new Sender("lossy", "stream").settle();
    expect(first).toMatchObject({ lost: 0, waiting: 0 });
    await add("lossy", 11, 40);
    await site("XTRIM", "lossy", "MAXLEN", 20);
    const second = new Sender("lossy", "stream");
    await second.visit();
    expect(second).toMatchObject({ lost: 10, waiting: 20 });
    await site("XDEL", "lossy", "30-0", "40-0");
    await second.settle();
    expect(second).toMatchObject({ lost: 12, waiting: 0 });
    expect((await new Sender("lossy", "stream").settle()).lost).toBe(12);
    await add("lossy", 41, 43);
    second.cut();
    await second.visit();
    await site("PEXPIREAT", "lossy", 1);
    await second.settle();
    expect(second.lost).toBe(15);
  });

  test("that appears while the uplink runs has lost what was trimmed before it was found", async () => {
    await add("young", 1, 10);
    await site("XTRIM", "young", "MAXLEN", 4);
    expect((await new Sender("young", "stream", true).settle()).lost).toBe(6);
  });

  test("keeps the application's groups as they are, and holds back no entry from ACKED", async () => {
    await add("groups", 1, 4);
    await site("XGROUP", "CREATE", "groups", "app", "0");
    await site("XREADGROUP", "GROUP", "app", "one", "COUNT", 2, "STREAMS", "groups", ">");
    const ofApp = async () => [
      ((await site("XINFO", "GROUPS", "groups")) as unknown[])[0],
      await site("XPENDING", "groups", "app"),
    ];
    const before = await ofApp();
    await new Sender("groups", "stream").settle();
    expect(await ofApp()).toEqual(before);
    await add("groups", 5, 5);
    await site("XREADGROUP", "GROUP", "app", "one", "STREAMS", "groups", ">");
    expect(await site("XACKDEL", "groups", "app", "ACKED", "IDS", 1, "5-0")).toEqual([1]);
  });

  test("keeps few checkpoints and cursors over many restarts, and an old centre gets each entry once", async () => {
    await add("restarts", 1, 1);
    let restore = async () => {};
    for (let n = 2; n <= 40; n++) {
      await add("restarts", n, n);
      const sender = await new Sender("restarts", "stream").settle();
      if (n === 7) restore = await centreCopy(sender);
    }
    const sender = new Sender("restarts", "stream");
    expect(await site("XINFO", "CONSUMERS", "restarts", `atoll-uplink:${PREFIX}`)).toHaveLength(
      checkpointsMax,
    );
    expect(await centre("HLEN", sender.track.copy.stateKey)).toBe(2 * checkpointsMax + 1);
    await restore();
    await sender.settle();
    expect(await valuesAt("restarts")).toEqual(counting(1, 40));
    expect(sender.sent).toBeLessThan(40);
  });
});

describe("a series", () => {
  const put = async (key: string, times: number[], value = 1) => {
    for (const time of times) await site("TS.ADD", key, time, value, "ON_DUPLICATE", "LAST");
  };
  const expectEqual = async (key: string) =>
    expect(await samplesOf(centre, PREFIX + key)).toEqual(await samplesOf(site, key));

  test("is created with its labels and the site's, without its retention, and its values keep their bits", async () => {
    await site("TS.CREATE", "bits", "RETENTION", 100, "LABELS", "room", "hall", "uplink", "other");
    for (const [time, value] of [0.1 + 0.2, "nan", "-0", 5e-324, 1.7976931348623157e308].entries())
      await site("TS.ADD", "bits", time, value);
    const sender = await new Sender("bits", "series").settle();
    await expectEqual("bits");
    const info = (await centre("TS.INFO", `${PREFIX}bits`)) as unknown[];
    expect(info[info.indexOf("labels") + 1]).toEqual([
      ["room", "hall"],
      ["uplink_", "other"],
      ["uplink", PREFIX],
    ]);
    expect(info[info.indexOf("retentionTime") + 1]).toBe(0);
    await centre("DEL", `${PREFIX}bits`);
    await put("bits", [9]);
    await sender.settle();
    expect(await centre("TS.QUERYINDEX", "room=hall", `uplink=${PREFIX}`)).toEqual([
      `${PREFIX}bits`,
    ]);
  });

  test("with a clock at 1970 sends only the new samples, also after a restart", async () => {
    await put(
      "clock",
      counting(1, 50).map((n) => 1.8e12 + Number(n)),
    );
    const first = await new Sender("clock", "series").settle();
    await put("clock", [1000, 2000]);
    await first.settle();
    await put("clock", [3000]);
    const second = await new Sender("clock", "series").settle();
    await expectEqual("clock");
    expect([first.sent, second.sent]).toEqual([52, 1]);
  });

  test("after a sample from the far future is deleted, counts what waits and what expires", async () => {
    await site("TS.CREATE", "future", "RETENTION", 100);
    await put("future", [9e12]);
    const sender = await new Sender("future", "series").settle();
    await site("TS.DEL", "future", 9e12, 9e12);
    await put("future", [1000, 1001]);
    await sender.settle();
    await put("future", [...counting(1002, 1006), ...counting(1200, 1229)].map(Number));
    expect(await sender.poll()).toMatchObject({ lost: 5, waiting: 30 });
    expect(await sender.settle()).toMatchObject({ lost: 5, waiting: 0 });
    expect(await new Sender("future", "series").poll()).toMatchObject({ lost: 5, waiting: 0 });
    expect((await samplesOf(centre, `${PREFIX}future`)).size).toBe(33);
  });

  test.each([
    ["none", 150, 0],
    ["all", 240, 3],
    ["the first", 210, 1],
  ])(
    "counts late samples between sent ones, of which %s have expired",
    async (key, newest, lost) => {
      await site("TS.CREATE", key, "RETENTION", 100);
      await put(key, [100, 110, 120, 130, 140]);
      const sender = await new Sender(key, "series").settle();
      await put(key, [105, 115, 135]);
      await put(key, [120], 2);
      expect(await sender.poll()).toMatchObject({ lost: 0, waiting: 3 });
      await put(key, [newest]);
      expect(await sender.settle()).toMatchObject({ lost, waiting: 0 });
      expect((await samplesOf(centre, PREFIX + key)).size).toBe(9 - lost);
    },
  );

  test("does not take samples that it sends again for newer ones, which then expire", async () => {
    await site("TS.CREATE", "masked", "RETENTION", 100);
    await put("masked", [10, 11, 12, 13]);
    await new Sender("masked", "series").settle();
    await put("masked", [10, 11, 12, 13, 14, 15], 2);
    const sender = new Sender("masked", "series");
    await sender.ask();
    while (sender.flying.length === 0) await sender.visit();
    await sender.deliver();
    expect(sender).toMatchObject({ sent: 4, waiting: 2 });
    await put("masked", [200]);
    expect((await sender.settle()).lost).toBe(2);
  });

  test.each(["sent", "unsent"])(
    "sends samples that a %s one from ahead has hidden, when they return",
    async (state) => {
      const key = `hidden:${state}`;
      await site("TS.CREATE", key, "RETENTION", 100);
      await put(key, [1, 2, 3, 9000]);
      const sender = new Sender(key, "series");
      await (state === "sent" ? sender.settle() : sender.poll());
      await site("TS.DEL", key, 9000, "+");
      await sender.settle();
      expect([...(await samplesOf(centre, PREFIX + key)).keys()].slice(0, 3)).toEqual([1, 2, 3]);
      await site("RENAME", key, `${key}:new`);
      const heir = await new Sender(`${key}:new`, "series").settle();
      await expectEqual(`${key}:new`);
      await put(`${key}:new`, [4, 5, 500]);
      expect((await heir.settle()).lost).toBe(2);
    },
  );

  test.each([0, 10])("sends samples that the clock has hidden after %d sent ones", async (sent) => {
    const key = `returned:${sent}`;
    const nowMs = Date.now();
    const times = counting(1, 40).map((n) => nowMs - 9e6 + Number(n));
    await site("TS.CREATE", key, "RETENTION", 7e6);
    await put(key, times.slice(0, sent));
    if (sent > 0) await new Sender(key, "series").settle();
    await put(key, [...times.slice(sent), nowMs - 3e6]);
    await site("CONFIG", "SET", "ts-retention-follows-clock", "yes");
    const during = await new Sender(key, "series").settle();
    await site("CONFIG", "SET", "ts-retention-follows-clock", "no");
    expect(during).toMatchObject({ sent: 41 - sent, lost: 0, waiting: 0 });
    await expectEqual(key);
    expect((await new Sender(key, "series").settle()).sent).toBe(0);
  });

  test.each([0, 10])(
    "sends samples that a node of 0.5.0 has hidden after %d sent ones, when they return",
    async (sent) => {
      const key = `withheld:${sent}`;
      const nowMs = Date.now();
      const times = counting(1, 40).map((n) => nowMs - 9e6 + Number(n));
      await site("TS.CREATE", key, "RETENTION", 7e6);
      await put(key, times.slice(0, sent));
      if (sent > 0) await new Sender(key, "series").settle();
      await put(key, [...times.slice(sent), nowMs - 3e6]);
      await site("CONFIG", "SET", "ts-retention-follows-clock", "yes");
      const send = siteLink.send.bind(siteLink);
      // That release answers the new forms of TS.MARKS with a syntax error.
      const oldNode = spyOn(siteLink, "send").mockImplementation((words) =>
        send(words.map((word) => (word === "HIDDEN" ? "UNKNOWN" : word))),
      );
      const during = await new Sender(key, "series").settle();
      oldNode.mockRestore();
      await site("CONFIG", "SET", "ts-retention-follows-clock", "no");
      expect(during).toMatchObject({ sent: 1, lost: 40 - sent });
      expect(await new Sender(key, "series").settle()).toMatchObject({
        sent: 41,
        lost: 0,
        waiting: 0,
      });
      await expectEqual(key);
      expect((await new Sender(key, "series").settle()).sent).toBe(0);
    },
  );

  test("has lost nothing when sent samples expire in the middle of a hole", async () => {
    await site("TS.CREATE", "long", "RETENTION", 1000);
    await put(
      "long",
      counting(10, 60).map((n) => 10 * Number(n)),
    );
    const sender = await new Sender("long", "series").settle();
    await put("long", [105, ...counting(571, 599).map(Number)]);
    while (sender.flying.length === 0) await sender.visit();
    await put("long", [1300]);
    expect((await sender.settle()).lost).toBe(0);
  });

  test("has lost nothing when a late sample joins the unsent ones while a hole is sent", async () => {
    await put("joined", [10, 20]);
    const sender = await new Sender("joined", "series").settle();
    await put("joined", [15, 40]);
    await sender.visit();
    await put("joined", [30]);
    await sender.visit();
    await sender.deliver();
    expect((await new Sender("joined", "series").settle()).lost).toBe(0);
    await expectEqual("joined");
  });

  test("sends only the late samples, however far apart, also through restarts", async () => {
    await put(
      "apart",
      counting(1, 200).map((n) => 10 * Number(n)),
    );
    await new Sender("apart", "series").settle();
    await put("apart", [15, 1005, 1985]);
    const first = new Sender("apart", "series");
    await first.ask();
    while (first.flying.length === 0) await first.visit();
    await first.deliver();
    const second = await new Sender("apart", "series").settle();
    await expectEqual("apart");
    expect([first.sent, second.sent, second.lost]).toEqual([1, 2, 0]);
  });

  test("moves on while every reading finds another late sample", async () => {
    await put("restless", [5000]);
    const sender = await new Sender("restless", "series").settle();
    let earliest = 2000;
    let latest = 2000;
    for (let visits = 0; visits < 4; visits++) {
      await sender.visit(() => put("restless", [earliest--, ++latest]));
      await sender.deliver();
    }
    expect((await samplesOf(centre, `${PREFIX}restless`)).get(2000)).toBe("1");
  });

  test("drops a value that the centre cannot store, and goes on", async () => {
    for (const key of ["large", "sums"]) await site("TS.CREATE", key);
    await site("TS.CREATERULE", "large", "sums", "AGGREGATION", "sum", 10);
    await put("large", [1, 2, 11, 21], 1.7e308);
    const sender = await new Sender("sums", "series").settle();
    expect([sender.lost, ...(await samplesOf(centre, `${PREFIX}sums`)).keys()]).toEqual([1, 10]);
  });

  test("of averages is sent again where a late sample has changed it", async () => {
    await site("TS.CREATE", "raw");
    await site("TS.CREATE", "mean");
    await site("TS.CREATERULE", "raw", "mean", "AGGREGATION", "avg", 10);
    await put("raw", [1, 11, 21]);
    const sender = await new Sender("mean", "series").settle();
    await put("raw", [2], 5);
    await sender.settle();
    expect([...(await samplesOf(centre, `${PREFIX}mean`))]).toEqual([
      [0, "3"],
      [10, "1"],
    ]);
  });

  test("counts what has left its retention unsent, and a late sample that is too old for the centre", async () => {
    await site("TS.CREATE", "short", "RETENTION", 10);
    await put("short", [100]);
    const sender = await new Sender("short", "series").settle();
    await put("short", [101, 102, 103, 120, 121]);
    await sender.settle();
    expect(sender.lost).toBe(3);
    await centre("TS.ALTER", `${PREFIX}short`, "RETENTION", 2);
    await put("short", [115, 122]);
    await sender.settle();
    expect(sender.lost).toBe(4);
    // Only the first is new.
    await put("short", [114, 115], 2);
    expect((await sender.settle()).lost).toBe(5);
    expect([...(await samplesOf(centre, `${PREFIX}short`)).keys()]).toEqual([120, 121, 122]);
    expect((await new Sender("short", "series").settle()).lost).toBe(5);
  });
});

describe("random faults", () => {
  // Even and odd seeds take different paths, so CI needs two.
  const seeds = Array.from({ length: effort(1, orSoak(2, 400)) }, (_, at) => testSeed + at);

  /** `write` is the application. Returns the senders that ran last, settled. */
  async function run(
    random: Prng,
    key: string,
    type: "stream" | "series",
    write: () => Promise<unknown>,
    failsOver: boolean,
    settings = {},
  ) {
    await write();
    const start = () => new Sender(key, type, false, undefined, settings);
    const senders = [start(), start()];
    const late: Batch[] = [];
    let restoreCentre = await centreCopy(senders[0]!);
    let restoreSite = await siteCopy(key);
    for (let step = 0; step < 300; step++) {
      const at = random.chance(0.85) ? 0 : 1;
      const sender = senders[at]!;
      const roll = random.below(100);
      if (roll < 20) await write();
      else if (roll < 60) await sender.visit(async () => random.chance(0.2) && write());
      else if (roll < 70) await sender.ask();
      else if (roll < 84) await sender.deliver(1 + random.below(3));
      else if (roll < 88) late.push(...sender.cut());
      else if (roll < 92)
        for (const batch of late.splice(random.below(late.length + 1), 2))
          await sender.arrive(batch);
      else if (roll < 94) {
        late.push(...sender.cut());
        senders[at] = start();
      } else if (roll < 96) restoreCentre = await centreCopy(sender);
      // An outbox cannot send again what the centre loses.
      else if (roll < 97 && !settings.outbox) await restoreCentre();
      else if (roll < 99) restoreSite = await siteCopy(key);
      else if (failsOver) await restoreSite();
    }
    for (const sender of senders) await sender.settle();
    for (const batch of late) await senders[0]!.arrive(batch);
    return senders;
  }

  for (const seed of seeds) {
    test(`entries arrive once and in order, also with other IDs; seed ${seed}`, async () => {
      const random = new Prng(seed);
      const key = `once:${seed}`;
      // Half of the runs begin below an entry of the centre, so that no ID can tell a repeat.
      const first = seed % 2 === 0 ? [] : ["old"];
      if (first.length > 0) await centre("XADD", PREFIX + key, "99999-0", "v", "old");
      let count = 0;
      const write = async () => {
        for (let left = 1 + random.below(9); left > 0; left--) await add(key, ++count, count);
      };
      const senders = await run(random, key, "stream", write, false);
      expect(await valuesAt(key)).toEqual([...first, ...counting(1, count)]);
      for (const sender of senders) expect(sender).toMatchObject({ lost: 0, waiting: 0 });
    });

    test(`an outbox deletes all entries, but none before the centre and the workers have it; seed ${seed}`, async () => {
      const random = new Prng(seed);
      const key = `outbox:${seed}`;
      const failsOver = seed % 2 === 0;
      for (const group of ["workers", `atoll-outbox:${PREFIX}`])
        await site("XGROUP", "CREATE", key, group, 0, "MKSTREAM");
      const processed = new Set();
      const work = async (count) => {
        const reply = await site(
          "XREADGROUP",
          "GROUP",
          "workers",
          "w",
          "COUNT",
          count,
          "STREAMS",
          key,
          ">",
        );
        for (const [id, [, value]] of reply?.[0][1] ?? []) {
          processed.add(value);
          await site("XACKDEL", key, "workers", "ACKED", "IDS", 1, id);
        }
      };
      // A failover takes back the last entries. The count of added entries tells which ones the site has kept.
      const kept = [];
      const dropLost = async () => {
        const info = await site("XINFO", "STREAM", key);
        kept.length = info[info.indexOf("entries-added") + 1];
      };
      let count = 0;
      const write = async () => {
        await dropLost();
        kept.push(`${++count}`);
        await site("XADD", key, "1-*", "v", count);
        if (random.chance(0.4)) await work(1 + random.below(5));
      };
      const senders = await run(random, key, "stream", write, failsOver, {
        outbox: { groupsMin: 1 },
      });
      await dropLost();
      await work(count);
      expect(await site("XLEN", key)).toBe(0);
      const arrived = await valuesAt(key);
      expect(kept.filter((value) => !arrived.includes(value) || !processed.has(value))).toEqual([]);
      if (!failsOver) expect([arrived, ...senders.map(({ lost }) => lost)]).toEqual([kept, 0, 0]);
    });

    test(`a stream with a limit ends with its newest entries, each once; seed ${seed}`, async () => {
      const key = `limited:${seed}`;
      let count = 0;
      const write = () => site("XADD", key, `${1.8e12 + ++count}-0`, "v", count);
      const senders = await run(new Prng(seed), key, "stream", write, false, {
        limits: { length: 5 },
      });
      expect(await valuesAt(key)).toEqual(counting(count - 4, count));
      for (const sender of senders) expect(sender).toMatchObject({ lost: 0, waiting: 0 });
    });

    test(`no entry is skipped when the site loses writes, and uses their IDs again; seed ${seed}`, async () => {
      const random = new Prng(seed);
      const key = `skips:${seed}`;
      let count = 0;
      await run(random, key, "stream", () => site("XADD", key, "1-*", "v", ++count), true);
      const arrived = await valuesAt(key);
      let at = 0;
      for (const [, words] of await entriesOf(site, key)) {
        at = arrived.indexOf(words.slice(2), at);
        expect([words, at >= 0]).toEqual([words, true]);
      }
    });

    test(`each sample arrives, also late ones and changed ones; seed ${seed}`, async () => {
      const random = new Prng(seed);
      const key = `samples:${seed}`;
      let count = 0;
      const write = async () => {
        const newest = Math.max(0, ...(await samplesOf(site, key)).keys());
        const isLate = random.chance(0.3);
        for (let step = 1; step <= (isLate ? 1 : 6); step++) {
          const time = isLate ? random.below(newest + 1) : newest + 2 * step;
          await site("TS.ADD", key, time, ++count, "ON_DUPLICATE", "LAST");
        }
      };
      const failsOver = seed % 2 === 0;
      const senders = await run(random, key, "series", write, failsOver);
      // A return to a copy without checkpoints does lose the backlog. Only the senders of that time know it.
      for (const sender of failsOver ? [await new Sender(key, "series").settle()] : senders)
        expect([sender.lost, sender.waiting]).toEqual([0, 0]);
      // Values grow. The centre keeps a later change that the site has lost.
      const isRight = (found, value) =>
        found === value || (failsOver && Number(found) > Number(value));
      const arrived = await samplesOf(centre, PREFIX + key);
      const differing = [...(await samplesOf(site, key))].filter(
        ([time, value]) => !isRight(arrived.get(time), value),
      );
      expect(differing).toEqual([]);
    });
  }
});
