import { expect, test } from "bun:test";
import { databasesOf, keyCountIn, placeOf } from "../../../../../src/dashboard/page/keys/place.ts";

const facts = {
  keys: [
    [0, 5],
    [20, 1],
  ],
};
const node = (address: string, more = {}) => ({
  address,
  role: "primary",
  slots: [],
  problem: null,
  standing: "up",
  facts,
  ...more,
});
const fleetOf = (kind: string, nodes: unknown[], more = {}) => ({
  kind,
  nowMs: 0,
  nodes,
  groups: [],
  missingRight: null,
  ...more,
});
const silent = { problem: { code: "silent" }, facts: null };
const slots = [[0, 1]];

test("a cluster is scanned as a whole, and primary by primary while one is down", () => {
  const well = [
    node("a", { slots }),
    node("b", { slots }),
    node("r", { role: "replica", ...silent }),
  ];
  const whole = placeOf(fleetOf("cluster", well), undefined);
  expect([whole.target, whole.sources, keyCountIn(whole, 0)]).toEqual(["*", ["*"], 10]);
  expect(databasesOf(fleetOf("cluster", well), whole, 3)).toEqual([0, 3, 20]);
  const lost = node("c", { slots, ...silent });
  expect(placeOf(fleetOf("cluster", [...well, lost]), undefined)).toMatchObject({
    sources: ["a", "b"],
    missing: [lost],
  });
  const blind = placeOf(fleetOf("cluster", [lost], { missingRight: "INFO" }), undefined);
  expect([blind.sources, keyCountIn(blind, 0)]).toEqual([["*"], undefined]);
});

test("a replica leads to its primary, or is read-only", () => {
  const self = node("r", { role: "replica", isSelf: true, primary: "p" });
  expect(placeOf(fleetOf("servers", [self, node("p")]), undefined)).toMatchObject({
    target: "p",
    isReadOnly: false,
  });
  expect(placeOf(fleetOf("servers", [self, node("p", silent)]), undefined)).toMatchObject({
    target: "*",
    isReadOnly: true,
  });
});

test("a replica leads along its own chain, and never to another primary", () => {
  const self = node("r", { role: "replica", isSelf: true, primary: "m" });
  const between = (primary) => node("m", { role: "replica", primary });
  const targetIn = (...nodes) =>
    placeOf(fleetOf("servers", [node("stray"), self, ...nodes]), undefined).target;
  expect(targetIn(between("p"), node("p"))).toBe("p");
  expect([targetIn(between("p"), node("p", silent)), targetIn(between("r"))]).toEqual(["*", "*"]);
});

test("a sentinel leads to the primary of the group", () => {
  const fleet = fleetOf("sentinel", [node("p")], { groups: [{ name: "g", primary: "p" }] });
  expect([placeOf(fleet, "g").sources, placeOf(fleet, "other")]).toEqual([["p"], undefined]);
});
