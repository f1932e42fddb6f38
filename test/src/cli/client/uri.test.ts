/** The URIs of servers that the client takes. */
import { expect, test } from "bun:test";
import { parseUri } from "../../../../src/cli/client/uri.ts";

test.each([
  ["redis://host:7000?timeout=5", { host: "host", port: 7000, timeoutMs: 5000 }],
  ["redis://host?db=3&password=a%26b#x", { host: "host", database: 3, password: "a&b" }],
  ["valkey://[::1]:7000/2?db=3", { host: "::1", port: 7000, database: 2 }],
  ["redis://[::1]", { host: "::1" }],
  ["redis://::1:7000", { host: "::1", port: 7000 }],
  ["valkeys://:a?b/c@host", { tls: true, host: "host", password: "a?b/c" }],
  ["redis://host?pool=2", { host: "host", warning: expect.stringContaining("pool") }],
  ["redis://host:70x", "Invalid port in the URI"],
  ["redis://host?db=x", "Invalid database in the URI"],
  ["redis://ann:p@ss@host", expect.stringContaining("%40")],
])("the URI %s", (uri, expected) => {
  expect(parseUri(uri)).toEqual(expected);
});
