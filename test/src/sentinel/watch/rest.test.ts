import { expect, test } from "bun:test";
import { stand } from "../../../../src/sentinel/failover/election.ts";
import { isAtRest } from "../../../../src/sentinel/watch/rest.ts";
import { settled } from "../../../support/sentinel/core.ts";

type Parts = ReturnType<typeof settled>;

test("a tick skips a healthy group most of the time, but never for longer than the period of PING", () => {
  const { rig, group } = settled();
  let looks = 0;
  // Only the full walk reads the opinions of the other sentinels.
  const peer = group.peers[0]!;
  Object.defineProperty(peer, "seesPrimaryDown", { get: () => ++looks < 0, set: () => undefined });
  const walks = Array.from({ length: 110 }, () => {
    const before = looks;
    rig.pass(100);
    return looks > before ? "w" : ".";
  }).join("");
  expect(walks.replaceAll(".", "").length).toBeLessThan(45);
  expect(walks).not.toContain(".".repeat(11));
});

test.each<[string, (parts: Parts) => unknown]>([
  ["a lost link", ({ rig, second }) => rig.drop(second)],
  ["a lost link to a sentinel", ({ rig, b }) => rig.drop(b)],
  ["a lost subscription", ({ rig, group }) => rig.context.closeLink(group.primary.subscription)],
  ["a failover", ({ rig, group }) => stand(rig.context, group, "forced")],
  ["a dispute", ({ rig, group }) => (group.disputedSinceMs = rig.nowMs)],
  ["a demoted primary", ({ group }) => (group.replicas[0]!.isDemoted = true)],
  ["a short down-after", ({ group }) => (group.settings.downAfterMs = 1)],
  ["a short period of PING", ({ rig }) => (rig.state.periods.ping = 1)],
  ["a short period of INFO", ({ rig }) => (rig.state.periods.info = 1)],
  ["a hello that is due", ({ group }) => (group.peers[1]!.helloSentMs = 0)],
  ["a wanted INFO", ({ rig, group }) => (group.primary.infoWantedMs = rig.nowMs)],
])("%s ends the rest", (_, disturb) => {
  const parts = settled();
  const { rig, group } = parts;
  expect(isAtRest(rig.context, group)).toBe(true);
  disturb(parts);
  expect(isAtRest(rig.context, group)).toBe(false);
});
