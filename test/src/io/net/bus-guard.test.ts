import { expect, test } from "bun:test";
import { BusGuard } from "../../../../src/io/net/bus-guard.ts";
import { BusLink } from "../../../../src/io/net/bus-link.ts";
import {
  refusalQuietMs,
  refusedAddressesMax,
  sealHandshakeMsMax,
  unprovenLinksMax,
} from "../../../../src/secret/limits.ts";

function newGuard() {
  const world = { nowMs: 0, lines: [] as string[] };
  const guard = new BusGuard(
    (line) => world.lines.push(line),
    () => world.nowMs,
  );
  return { world, guard };
}

const linkFrom = (remoteIp: string) => Object.assign(new BusLink(-1), { remoteIp });

test("the address with the most waiting links loses its oldest", () => {
  const { guard } = newGuard();
  const strangers = Array.from({ length: 2 * unprovenLinksMax }, () => linkFrom("stranger"));
  const closed = [linkFrom("member"), ...strangers].flatMap((link) => {
    const victim = guard.beginWait(link);
    if (victim !== undefined) guard.endWait(victim);
    return victim ?? [];
  });
  expect(closed.map((link) => strangers.indexOf(link))).toEqual([
    ...Array(unprovenLinksMax + 1).keys(),
  ]);
});

test("a node's own links to a large cluster push nothing out", () => {
  const { guard } = newGuard();
  const links = Array.from(
    { length: 2 * unprovenLinksMax },
    (_, id) => new BusLink(id, { host: "a", port: 1 }),
  );
  expect([...links, linkFrom("member")].flatMap((link) => guard.beginWait(link) ?? [])).toEqual([]);
});

test("a link has a limited time for its proof", () => {
  const { world, guard } = newGuard();
  const link = linkFrom("a");
  guard.beginWait(link);
  world.nowMs = sealHandshakeMsMax;
  expect(guard.overdueLinks()).toEqual([]);
  world.nowMs++;
  expect(guard.overdueLinks()).toEqual([link]);
});

test("an address is named again only after it has been quiet", () => {
  const { world, guard } = newGuard();
  for (; world.nowMs < 3 * refusalQuietMs; world.nowMs += refusalQuietMs / 2) {
    guard.refuse("a", "no-secret");
    guard.refuse("a", "no-answer");
  }
  expect([world.lines.length, guard.refusedCount]).toEqual([1, 12]);
  world.nowMs += refusalQuietMs;
  guard.refuse("a", "no-secret");
  expect(world.lines).toHaveLength(2);
});

test("the log names a bounded number of addresses", () => {
  const { world, guard } = newGuard();
  for (let index = 0; index < 3 * refusedAddressesMax; index++) guard.refuse(`${index}`, "altered");
  expect(world.lines).toHaveLength(refusedAddressesMax + 1);
  expect(world.lines.at(-1)).toContain("further ones are not logged");
});

test("protected mode keeps out the links of other machines that have no secret", () => {
  let isProtected = true;
  const guard = new BusGuard(
    () => {},
    () => 0,
    () => isProtected,
  );
  const keepsOut = (remoteIp: string, seal?: object) =>
    guard.keepsOut(Object.assign(linkFrom(remoteIp), { localIp: "10.0.0.1", seal }));
  expect(["127.0.0.2", "::1", "10.0.0.1"].filter((ip) => keepsOut(ip))).toEqual([]);
  expect(keepsOut("10.0.0.2")).toBe(true);
  expect(keepsOut("10.0.0.2", { secret: {} })).toBe(false);
  isProtected = false;
  expect(keepsOut("10.0.0.2")).toBe(false);
});
