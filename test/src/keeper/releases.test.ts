/** What the keeper does about the releases of the other boxes. */
import { expect, test } from "bun:test";
import { silences } from "../../../src/health/box-phrases.ts";
import { usualCause } from "../../../src/health/cause.ts";
import { adviceLines, advisesRecovery, isShutOut } from "../../../src/health/site.ts";
import { dismissal } from "../../../src/keeper/dismissal.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { allMembersRun } from "../../../src/keeper/releases.ts";
import { Survey } from "../../../src/keeper/survey.ts";
import { answer, emptyReport, reportsOf, surveyOf, usual } from "./sites.ts";

const running = (release) => ({ boxes: { c: { release: `${release}, commit 1a2b3c4d` } } });
const outdated = { causes: [usualCause("node-outdated", { subject: "" })] };

test.each([
  ["all have it", usual, running("0.6.0"), true],
  ["one has a later release", usual, running("0.10.0"), true],
  ["one has the previous release", usual, running("0.5.0"), false],
  ["a box is silent", { ...usual, c: "Z y silent" }, {}, false],
  ["a node is silent", { ...usual, c: "Z down" }, {}, false],
  ["a node has outlived the upgrade", usual, { nodes: { "c:7001": outdated } }, false],
])("whether a feature of 0.6.0 may be used when %s", (_, boxes, details, isAllowed) => {
  expect(allMembersRun(surveyOf(boxes, details), "0.6.0")).toBe(isAllowed);
});

const [own, second, third] = reportsOf(usual);
const refused = ({ name, nodes }, contact = name) => ({
  contact,
  silence: silences.olderRelease,
  refusedNodeIds: nodes.map(({ id }) => id),
});

test("the nodes of an older box are shut out, until it answers with a newer release at any address", () => {
  const idsWith = (...answers) => new Survey(own.site, own, answers).refusedNodeIds;
  expect(idsWith(answer(second), refused(third))).toEqual(["Z", "c1"]);
  expect(idsWith(answer(second), answer(third), refused(third, "former:7000"))).toEqual([]);
});

test("a box among older ones names the upgrade, and no recovery", () => {
  const { level, causes } = healthOf(new Survey(own.site, own, [refused(second), refused(third)]));
  expect([level, advisesRecovery(causes), isShutOut(causes)]).toEqual(["down", false, true]);
  expect(adviceLines(causes)[0]).toMatch(/^b runs a release before .*: stop all boxes that have/);
});

test("no recovery removes a box that still runs with an older release", () => {
  const applicants = ["d", "e"].map((id) => answer(emptyReport(id, { appliesTo: "site" })));
  const survey = new Survey(own.site, own, [refused(second), refused(third), ...applicants]);
  expect(dismissal(survey, "b", true, ["c:7000"], 0).reason).toStartWith("b is not lost, but runs");
});
