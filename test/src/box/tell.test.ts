import { expect, test } from "bun:test";
import { Teller } from "../../../src/box/tell.ts";
import { usualNodeCount } from "../../../src/keeper/shape.ts";
import { boxRecord } from "../../support/site/box-folder.ts";
import { reportsOf, usual } from "../keeper/sites.ts";

const nodesOf = (text) => reportsOf({ ...usual, a: text })[0].nodes;

test("a node is told each change at once, and only once", () => {
  const calls = [];
  const link = { call: async (...words) => calls.push(words.slice(2).join(" ")) };
  const [node] = nodesOf("X z");
  const instructions = { health: { level: "at-risk", causes: [], reason: "x" }, isUnfit: false };
  const teller = new Teller();
  for (const text of ["one", "one", "two"])
    teller.tell(link, node, { state: "idle", text }, instructions);
  const words = "level at-risk reason x causes [] isUnfit false";
  expect(calls).toEqual([`idle one ${words}`, `idle two ${words}`]);
});

test("the usual number of nodes follows a site that has shrunk, but not one whose boxes are still arriving", () => {
  const { site } = boxRecord({ shards: 6 });
  const seats = [...site.seats, { name: "d:7000", isWitness: false }];
  const members = [...site.members, { ...site.members[0], state: "gone" }];
  expect(usualNodeCount({ ...site, seats, members })).toBe(4);
  expect(usualNodeCount({ ...site, seats, wasWhole: false })).toBe(3);
});
