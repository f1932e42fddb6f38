import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { passwordHash } from "../../../../../src/base/hashes/password-hash.ts";
import { placesOf, writeLayout } from "../../../../../src/cli/up/layout.ts";
import {
  correctFile,
  storedPassword,
  storedPrimary,
} from "../../../../../src/cli/up/sentinel/files.ts";
import { readConfig, writeConfig } from "../../../../../src/supervisor/config-file.ts";

const host = "127.0.0.1";
const layout = { nodes: 6, replicas: 2, port: 7050, host, formed: true, sentinel: true };
let directory: string;
let places: ReturnType<typeof placesOf>;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-sentinel-files-"));
  writeLayout(directory, layout, 5000);
  places = placesOf(directory, layout);
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

test("the sentinel with the greatest epoch names the primary, and the servers' roles follow", () => {
  expect(storedPrimary(places)).toEqual({ host, port: 7050 });
  writeConfig(places[4], [
    `sentinel monitor mymaster ${host} 7051 2`,
    "sentinel config-epoch mymaster 10",
  ]);
  writeConfig(places[5], [
    `sentinel monitor mymaster ${host} 7052 2`,
    "sentinel config-epoch mymaster 9",
  ]);
  writeConfig(places[0], ["# mine"]);
  writeConfig(places[1], [`SLAVEOF ${host} 7050`, "# mine"]);
  for (const place of places) correctFile(place, storedPrimary(places), undefined);
  expect(readConfig(places[0])).toEqual(["# mine", `replicaof ${host} 7051`]);
  expect(readConfig(places[1])).toEqual(["# mine"]);
});

test("a new password replaces the old one everywhere, and the empty one removes it", () => {
  const [server, , , sentinel] = places;
  writeConfig(server, [
    "requirepass old",
    "primaryauth old",
    `user default on #${passwordHash("old")} +@all`,
  ]);
  for (const place of [server, sentinel]) correctFile(place, undefined, 'n"ä\n');
  const quoted = '"n\\"\\xc3\\xa4\\n"';
  expect(readConfig(server)).toEqual([
    `requirepass ${quoted}`,
    `masterauth ${quoted}`,
    `user default on +@all #${passwordHash('n"\xc3\xa4\n')}`,
  ]);
  expect(readConfig(sentinel).slice(-2)).toEqual([
    `requirepass ${quoted}`,
    `sentinel auth-pass mymaster ${quoted}`,
  ]);
  expect(statSync(join(sentinel.directory, "sentinel.conf")).mode & 0o777).toBe(0o600);
  expect(storedPassword(places)).toBe('n"ä\n');
  correctFile(server, undefined, "");
  expect(readConfig(server)).toEqual(["user default on +@all nopass"]);
});

test("the password of another user is kept", () => {
  writeConfig(places[0], ["masteruser copy", "masterauth own"]);
  correctFile(places[0], undefined, "new");
  expect(readConfig(places[0])).toEqual(["masteruser copy", "masterauth own", 'requirepass "new"']);
});
