import { expect, test } from "bun:test";
import {
  addressText,
  isAddressText,
  isAnnouncedName,
  isHostName,
  isIpAddress,
  isWellFormedName,
  splitAddress,
} from "../../../../src/base/net/address.ts";

test.each([
  ["box1", "box1:7000"],
  ["192.0.2.1", "192.0.2.1:7000"],
  ["2001:db8::1", "[2001:db8::1]:7000"],
  ["", ":7000"],
])("the host '%s' is written as %s, and read back", (host, text) => {
  expect(addressText(host, 7000)).toBe(text);
  expect(addressText({ host, port: 7000 })).toBe(text);
  expect(splitAddress(text)).toEqual({ host, port: 7000 });
});

test("an IPv6 address is also read without brackets, as MOVED has it", () => {
  expect(splitAddress("::1:7000")).toEqual({ host: "::1", port: 7000 });
});

test("a text without a port stays whole", () => {
  expect(splitAddress("box1")).toEqual({ host: "box1", port: Number.NaN });
});

test.each([
  ["an address", isAddressText, "fe80::1%eth0", 45],
  ["a hostname", isAnnouncedName, "db-1.example", 255],
])("%s has a limited length, and no separator of nodes.conf", (_, isValid, sample, lengthMax) => {
  const valid = ["", sample, "a".repeat(lengthMax)];
  expect([...valid, "a".repeat(lengthMax + 1), "a b", "a,b", "a@1", "a\n"].filter(isValid)).toEqual(
    valid,
  );
});

test.each([
  // The name; for the resolver; well formed; announced.
  ["db-1.example.", true, true, true],
  ["app_db_1", true, true, false],
  ["-a", true, false, true],
  ["a..b", true, false, true],
  ["10.0.0", true, false, true],
  ["a".repeat(254), true, false, true],
  ["a".repeat(256), false, false, false],
  ["", false, false, true],
  ["a:1", false, false, false],
  ["a\n", false, false, false],
])("the rules for names differ on purpose: %#", (name, ...expected) => {
  expect([isHostName(name), isWellFormedName(name), isAnnouncedName(name)]).toEqual(expected);
});

test("a name with digits is no IP address", () => {
  expect(["1.2.3.4", "::1", "1.2.3.example", "1.2.3"].filter(isIpAddress)).toEqual([
    "1.2.3.4",
    "::1",
  ]);
});
