/** SCAN of a spread client in a crowded slot of a single shard. The test plays a primary that runs Redis 7.4. */
import { beforeEach, expect, test } from "bun:test";
import { scanSlotKeysMax, scanTicketsMax } from "../../../../src/base/limits.ts";
import { bulkOf, type SlowLink, SpreadRig } from "../../../support/spread-rig.ts";

let rig: SpreadRig;
let client: SlowLink;
let runId: number;
beforeEach(() => {
  rig = new SpreadRig();
  rig.queries.ownerOf = () => "B";
  client = rig.open();
  runId = 1;
});

/** Slot 0 never ends, and each step advances by its COUNT. Returns the positions that the call has covered. */
async function scan(link: SlowLink, cursor: number) {
  const positions: number[] = [];
  const answer = (command: string): string => {
    if (command === "INFO server") return bulkOf(`redis_version:7.4.0\r\nrun_id:${runId}\r\n`);
    if (command === "CLUSTER NODES")
      return bulkOf("B host:1 myself,master - 0 0 1 connected 0-16383\n");
    const [, start, , count = 10] = command.split(" ");
    const from = Number(start) / 16384;
    const to = from + Number(count);
    positions.push(from, to);
    return `*2\r\n${bulkOf(String(to * 16384))}*0\r\n`;
  };
  let reply = await rig.say(link, `SCAN ${cursor}`);
  for (let round = 0; reply === "" && round < 100; round++) {
    for (const end of rig.ends) end.reply(end.take().map(answer).join(""));
    reply = await rig.say(link);
  }
  return { cursor: Number(reply.split("\r\n")[2]), from: positions[0], to: positions.at(-1) };
}

test("cursors fit an int, and a fast walk does not disturb a slow one", async () => {
  const slow = await scan(client, 0);
  expect(slow.to).toBe(scanSlotKeysMax);
  let fast = await scan(client, 0);
  for (let step = 0; step < 2 * scanTicketsMax; step++) {
    expect(fast.cursor).toBeLessThan(2 ** 31);
    const next = await scan(client, fast.cursor);
    expect([next.from, next.to]).toEqual([fast.to, fast.to! + 10]);
    fast = next;
  }
  expect((await scan(client, slow.cursor)).from).toBe(slow.to);
});

test("a new process of the primary begins the slot again, with short cursors", async () => {
  const { cursor } = await scan(client, 0);
  runId++;
  rig.end("B").cut();
  await rig.pass(1000);
  const next = await scan(client, cursor);
  expect(next.from).toBe(0);
  expect(next.cursor).toBeLessThan(2 ** 31);
});

test("a walk that keeps changing its connection begins the slot again only once", async () => {
  const first = await scan(client, 0);
  const second = await scan(rig.open(), first.cursor);
  const third = await scan(rig.open(), second.cursor);
  const fourth = await scan(rig.open(), third.cursor);
  expect([second.from, third.from, fourth.from]).toEqual([0, second.to, third.to]);
});

test("a connection forgets the oldest of too many walks", async () => {
  const { cursor } = await scan(client, 0);
  for (let walk = 0; walk < scanTicketsMax; walk++) await scan(client, 0);
  expect((await scan(client, cursor)).from).toBe(0);
});
