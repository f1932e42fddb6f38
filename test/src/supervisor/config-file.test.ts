import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readEditedConfig } from "../../../src/supervisor/config-file.ts";
import { unmarkedCause } from "../../support/samples/saved-forms.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-config-file-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("a node's file in UTF-16 is read only if it has a byte order mark", () => {
  const place = { directory, port: 7000 };
  const path = join(directory, "redis.conf");
  writeFileSync(path, "\ufeffport 7000\r\nhz 20\r\n", "utf16le");
  expect(readEditedConfig(place)).toEqual(["port 7000", "hz 20"]);
  writeFileSync(path, "port 7000\r\nhz 20\r\n", "utf16le");
  expect(() => readEditedConfig(place)).toThrow(unmarkedCause);
});
