import { expect, test } from "bun:test";
import { siteSchema } from "../../../../src/box/peers/schema.ts";
import { dismissal } from "../../../../src/keeper/dismissal.ts";
import { healthOf } from "../../../../src/keeper/health.ts";
import { mergeSites } from "../../../../src/keeper/site.ts";
import { acceptSize } from "../../../../src/keeper/small/intended-size.ts";
import { member, siteOf, surveyOf } from "../sites.ts";

const smallOn = (boxId) => ({ shape: { shards: 1 }, small: { boxId, shards: 1 } });
const pair = { a: "X", b: "x" };

/** The boxes that `site` does not know yet have joined it. */
function survey(boxes, site, release = "0.6.0") {
  const joined = siteOf(boxes).members.filter(
    ({ id }) => !site.members?.some((it) => it.id === id),
  );
  const members = [...(site.members ?? []), ...joined];
  const reports = Object.fromEntries(Object.keys(boxes).map((id) => [id, { release }]));
  return surveyOf(boxes, { site: { ...site, members }, boxes: reports });
}

function verdict(boxes, site) {
  const { level, causes, notes } = healthOf(survey(boxes, site));
  return [level, ...[...causes, ...notes].map(({ code }) => code)].join(" ");
}

/** Returns the record after the silent boxes were removed, as it is read from a disk. */
function without(boxes, site, isAlone, release) {
  const from = survey(boxes, site, release);
  const names = from.silent.map(({ member }) => member.name);
  return siteSchema.parse(dismissal(from, names[0], true, names, 0, isAlone).site);
}

const promoted = (release) => without({ a: "X", b: "silent x" }, smallOn("b"), true, release);
const lastOfThree = (release) =>
  without({ a: "X", b: "silent x", c: "silent x" }, { shape: { shards: 1 } }, true, release);

test.each(["0.5.0", "0.6.0"])(
  "after a recovery by %s, each lost box needs a replacement",
  (release) => {
    const unreplaced = "at-risk box-unreplaced";
    expect(verdict({ a: "X" }, promoted(release))).toBe(unreplaced);
    expect(verdict({ a: "X", d: "witness -" }, promoted(release))).toBe(unreplaced);
    expect(verdict({ a: "X", d: "x" }, promoted(release))).toBe("healthy one-voter");
    expect(verdict({ a: "X", d: "x" }, lastOfThree(release))).toBe(unreplaced);
    expect(verdict({ a: "X", d: "x", e: "x" }, lastOfThree(release))).not.toContain("unreplaced");
  },
);

test("a box that was lost long ago is not missed again", () => {
  const site = { ...smallOn("b"), members: [member("z", { state: "gone" })] };
  const recovered = without({ a: "X", b: "silent x" }, site, true);
  expect(verdict({ a: "X", d: "x" }, recovered)).toBe("healthy one-voter");
});

test("the removal of a dead second box does not choose the size either", () => {
  const site = without({ a: "X", b: "silent x" }, smallOn("a"), false);
  expect(verdict({ a: "X" }, site)).toBe("at-risk box-unreplaced");
});

test("the operator's word holds in any merge, until another box is lost", () => {
  const before = lastOfThree();
  const two = { a: "X", d: "x" };
  const { site } = acceptSize(survey(two, before), before, 2);
  const dropped = { ...site, small: { ...site.small, intended: undefined } };
  for (const old of [before, dropped])
    for (const merged of [mergeSites(site, old), mergeSites(old, site)])
      expect(verdict(two, merged)).toBe("healthy one-voter");
  const later = without({ a: "X", d: "silent x" }, site, false);
  expect(verdict({ a: "X" }, mergeSites(site, later))).toBe("at-risk box-unreplaced");
});

test("nothing new is stored beside a box of 0.5.0", () => {
  expect(promoted("0.5.0").small).toEqual({ boxId: "a", shards: 1 });
  const from = survey(pair, smallOn("a"), "0.5.0");
  expect(acceptSize(from, from.site, 2).reason).toContain("upgrade them first");
});

test.each([
  [pair, smallOn("a"), 1, "boxes with data is 2"],
  [{ a: "X", b: "silent x" }, smallOn("a"), 1, "all boxes and nodes must answer"],
  [{ a: "X", b: "x", c: "x" }, {}, 2, "only for a site of one or two"],
])("%j with %j refuses --boxes %d", (boxes, site, count, reason) => {
  const from = survey(boxes, site);
  expect(acceptSize(from, from.site, count).reason).toContain(reason);
});
