import { describe, expect, test } from "bun:test";
import { isFull } from "../../support/run/effort.ts";
import { describeWithLater } from "../../support/servers/later-servers.ts";
import { PREFIX, samplesOf } from "../../support/tools/uplink.ts";
import {
  add,
  centre,
  centreLink,
  counting,
  Sender,
  site,
  siteCopy,
  useServers,
  valuesAt,
} from "./sender.ts";

const hourMs = 3_600_000;
const sendStream = (key, length?) =>
  new Sender(key, "stream", false, undefined, { limits: { length } }).settle();
const sendSeries = (key, hours?) =>
  new Sender(key, "series", false, undefined, {
    limits: { retentionMs: hours && hours * hourMs },
  }).settle();
const write = (key, from, to) => add(key, 1.7e12 + from, 1.7e12 + to, (n) => `${n - 1.7e12}`);
async function record(key, from, to) {
  for (let hour = from; hour <= to; hour++) await site("TS.ADD", key, 1.7e12 + hour * hourMs, hour);
}
const hoursAt = async (key) => [...(await samplesOf(centre, PREFIX + key)).values()];

async function withRightsOfGuide(work, ...more) {
  const rights = "+eval +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +info";
  await centre(
    "ACL",
    "SETUSER",
    "plant7",
    "reset",
    "on",
    "nopass",
    `~${PREFIX}*`,
    ...rights.split(" "),
    ...more,
  );
  await centreLink.send(["AUTH", "plant7", ""]);
  await work().finally(() => centreLink.send(["AUTH", "default", ""]));
}

/** Sends to a full centre until it refuses a batch or nothing is left. */
async function sendToFull(key, type, limits) {
  const sender = new Sender(key, type, false, undefined, { limits });
  await centre("CONFIG", "SET", "maxmemory", 1);
  try {
    await sender.ask();
    while (!sender.cause && (await sender.visit()) !== "rest") await sender.deliver();
  } finally {
    await centre("CONFIG", "SET", "maxmemory", 0);
  }
  return sender.cause?.code;
}

function streamTests() {
  test("a full centre takes only the batches that shrink a stream", () =>
    withRightsOfGuide(async () => {
      await write("full", 1, 60);
      await sendStream("full");
      await write("full", 61, 70);
      for (const length of [undefined, 100])
        expect(await sendToFull("full", "stream", { length })).toBe("centre-full");
      expect(await sendToFull("full", "stream", { length: 5 })).toBeUndefined();
      await site("XADD", "full", "*", "v", "large".repeat(100));
      expect(await sendToFull("full", "stream", { length: 5 })).toBe("centre-full");
      expect(await valuesAt("full")).toEqual(counting(21, 70));
    }));

  test("a long stream loses two entries for each new one, until it fits or the limit is corrected", () =>
    withRightsOfGuide(async () => {
      await write("long", 1, 60);
      await sendStream("long");
      await write("long", 61, 63);
      expect((await sendStream("long", 5)).track.isShrinking).toBeTrue();
      expect(await valuesAt("long")).toEqual(counting(7, 63));
      await write("long", 64, 64);
      expect((await sendStream("long", 500)).track.isShrinking).toBeFalse();
      expect(await valuesAt("long")).toEqual(counting(7, 64));
      await write("long", 65, 130);
      expect(await sendStream("long", 5)).toMatchObject({ lost: 0, track: { isShrinking: false } });
      expect(await valuesAt("long")).toEqual(counting(126, 130));
    }));

  test("a limited stream ends with its newest entries after the site has lost its marks", async () => {
    await write("again", 1, 40);
    const restore = await siteCopy("again");
    await sendStream("again", 5);
    await restore();
    expect(await sendStream("again", 5)).toMatchObject({ sent: 40, lost: 0 });
    expect(await valuesAt("again")).toEqual(counting(36, 40));
  });

  test("a limit spares what a group at the centre has not read or not acknowledged", () =>
    withRightsOfGuide(async () => {
      const key = `${PREFIX}unread`;
      await centre("XGROUP", "CREATE", key, "workers", 0, "MKSTREAM");
      await write("unread", 1, 12);
      expect((await sendStream("unread", 10)).track.copy.unmetLimit).toBe("unread");
      await centre("XREADGROUP", "GROUP", "workers", "w", "COUNT", 1, "NOACK", "STREAMS", key, ">");
      await write("unread", 13, 13);
      await sendStream("unread", 10);
      expect(await valuesAt("unread")).toEqual(counting(2, 13));
      await centre("XREADGROUP", "GROUP", "workers", "w", "STREAMS", key, ">");
      const ids = counting(2, 13).map((n) => `${1.7e12 + Number(n)}-0`);
      await centre("XACK", key, "workers", ids[0]);
      await write("unread", 14, 14);
      expect((await sendStream("unread", 10)).track.copy.unmetLimit).toBe("unread");
      expect(await valuesAt("unread")).toEqual(counting(3, 14));
      await centre("XACK", key, "workers", ...ids);
      await write("unread", 15, 16);
      expect((await sendStream("unread", 10)).track.copy.unmetLimit).toBe("");
      expect(await valuesAt("unread")).toEqual(counting(7, 16));
    }));

  test("a pending ID of a deleted entry does not hold the limit back if XPENDING is allowed", async () => {
    const key = `${PREFIX}abandoned`;
    await write("abandoned", 1, 6);
    await sendStream("abandoned");
    await centre("XGROUP", "CREATE", key, "workers", 0);
    await centre("XREADGROUP", "GROUP", "workers", "w", "STREAMS", key, ">");
    await centre("XTRIM", key, "MAXLEN", 5);
    await centre("XACK", key, "workers", `${1.7e12 + 2}-0`);
    await write("abandoned", 7, 9);
    await sendStream("abandoned", 5);
    expect(await valuesAt("abandoned")).toEqual(counting(3, 9));
  });

  test("new entries are not taken for trimmed ones after a clock was ahead", async () => {
    await write("clock", 901, 910);
    await sendStream("clock", 3);
    await site("DEL", "clock");
    await write("clock", 1, 2);
    await sendStream("clock", 3);
    // The centre cannot tell the new entries from duplicates, so they push nothing out.
    expect(await valuesAt("clock")).toEqual(["908", "909", "910", "1", "2"]);
  });

  test.each([0, 2])(
    "a backup with %d sent entries pushes nothing out, even if it is restored twice",
    (sent) =>
      withRightsOfGuide(async () => {
        const key = `restored:${sent}`;
        await write(key, 1, sent);
        await sendStream(key, 5);
        await write(key, sent + 1, 20);
        const restore = await siteCopy(key);
        await write(key, 21, 60);
        await sendStream(key, 5);
        const duplicates = counting(16, 20);
        await restore();
        await sendStream(key, 5);
        expect(await valuesAt(key)).toEqual([...counting(56, 60), ...duplicates]);
        await restore();
        await write(key, 61, 62);
        await sendStream(key, 5);
        expect(await valuesAt(key)).toEqual([
          ...counting(58, 60),
          ...duplicates,
          ...counting(18, 20),
          "61",
          "62",
        ]);
        await write(key, 63, 80);
        const { track, lost } = await sendStream(key, 5);
        expect(await valuesAt(key)).toEqual(counting(76, 80));
        expect([lost, track.isShrinking]).toEqual([0, false]);
        expect(await centre("HEXISTS", track.copy.stateKey, "exempt")).toBe(0);
      }),
  );

  test.each([[undefined], [{ groupsMin: 0 }]])(
    "a long backlog of a trimmed stream pushes nothing out; outbox: %j",
    async (outbox) => {
      const key = `trimmed:${outbox !== undefined}`;
      const send = () =>
        new Sender(key, "stream", false, undefined, { limits: { length: 5 }, outbox }).settle();
      await write(key, 1, 40);
      await site("XDEL", key, `${1.7e12 + 20}-0`);
      await send();
      await site("XTRIM", key, "MAXLEN", 2);
      await write(key, 41, 340);
      const restore = await siteCopy(key);
      await write(key, 341, 350);
      await send();
      await restore();
      await send();
      expect(await valuesAt(key)).toEqual([...counting(346, 350), ...counting(336, 340)]);
    },
  );

  test("a resend pushes nothing out if the site trims its sent entries meanwhile", async () => {
    await write("tidied", 1, 80);
    await sendStream("tidied", 5);
    await write("tidied", 81, 140);
    const restore = await siteCopy("tidied");
    await write("tidied", 141, 150);
    await sendStream("tidied", 5);
    await restore();
    const sender = new Sender("tidied", "stream", false, undefined, { limits: { length: 5 } });
    await sender.ask();
    while (sender.sent === 0) await sender.visit().then(() => sender.deliver());
    await site("XTRIM", "tidied", "MAXLEN", 70);
    await sender.settle();
    expect(await valuesAt("tidied")).toEqual([...counting(146, 150), ...counting(136, 140)]);
  });

  test("a resend pushes nothing out if it is interrupted, or continued from a later backup", async () => {
    await write("continued", 1, 10);
    const restoreFirst = await siteCopy("continued");
    await sendStream("continued", 5);
    await write("continued", 11, 30);
    const restoreSecond = await siteCopy("continued");
    await write("continued", 31, 60);
    await sendStream("continued", 5);
    await restoreFirst();
    await sendStream("continued", 5);
    await restoreSecond();
    const killed = new Sender("continued", "stream", false, undefined, { limits: { length: 5 } });
    await killed.ask();
    while (killed.sent === 0) await killed.visit().then(() => killed.deliver());
    await sendStream("continued", 5);
    expect(await valuesAt("continued")).toEqual([
      ...counting(56, 60),
      ...counting(6, 10),
      ...counting(26, 30),
    ]);
  });

  test.each([false, true])(
    "a wrong clock at most triples a stream; with a group at the centre: %p",
    async (hasGroup) => {
      const key = `tripled:${hasGroup}`;
      await write(key, 901, 903);
      await sendStream(key, 3);
      if (hasGroup) await centre("XGROUP", "CREATE", PREFIX + key, "workers", "$");
      await site("DEL", key);
      const lengths = [];
      for (let n = 1; n <= 24; n++) {
        await write(key, n, n);
        await sendStream(key, 3);
        if (hasGroup) await centre("XGROUP", "SETID", PREFIX + key, "workers", "$");
        lengths.push((await valuesAt(key)).length);
      }
      expect(Math.max(...lengths)).toBe(9);
      expect((await valuesAt(key)).slice(-3)).toEqual(counting(22, 24));
    },
  );

  test("a group at the centre gets every entry of a long backlog from a wrong clock", async () => {
    await write("grouped", 901, 903);
    await sendStream("grouped", 3);
    await centre("XGROUP", "CREATE", `${PREFIX}grouped`, "workers", "$");
    await site("DEL", "grouped");
    await write("grouped", 1, 30);
    await sendStream("grouped", 3);
    expect((await valuesAt("grouped")).slice(-30)).toEqual(counting(1, 30));
  });

  test("entries that the site has deleted do not make the centre leave out earlier ones", async () => {
    await write("gaps", 901, 903);
    await sendStream("gaps", 3);
    await site("DEL", "gaps");
    await write("gaps", 1, 5);
    await sendStream("gaps", 3);
    await write("gaps", 6, 10);
    await site("XDEL", "gaps", ...[7, 8, 9].map((n) => `${1.7e12 + n}-0`));
    await sendStream("gaps", 3);
    expect((await valuesAt("gaps")).slice(-3)).toEqual(["5", "6", "10"]);
    await write("gaps", 11, 60);
    await site("XDEL", "gaps", ...counting(12, 21).map((n) => `${1.7e12 + Number(n)}-0`));
    await sendStream("gaps", 3);
    expect((await valuesAt("gaps")).slice(-3)).toEqual(counting(58, 60));
  });

  test("entries from a stale clock arrive, although the clock was corrected before they were sent", async () => {
    await write("stale", 901, 910);
    await sendStream("stale", 500);
    await site("DEL", "stale");
    await write("stale", 1, 2);
    await write("stale", 911, 911);
    await sendStream("stale", 500);
    expect(await valuesAt("stale")).toEqual([...counting(901, 910), "1", "2", "911"]);
  });
}

if (isFull)
  describeWithLater(["valkey9"], "limits at Valkey", () => {
    useServers({}, { real: "valkey9" });
    streamTests();
  });

describe("limits at Atoll", () => {
  useServers();
  streamTests();

  test("samples that the retention has trimmed are no loss when they are sent again", async () => {
    await record("resent", 1, 40);
    const restore = await siteCopy("resent");
    await sendSeries("resent", 4);
    await restore();
    expect(await sendSeries("resent", 4)).toMatchObject({ sent: 40, lost: 0 });
    expect(await hoursAt("resent")).toEqual(counting(36, 40));
  });

  test("a long series shrinks as slowly, also after a long pause, and grows again without the limit", async () => {
    await record("old", 1, 60);
    await sendSeries("old");
    await record("old", 200, 200);
    expect((await sendSeries("old", 4)).track.isShrinking).toBeTrue();
    expect(await hoursAt("old")).toEqual([...counting(3, 60), "200"]);
    await record("old", 201, 270);
    expect(await sendSeries("old", 4)).toMatchObject({ lost: 0, track: { isShrinking: false } });
    expect(await hoursAt("old")).toEqual(counting(266, 270));
    await record("old", 271, 280);
    await sendSeries("old");
    expect((await hoursAt("old")).slice(-15)).toEqual(counting(266, 280));
  });

  test("a series with a long gap also loses only two samples for each new one", async () => {
    await record("gap", 1, 60);
    await record("gap", 9000, 9000);
    await sendSeries("gap");
    for (const added of [1, 2, 3]) {
      await record("gap", 9000 + added, 9000 + added);
      await sendSeries("gap", 4);
      expect((await hoursAt("gap"))[0]).toBe(`${1 + 2 * added}`);
    }
  });

  test.each([[9_000_000], [undefined]])(
    "a wrong clock empties no series after a denied change to %p hours",
    (hours) =>
      withRightsOfGuide(async () => {
        const key = `raised:${hours}`;
        await record(key, 2, 3);
        await sendSeries(key, 1);
        // Atoll itself would refuse a sample that is more than an hour ahead.
        await site("TS.ADD", key, Date.now() + 0.9 * hourMs, 0);
        expect((await sendSeries(key, hours)).lost).toBe(1);
        expect(await hoursAt(key)).toEqual(counting(2, 3));
      }, "+ts.add"),
  );

  test("the guide's rights give a new series its retention, and a change is reported as denied", () =>
    withRightsOfGuide(async () => {
      await record("rights", 1, 10);
      expect((await sendSeries("rights", 4)).track.copy.unmetLimit).toBe("");
      await record("rights", 11, 11);
      expect((await sendSeries("rights", 2)).track.copy.unmetLimit).toBe("denied");
      expect(await hoursAt("rights")).toEqual(counting(7, 11));
    }, "+ts.add"));

  test("a sample from a wrong clock counts as lost if the retention cannot be suspended", () =>
    withRightsOfGuide(async () => {
      await record("wrong", 1, 3);
      await sendSeries("wrong", 4);
      await record("wrong", 900_000, 900_000);
      expect((await sendSeries("wrong", 4)).lost).toBe(1);
      await site("TS.ADD", "wrong", 5000, 0);
      expect((await sendSeries("wrong", 4)).lost).toBe(2);
      expect(await hoursAt("wrong")).toEqual(counting(1, 3));
    }, "+ts.add"));

  test.each(["before the limit", "after the limit", "in the first batch"])(
    "a sample from the future that arrives %s suspends the retention",
    async (key) => {
      await record(key, 1, 3);
      if (key === "after the limit") await sendSeries(key, 50);
      await record(key, 900_000, 900_000);
      await sendSeries(key, key === "before the limit" ? undefined : 50);
      await record(key, 4, 20);
      const { lost, track } = await sendSeries(key, 50);
      expect([lost, track.copy.unmetLimit]).toEqual([0, "ahead"]);
      expect(await hoursAt(key)).toEqual([...counting(1, 20), "900000"]);
    },
  );

  test("a lead of less than half the retention pushes nothing out either", async () => {
    for (const days of [-300, 0, 100]) {
      await site("TS.ADD", "months", Date.now() + days * 24 * hourMs, days);
      await sendSeries("months", 365 * 24);
    }
    expect(await hoursAt("months")).toHaveLength(3);
  });

  async function recordDays(key, ...days) {
    for (const day of days) await site("TS.ADD", key, Date.now() + day * 24 * hourMs, day);
  }
  async function retentionDays(key) {
    const info = await centre("TS.INFO", PREFIX + key);
    return Math.round(info[info.indexOf("retentionTime") + 1] / 24 / hourMs);
  }

  test("a lead of two days waits at the site until the retention can be extended", async () => {
    await recordDays("weekend", -364, 0);
    await sendSeries("weekend", 365 * 24);
    await recordDays("weekend", 2);
    await withRightsOfGuide(async () => {
      const limits = { retentionMs: 365 * 24 * hourMs };
      const sender = new Sender("weekend", "series", false, undefined, { limits });
      await sender.ask();
      while (sender.sent === 0) await sender.visit().then(() => sender.deliver());
      expect(sender.refusal).toContain("+ts.alter");
    }, "+ts.add");
    expect((await sendSeries("weekend", 365 * 24)).lost).toBe(0);
    expect(await hoursAt("weekend")).toEqual(["-364", "0", "2"]);
  });

  test("the operator's retention outlasts a sample from the future", async () => {
    await recordDays("operator", -100);
    await sendSeries("operator", 30 * 24);
    await centre("TS.ALTER", `${PREFIX}operator`, "RETENTION", 3650 * 24 * hourMs);
    await recordDays("operator", 9000);
    expect((await sendSeries("operator", 30 * 24)).lost).toBe(0);
    await site("TS.DEL", "operator", Date.now(), "+");
    await centre("TS.DEL", `${PREFIX}operator`, Date.now(), "+");
    await recordDays("operator", 0);
    await sendSeries("operator", 30 * 24);
    expect(await retentionDays("operator")).toBe(3650);
    expect(await hoursAt("operator")).toEqual(["-100", "0"]);
  });

  test("the retention of a forecast counts from the centre's clock", async () => {
    for (const day of [2, 7]) {
      await recordDays("forecast", day);
      expect((await sendSeries("forecast", 365 * 24)).lost).toBe(0);
      expect(await retentionDays("forecast")).toBe(365 + day);
    }
  });

  test("samples are counted if an earlier release has left a retention that counts from the future", () =>
    withRightsOfGuide(async () => {
      const future = 1.7e12 + 900_000 * hourMs;
      await site("TS.ADD", "left", future, 0);
      const { copy } = (await sendSeries("left")).track;
      await centre("TS.ALTER", copy.key, "RETENTION", 4 * hourMs);
      await centre("HSET", copy.stateKey, "limit", 4 * hourMs, "span", `0 ${future}`);
      for (const ago of [2, 1]) await site("TS.ADD", "left", Date.now() - ago * hourMs, 0);
      expect((await sendSeries("left", 4)).lost).toBe(2);
    }, "+ts.add"));

  test("without the centre's clock, no retention is set, and a jump waits at the site", async () => {
    await record("limited", 1, 3);
    await sendSeries("limited", 4);
    const work = async () => {
      await record("blind", 1, 10);
      expect((await sendSeries("blind", 4)).track.copy.unmetLimit).toBe("no-clock");
      expect(await hoursAt("blind")).toEqual(counting(1, 10));
      await record("limited", 100, 100);
      const limits = { retentionMs: 4 * hourMs };
      const sender = new Sender("limited", "series", false, undefined, { limits });
      await sender.ask();
      while (sender.sent === 0) await sender.visit().then(() => sender.deliver());
      expect(sender.refusal).toContain("+time");
      expect(await hoursAt("limited")).toEqual(counting(1, 3));
    };
    await withRightsOfGuide(work, "+ts.add", "-info");
    await withRightsOfGuide(() => sendSeries("limited", 4), "+ts.add", "-info", "+time");
    expect(await hoursAt("limited")).toEqual(["100"]);
  });

  test("a full centre takes only the batches that shrink a series", async () => {
    await record("filled", 1, 60);
    await sendSeries("filled");
    await record("filled", 61, 70);
    for (const retentionMs of [undefined, 100 * hourMs])
      expect(await sendToFull("filled", "series", { retentionMs })).toBe("centre-full");
    expect(await sendToFull("filled", "series", { retentionMs: hourMs })).toBeUndefined();
    expect(await hoursAt("filled")).toEqual(counting(21, 70));
  });

  test("unsent samples that a jump hides arrive, and stay when the jump is undone", async () => {
    await site("TS.CREATE", "hidden", "RETENTION", 1000 * hourMs);
    await sendSeries("hidden", 1000);
    await record("hidden", 1, 300);
    await record("hidden", 9000, 9000);
    expect((await sendSeries("hidden")).lost).toBe(0);
    expect(await hoursAt("hidden")).toEqual([...counting(1, 300), "9000"]);
    await site("TS.DEL", "hidden", 1.7e12 + 9000 * hourMs, "+");
    await sendSeries("hidden");
    expect(await hoursAt("hidden")).toEqual([...counting(1, 300), "9000"]);
  });
});
