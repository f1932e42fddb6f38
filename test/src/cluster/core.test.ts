/** Tests single decisions of the cluster core. Names in brackets are sections of the Redis Cluster Specification. */
import { describe, expect, test } from "bun:test";
import { isPing, NodeFlag } from "../../../src/cluster/bus/message.ts";
import type { ClusterEffect } from "../../../src/cluster/effects.ts";
import type { AdminCommand } from "../../../src/cluster/events.ts";
import type { NodeRecord } from "../../../src/cluster/file/node-line.ts";
import { unknownLinksMax } from "../../../src/cluster/limits.ts";
import type { ClusterOptions } from "../../../src/cluster/options.ts";
import {
  a,
  about,
  b,
  c,
  kinds,
  logs,
  me,
  ping,
  record,
  replica,
  rival,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../support/cluster/core.ts";
import { defaultClusterOptions } from "../../support/cluster/options.ts";

const lostPrimary = NodeFlag.primary | NodeFlag.noAddress;

describe("start", () => {
  test("without nodes.conf: creates an ID and saves it first", () => {
    const teller = new Teller(null);
    const effects = teller.handle({ kind: "start" });
    expect(kinds(effects)).toEqual(["saveConfig", "stateChanged", "slotsChanged"]);
    expect(logs(effects)).toEqual([
      `No cluster configuration found, I'm ${teller.core.queries.myId}`,
    ]);
  });

  test("with nodes.conf: writes nothing and reports all slots to the engine", () => {
    const effects = new Teller(threePrimaries()).handle({ kind: "start" });
    expect(kinds(effects)).toEqual(["stateChanged", "slotsChanged"]);
    expect(logs(effects)).toEqual([`Node configuration loaded, I'm ${me}`]);
    const told = effects.find((effect) => effect.kind === "slotsChanged");
    const closed = { migratingTo: null, importingFrom: null };
    expect(told?.ranges).toEqual([
      { first: 0, last: 99, owner: "mine", ...closed },
      { first: 100, last: 16_383, owner: "other", ...closed },
    ]);
  });

  test("a primary accepts no writes before it can reach the majority", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 10_000 }).connect();
    // A node that starts cannot know whether it was replaced until it has received messages from the majority.
    expect(logs(teller.wait(2500))).not.toContain("Cluster state changed: ok");
    teller.pong(a);
    // As after a time in the minority, a node that has replaced it gets time to report that.
    expect(logs(teller.wait(4900))).not.toContain("Cluster state changed: ok");
    expect(logs(teller.wait(200))).toContain("Cluster state changed: ok");
  });

  test("a primary accepts no writes before the start delay, even if all others are reachable", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 10_000 }).connect();
    teller.pong(a);
    expect(logs(teller.wait(1900))).not.toContain("Cluster state changed: ok");
    expect(logs(teller.wait(200))).toContain("Cluster state changed: ok");
  });

  test("a primary that was stopped accepts no writes until others had time to report its replacement", () => {
    const teller = new Teller(threePrimaries()).connect();
    const hearAll = (): void => {
      for (const id of [a, b, replica, rival]) teller.pong(id);
    };
    for (let i = 0; i < 30; i++) {
      teller.wait(100);
      hearAll();
    }
    expect(teller.core.queries.state).toBe("ok");
    teller.nowMs += 3000;
    expect(kinds(teller.handle({ kind: "stalled" }))).toEqual(["stateChanged"]);
    expect(teller.core.queries.state).toBe("fail");
    for (let i = 0; i < 9; i++) {
      teller.wait(100);
      hearAll();
    }
    expect(teller.core.queries.state).toBe("fail");
    teller.wait(200);
    expect(teller.core.queries.state).toBe("ok");
  });
});

describe("failure detection", () => {
  test("PFAIL becomes FAIL only with the report of a second primary", () => {
    const teller = new Teller(threePrimaries()).connect();
    for (const id of [b, replica, rival]) teller.pong(id);
    teller.wait(600);
    for (const id of [b, replica, rival]) teller.pong(id);
    teller.wait(600);
    for (const id of [b, replica, rival]) teller.pong(id);
    expect(teller.core.queries.nodes(false)).toContain(" master,fail? ");
    const effects = teller.hear(b, ping("ping", [about(a, NodeFlag.primary | NodeFlag.pfail)]));
    expect(logs(effects)).toEqual([
      `Node ${b} reported node ${a} as not reachable.`,
      `Marking node ${a} as failing (quorum reached).`,
    ]);
    expect(kinds(effects).slice(0, 2)).toEqual(["saveConfig", "send pong"]);
    expect(kinds(effects)).toContain("send fail");
  });

  test("gossip includes a failed node without an address, because the FAIL message may have been lost", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: a });
    teller.links.set(c, teller.links.get(a) ?? 0);
    teller.pong(c);
    const answers = Array.from({ length: 10 }, () => teller.hear(b, ping("ping"))).flat();
    const told = answers.flatMap((effect) =>
      effect.kind === "send" && isPing(effect.message.body) ? effect.message.body.gossip : [],
    );
    const entry = told.find(({ nodeId }) => nodeId === a);
    expect((entry?.flags ?? 0) & NodeFlag.fail).toBe(NodeFlag.fail);
  });

  test("a pong that another node received just now replaces a ping of our own", () => {
    const teller = new Teller(threePrimaries()).connect();
    for (const id of [a, b, replica, rival]) teller.pong(id);
    teller.wait(400);
    const seen = { ...about(a, NodeFlag.primary), pongReceivedMs: teller.nowMs - 10 };
    teller.hear(b, ping("ping", [seen]));
    const pinged = new Set<string | undefined>();
    for (const effect of teller.wait(300)) {
      if (effect.kind !== "send") continue;
      pinged.add([...teller.links].find(([, linkId]) => linkId === effect.linkId)?.[0]);
    }
    expect([...pinged].sort()).toEqual([b, replica, rival]);
  });

  test("a report older than two node timeouts does not count", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, ping("ping", [about(a, NodeFlag.primary | NodeFlag.pfail)]));
    expect(teller.core.queries.countFailureReports(a)).toBe(1);
    teller.wait(2100);
    expect(teller.core.queries.countFailureReports(a)).toBe(0);
  });

  test("FAIL of a primary is cleared only after two node timeouts", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: a });
    teller.nowMs += 1500;
    expect(logs(teller.pong(a))).toEqual([]);
    teller.nowMs += 600;
    expect(logs(teller.pong(a))).toEqual([
      `Clear FAIL state for node ${a}: is reachable again and nobody is serving its slots ` +
        "after some time.",
      "Cluster state changed: ok",
    ]);
  });

  test("FAIL of a replica is cleared at once; FAIL messages from unknown nodes are ignored", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: replica });
    expect(logs(teller.pong(replica))).toEqual([
      `Clear FAIL state for node ${replica}: replica is reachable again.`,
    ]);
    expect(logs(teller.hear(c, { type: "fail", nodeId: replica }))).toEqual([
      `Ignoring FAIL message from unknown node ${c} about ${replica}`,
    ]);
  });
});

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

  test("the node with the smaller ID resolves an epoch collision (configEpoch conflicts resolution)", () => {
    const teller = new Teller(threePrimaries()).connect();
    const effects = teller.hear(b, ping("ping"), { configEpoch: 3, currentEpoch: 5 });
    expect(logs(effects)).toEqual([]);
    const config = threePrimaries();
    (config.nodes[2] as NodeRecord).configEpoch = 1;
    const other = new Teller(config, { nodeTimeoutMs: 5000 }).connect();
    other.pong(a);
    // Just after the start, other nodes may have newer claims on our slots.
    expect(logs(other.pong(b))).toEqual([]);
    other.wait(2100);
    expect(logs(other.hear(b, ping("ping")))).toEqual([
      `WARNING: configEpoch collision with node ${b}. configEpoch set to 6`,
    ]);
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

describe("handshake (Nodes handshake)", () => {
  test("after MEET and PONG, the node has its real ID", () => {
    const teller = new Teller(null);
    teller.handle({ kind: "start" });
    teller.admin({ kind: "meet", ip: "10.0.0.1", port: "7001", busPort: null });
    const opened = teller.tick().find((effect) => effect.kind === "openLink");
    expect([opened?.host, opened?.busPort]).toEqual(["10.0.0.1", 17_001]);
    const linkId = opened?.linkId ?? 0;
    const place = { localIp: "10.0.0.9", remoteIp: "10.0.0.1" };
    expect(kinds(teller.handle({ kind: "linkOpened", linkId, ...place }))).toEqual(["send meet"]);
    expect(teller.core.queries.config().nodes.length).toBe(1);
    teller.links.set(a, linkId);
    teller.pong(a);
    expect(teller.core.queries.config().nodes.map(({ id }) => id)).toContain(a);
  });

  test("an unknown node gets a PONG but is not added", () => {
    const teller = new Teller(null);
    teller.handle({ kind: "start" });
    expect(kinds(teller.hear(a, ping("ping")))).toContain("send pong");
    expect(teller.core.queries.nodes(false).split("\n").length).toBe(2);
    teller.hear(b, ping("meet"));
    expect(teller.core.queries.nodes(false)).toContain(" handshake ");
    expect(teller.core.queries.nodes(false)).toContain("10.0.0.9:6379@16379 myself,master");
  });

  test("a handshake without a reply ends after the timeout, at least one second", () => {
    const teller = new Teller(null, { nodeTimeoutMs: 300 });
    teller.handle({ kind: "start" });
    teller.admin({ kind: "meet", ip: "10.0.0.1", port: "7001", busPort: null });
    teller.wait(900);
    expect(teller.core.queries.nodes(false)).toContain(" handshake ");
    teller.wait(300);
    expect(teller.core.queries.nodes(false)).not.toContain(" handshake ");
  });

  test("when another node replies at a peer's address, that address is deleted", () => {
    const teller = new Teller(threePrimaries()).connect();
    const linkId = teller.links.get(b) ?? 0;
    teller.links.set(c, linkId);
    expect(kinds(teller.pong(c))).toEqual(["saveConfig", "closeLink"]);
    const { queries } = teller.core;
    expect(queries.nodes(false)).toContain(`${b} :0@0 master,noaddr `);
    // Clients are not sent to an empty address.
    expect(queries.ownerOf(200)).toBe(b);
    expect(queries.endpointOfSlot(200, false)).toBeNull();
    const primaries = queries.slots(false).map(({ nodes: [primary] }) => primary);
    expect(primaries.map((primary) => [primary?.id, primary?.port])).toEqual([
      [me, 6379],
      [a, 7001],
      [b, 6379],
    ]);
  });
});

describe("addresses of nodes", () => {
  const place = { ip: "10.0.0.8", port: 7008, busPort: 17_008 };
  const replicated = (effects: readonly ClusterEffect[]): string[] =>
    effects.flatMap((effect) =>
      effect.kind === "replicate" ? [`${effect.ip}:${effect.port}`] : [],
    );

  test("a replica of a node without an address stops replicating from its former primary", () => {
    const config = threePrimaries();
    config.nodes[0] = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: b });
    config.nodes[1] = record(a, {
      ip: "",
      port: 0,
      busPort: 0,
      flags: lostPrimary,
      configEpoch: 2,
    });
    const teller = new Teller(config).connect();
    expect(replicated(teller.admin({ kind: "replicate", nodeId: a, dbEmpty: true }))).toEqual([
      ":0",
    ]);
    // Another member reports a new address.
    teller.hear(b, ping("ping", [{ ...about(a, NodeFlag.primary), ...place }]));
    expect(replicated(teller.tick())).toEqual(["10.0.0.8:7008"]);
  });

  test("a port whose bus port would be above 65535 is invalid", () => {
    const teller = new Teller(threePrimaries()).connect();
    const odd = { ip: "10.0.0.8", port: 60_000, busPort: 0 };
    const effects = [
      ...teller.hear(b, ping("ping", [{ ...about(c, NodeFlag.primary), ...odd }]), odd),
      ...teller.hear("9".repeat(40), ping("meet"), odd),
      ...teller.wait(1000),
    ];
    expect(kinds(effects)).not.toContain("openLink");
    expect(teller.core.queries.nodes(false)).not.toContain("60000");
  });
});

describe("what is saved", () => {
  const durable = (effects: readonly ClusterEffect[]): boolean[] =>
    effects.flatMap((effect) => (effect.kind === "saveConfig" ? [effect.need !== "written"] : []));

  test("is durable for epochs and votes, and not for slots, addresses and failures", () => {
    const teller = new Teller(threePrimaries()).connect();
    const setSlot = (...action: string[]): ClusterEffect[] =>
      teller.admin({ kind: "setSlot", slot: "7", action, keysInSlot: 0 });
    setSlot("MIGRATING", a);
    expect(durable(setSlot("STABLE"))).toEqual([false]);
    expect(durable(setSlot("NODE", a))).toEqual([false]);
    expect(durable(teller.hear(b, { type: "fail", nodeId: a }))).toEqual([false]);
    expect(durable(teller.admin({ kind: "bumpEpoch" }))).toEqual([true]);
    // The slot comes back without a new epoch.
    expect(durable(setSlot("NODE", me))).toEqual([true]);
    const vote = teller.hear(replica, { type: "failoverAuthRequest" }, { currentEpoch: 9 });
    expect(durable(vote)).toEqual([true]);
    expect(durable(teller.hear(b, ping("ping"), { configEpoch: 8 }))).toEqual([true]);
    // The save is durable on request and at the end, whatever has changed.
    expect(durable(teller.admin({ kind: "saveConfig" }))).toEqual([true]);
    expect(durable(teller.handle({ kind: "shutdown" }))).toEqual([true]);
  });
});

describe("links", () => {
  test("a link over its buffer limit is closed and counted", () => {
    const teller = new Teller(threePrimaries()).connect();
    const linkId = teller.links.get(a) ?? 0;
    const effects = teller.handle({ kind: "sendBufferExceeded", linkId, bytes: 2048 });
    expect(logs(effects)).toEqual([
      `Freeing cluster link(to node ${a}, used memory: 2048) due to exceeding send buffer memory limit.`,
    ]);
    expect(kinds(effects)).toEqual(["closeLink"]);
    expect(teller.core.queries.info()).toContain("total_cluster_links_buffer_limit_exceeded:1\r\n");
    expect(kinds(teller.tick())).toContain("openLink");
  });

  test("links of unknown nodes are closed after a minute, and the oldest one when there are too many", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(a, ping("ping"));
    const open = (linkId: number): ClusterEffect[] =>
      teller.handle({ kind: "inboundOpened", linkId, localIp: "10.0.0.9", remoteIp: "10.0.0.66" });
    for (let i = 0; i < unknownLinksMax; i++) expect(open(-100 - i)).toEqual([]);
    expect(open(-999)).toEqual([{ kind: "closeLink", linkId: -100 }]);
    const closed = teller
      .wait(62_000)
      .flatMap((effect) => (effect.kind === "closeLink" ? effect.linkId : []));
    expect(closed.filter((linkId) => linkId <= -100).length).toBe(unknownLinksMax);
    expect(closed).not.toContain(-1);
    expect(teller.core.queries.connectionCount).toBe(8);
  });

  test("a link without input for half the node timeout is opened again", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 4000 }).connect();
    for (const id of [b, replica, rival]) teller.pong(id);
    const effects = teller.wait(4300);
    const linkId = teller.links.get(a) ?? 0;
    expect(effects).toContainEqual({ kind: "closeLink", linkId });
  });

  test("an overloaded node keeps a silent link for longer, but not for ever", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 4000 }).connect();
    const closed = { kind: "closeLink", linkId: teller.links.get(a) ?? 0 } as const;
    const lateTicks = (count: number): ClusterEffect[] =>
      Array.from({ length: count }, () => {
        teller.nowMs += 1000;
        return teller.tick();
      }).flat();
    expect(lateTicks(20)).not.toContainEqual(closed);
    expect(lateTicks(20)).toContainEqual(closed);
  });

  test("events of a closed link are ignored", () => {
    const teller = new Teller(threePrimaries()).connect();
    expect(teller.handle({ kind: "linkClosed", linkId: 999, reason: "x" })).toEqual([]);
    expect(teller.handle({ kind: "linkOpened", linkId: 999, localIp: "", remoteIp: "" })).toEqual(
      [],
    );
  });
});

describe("redirects", () => {
  test("contain an IP address, a hostname or no endpoint", () => {
    const config = threePrimaries();
    (config.nodes[1] as NodeRecord).hostname = "a.example";
    const teller = new Teller(config).connect();
    const ask = (slot: number, preferredEndpointType: ClusterOptions["preferredEndpointType"]) => {
      const options = { ...defaultClusterOptions, preferredEndpointType };
      teller.handle({ kind: "configured", options });
      return teller.core.queries.endpointOfSlot(slot, false);
    };
    expect(ask(150, "ip")).toEqual({ host: "10.0.0.1", port: 7001 });
    expect(ask(150, "hostname")).toEqual({ host: "a.example", port: 7001 });
    expect(ask(250, "hostname")).toEqual({ host: "?", port: 7002 });
    expect(ask(150, "unknown-endpoint")).toEqual({ host: "", port: 7001 });
  });
});

test("messages that arrive together cause one save, before the replies", () => {
  const teller = new Teller(threePrimaries()).connect();
  teller.hear(a, ping("ping"));
  const known = teller.core.queries.config().nodes.find(({ id }) => id === a)!;
  const messages = [6, 7, 8].map((epoch) => ({
    ...{ sender: a, currentEpoch: epoch, configEpoch: epoch, replicationOffset: 50, myIp: "" },
    ...{ slots: known.slots, primaryId: "", port: known.port, plainPort: 0, messageFlags: 0 },
    ...{
      busPort: known.busPort,
      flags: NodeFlag.primary,
      state: "ok" as const,
      body: ping("ping"),
    },
  }));
  const effects = teller.handle({ kind: "messages", linkId: -1, messages });
  expect(kinds(effects)).toEqual(["saveConfig", "send pong", "send pong", "send pong"]);
  expect(teller.core.queries.config().currentEpoch).toBe(8);
});

describe("slot states for the engine", () => {
  test("contain only changes, and each migration once", () => {
    const teller = new Teller(threePrimaries()).connect();
    const told = (command: AdminCommand): unknown =>
      teller.admin(command).find((effect) => effect.kind === "slotsChanged");
    const setSlot = (slot: string, ...action: string[]): AdminCommand => ({
      kind: "setSlot",
      slot,
      action,
      keysInSlot: 0,
    });
    const stable = { migratingTo: null, importingFrom: null };
    expect(told(setSlot("5", "MIGRATING", a))).toEqual({
      kind: "slotsChanged",
      ranges: [{ first: 5, last: 5, owner: "mine", migratingTo: a, importingFrom: null }],
    });
    expect(told(setSlot("5", "MIGRATING", a))).toBeUndefined();
    expect(told(setSlot("150", "IMPORTING", a))).toEqual({
      kind: "slotsChanged",
      ranges: [{ first: 150, last: 150, owner: "other", migratingTo: null, importingFrom: a }],
    });
    expect(told(setSlot("5", "STABLE"))).toEqual({
      kind: "slotsChanged",
      ranges: [{ first: 5, last: 5, owner: "mine", ...stable }],
    });
    expect(told({ kind: "delSlots", slots: ["6"] })).toEqual({
      kind: "slotsChanged",
      ranges: [{ first: 6, last: 6, owner: "none", ...stable }],
    });
  });
});

test("messages and saved configurations do not change when slots change later", () => {
  const teller = new Teller(threePrimaries()).connect();
  const [saved] = teller.admin({ kind: "addSlots", slots: [] });
  const before = teller.core.queries.config();
  expect(saved?.kind).toBe("saveConfig");
  teller.admin({ kind: "delSlots", slots: ["0", "1", "2"] });
  expect(before.nodes[0]?.slots).toEqual(slotsOf([0, 99]));
  expect(saved?.kind === "saveConfig" && saved.config.nodes[0]?.slots).toEqual(slotsOf([0, 99]));
  expect(teller.core.queries.config().nodes[0]?.slots).toEqual(slotsOf([3, 99]));
});
