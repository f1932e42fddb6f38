import { expect, test } from "bun:test";
import { sentinelMembersMax } from "../../../src/base/limits.ts";
import { addGroup, addReplica, removeGroup, resetGroup } from "../../../src/sentinel/groups.ts";
import { settled } from "../../support/sentinel/core.ts";
import { FakeServer } from "../../support/sentinel/core-fakes.ts";

function twoGroups() {
  const all = settled();
  const { rig, a } = all;
  const server = rig.add(new FakeServer("10.0.5.1"));
  const other = addGroup(rig.context, "n", { host: server.host, port: 6379 }, 2);
  other.settings.downAfterMs = 3000;
  rig.hello(`${a.host},26379,${a.id},0,n,10.0.5.1,6379,0`);
  return { ...all, server, other };
}

test("groups share the link to a sentinel, and its pings", () => {
  const { rig, a } = twoGroups();
  rig.pass(10_000);
  expect(a.connections).toBe(0);
  expect(a.requests(/^PING/).length).toBeWithin(9, 11);
  expect(a.requests(/^PUBLISH.*,n,/)).toHaveLength(5);
});

test("an answer on a shared link reaches the group that has asked, also when the first is removed", () => {
  const { rig, group, server, a } = twoGroups();
  removeGroup(rig.context, group);
  server.health = "dead";
  a.seesDown = true;
  rig.until("+odown");
  expect(rig.events(/odown/)).toEqual(["+odown master n 10.0.5.1 6379 #quorum 2/2"]);
  expect(a.connections).toBe(0);
});

test("the last group closes all links", () => {
  const { rig, group, other } = twoGroups();
  rig.pass(500);
  removeGroup(rig.context, group);
  removeGroup(rig.context, other);
  rig.pass(500);
  expect([rig.links.size, rig.context.links.size]).toEqual([0, 0]);
});

test("a reset forgets the members, but not the vote", () => {
  const { rig, group, primary, first, a, b } = settled();
  rig.ask(a.id, 1);
  primary.listed = [first];
  expect(resetGroup(rig.context, group)).toMatchObject({ replicas: [], peers: [] });
  rig.pass(3000);
  expect([rig.group.replicas.length, rig.group.peers.length, rig.links.size]).toEqual([1, 2, 6]);
  expect(rig.ask(b.id, 1)).toEqual([0, a.id, 1]);
});

test("neither INFO nor switches take a group beyond its bound of replicas", () => {
  const { rig, group, a } = settled();
  for (let port = 1; port <= sentinelMembersMax; port++)
    addReplica(rig.context, group, { host: "10.0.7.1", port });
  expect(group.replicas).toHaveLength(sentinelMembersMax);
  rig.announce(a, "10.0.7.2", 1);
  expect([rig.primaryHost, group.replicas.length]).toEqual(["10.0.7.2", sentinelMembersMax]);
});
