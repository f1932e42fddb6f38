import { describe, expect, test } from "bun:test";
import { describeWithLater } from "../../support/servers/later-servers.ts";
import { PREFIX } from "../../support/tools/uplink.ts";
import {
  add,
  centreCopy,
  counting,
  Sender,
  site,
  siteLink,
  useServers,
  valuesAt,
} from "./sender.ts";

const group = `atoll-outbox:${PREFIX}`;
const outboxOf = (key, groupsMin = 1) =>
  new Sender(key, "stream", true, undefined, { outbox: { groupsMin } });
const createGroup = (key, name = "workers") => site("XGROUP", "CREATE", key, name, 0, "MKSTREAM");

async function work(key, name = "workers") {
  const [[, entries]] = await site("XREADGROUP", "GROUP", name, "w", "STREAMS", key, ">");
  await site("XACKDEL", key, name, "ACKED", "IDS", entries.length, ...entries.map(([id]) => id));
}

function outboxTests(siteOptions) {
  useServers(siteOptions);

  test.each([
    ["without", 0],
    ["with", 50],
  ])("%s it, %d of 50 entries arrive that workers delete", async (key, count) => {
    await createGroup(key);
    const sender = await (key === "with" ? outboxOf(key) : new Sender(key, "stream")).poll();
    await add(key, 1, 50);
    await work(key);
    await sender.settle();
    expect([await valuesAt(key), sender.lost, await site("XLEN", key)]).toEqual([
      counting(1, count),
      50 - count,
      0,
    ]);
  });

  test("deletes nothing without a reply, and a later process deletes it without sending it again", async () => {
    await add("crash", 1, 3);
    const first = outboxOf("crash", 0);
    await first.ask();
    for (let left = 5; left > 0; left--) await first.visit();
    await first.arrive(first.flying[0]);
    await first.poll();
    expect(await site("XLEN", "crash")).toBe(3);
    expect(await outboxOf("crash", 0).settle()).toMatchObject({ sent: 0, lost: 0 });
    expect([await site("XLEN", "crash"), await valuesAt("crash")]).toEqual([0, counting(1, 3)]);
  });

  test("deletes only what is safe at the centre, and forgets that when the centre is restored", async () => {
    await createGroup("safe");
    await add("safe", 1, 1);
    const sender = await outboxOf("safe").settle();
    const restore = await centreCopy(sender);
    await add("safe", 2, 3);
    const { copy } = (await sender.settle()).track;
    const outdated = copy.receipt();
    sender.trustsCentre = false;
    await restore();
    await sender.settle();
    copy.onSafe(outdated);
    await sender.visit();
    await work("safe");
    expect([await site("XLEN", "safe"), await valuesAt("safe")]).toEqual([2, counting(1, 3)]);
    copy.onSafe(copy.receipt());
    await sender.visit();
    expect(await site("XLEN", "safe")).toBe(0);
  });

  test.each(["first", "second"])(
    "keeps entries for an unreachable centre with the same prefix that came %s",
    async (key) => {
      const to = (centreName, outbox) =>
        new Sender(key, "stream", true, undefined, { centreName, outbox });
      await add(key, 1, 3);
      const near = outboxOf(key, 0);
      const far = to("far:1", { groupsMin: 0 });
      for (const each of key === "first" ? [far, near] : [near, far]) await each.poll();
      await to("without-outbox:1").poll();
      await near.settle();
      expect([await site("XLEN", key), near.track.outbox.heldBy.centre]).toEqual([3, "far:1"]);
      await to("far:1").poll();
      await near.settle();
      const names = (await site("XINFO", "GROUPS", key)).map(([, name]) => name);
      expect([await site("XLEN", key), names]).toEqual([0, [group]]);
    },
  );

  test.each([
    ["created again", (key) => site("DEL", key)],
    ["set back", (key) => site("XSETID", key, "0-1")],
  ])("protects an idle queue that was %s at the next poll", async (key, change) => {
    await add(key, 8, 9);
    const sender = await outboxOf(key, 0).settle();
    await change(key);
    await createGroup(key);
    while ((await sender.visit()) === "again");
    await add(key, 1, 3);
    await work(key);
    expect(await site("XLEN", key)).toBe(3);
  });

  test("waits for the workers' groups, and keeps what is unread or pending", async () => {
    await add("early", 1, 5);
    await createGroup("early");
    await site("XGROUP", "SETID", "early", "workers", "$");
    await site("XGROUP", "CREATE", "early", "atoll-outbox:other:", "$");
    const sender = await outboxOf("early", 2).settle();
    expect([await site("XLEN", "early"), sender.track.outbox.lacksGroups]).toEqual([5, true]);
    await createGroup("early", "late");
    await site("XREADGROUP", "GROUP", "late", "w", "COUNT", 3, "STREAMS", "early", ">");
    await site("XACK", "early", "late", "1-0", "3-0");
    await sender.visit();
    expect((await site("XRANGE", "early", "-", "+")).map(([id]) => id)).toEqual([
      "2-0",
      "4-0",
      "5-0",
    ]);
  });

  test("names the outbox of a former prefix while that holds entries back", async () => {
    await createGroup("held", "atoll-outbox:former:");
    await add("held", 1, 3);
    const sender = await outboxOf("held", 0).settle();
    expect(sender.track.outbox.heldBy.name).toBe("atoll-outbox:former:");
    await site("XGROUP", "SETID", "held", "atoll-outbox:former:", "1-0");
    await sender.visit();
    expect([sender.track.outbox.heldBy, await site("XLEN", "held")]).toEqual([undefined, 2]);
  });

  test("protects a new stream only if the application has created the group, and otherwise counts the loss", async () => {
    await createGroup("prepared", group);
    const losses = [];
    for (const key of ["prepared", "unprepared"]) {
      await createGroup(key);
      await add(key, 1, 4);
      await work(key);
      losses.push((await outboxOf(key).settle()).lost);
    }
    expect([losses, await valuesAt("prepared")]).toEqual([[0, 4], counting(1, 4)]);
  });

  test.each([3, 9])(
    "does not take a new stream of %d entries with the same IDs for the sent one",
    async (count) => {
      const key = `recreated${count}`;
      await add(key, 1, 5);
      const sender = await outboxOf(key, 0).settle();
      await site("DEL", key);
      await createGroup(key, group);
      await add(key, 1, count, (n) => `${n + 5}`);
      await sender.settle();
      expect(await valuesAt(key)).toEqual(counting(1, 5 + count));
    },
  );

  test("shows an ordinary group with its lag, and removes it when it is switched off", async () => {
    await add("seen", 1, 3);
    await outboxOf("seen").settle();
    await add("seen", 4, 5);
    expect((await site("XINFO", "GROUPS", "seen")).flat().join(" ")).toBe(
      `name ${group} consumers 1 pending 0 last-delivered-id 3-0 entries-read 3 lag 2`,
    );
    await new Sender("seen", "stream").poll();
    expect([await site("XINFO", "GROUPS", "seen"), await site("XLEN", "seen")]).toEqual([[], 5]);
  });

  test("counts what the centre loses, but not what a second uplink has sent", async () => {
    await add("two", 1, 2);
    const first = await outboxOf("two", 0).settle();
    const restore = await centreCopy(first);
    await add("two", 3, 5);
    const second = await outboxOf("two", 0).settle();
    expect((await first.poll()).lost).toBe(0);
    await restore();
    expect((await second.settle()).lost).toBe(3);
  });

  test("an uplink that has fallen behind a second one records no loss for the next process", async () => {
    await add("behind", 1, 2);
    const first = await outboxOf("behind", 0).settle();
    await add("behind", 3, 5);
    await outboxOf("behind", 0).settle();
    await add("behind", 6, 6);
    await first.visit();
    expect((await outboxOf("behind", 0).poll()).lost).toBe(0);
    await first.settle();
    expect([first.lost, await valuesAt("behind")]).toEqual([0, counting(1, 6)]);
  });

  test("keeps sending a stream that is trimmed all the time, after the loss of another process's batches", async () => {
    await add("capped", 1, 60);
    const earlier = outboxOf("capped", 0);
    await earlier.ask();
    for (let left = 30; left > 0; left--) await earlier.visit();
    const sender = outboxOf("capped", 0);
    for (let length = 59; length > 50; length--) {
      await site("XTRIM", "capped", "MAXLEN", length);
      await sender.ask();
      await sender.visit();
      await sender.deliver();
    }
    expect(await valuesAt("capped")).not.toEqual([]);
  });

  test("names a missing right, and empties a full site", async () => {
    await add("full", 1, 3);
    await site("ACL", "SETUSER", "limited", "on", "nopass", "~*", "+@all", "-xtrim");
    await siteLink.send(["AUTH", "limited", ""]);
    await site("CONFIG", "SET", "maxmemory", 1);
    const sender = await outboxOf("full", 0).settle();
    expect(sender.track.outbox.problem.code).toBe("outbox-denied");
    await siteLink.send(["AUTH", "default", ""]);
    await sender.settle();
    await site("CONFIG", "SET", "maxmemory", 0);
    expect([sender.track.outbox.problem, await site("XLEN", "full")]).toEqual([undefined, 0]);
  });
}

describe("an outbox on Atoll", () => outboxTests({}));
describeWithLater(["redis8"], "an outbox on Redis", () => outboxTests({ real: "redis8" }));

describeWithLater(["valkey9"], "an outbox on Valkey", () => {
  useServers({ real: "valkey9" }, { real: "valkey9" });

  test("is reported as impossible, while the entries are still sent", async () => {
    await add("k", 1, 3);
    const { track, sent } = await outboxOf("k", 0).settle();
    expect(track.outbox.problem.code).toBe("outbox-unsupported");
    expect([sent, await site("XINFO", "GROUPS", "k")]).toEqual([3, []]);
  });
});
