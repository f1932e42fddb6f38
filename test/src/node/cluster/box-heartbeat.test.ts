import { expect, mock, test } from "bun:test";
import { BoxHeartbeat } from "../../../../src/node/cluster/box-heartbeat.ts";
import { SiteMember } from "../../../../src/node/cluster/site-member.ts";
import { DiskWrites } from "../../../../src/node/stats/disk-writes.ts";

test("each heartbeat of the box renews the node's memory ceiling", () => {
  const share = mock();
  const node = { gates: new Set(), diagnostics: { memoryWatch: { share } } };
  const instructions = { machineBytes: 2 ** 30 };
  const core = { queries: { isPrimary: true } };
  const member = Object.assign(Object.create(SiteMember.prototype), { node, instructions, core });
  const boxAges = [undefined, 10, 20];
  const page = { beatAsNode: () => {}, takeBoxAgeMs: () => boxAges.shift() };
  const heartbeat = new BoxHeartbeat(page, { steadyMs: () => 1000 }, () => [], {});
  member.useHeartbeat(heartbeat);
  heartbeat.beat();
  expect(share).not.toHaveBeenCalled();
  heartbeat.beat();
  heartbeat.beat();
  expect(share.mock.calls).toEqual([
    [instructions, false],
    [instructions, false],
  ]);
});

test("the box hears of a sync only if it has stored new bytes", () => {
  const clock = { steadyMs: () => 0 };
  const writes = new DiskWrites(clock);
  const page = { beatAsNode: () => {}, takeBoxAgeMs: () => {}, noteSync: mock() };
  const heartbeat = new BoxHeartbeat(page, clock, () => [], writes);
  const sync = () => writes.noteAofSync();
  const counts = [sync, () => writes.add("aof", 1), sync, sync].map((step) => {
    step();
    heartbeat.beat();
    return page.noteSync.mock.calls.length;
  });
  expect(counts).toEqual([0, 0, 1, 1]);
});
