import { expect, test } from "bun:test";
import { ipBytes, isLoopback, normalIp } from "../../../../src/base/net/ip.ts";

test.each([
  ["10.0.0.255", "10.0.0.255"],
  ["2001:0DB8:0:0:0:0:0:1", "2001:db8::1"],
  ["1:0:0:2:0:0:3:4", "1::2:0:0:3:4"],
  ["1:0:0:2:0:0:0:3", "1:0:0:2::3"],
  ["1::3:4:5:6:7:8", "1:0:3:4:5:6:7:8"],
  ["0:0:0:0:0:0:0:0", "::"],
  ["::ffff:102:304", "::ffff:1.2.3.4"],
  ["2001:db8::0:5efe:1.2.3.4", "2001:db8::5efe:102:304"],
  ["::0.0.0.2", "::2"],
  ["::ffff:1", "::255.255.0.1"],
  ["::102:304", "::1.2.3.4"],
])("%s has the normal form %s", (text, normal) => {
  expect(normalIp(text)).toBe(normal);
});

test.each([
  "",
  "host",
  "1.2.3",
  "1.2.3.256",
  "1.2.3.04",
  "1::2::3",
  "1:2:3:4:5:6:7",
  "1:2:3:4::5:6:7:8",
  "12345::",
  "::1.2.3.4:5",
  "1.2.3.4::",
  "1.2.3.4.",
  "::1:",
  "0x1.2.3.4",
  "::1\t",
  "::1]/[",
  "fe80::1%eth0",
])("%j is no address", (text) => {
  expect([normalIp(text), ipBytes(text)]).toEqual([null, null]);
});

test("bytes are in network order", () => {
  expect(ipBytes("1.2.3.4")).toEqual([1, 2, 3, 4]);
  expect(ipBytes("fe80::102")).toEqual([254, 128, ...new Array(12).fill(0), 1, 2]);
});

test("loopback addresses", () => {
  expect(["127.0.0.9", "::1", "12.7.0.1", "::"].filter(isLoopback)).toEqual(["127.0.0.9", "::1"]);
});
