import { expect, test } from "bun:test";
import { Membership } from "../../../src/keeper/membership.ts";
import { Outranking } from "../../../src/keeper/outranking.ts";
import { siteOf, surveyOf } from "./sites.ts";

test("a primary is raised once the majority knows it, until it shows a higher epoch", () => {
  const site = { recovery: { rank: 1000, presentIds: ["a"], admittedIds: [] } };
  const layout = { a: "X", b: "-", c: "-" };
  const membership = new Membership({ id: "a", site: siteOf(layout, site) });
  const outranking = new Outranking();
  const round = (ownerIds, epoch, a = "X") => {
    const survey = surveyOf(
      { ...layout, a },
      { site, boxes: { b: { ownerIds }, c: { ownerIds: [] } } },
    );
    const view = [{ id: "X", flags: ["myself"], slots: survey.owners[0].slots, epoch }];
    return [
      outranking.round(membership, survey, [{ port: 7000, view }]).length,
      membership.record.raisedRank,
    ];
  };
  expect(round([], 1)).toEqual([0, undefined]);
  expect(round(["successor"], 1)).toEqual([0, undefined]);
  expect(round(["X"], 1, "X loading")).toEqual([1, undefined]);
  expect(round(["X"], 1)).toEqual([1, undefined]);
  expect(round(["X"], 1_000_001, "X loading")).toEqual([0, undefined]);
  expect(round(["X"], 1_000_001)).toEqual([0, 1000]);
});
