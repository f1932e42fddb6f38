import { expect, test } from "bun:test";
import {
  failoverModeFor,
  obstacleTo,
  slotChanges,
  typedAddress,
} from "../../../src/dashboard/action-plans.ts";
import type { Action, FailoverMode } from "../../../src/dashboard/protocol.ts";
import type { Fleet } from "../../../src/deployment/fleet.ts";
import {
  changed,
  failedNode,
  judged,
  type NodeChange,
  sampleFleet,
} from "../../support/dashboard/sample-fleets.ts";

const six = sampleFleet();
const at = (index: number) => six.nodes[index]!.address;
const failover = (index: number, mode: FailoverMode = "safe"): Action => ({
  kind: "failover",
  replica: at(index),
  mode,
});
const remove = (index: number): Action => ({ kind: "remove-node", node: at(index) });
const add = (address: string, primary: string | null = null): Action => ({
  kind: "add-node",
  address,
  primary,
});
const rebalance: Action = { kind: "rebalance" };
const empty: NodeChange = { role: "primary", primary: null, facts: { keys: [], link: null } };
const witness: NodeChange = { ...empty, isWitness: true };
const denied: NodeChange = { facts: null, problem: { code: "denied", text: "" } };

const cases: [Action, Record<number, NodeChange>, string | undefined][] = [
  [failover(3), {}, undefined],
  [failover(0), {}, "7000 is a primary already."],
  [failover(3), { 0: failedNode }, "7000 does not answer."],
  [failover(3), { 3: { facts: { link: { state: "down", lagBytes: 0 } } } }, "7003 is not in sync"],
  [failover(3, "force"), {}, "7000 answers, so no force is needed."],
  [failover(3, "force"), { 0: failedNode }, undefined],
  [failover(3, "takeover"), { 0: denied }, "7000 does not accept this user."],
  [remove(0), {}, undefined],
  [remove(3), { 3: failedNode }, undefined],
  [remove(3), { 5: denied }, "7005 does not accept this user."],
  [remove(0), { 0: failedNode }, "7000 does not answer. It still has slots"],
  [remove(0), { 1: failedNode }, "7001 does not answer. Slots move only"],
  [
    remove(0),
    { 2: { facts: { memoryBytes: 900 * 2 ** 20 } } },
    "7002 would get about 200 MiB, but has room for 124 MiB.",
  ],
  [{ kind: "remove-node", node: "10.9.9.9:1" }, {}, "This node is unknown"],
  [rebalance, {}, "Each primary has its share"],
  [rebalance, { 5: witness }, "Each primary has its share"],
  [rebalance, { 5: empty }, undefined],
  [rebalance, { 5: empty, 1: { migrating: [[6000, at(0)]] } }, "7001 is moving a slot."],
  [add("10.0.0.9:7000", at(0)), {}, undefined],
  [add(at(1)), {}, `${at(1)} is in the cluster already.`],
  [add("10.0.0.9:7000", at(5)), { 5: witness }, "7005 cannot have replicas."],
  [{ kind: "save", nodes: [] }, {}, "No node answers."],
];

test.each(cases)("the obstacle to %j with %j", (action, changes, expected) => {
  const obstacle = obstacleTo(action, changed(six, changes));
  expect(obstacle?.slice(0, expected?.length)).toBe(expected);
});

test("the last primary is removed only if an empty one can have its slots", () => {
  const fleet = sampleFleet({ primaries: 1, replicas: 2 });
  expect(obstacleTo(remove(0), fleet)).toStartWith("7000 is the last primary.");
  expect(obstacleTo(remove(0), changed(fleet, { 2: witness }))).toStartWith("7000 is the last");
  const replaced = changed(fleet, { 2: empty });
  expect(obstacleTo(remove(0), replaced)).toBeUndefined();
  expect(slotChanges(replaced, replaced.nodes[0]).map(({ after }) => after)).toEqual([0, 16_384]);
});

test.each([
  ["Valkey 9.1.0", "Redis 8.8.0", false],
  ["Redis 7.4.1", "Valkey 9.1.0", false],
  ["Redis 7.2.4", "Redis 7.0.15", false],
  ["Redis 7.2.4", "Valkey 8.1.0", true],
  ["Redis 7.0.15", "Redis 8.8.0", true],
  ["Valkey 9.1.0", "Atoll 1.0.0", true],
  ["Atoll 1.0.0", "Redis 7.0.15", true],
])("keys move from %s to %s: %p", (source, target, isPossible) => {
  const running = (text: string): NodeChange => {
    const [product, version] = text.split(" ") as ["Atoll", string];
    return { facts: { product, version } };
  };
  const obstacle = obstacleTo(remove(0), changed(six, { 0: running(source), 1: running(target) }));
  if (isPossible) expect(obstacle).toBeUndefined();
  else expect(obstacle).toStartWith(`7001 (${target}) cannot read the keys of 7000 (${source}).`);
});

test("a takeover is proposed only where an election cannot be won", () => {
  const modeIn = (fleet: Fleet, index: number) => failoverModeFor(fleet, fleet.nodes[index]!);
  expect(modeIn(six, 3)).toBe("safe");
  expect(modeIn(changed(six, { 0: failedNode }), 3)).toBe("force");
  expect(modeIn(changed(six, { 0: failedNode, 1: failedNode }), 3)).toBe("takeover");
  const two = changed(sampleFleet({ primaries: 2 }), { 0: failedNode });
  expect(modeIn(two, 2)).toBe("takeover");
  expect(modeIn(changed(two, { 3: witness }), 2)).toBe("force");
  // Beside a witness, the replica of a single shard votes without being asked to.
  const single = changed(sampleFleet({ primaries: 1, replicas: 2 }), { 0: failedNode });
  expect(modeIn(single, 1)).toBe("takeover");
  expect(modeIn(changed(single, { 2: witness }), 1)).toBe("force");
  expect(modeIn(changed(sampleFleet({ kind: "servers" }), { 0: failedNode }), 1)).toBe("force");
});

test("where the boxes vote, a majority of the boxes elects, whichever have the primaries", () => {
  const modeWithout = (machines, ...lost) => {
    const site = judged(sampleFleet({ machines }), "down");
    const fleet = changed(site, Object.fromEntries(lost.map((index) => [index, failedNode])));
    return failoverModeFor(fleet, fleet.nodes[3]);
  };
  expect(modeWithout([1, 1, 3, 2, 3, 2], 0, 1)).toBe("force");
  expect(modeWithout([1, 2, 2, 2, 3, 1], 0, 4, 5)).toBe("takeover");
});

test("a typed address is a host and a port, and never an option", () => {
  const good = [" 10.0.0.7:7000 ", "Node-3.example:1", "[::1]:65535"];
  expect(good.map(typedAddress)).toEqual(["10.0.0.7:7000", "node-3.example:1", "[::1]:65535"]);
  const bad = [
    "",
    "host",
    ":1",
    "-h:1",
    "a b:1",
    "a=0:1",
    "h:0",
    "h:65536",
    "::1:1",
    "h:1\n-a",
    "h:1@2",
  ];
  expect(bad.filter(typedAddress)).toEqual([]);
});
