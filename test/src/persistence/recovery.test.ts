/** The table of `judgeFiles`, case by case. The node was stopped at the time 1000. */
import { expect, test } from "bun:test";
import { parseRecord, recordVariables } from "../../../src/persistence/file-record.ts";
import { judgeFiles } from "../../../src/persistence/recovery.ts";

const own = (digest) => ({ digest, modifiedMs: 1000 });
const copied = (digest) => ({ digest, modifiedMs: 1001 });
const stopped = { stoppedWith: "aa,bb,1000", stoppedFiles: "100,900,90:100,50:100,500:900" };
const point = { replid: "e".repeat(40), offset: 700 };
const exactPoint = { ...point, ancestors: [], quietFrom: 700 };
const log = { point, exactPoint, position: undefined, change: undefined };

const judge = (facts, variables = stopped) =>
  judgeFiles({ isInSite: true, record: parseRecord(variables), ...facts });

/** The files are the manifest, the base and the incremental file, each as `bytes:time`. */
function folder(text, changedMs = 900) {
  return parseRecord({ ...stopped, stoppedFiles: text.replace(",", `,${changedMs},`) }).stop.folder;
}

test.each([
  ["the same files", { rdb: own("aa"), aof: own("bb") }, "whole"],
  ["no files, and none needed", {}, "whole"],
  ["a touched RDB file beside the log", { rdb: copied("aa"), aof: own("bb") }, "whole"],
  ["an equal RDB file that was written again", { rdb: copied("aa") }, "restoredRdb"],
  ["an equal log that was written again", { rdb: own("aa"), aof: copied("bb") }, "restoredLog"],
  ["another RDB file with an old time", { rdb: own("cc"), aof: copied("bb") }, "restoredRdb"],
  ["another RDB file in the place of the log", { rdb: own("cc"), log: "missing" }, "restoredRdb"],
  ["two other files", { rdb: own("cc"), aof: own("dd") }, "restoredLog"],
  ["an edited log", { aof: own("dd"), log: { ...log, change: "x" } }, "restoredLog"],
  ["a changed byte", { aof: own("bb"), log: { ...log, change: "x" } }, "changed"],
  [
    "a changed byte in a copied folder",
    { aof: copied("bb"), log: { ...log, change: "x" } },
    "changed",
  ],
  ["only the old RDB file", { rdb: own("aa"), log: "missing" }, "changed"],
  ["the same outside of a site", { rdb: own("aa"), log: "missing", isInSite: false }, "whole"],
])("after a stop, %s", (_, facts, kind) => {
  expect(judge(facts).kind).toBe(kind);
});

test.each([
  ["is shorter", folder("100,90:100,50:100,499:2000"), "behind"],
  ["is shorter, and chown has run", folder("100,90:100,50:100,499:900", 2000), "behind"],
  ["has fallen back to an old state", folder("100,90:100,50:100,499:500"), "behind"],
  ["is overwritten at its end", folder("100,90:100,50:100,500:2000"), "behind"],
  ["has a shorter manifest", folder("100,89:2000,50:100"), "changed"],
  ["is longer", folder("100,90:100,50:100,501:2000"), "restoredLog"],
  ["is shorter in a touched folder", folder("2000,90:100,50:100,499:900"), "restoredLog"],
  ["is an older copy with its times", folder("100,90:100,50:100,499:500", 2000), "restoredLog"],
  [
    "is such a copy, made under an early clock",
    folder("100,90:100,50:100,499:500", 5),
    "restoredLog",
  ],
  ["has its manifest written again", folder("100,90:2000,50:100,499:900"), "restoredLog"],
  ["has a shorter manifest and another base", folder("100,89:2000,50:2000"), "restoredLog"],
])("in a site, a log that %s", (_, found, kind) => {
  // The same fault may have cut the RDB file.
  expect(judge({ rdb: own("cc"), aof: copied("dd"), folder: found }).kind).toBe(kind);
});

test.each([
  [folder("100,90:100,50:100,499:2000"), "behind"],
  [folder("100,40:2000,5000:100"), "behind"],
  [folder("100,60:2000,50:100,9000:100"), "behind"],
  [folder("100,90:100,50:100,499:900", 2000), "restoredLog"],
])("the record of release 0.2.0 with %j", (found, kind) => {
  const variables = { stoppedWith: "aa,bb,1000", stoppedFolder: "ee,500", stoppedFront: "11,90" };
  expect(judge({ aof: copied("dd"), folder: found }, variables).kind).toBe(kind);
});

test.each([
  ["a crash", {}, { log }, "recent"],
  ["a damaged record", { stoppedWith: "aa,bb" }, { rdb: copied("cc") }, "recent"],
  ["a crash, without the log", {}, { log: "missing" }, "changed"],
  [
    "a stop without a log",
    { stoppedWith: "aa,,1000" },
    { rdb: own("aa"), log: "missing" },
    "whole",
  ],
  ["a stop in doubt", { ...stopped, stoppedInDoubt: "1" }, { aof: own("bb") }, "behind"],
  [
    "a restore after that",
    { ...stopped, stoppedInDoubt: "1" },
    { aof: copied("bb") },
    "restoredLog",
  ],
  ["a crash after a restore", { restoredFrom: "dd" }, { aof: own("dd") }, "stillRestored"],
  ["the same with later writes", { restoredFrom: "dd" }, { aof: own("ee") }, "recent"],
  ["a crash, before the point of serving", {}, { log, servedFrom: 701 }, "behind"],
  ["a crash, at that point", {}, { log, servedFrom: 700 }, "recent"],
])("%s", (_, variables, facts, kind) => {
  expect(judge(facts, variables).kind).toBe(kind);
});

test("a node continues only from files that are a state of its own data", () => {
  const shorter = folder("100,90:100,50:100,499:2000");
  expect(judge({ aof: own("bb"), log }).point).toEqual(exactPoint);
  expect(judge({ aof: own("dd"), folder: shorter, log }).point).toEqual(exactPoint);
  expect(judge({ aof: own("dd"), log }).point).toEqual(point);
  const changed = judge({ log: { ...log, change: "x" }, servedFrom: 0 }, {});
  expect(changed).toMatchObject({ point: { replid: "" }, endsEarly: true });
});

test.each([
  ["its own mark", { term: 2 }, {}, "whole", true, true],
  ["a mark before the term that it has held", { term: 1 }, {}, "behind", true, false],
  ["a mark after its promise", { term: 4 }, {}, "forgetful", true, false],
  ["the mark of another node", { term: 4, owner: "other" }, {}, "behind", false, false],
  ["other files than at its stop", { term: 2 }, { aof: own("dd") }, "restoredLog", false, false],
])("a durable copy with %s", (_, marker, facts, kind, hasPosition, continues) => {
  const position = { owner: "me", offset: 700, ...marker };
  const copy = { owner: "me", term: 3, heldTerm: 2 };
  const worth = judge({ aof: own("bb"), log: { ...log, position }, copy, ...facts });
  const found = [worth.kind, worth.position !== undefined, "ancestors" in worth.point];
  expect(found).toEqual([kind, hasPosition, continues]);
});

test("a changed term in a marker condemns no nodes.conf, unless that has no term at all", () => {
  const changed = { ...log, position: { owner: "me", term: 9, offset: 700 }, change: "x" };
  const kindWith = (term, hasChangedMarkers) =>
    judge(
      { log: { ...changed, hasChangedMarkers }, copy: { owner: "me", term, heldTerm: term } },
      {},
    ).kind;
  expect([kindWith(1, true), kindWith(0, true)]).toEqual(["changed", "forgetful"]);
  // A change elsewhere, as in the manifest, casts no doubt on the marker.
  expect(kindWith(1, false)).toBe("forgetful");
});

test("a record survives its variables", () => {
  for (const variables of [{}, { ...stopped, stoppedInDoubt: "1", restoredFrom: "dd" }])
    expect(recordVariables(parseRecord(variables))).toEqual(variables);
});

test("after a command has failed, only a node with the last write is ahead", () => {
  const worth = judge({ log: { ...log, lacksWrites: true } }, {});
  expect([worth.kind, worth.point]).toEqual(["behind", { ...point, offset: 699 }]);
});

test("files that are apart from the stream keep their offset and position, but do not continue", () => {
  const position = { owner: "me", term: 2, offset: 700 };
  const copy = { owner: "me", term: 2, heldTerm: 2 };
  const worth = judge({ log: { ...log, position, isApart: true }, copy }, {});
  expect([worth.kind, worth.point, worth.position]).toEqual(["recent", point, position]);
});

test("the hint to touch the folder comes only where that makes a restore", () => {
  for (const files of ["90:100,50:100,499:900", "89:2000,50:100"]) {
    const at = (folderMs) => judge({ aof: own("dd"), folder: folder(`${folderMs},${files}`) });
    expect(at(100).reason).toEndWith(
      "run 'touch' on the file's folder after truncating it and before starting the node",
    );
    expect(at(2000).kind).toBe("restoredLog");
  }
  expect(judge({ rdb: own("aa"), log: "missing" }).reason).toMatch(
    /lost its manifest.* its copy will be used$/,
  );
});
