import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readConfig, writeConfig } from "../../../src/supervisor/config-file.ts";
import { probeDisk } from "../../../src/supervisor/directory.ts";
import { addedPortsProblem, busPortsProblem } from "../../../src/supervisor/port-ranges.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-supervisor-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("the probe of a disk leaves no file, and names what prevents writing", () => {
  const inner = join(directory, "a", "b");
  expect(probeDisk(inner)).toBeUndefined();
  expect(readdirSync(inner)).toEqual([]);
  writeFileSync(join(directory, "file"), "");
  expect(probeDisk(join(directory, "file", "b"))).toEndWith("is not a directory");
});

test("a node's file keeps bytes that are no UTF-8", () => {
  const place = { host: "127.0.0.1", port: 7000, directory };
  writeConfig(place, ["port 7000", "# caf\xe9"]);
  expect(readConfig(place)).toEqual(["port 7000", "# caf\xe9"]);
});

test("ranges of ports end at 65535, and do not overlap", () => {
  expect(busPortsProblem({ nodes: 3, port: 55_533 })).toBeUndefined();
  expect(busPortsProblem({ nodes: 3, port: 55_534 })).toContain("bus ports up to 65536");
  expect(addedPortsProblem({ nodes: 3, port: 7000, plainPort: 7003 })).toBeUndefined();
  expect(addedPortsProblem({ nodes: 3, port: 7000, plainPort: 17_002 })).toContain(
    "their bus ports are 17000 to 17002",
  );
});
