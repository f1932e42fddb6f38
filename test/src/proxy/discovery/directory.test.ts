import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { Directory } from "../../../../src/proxy/discovery/directory.ts";
import { a, b, c, me, record, slotsOf, Teller } from "../../../support/cluster/core.ts";

/** B has slot 0, and this node is its replica. */
function siteWith(plainPorts: Record<string, number>, heard = [a, b, c]) {
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: b }),
    record(a, { configEpoch: 1, slots: slotsOf([100, 199]), port: 7001, busPort: 17_001 }),
    record(b, { configEpoch: 2, slots: slotsOf([0, 99]), port: 7002, busPort: 17_002 }),
    record(c, { configEpoch: 3, slots: slotsOf([200, 16_383]), port: 7003, busPort: 17_003 }),
  ];
  const teller = new Teller(
    { nodes, currentEpoch: 5, lastVoteEpoch: 0 },
    { requireFullCoverage: false },
  ).connect();
  const hearOnly = (ids: string[]) => {
    for (let round = 0; round < 30; round++) {
      teller.openLinks();
      for (const id of ids) teller.pong(id);
      teller.wait(100);
    }
  };
  hearOnly(heard);
  const ports = Object.entries(plainPorts).map(([id, plainPort]) => [
    id,
    { id, plainPort, sentinelPort: plainPort && 26_379 },
  ]);
  const directory = new Directory(teller.core.queries, new Map(ports));
  const namedPort = () => {
    directory.update(0);
    return directory.primary("ipv4")?.port;
  };
  return { teller, directory, hearOnly, namedPort };
}

const all = { [me]: 6000, [a]: 6001, [b]: 6002, [c]: 6003 };

test("it names the primary of slot 0 while it hears the majority, and calls it down only if the cluster does", () => {
  const { teller, directory, namedPort, hearOnly } = siteWith(all);
  expect(namedPort()).toBe(6002);
  hearOnly([b]);
  expect(namedPort()).toBeUndefined();
  hearOnly([a, b]);
  expect(namedPort()).toBe(6002);
  hearOnly([a, c]);
  expect(namedPort()).toBe(6002);
  expect(directory.primary("ipv4").isDown).toBe(false);
  teller.hear(a, { type: "fail", nodeId: b });
  expect(namedPort()).toBe(6002);
  expect(directory.primary("ipv4").isDown).toBe(true);
});

test("after its start, it does not repeat what its file says", () => {
  expect(siteWith(all, []).namedPort()).toBeUndefined();
  expect(siteWith(all, [a, c]).namedPort()).toBeUndefined();
});

test("for a primary without a plain port, it names the first node that has one and has not failed", () => {
  const { teller, namedPort, hearOnly } = siteWith({ ...all, [b]: 0, [me]: 0 });
  expect(namedPort()).toBe(6001);
  // Other boxes may still hear that node, and name it.
  hearOnly([b, c]);
  expect(namedPort()).toBe(6001);
  teller.hear(b, { type: "fail", nodeId: a });
  expect(namedPort()).toBe(6003);
});

test("it does not guess while the ports of the primary are unknown", () => {
  expect(siteWith({ [me]: 6000, [a]: 6001 }).namedPort()).toBeUndefined();
});

test("it lists the other Sentinel ports, also those that it does not reach", () => {
  const { directory } = siteWith({ ...all, [c]: 0 }, [b, c]);
  expect(directory.otherSentinels("ipv4")).toMatchObject([
    { id: a, port: 26_379, isDown: true },
    { id: b, port: 26_379, isDown: false },
  ]);
});
