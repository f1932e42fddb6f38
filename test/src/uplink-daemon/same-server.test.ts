import { expect, test } from "bun:test";
import { splitAddress } from "../../../src/base/net/address.ts";
import { asSeenFromHere, leadsToSite } from "../../../src/uplink-daemon/same-server.ts";

// These addresses are only compared. Nothing connects to them.
test.each([
  ["198.51.100.5:6379", "198.51.100.5:6379", "203.0.113.1:6379", true],
  ["127.0.0.1:6379", "[::1]:6379", "203.0.113.1:6379", true],
  ["127.0.0.1:6380", "127.0.0.1:6379", "203.0.113.1:6379", false],
  ["127.0.0.3:6379", "127.0.0.1:6379", "127.0.0.2:6379", false],
  ["127.0.0.1:6379", "127.0.0.1:6379", "localhost:6379", false],
])(
  "%s is refused for the site %s and the centre %s: %p",
  async (announced, site, centre, isRefused) => {
    expect(
      await leadsToSite(splitAddress(announced), [splitAddress(site)], splitAddress(centre)),
    ).toBe(isRefused);
  },
);

test("a loopback address belongs to the machine that names it", () => {
  const hostFor = (host: string) =>
    asSeenFromHere({ host: "127.0.0.1", port: 1 }, { host, port: 2 }).host;
  expect(["203.0.113.1", "127.0.0.2"].map(hostFor)).toEqual(["203.0.113.1", "127.0.0.1"]);
});
