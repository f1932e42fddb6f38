import { expect, test } from "bun:test";
import { causeWithAdvice } from "../../../src/health/cause.ts";
import { advised } from "../../support/health/remedies.ts";
import { firstOf } from "../../support/run/effort.ts";
import { freePort } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { Rig } from "./ends-rig.ts";

const rightsToRemove = firstOf(1, ["-info", "-role"]);

async function pair(rig: Rig, ...rights: string[]) {
  const [first, second] = await Promise.all([rig.server(), rig.server()]);
  for (const { must } of [first, second])
    await must("ACL", "SETUSER", "up", "on", "nopass", "~*", "+@all", ...rights);
  const { site } = rig.ends(first.port, freePort(), "--user=up");
  const untilUsed = ({ port }) =>
    until(async () => {
      await site.refresh();
      return site.peerFor(0).address.port === port && site.isReached && site.problem === undefined;
    });
  return { first, second, site, untilUsed };
}

test.each(rightsToRemove)("a user with %s follows the site's primary", async (right) => {
  await using rig = new Rig();
  const { first, second, site, untilUsed } = await pair(rig, right);
  await untilUsed(first);
  await first.must("REPLICAOF", "127.0.0.1", second.port);
  await untilUsed(second);
  expect(site.primaries.map(({ address }) => address.port)).toEqual([second.port]);
  // Both are primaries now, and the given node decides.
  await first.must("REPLICAOF", "NO", "ONE");
  await untilUsed(first);
});

test.each(rightsToRemove)("a user with %s finds the successor of a dead primary", async (right) => {
  await using rig = new Rig();
  const { first, second, site, untilUsed } = await pair(rig, right);
  await second.must("REPLICAOF", "127.0.0.1", first.port);
  await until(async () => (await first.must("ROLE"))[2].length === 1);
  await untilUsed(first);
  await first.kill();
  await until(
    () =>
      site.problem && causeWithAdvice(site.problem).includes(`${first.port}: Connection refused`),
  );
  await second.must("REPLICAOF", "NO", "ONE");
  await untilUsed(second);
});

test("a user who may not ask is told of the right, once the server is a replica", async () => {
  await using rig = new Rig();
  const { first, second, site, untilUsed } = await pair(rig, "-role", "-info");
  await untilUsed(first);
  await untilUsed(first);
  expect(await first.must("INFO", "errorstats")).toContain("NOPERM:count=2\r");
  await first.must("REPLICAOF", "127.0.0.1", second.port);
  const peer = site.peerFor(0);
  site.note(peer, await peer.connection.call(["SET", "a", "b"]));
  await site.refresh();
  await first.must("ACL", "SETUSER", "up", ...advised("grant-role", causeWithAdvice(site.problem)));
  await untilUsed(second);
});
