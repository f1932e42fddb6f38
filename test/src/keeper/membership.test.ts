import { describe, expect, test } from "bun:test";
import { dismissal } from "../../../src/keeper/dismissal.ts";
import { firstRecord } from "../../../src/keeper/founding.ts";
import { Membership, removalProblem, renamed } from "../../../src/keeper/membership.ts";
import { type Site, succeeds } from "../../../src/keeper/site.ts";
import { type Boxes, type Details, emptyReport, member, siteOf, surveyOf, usual } from "./sites.ts";

const entry = (site: Site, id: string) => site.members.find((each) => each.id === id)!;

test("a new box starts the nodes that it is going to need", () => {
  const count = (site: Site, isWitness = false): number =>
    firstRecord(emptyReport("a2", { isWitness }), "a:7000", site).nodeCount;
  expect(count(siteOf(usual))).toBe(2);
  expect(count(siteOf(usual), true)).toBe(1);
  expect(count(siteOf(usual, { shape: { shards: 6 } }))).toBe(4);
  expect(count(siteOf(usual, { shape: { replicas: 2 }, members: [], wasWhole: false }))).toBe(3);
});

test("a box with an empty disk succeeds the one that had its name", () => {
  const { site } = firstRecord(emptyReport("new"), "b:7000", siteOf(usual));
  expect(succeeds(entry(site, "new"), entry(site, "b"))).toBe(true);
  expect(succeeds(entry(site, "b"), entry(site, "new"))).toBe(false);
  expect(succeeds(entry(site, "new"), entry(site, "c"))).toBe(false);
});

test("boxes that swap their addresses never succeed each other", () => {
  const rename = (site: Site, id: string, name: string): Site =>
    renamed(site, entry(site, id), name);
  const taken = rename(siteOf(usual), "b", "a:7000");
  const returned = rename(rename(taken, "a", "b:7000"), "a", "a:7000");
  for (const site of [taken, returned]) {
    expect(succeeds(entry(site, "a"), entry(site, "b"))).toBe(false);
    expect(succeeds(entry(site, "b"), entry(site, "a"))).toBe(false);
  }
});

test("a founder that finds its name late takes its seat", () => {
  const early = member("a", { name: "10.0.0.1:7000", joinedAs: "10.0.0.1:7000" });
  const site = siteOf(usual, { members: [early], wasWhole: false });
  expect(entry(renamed(site, early, "a:7000"), "a").joinedAs).toBe("a:7000");
  expect(entry(renamed(site, early, "10.0.0.7:7000"), "a").joinedAs).toBe(early.name);
});

test("a box may leave only if a site remains, without those that are leaving already", () => {
  const refusal =
    "let another box join first: automatic failover needs three boxes, or two and a witness";
  expect(removalProblem(surveyOf(usual), "a")).toBe(refusal);
  expect(removalProblem(surveyOf({ ...usual, d: "-" }), "a")).toBeUndefined();
  expect(removalProblem(surveyOf({ ...usual, d: "leaving -" }), "a")).toBe(refusal);
});

describe("the operator gives up a box", () => {
  const dismiss = (boxes: Boxes, name: string, losesData = false, details: Details = {}) => {
    const result = dismissal(surveyOf(boxes, details), name, losesData);
    if (result.kind === "refused") return result.reason;
    const { site } = result;
    const gone = site.members.filter(({ state }) => state === "gone").map(({ id }) => id);
    return { gone, abandoned: site.abandoned };
  };
  const lost = { a: "X -", b: "Y x", c: "silent Z y", c2: "- -" };

  test.each(["d", "d:7000"])("that is silent, by the name %s", (name) => {
    expect(dismiss({ ...usual, d: "silent -" }, name)).toEqual({ gone: ["d"], abandoned: [] });
  });

  test.each([
    [usual, "e", "the site has no box e"],
    [usual, "b", "b is still running; run atoll leave on that box"],
    [{ ...usual, c: "silent -", d: "silent -" }, "d", "this box does not reach the majority"],
    [{ ...usual, c: "silent -" }, "c", "let another box join first"],
    [{ ...lost, a: "X z" }, "c", "a:7001 has the data of a lost primary; wait for its election"],
  ])("not in %j: %s, even with --lose-data", (boxes, name, refusal) => {
    expect(dismiss(boxes, name, true)).toStartWith(refusal);
  });

  test("with its slots only by --lose-data", () => {
    expect(dismiss(lost, "c")).toStartWith("some slots have no copy on an answering box");
    expect(dismiss(lost, "c", true)).toEqual({ gone: ["c"], abandoned: ["Z", "empty-X"] });
  });

  test("also from a box whose nodes never knew the lost one", () => {
    const { c2, ...old } = lost;
    const boxes = { c2: { ownerIds: ["X", "Y"] } };
    expect(dismiss({ c2, ...old }, "c", true, { boxes })).toMatchObject({
      abandoned: ["Z", "empty-X"],
    });
  });

  test("or only the slots of a node whose folder is lost", () => {
    const nodes = { "c:7000": { id: "new", slots: [] } };
    const boxes = { ...usual, a: "X -" };
    expect(dismiss(boxes, "c", false, { nodes })).toStartWith("c is still running");
    expect(dismiss(boxes, "c", true, { nodes })).toEqual({ gone: [], abandoned: ["Z", "empty-X"] });
  });
});

test("a box with an empty disk that finds its name late takes its place", () => {
  const takesPlace = (runId: string) => {
    const box = new Membership(firstRecord(emptyReport("new"), "10.0.0.2:7000", siteOf(usual)));
    box.takeName("b:7000", runId, ["a:7000", "b:7000", "c:7000"]);
    return succeeds(box.own, entry(box.site, "b"));
  };
  expect(["new", "a later run"].map(takesPlace)).toEqual([true, false]);
});
