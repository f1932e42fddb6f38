import { expect, test } from "bun:test";
import { parseAddress } from "../../../../../src/cli/cluster/manager/addresses.ts";

test.each([
  ["db.example:7000", "db.example"],
  ["10.0.0.1:7000@17000", "10.0.0.1"],
  ["[::1]:7000", "::1"],
  ["::1:7000", "::1"],
])("%s is an address", (text, host) => {
  expect(parseAddress(text)).toEqual({ host, port: 7000 });
});

test.each(["", "host", ":7000", "[]:7000", "host:0", "host:70x"])("%j is none", (text) => {
  expect(parseAddress(text)).toBeUndefined();
});
