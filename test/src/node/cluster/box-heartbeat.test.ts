import { expect, mock, test } from "bun:test";
import { BoxHeartbeat } from "../../../../src/node/cluster/box-heartbeat.ts";
import { SiteMember } from "../../../../src/node/cluster/site-member.ts";

test("each heartbeat of the box renews the node's memory ceiling", () => {
  const share = mock();
  const node = { gates: new Set(), diagnostics: { memoryWatch: { share } } };
  const orders = { machineBytes: 2 ** 30 };
  const core = { queries: { isPrimary: true } };
  const member = Object.assign(Object.create(SiteMember.prototype), { node, orders, core });
  const boxAges = [undefined, 10, 20];
  const page = { beatAsNode: () => {}, takeBoxAgeMs: () => boxAges.shift() };
  const heartbeat = new BoxHeartbeat(page, { steadyMs: () => 1000 }, () => []);
  member.useHeartbeat(heartbeat);
  heartbeat.beat();
  expect(share).not.toHaveBeenCalled();
  heartbeat.beat();
  heartbeat.beat();
  expect(share.mock.calls).toEqual([
    [orders, false],
    [orders, false],
  ]);
});
