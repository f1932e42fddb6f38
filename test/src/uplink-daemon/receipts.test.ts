/** The rules of the receipts, against a centre of two shards in memory. */
import { expect, test } from "bun:test";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { voidCensus } from "../../../src/uplink/census.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";
import { Receipts } from "../../../src/uplink-daemon/receipts.ts";

const prefix = "plant7:";
const record = statusKeyOf(prefix);

/** The shard `home` has the status record, and `other` has the highest slots. */
function setUp() {
  const [home, other] = [0, 1].map(() => ({ fields: new Map(), isReached: true }));
  const centre = {
    rangeEnds: [keyHashSlot(record) + 1, 16_383],
    peerFor: (slot) => (slot <= centre.rangeEnds[0] ? home : other),
    callFor: async (key, request) => {
      const shard = centre.peerFor(keyHashSlot(key));
      return { reply: shard.isReached ? await request({ connection: shard }) : undefined };
    },
  };
  const line = {
    send: (shard, [, key, field]) => ({ text: shard.fields.get(key + field) ?? "" }),
    run: ({ connection: shard }, _script, [, key, field, value]) => {
      if (shard.refusesWrites) return { type: "error", text: "MISCONF" };
      shard.fields.set(key + field, value);
      return { text: "1" };
    },
  };
  const rig = {
    home,
    other,
    centre,
    receipts: new Receipts(centre, line, prefix),
    deleteKey() {
      rig.receipts.noteDeletion(16_383);
    },
    restart() {
      rig.receipts = new Receipts(centre, line, prefix);
      rig.receipts.adopt(home.fields.get(`${record}receipt`));
    },
    async report() {
      if (rig.receipts.areNeeded && !(await rig.receipts.update())) return "uncounted";
      return home.fields.get(`${record}census`) === voidCensus ? "keys-changed" : "ok";
    },
  };
  return rig;
}

test("a shard that is emptied just after the first deletion is noticed", async () => {
  const { other, report, deleteKey } = setUp();
  await report();
  deleteKey();
  other.fields.clear();
  expect(await report()).toBe("keys-changed");
});

test.each([
  ["a deletion", (rig) => rig.deleteKey()],
  ["a restart of the uplink", (rig) => rig.restart()],
  ["a move of slots", (rig) => rig.centre.rangeEnds[0]--],
])("a backup from before %s is noticed", async (_, change) => {
  const rig = setUp();
  rig.deleteKey();
  await rig.report();
  const backup = new Map(rig.other.fields);
  await rig.report();
  expect(rig.other.fields).toEqual(backup);
  change(rig);
  expect(await rig.report()).toBe("ok");
  rig.other.fields = backup;
  expect(await rig.report()).toBe("keys-changed");
});

test("the number of a failed renewal is not used again", async () => {
  const { home, other, report, deleteKey } = setUp();
  home.refusesWrites = true;
  expect(await report()).toBe("uncounted");
  const backup = new Map(other.fields);
  deleteKey();
  home.refusesWrites = false;
  expect(await report()).toBe("ok");
  other.fields = backup;
  expect(await report()).toBe("keys-changed");
});

test("a shard that was never reached matters only if it has a deleted key", async () => {
  const { other, receipts, report, deleteKey } = setUp();
  other.isReached = false;
  receipts.noteDeletion(0);
  expect(await report()).toBe("ok");
  deleteKey();
  expect(await report()).toBe("uncounted");
});
