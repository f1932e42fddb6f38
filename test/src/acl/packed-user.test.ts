/** Users in the small form in which the server stores them. */
import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { packUser, unpackUser } from "../../../src/acl/packed-user.ts";
import { acceptsPassword, newUser, withRules } from "../../../src/acl/user.ts";
import { Prng } from "../../../src/base/prng.ts";
import { AccessControl } from "../../../src/node/access/access.ts";
import { commandRule, nameRule } from "../../compat/differential/acl.ts";

test("a packed user is the same user, and rules change only the copy, seed 1", () => {
  const prng = new Prng(1);
  let user = newUser("resetchannels");
  for (let round = 0; round < 1000; round++) {
    const others = [">\xff\0", "nopass", "on", "reset", "%RW~*", `(${commandRule(prng)} ~a)`];
    const rule = prng.pick([nameRule(prng), commandRule(prng), prng.pick(others)]);
    const before = packUser(user);
    const changed = withRules(user, [rule], "resetchannels");
    expect(unpackUser(before)).toEqual(user);
    if (changed.ok) user = changed.value;
  }
});

test("a stored user needs less than 600 bytes of the host's heap", () => {
  const permissions = { setKeyPermits: () => {}, add: () => 8 };
  const access = new AccessControl({ engine: { permissions } } as never, {} as never);
  const heapBytes = (): number => {
    Bun.gc(true);
    return heapStats().heapSize;
  };
  const count = 10_000;
  const before = heapBytes();
  for (let i = 0; i < count; i++) {
    const rules = ["on", `>pw${i}`, `~k${i}:*`, "+@read", "+set"];
    const user = withRules(newUser("resetchannels"), rules, "resetchannels");
    if (user.ok) access.setUser(`u${i}`, user.value);
  }
  expect((heapBytes() - before) / count).toBeLessThan(600);
  expect(acceptsPassword(access.user("u77"), "pw77")).toBe(true);
});
