/** Which claim to a slot wins. Names in brackets are sections of the Redis Cluster Specification. */
import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { NodeRecord } from "../../../../src/cluster/file/node-line.ts";
import {
  a,
  b,
  kinds,
  logs,
  me,
  ping,
  replica,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("claims (Hash slots configuration propagation)", () => {
  test("the greater epoch wins; keys of lost slots are deleted", () => {
    const teller = new Teller(threePrimaries()).connect();
    const slots = slotsOf([50, 199]);
    const effects = teller.hear(a, ping("ping"), { configEpoch: 9, currentEpoch: 9, slots });
    expect(kinds(effects)).toEqual(["saveConfig", "deleteSlotKeys", "slotsChanged", "send pong"]);
    const deleted = effects.find((effect) => effect.kind === "deleteSlotKeys");
    expect(deleted?.slots).toEqual(Array.from({ length: 50 }, (_, i) => 50 + i));
  });

  test("the smaller epoch loses, and its sender gets an UPDATE (UPDATE messages)", () => {
    const teller = new Teller(threePrimaries()).connect();
    const slots = slotsOf([100, 250]);
    const effects = teller.hear(a, ping("ping"), { slots });
    expect(kinds(effects)).toEqual(["send pong", "send update"]);
    const update = effects.find(
      (effect) => effect.kind === "send" && effect.message.body.type === "update",
    );
    const body = update?.kind === "send" ? update.message.body : null;
    expect(body?.type === "update" && [body.nodeId, body.configEpoch]).toEqual([b, 3]);
  });

  test("of two primaries with the same claim and epoch, the second gets an UPDATE about the first", () => {
    const teller = new Teller(threePrimaries()).connect();
    const claim = { configEpoch: 3, slots: slotsOf([200, 16_383]) };
    expect(kinds(teller.hear(a, ping("ping"), claim))).toEqual([
      "saveConfig",
      "send pong",
      "send update",
    ]);
  });

  test("follows a replica that took over in the epoch of our last raise, and can take over again", () => {
    const config = threePrimaries();
    (config.nodes[0] as NodeRecord).configEpoch = 6;
    (config.nodes[3] as NodeRecord).primaryId = me;
    const teller = new Teller({ ...config, currentEpoch: 6 }).connect();
    const elected = { primaryId: "", configEpoch: 6, currentEpoch: 6, slots: slotsOf([0, 99]) };
    teller.hear(replica, ping("ping"), elected);
    expect(teller.core.queries.primaryId).toBe(replica);
    // With the same epoch, the greater ID would decide whose claim holds.
    expect(logs(teller.admin({ kind: "failover", mode: "takeover" }))).toContain(
      "New configEpoch set to 7",
    );
  });

  test("a slot that its owner no longer claims causes neither an UPDATE nor a refused vote", () => {
    const teller = new Teller(threePrimaries()).connect();
    const claim = { primaryId: a, configEpoch: 2, slots: slotsOf([100, 200]) };
    expect(kinds(teller.hear(replica, ping("ping"), claim))).toContain("send update");
    teller.hear(b, ping("ping"), { slots: slotsOf([201, 16_383]) });
    expect(kinds(teller.hear(replica, ping("ping"), claim))).toEqual(["send pong"]);
    // Clients are redirected to the old owner until another node claims the slot.
    expect(teller.core.queries.endpointOfSlot(200, false)?.port).toBe(7002);
    teller.hear(b, { type: "fail", nodeId: a });
    const request = { ...claim, currentEpoch: 6 };
    expect(kinds(teller.hear(replica, { type: "failoverAuthRequest" }, request))).toEqual([
      "saveConfig",
      "send failoverAuthAck",
    ]);
  });

  test("a primary that loses its last slot follows the new owner", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.pong(b);
    const slots = slotsOf([0, 199]);
    const effects = teller.hear(a, ping("ping"), { configEpoch: 9, slots });
    expect(logs(effects)).toEqual([
      `Configuration change detected. Reconfiguring myself as a replica of ${a}`,
      "Cluster state changed: ok",
    ]);
    expect(kinds(effects)).toEqual([
      "saveConfig",
      "replicate",
      "stateChanged",
      "slotsChanged",
      "send pong",
      // One more PONG goes to each of the four other nodes, which learn the new role at once.
      ...Array.from({ length: 4 }, () => "send pong"),
    ]);
    expect(teller.core.queries.primaryId).toBe(a);
  });

  test("a returning primary follows the replica that took over, not who got its last slot", () => {
    const config = threePrimaries();
    const successor = config.nodes.find(({ id }) => id === replica);
    expect(successor).toBeDefined();
    successor!.primaryId = me;
    const teller = new Teller(config).connect();
    const flags = NodeFlag.primary;
    const claim = { flags, primaryId: "", configEpoch: 9, slots: slotsOf([0, 89]) };
    teller.hear(replica, ping("ping"), claim);
    expect(teller.core.queries.primaryId).toBeNull();
    teller.hear(a, ping("ping"), { configEpoch: 10, slots: slotsOf([90, 199]) });
    expect(teller.core.queries.primaryId).toBe(replica);
    expect(teller.core.queries.config().heldData).toBe("older");
  });

  test("the epoch that a replica shows is its primary's: elected, it may have a smaller one", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(replica, ping("ping"), { configEpoch: 9, currentEpoch: 9 });
    teller.hear(replica, ping("ping"), {
      primaryId: "",
      configEpoch: 8,
      slots: slotsOf([100, 199]),
    });
    const elected = teller.core.queries.config().nodes.find(({ id }) => id === replica);
    expect(elected?.configEpoch).toBe(8);
  });

  test("a slot that we import gets a new owner only by SETSLOT", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.admin({ kind: "setSlot", slot: "150", action: ["IMPORTING", a], keysInSlot: 0 });
    teller.hear(b, ping("ping"), { configEpoch: 9, slots: slotsOf([150, 150], [200, 16_383]) });
    expect(teller.core.queries.endpointOfSlot(150, false)?.port).toBe(7001);
    const effects = teller.admin({
      kind: "setSlot",
      slot: "150",
      action: ["NODE", me],
      keysInSlot: 3,
    });
    expect(logs(effects)).toEqual([
      "New configEpoch set to 10",
      "configEpoch updated after importing slot 150",
    ]);
    // All nodes are notified first. The client's reply comes last.
    expect(kinds(effects).slice(0, 3)).toEqual(["saveConfig", "slotsChanged", "send pong"]);
    expect(kinds(effects).at(-1)).toBe("reply");
  });

  test("a message with our own ID as its sender changes nothing", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(me, ping("ping"), { primaryId: a, configEpoch: 99, slots: slotsOf([0, 999]) });
    expect(teller.core.queries.isPrimary).toBe(true);
    expect(teller.core.queries.claim?.configEpoch).toBe(1);
  });

  test("for keys loaded from disk, slots without an owner become ours, others are marked as importing", () => {
    const teller = new Teller(null);
    teller.handle({ kind: "start" });
    expect(logs(teller.handle({ kind: "dataLoaded", slotsWithKeys: [7] }))).toEqual([
      "I have keys for unassigned slot 7. Taking responsibility for it.",
    ]);
    const owner = new Teller(threePrimaries()).connect();
    expect(logs(owner.handle({ kind: "dataLoaded", slotsWithKeys: [5, 150] }))).toEqual([
      "I have keys for slot 150, but the slot is assigned to another node. " +
        "Setting it to importing state.",
    ]);
    expect(owner.core.queries.slot(150).importingFrom).toBe(a);
  });
});

test("a slot that is being imported follows a failover of its source", () => {
  const teller = new Teller(threePrimaries()).connect();
  const owners = (): string => teller.core.queries.nodes(false);
  teller.admin({ kind: "setSlot", slot: "150", action: ["IMPORTING", a], keysInSlot: 0 });
  const claim = { primaryId: "", configEpoch: 6, slots: slotsOf([100, 199]) };
  teller.hear(replica, ping("ping"), claim);
  expect(owners()).toContain(` 100-149 151-199\n`);
  expect(owners()).toContain(` connected 0-99 [150-<-${a}]\n`);
  teller.hear(b, { type: "fail", nodeId: a });
  teller.hear(replica, ping("ping"), claim);
  expect(owners()).toContain(` 100-199\n`);
  expect(owners()).toContain(` connected 0-99 [150-<-${replica}]\n`);
});
