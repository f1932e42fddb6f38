/** `atoll recover` on real boxes whose copies are old, or belong to different histories. */

import { expect, test } from "bun:test";
import { isSoak } from "../../support/run/effort.ts";
import { elapse } from "../../support/run/time.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { untilStatus } from "./scenarios.ts";

async function announcesOwnRange() {
  await using site = await TestSite.create();
  await site.found();
  const owners = ownersOf(await site.untilCopied()).sort(
    (one, other) => one.slots[0].first - other.slots[0].first,
  );
  // The keys b, c and a lie in the first, second and last third of the slots.
  for (const [index, { node }] of owners.entries())
    await node.mustAll([
      ["SET", "bca"[index], 1],
      ["WAITAOF", 1, 1, 0],
    ]);
  const [{ node, slots }] = owners;
  await node.box.losePower();
  await site.untilServed();
  await Promise.all(site.running.map((box) => box.losePower()));
  node.box.start();
  await untilStatus(node.box, /^down: .*atoll recover/m);
  const { text } = await node.box.run("recover", "--dry-run");
  const [{ first, last }] = slots;
  expect(text).toMatch(new RegExp(`Any writes to .*\\(${first}–${last}\\).*about \\d+ \\w+ ago`));
  expect(text).toMatch(/did not reach .*about \d+ \w+ ago/);
  expect(text).toContain("changes of users and of the shared configuration");
}

async function showsBothHistories() {
  await using site = await TestSite.create({ args: ["--shards", "1"], isAsynchronous: true });
  await site.found();
  const [{ node: old }] = ownersOf(await site.untilCopied());
  await old.mustAll([
    ["SET", "common", 1],
    ["WAITAOF", 1, 2, 0],
  ]);
  const others = site.members.filter((node) => node !== old);
  // The primary accepts writes only until its lease ends, so the write does not wait for the processes to exit.
  for (const { box } of others) box.suspend();
  await old.must("SET", "abandoned", "x".repeat(100_000));
  await Promise.all(others.map(({ box }) => box.losePower()));
  // The append-only file is synced once a second.
  await elapse(2500);
  await old.box.losePower();
  for (const { box } of others) box.start();

  const [{ node: successor }] = ownersOf(await site.untilCopied());
  const current = others.find((node) => node !== successor);
  await successor.mustAll([
    ["SET", "current", 1],
    ["WAITAOF", 1, 1, 0],
  ]);
  await current.must("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  await successor.box.losePower();
  old.box.start();
  await untilStatus(old.box, /^down: .*was not elected/m);

  const name = `${current.box.name}:${current.port}`;
  const { text } = await old.box.run("recover", "--yes");
  expect(text).toMatch(/cannot be ranked.*changed nothing.*--keep/s);
  expect(text).toMatch(new RegExp(`${name} has .* from a later primary`));
  await old.box.run("recover", "--yes", "--keep", name);
  await site.untilServed();
  expect(await current.must("GET", "current")).toBe("1");
}

if (isSoak) {
  test("a stale survivor announces its own range", announcesOwnRange, SITE_TIMEOUT_MS);
  test("an abandoned history does not win by its length", showsBothHistories, SITE_TIMEOUT_MS);
}
