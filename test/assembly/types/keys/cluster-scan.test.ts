/** CLUSTERSCAN over several engines, with a client that follows redirections. */
import { beforeAll, expect, test } from "bun:test";
import { SlotState } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { expectReplies } from "../../../support/engine/transcript.ts";

const { Owned, Migrating, Importing } = SlotState;
const crowded = hashSlot("crowd");
const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => prefix + at);
const crowd = numbered("{crowd}", 300);
const keys = [...numbered("k", 300), ...crowd].sort();

/** Two engines with different seeds. */
let nodes: [Session, Session];
const statesOf = (node: number) => nodes[node]!.engine.slots.statesView();

beforeAll(async () => {
  const [first] = await startEngines(16, 1);
  const others = await startEngines(16, 2);
  nodes = [new Session(first!), new Session(others.at(-1)!)];
});

/** The nodes own every other thousand slots. Returns the owner of the crowded slot. */
function fill(): number {
  const ownerOf = (slot: number): number => Math.floor(slot / 1000) % 2;
  for (const [index, node] of nodes.entries()) {
    node.call("FLUSHALL");
    node.engine.setSetting(Setting.ClusterEnabled, 1);
    statesOf(index).set(
      Array.from({ length: 16384 }, (_, slot) => (ownerOf(slot) === index ? Owned : 0)),
    );
  }
  for (const key of keys) nodes[ownerOf(hashSlot(key))]!.call("SET", key, 1);
  return ownerOf(crowded);
}

/** Returns the keys of a whole walk, with repetitions. `between` runs after each call. */
function walk(options: string[], between: (cursor: string) => void = () => undefined): string[] {
  const found: string[] = [];
  let cursor = "0";
  for (let calls = 0; calls === 0 || cursor !== "0"; calls++) {
    expect(calls).toBeLessThan(2000);
    const owner = cursor === "0" ? calls % 2 : statesOf(0)[hashSlot(cursor)]! & Owned ? 0 : 1;
    let reply = nodes[owner]!.call("CLUSTERSCAN", cursor, ...options);
    if (!Array.isArray(reply)) {
      expect(reply).toEqual({ error: expect.stringMatching(/^ASK/) });
      nodes[1 - owner]!.call("ASKING");
      reply = nodes[1 - owner]!.call("CLUSTERSCAN", cursor, ...options);
    }
    const [next, some] = reply as [string, string[]];
    found.push(...some);
    cursor = next;
    between(cursor);
  }
  return found.sort();
}

const isInCrowd = (cursor: string): boolean =>
  hashSlot(cursor) === crowded && !cursor.endsWith("-0");

function move(key: string, source: number): void {
  nodes[source]!.call("DEL", key);
  nodes[1 - source]!.call("ASKING");
  expect(nodes[1 - source]!.call("SET", key, 1)).toBe("OK");
}

function openSlot(source: number): void {
  statesOf(source)[crowded] = Owned | Migrating;
  statesOf(1 - source)[crowded] = Importing;
}

test("a walk returns each key once, and the options limit it", () => {
  nodes[fill()]!.call("RPUSH", "{crowd}list", "a");
  expect(walk(["TYPE", "STRING"])).toEqual(keys);
  expect(walk(["COUNT", "100000", "TYPE", "list"])).toEqual(["{crowd}list"]);
  expect(walk(["MATCH", "k29?"])).toEqual(numbered("k29", 10));
  expect(walk(["SLOT", `${hashSlot("k7")}`, "MATCH", "k7*"])).toEqual(["k7"]);
  const slots = new Set<number>();
  const tagged = walk(
    ["MATCH", "{crowd}29?"],
    (cursor) => cursor !== "0" && slots.add(hashSlot(cursor)),
  );
  expect([tagged, [...slots]]).toEqual([numbered("{crowd}29", 10), [crowded]]);
});

test("a node that takes over a slot in the middle of its walk begins it again", () => {
  const source = fill();
  let calls = 0;
  const found = walk([], (cursor) => {
    if (!isInCrowd(cursor) || ++calls !== 10) return;
    openSlot(source);
    for (const key of crowd) move(key, source);
    statesOf(source)[crowded] = 0;
    statesOf(1 - source)[crowded] = Owned;
  });
  expect(found.length).toBeGreaterThan(keys.length);
  expect([...new Set(found)]).toEqual(keys);
});

test("no key is missed while a slot is moved key by key", () => {
  const source = fill();
  const left = [...crowd];
  openSlot(source);
  const found = walk([], () => {
    if (left.length > 50) for (const key of left.splice(0, 3)) move(key, source);
  });
  expect(left.length).toBeLessThan(200);
  expect([...new Set(found)]).toEqual(keys);
});

test("cursors and errors are those of Valkey", () => {
  const node = nodes[fill()]!;
  const fails = (text: string) => ({ error: `ERR ${text}` });
  expectReplies(node, [
    ["CLUSTERSCAN 0", ["0-{06S}-0", []]],
    ["CLUSTERSCAN 0 MATCH {a}* SLOT 1", ["0", []]],
    ["CLUSTERSCAN Xy_z-{crowd}-18446744073709551615 COUNT 999 MATCH {crowd}7", ["0", ["{crowd}7"]]],
    ["CLUSTERSCAN 1", fails("Invalid cursor")],
    ["CLUSTERSCAN x-{a}-", fails("Invalid cursor")],
    ["CLUSTERSCAN x-{a}-x", fails("Invalid cursor")],
    ["CLUSTERSCAN x-{crowd}-0 SLOT 3", fails("Cursor slot mismatch with SLOT argument")],
    ["CLUSTERSCAN 0 SLOT 1 SLOT 1", fails("SLOT option can only be specified once")],
    ["CLUSTERSCAN 0 SLOT 16384", fails("Invalid or out of range slot")],
    ["CLUSTERSCAN 0 SLOT -1", fails("Invalid or out of range slot")],
    ["CLUSTERSCAN 0 TYPE foo", fails("unknown type name 'foo'")],
    ["CLUSTERSCAN 0 SLOT", fails("syntax error")],
    ["SCAN 0 SLOT 1", fails("syntax error")],
  ]);
  const other = nodes.find((each) => each !== node)!;
  expect(other.call("CLUSTERSCAN", "0-{crowd}-0")).toEqual({
    error: expect.stringMatching(/^MOVED/),
  });
  node.engine.setSetting(Setting.ClusterEnabled, 0);
  expect(node.call("CLUSTERSCAN", 0)).toEqual(fails("This instance has cluster support disabled"));
});
