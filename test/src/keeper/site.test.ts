import { expect, test } from "bun:test";
import { mergeSites, shortName } from "../../../src/keeper/site.ts";
import { member, siteOf, usual } from "./sites.ts";

test("copies merge in either order: later entries win, and a box that is gone stays so", () => {
  const later = member("a", { version: 2, state: "leaving" });
  const gone = member("b", { state: "gone" });
  const left = siteOf(usual, { members: [later, gone], wasWhole: false, abandoned: ["Y"] });
  const members = [member("a"), member("b", { version: 9 }), member("c")];
  const right = siteOf(usual, { members, abandoned: ["X"] });
  const merged = siteOf(usual, { members: [later, gone, member("c")], abandoned: ["X", "Y"] });
  expect(mergeSites(left, right)).toEqual(merged);
  expect(mergeSites(right, left)).toEqual(merged);
});

test.each([
  ["box.example", "box.example:7000"],
  ["2001:db8::1", "[2001:db8::1]:7000"],
])("%s is shown without the port of the own box", (host, name) => {
  expect(shortName(name, 7000)).toBe(host);
  expect(shortName(name, 7100)).toBe(name);
});
