import { expect, test } from "bun:test";
import { isInNetworks, parseNetworks } from "../../../../src/base/net/networks.ts";

test("addresses at the edges of networks", () => {
  const networks = parseNetworks(" 172.16.5.5/12  fd00::/8 !172.18.0.1") ?? [];
  const inside = ["172.16.0.0", "172.31.255.255", "::ffff:172.18.0.2", "fdff::1"];
  const outside = ["172.15.255.255", "172.32.0.0", "172.18.0.1", "fe00::", ""];
  expect([...inside, ...outside].filter((ip) => isInNetworks(ip, networks))).toEqual(inside);
});

test("what is no list of networks", () => {
  for (const text of ["10", "10.0.0/8", "10.0.0.0/", "::/129", "host", "!", "::1,::2"]) {
    expect(parseNetworks(text), text).toBeNull();
  }
});
