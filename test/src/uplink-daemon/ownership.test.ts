import { expect, test } from "bun:test";
import { placeOf } from "../../../src/uplink/claim.ts";
import { checkpointsMax, parseCheckpoint } from "../../../src/uplink/watermarks.ts";
import { Ownership } from "../../../src/uplink-daemon/ownership.ts";

const timeoutMs = 60_000;
const free = { owner: "", rival: "" };

/** A site with one key, given as the count of each branch. */
function siteWith(counts, isComplete = true) {
  const checkpoints = Object.entries(counts).map(([branch, count]) =>
    parseCheckpoint(branch, `0:${count}:${count}:${count}:0`),
  );
  return { isComplete, checkpoints: [checkpoints], written: [checkpoints] };
}

/** The role that a new process has after one timeout. */
function roleOf(claims, site, name = "new", place = undefined) {
  const ownership = new Ownership(name, timeoutMs, place);
  ownership.roleAt(claims, site, 0);
  return ownership.roleAt(claims, site, timeoutMs);
}

const original = siteWith({ "1.a": 5, "2.b": 9 });
const clone = siteWith({ "1.a": 5, "2.x": 20 });
const claims = roleOf(free, original, "first");
const later = Array.from({ length: checkpointsMax - 1 }, (_, at) => [`${at + 3}.c`, 20]);
const thinned = siteWith({ "1.a": 5, ...Object.fromEntries(later) });

test.each([
  ["the same site", "owner", siteWith({ "1.a": 5, "2.b": 12, "3.c": 20 })],
  ["a site that has dropped the quoted checkpoint", "owner", thinned],
  ["a site with other keys", "stranger", siteWith({ "1.z": 5 })],
  ["a clone of the stopped site", "stranger", clone],
  ["a clone of the running site", "stranger", siteWith({ "1.a": 5, "2.b": 7, "3.x": 20 })],
  ["a site that is partly unread", "blind", siteWith({ "1.z": 5 }, false)],
])("%s is %s", (_name, kind, site) => {
  expect(roleOf(claims, site).kind).toBe(kind);
});

test("a rival stays in the record, unless it is the same site or the user allows any", () => {
  const contested = roleOf(claims, clone, "clone");
  expect(roleOf(contested, original).rival).toStartWith("clone ");
  expect(roleOf(contested, thinned).kind).toBe("stranger");
  expect(roleOf({ ...claims, rival: claims.owner }, original).rival).toBe("");
  expect(roleOf({ ...contested, owner: "any" }, clone)).toEqual({
    kind: "owner",
    owner: "any",
    rival: "",
  });
});

test("a failover that loses the last checkpoints keeps the record, and the cut-off box leaves it alone", () => {
  const cutOff = new Ownership("first", timeoutMs);
  cutOff.roleAt(claims, original, 0);
  const ahead = siteWith({ "1.a": 5, "2.b": 11 });
  const last = cutOff.roleAt(claims, ahead, timeoutMs);
  const taken = roleOf(last, original);
  expect(taken.kind).toBe("owner");
  expect(cutOff.roleAt(taken, { ...ahead, isComplete: false }, 2 * timeoutMs).kind).toBe("waiting");
});

test("a claim whose keys are gone is replaced at once", () => {
  const ownership = new Ownership("first", timeoutMs);
  const site = siteWith({ "1.z": 1 });
  expect(roleOf(ownership.roleAt(claims, site, 0), site).kind).toBe("owner");
  expect(ownership.revision).toBe(1);
});

test.each([
  ["board", "board", 6379, "owner"],
  ["board", "other board", 6379, "stranger"],
  ["board", "board", 6380, "stranger"],
  [undefined, undefined, 6379, "stranger"],
])(
  "without the checkpoints of a claim from %p, %p with port %d is %s",
  (first, second, port, kind) => {
    const placed = roleOf(free, original, "first", placeOf(first, [6379]));
    for (const site of [siteWith({ "1.z": 5 }), siteWith({ "1.a": 5, "2.b": 7 })])
      expect(roleOf(placed, site, "new", placeOf(second, [port])).kind).toBe(kind);
  },
);
