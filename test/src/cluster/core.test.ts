/** The cluster core as its shell sees it: the start, what is saved and when, redirects, and the states of slots. */
import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../src/cluster/bus/message.ts";
import type { ClusterEffect } from "../../../src/cluster/effects.ts";
import type { AdminCommand } from "../../../src/cluster/events.ts";
import type { NodeRecord } from "../../../src/cluster/file/node-line.ts";
import type { ClusterOptions } from "../../../src/cluster/options.ts";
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
} from "../../support/cluster/core.ts";
import { defaultClusterOptions } from "../../support/cluster/options.ts";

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
    sender: a,
    currentEpoch: epoch,
    configEpoch: epoch,
    replicationOffset: 50,
    myIp: "",
    slots: known.slots,
    primaryId: "",
    port: known.port,
    plainPort: 0,
    messageFlags: 0,
    busPort: known.busPort,
    flags: NodeFlag.primary,
    state: "ok" as const,
    body: ping("ping"),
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
