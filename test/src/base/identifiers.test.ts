import { expect, test } from "bun:test";
import {
  isAddressText,
  isHostnameText,
  isIpAddress,
  isNodeId,
} from "../../../src/base/identifiers.ts";

test("a node ID has 40 lower-case letters or digits", () => {
  const id = "0z".repeat(20);
  expect([id, id.slice(1), `${id}0`, `${id}\n`, id.toUpperCase()].filter(isNodeId)).toEqual([id]);
});

test.each([
  ["an address", isAddressText, "fe80::1%eth0", 45],
  ["a hostname", isHostnameText, "db-1.example", 255],
])("%s has a limited length, and no separator of nodes.conf", (_, isValid, sample, lengthMax) => {
  const valid = ["", sample, "a".repeat(lengthMax)];
  expect([...valid, "a".repeat(lengthMax + 1), "a b", "a,b", "a@1", "a\n"].filter(isValid)).toEqual(
    valid,
  );
});

test("a name with digits is no IP address", () => {
  expect(["1.2.3.4", "::1", "1.2.3.example", "1.2.3"].filter(isIpAddress)).toEqual([
    "1.2.3.4",
    "::1",
  ]);
});
