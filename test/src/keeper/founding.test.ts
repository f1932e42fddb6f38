import { expect, test } from "bun:test";
import { silences } from "../../../src/health/box-phrases.ts";
import { Founding, searchSite } from "../../../src/keeper/founding.ts";
import { boxesMax, membersMax } from "../../../src/keeper/limits.ts";
import type { BoxReport } from "../../../src/keeper/report.ts";
import { mergeSites } from "../../../src/keeper/site.ts";
import { answer, emptyReport, member, siteOf, usual } from "./sites.ts";

/** The IDs are hexadecimal: a ^ b ^ c is d. */
function search(changes: Record<string, Partial<BoxReport>> = {}, own = "a") {
  const report = (id: string): BoxReport => emptyReport(id, { proposal: "d", ...changes[id] });
  return searchSite(
    report(own),
    [..."abc"].map((id) => answer(report(id), `${id}:7000`)),
  );
}

test("all boxes of the list found the site when all propose it", () => {
  const seats = [..."abc"].map((id) => ({ name: `${id}:7000`, isWitness: id === "c" }));
  expect(search({ c: { isWitness: true } })).toEqual({
    kind: "found",
    site: {
      id: "d",
      isEncrypted: true,
      sharesUsers: true,
      backsUpConfiguration: true,
      preallocates: true,
      hasShortDoubles: true,
      isDurable: true,
      isDurableByDefault: true,
      modeVersion: 1,
      shape: {},
      seats,
      members: [],
      wasWhole: false,
      abandoned: [],
    },
    isNew: true,
  });
});

test.each([
  [{ proposal: undefined }, "3 of 3 boxes; b is not ready"],
  [{ proposal: "e" }, "3 of 3 boxes; b is not ready"],
  [{ name: undefined }, "3 of 3 boxes; b is not ready"],
  [{ proposal: "e", list: ["b:7000"] }, "3 of 3 boxes; b has a different --join list: b:7000"],
])("a box proposes and waits while another has %j", (b, text) => {
  expect(search({ b })).toEqual({ kind: "wait", text, proposal: "d" });
});

test.each(["", "xyz"])("a box with the ID %p founds nothing", (id) => {
  expect(search({ b: { id } })).toEqual({
    kind: "wait",
    text: "3 of 3 boxes; b has an invalid ID",
  });
});

test("the majority is not enough", () => {
  const a = emptyReport("a");
  const b = emptyReport("b");
  const silent = { contact: "c:7000", silence: "refuses the connection" };
  expect(searchSite(a, [answer(a), answer(b), silent])).toEqual({
    kind: "wait",
    text: "2 of 3 boxes; c refuses the connection",
  });
});

test("a box that is not in the list founds nothing", () => {
  expect(search({}, "e")).toEqual({
    kind: "wait",
    text: "this box is not in the --join list, and is waiting until the listed boxes have created the site",
  });
});

test("the founders need the same options, and must make a site", () => {
  expect(search({ b: { shape: { shards: 1 } } })).toEqual({
    kind: "wait",
    text: "b has --shards 1, but this box has neither --shards nor --replicas",
  });
  expect(search({ c: { id: "b" } })).toEqual({
    kind: "wait",
    text: "3 of 3 boxes; automatic failover needs three boxes, or two and a witness",
  });
});

const plain = { hasPlainClients: true };

test.each([
  ["all boxes have a plain port", { a: plain, b: plain, c: plain }, { shards: 1 }],
  ["only one box has it", { b: plain }, { shards: 1 }],
  ["a witness lacks it", { a: plain, b: plain, c: { isWitness: true } }, { shards: 1 }],
  ["a box runs 0.5.0", { a: plain, b: plain, c: { release: "0.5.0, commit 1a2b3c4d" } }, {}],
])("without --shards, all founders choose the same shape if %s", (_, changes, shape) => {
  for (const own of "abc") expect(search(changes, own).site.shape).toEqual(shape);
});

test("founders create a durable site, unless one of them has a setting against that", () => {
  expect(search({ b: plain }).site).toMatchObject({ isDurable: true, isDurableByDefault: true });
  const ownSettings = [{ name: "appendfsync", value: "everysec" }];
  expect(search({ b: { ownSettings } }).site.isDurable).toBeUndefined();
});

test("a plain port changes neither given options nor an existing site", () => {
  const all = (shape) => ({ a: { ...plain, shape }, b: { shape }, c: { shape } });
  expect(search(all({ shards: 3 })).site.shape).toEqual({ shards: 3 });
  expect(search(all({ replicas: 1 })).text).toMatch(/has one shard, unless .*; use --replicas 2$/);
  const site = siteOf(usual);
  expect(search({ a: plain, c: { site } })).toEqual({ kind: "found", site, isNew: false });
});

test("one box with a site prevents a second founding", () => {
  const site = siteOf(usual);
  expect(search({ c: { site } })).toEqual({ kind: "found", site, isNew: false });
});

test("a box with a damaged record founds nothing, joins only its site, and keeps its nodes", () => {
  const site = siteOf(usual);
  const founding = new Founding(5000, { siteId: site.id, nodeCount: 5, rescue: "Serve it" });
  const round = (b, c) => {
    const sites = { a: undefined, b, c };
    const reports = [..."abc"].map((id) => emptyReport(id, { proposal: "d", site: sites[id] }));
    const answers = reports.map((report) => answer(report, `${report.id}:7000`));
    return founding.round(reports[0], answers, 0);
  };
  const other = siteOf(usual, { id: "e" });
  expect([round(), founding.proposal, round(other)]).toEqual([undefined, undefined, undefined]);
  expect(founding.text).toContain("no other box of its site answers. Serve it");
  expect(round(other, site)).toMatchObject({ record: { site: { id: site.id }, nodeCount: 5 } });
});

test("a box joins what all copies know", () => {
  const site = siteOf({ ...usual, d: "-" });
  expect(search({ b: { site: siteOf(usual) }, c: { site } })).toEqual({
    kind: "found",
    site,
    isNew: false,
  });
});

test("a box does not choose between two sites", () => {
  expect(search({ b: { site: siteOf(usual) }, c: { site: siteOf(usual, { id: "e" }) } })).toEqual({
    kind: "wait",
    text: "b and c belong to different sites",
  });
});

test("a box that joins may leave out the site's options, but not contradict them", () => {
  const c = { site: siteOf(usual, { shape: { shards: 1 } }) };
  expect(search({ c })).toHaveProperty("site");
  expect(search({ a: { shape: { shards: 3 } }, c })).toEqual({
    kind: "wait",
    text: "the site was created with --shards 1, but this box has --shards 3",
  });
});

test.each([
  [boxesMax, "member", `the site has ${boxesMax} boxes, which is the maximum`],
  [
    membersMax,
    "gone",
    `the site has had ${membersMax} boxes over its lifetime, which is the maximum`,
  ],
] as const)("a site with %d entries of the state %s is full", (length, state, text) => {
  const members = Array.from({ length }, (_, i) => member(`m${i}`, { state }));
  expect(search({ c: { site: siteOf(usual, { members }) } })).toEqual({ kind: "wait", text });
});

test("a site gets more databases if a founder wants them", () => {
  const siteWith = (...wishes: number[]) => {
    const [a, b, c] = wishes.map((databases) => ({ databases }));
    return search({ a, b, c }).site;
  };
  const sites = [siteWith(1, 16, 16), siteWith(1, 1, 1)];
  expect(sites.map(({ databases }) => databases)).toEqual([16, undefined]);
  const [whole, dropped] = sites;
  expect([mergeSites(whole, dropped), mergeSites(dropped, whole)]).toEqual([whole, whole]);
});

test("a box that joins does not turn on reserved space, and no merge turns it off", () => {
  const old = siteOf(usual);
  const joined = searchSite(emptyReport("e"), [answer(emptyReport("b", { site: old }))]).site;
  expect(joined.preallocates).toBeUndefined();
  const founded = { ...old, preallocates: true };
  for (const site of [mergeSites(old, founded), mergeSites(founded, old)])
    expect(site.preallocates).toBe(true);
});

test("a box that lists one of an older release says what to do", () => {
  const older = { contact: "a:7000", silence: silences.olderRelease };
  expect(searchSite(emptyReport("b"), [older]).text).toEndWith(
    `a ${silences.olderRelease}; stop all boxes that have the older release, and start them with the newer one`,
  );
});

test("a box that lists only a silent box asks for a running one", () => {
  const own = emptyReport("b", { list: ["a:7000"] });
  const silent = { contact: "a:7000", silence: "refuses the connection" };
  expect(searchSite(own, [silent]).text).toEndWith("list a running box in --join");
});

test.each([[["a:7000"]], [["a:7000", "b:7000", "c:7000"]]])(
  "a box with the list %j is told to copy the secret if a listed box has another",
  (list) => {
    const answer = { contact: "a:7000", silence: "has another secret" };
    expect(searchSite(emptyReport("b", { list }), [answer]).text).toEndWith(
      "a has another secret; give all boxes the same secret file, which needs no restart",
    );
  },
);

test("only founders that all know it choose short doubles, and no merge undoes that", () => {
  expect(search({ c: { release: "0.5.0" } }).site.hasShortDoubles).toBeUndefined();
  const old = siteOf(usual);
  const founded = { ...old, hasShortDoubles: true };
  for (const site of [mergeSites(old, founded), mergeSites(founded, old)])
    expect(site.hasShortDoubles).toBe(true);
});
