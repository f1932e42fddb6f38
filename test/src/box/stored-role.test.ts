import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isStoredAsReplica, stoppedPrimariesText } from "../../../src/box/stored-role.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

function placeOf(port: number, role: string, slots = "") {
  const directory = newFolder();
  const line = `${"a".repeat(40)} 10.0.0.1:${port}@1 myself,${role} 0 0 1 connected${slots}\n`;
  writeFileSync(join(directory, "nodes.conf"), line);
  return { port, directory };
}

test("only a node that has stopped with slots gets a warning", () => {
  const places = [
    placeOf(7000, `slave ${"b".repeat(40)}`),
    placeOf(7001, "master -", " 0-99"),
    placeOf(7002, "master -"),
    { port: 7003, directory: newFolder() },
  ];
  expect(places.map(isStoredAsReplica)).toEqual([true, false, false, false]);
  expect(stoppedPrimariesText(places)).toMatch(/^No replica took over from node 7001\. .*\n$/);
});
