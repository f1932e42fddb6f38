/** Tests the whole Sentinel core against servers and sentinels that send arbitrary replies. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { instancesOf, resetGroup, serversOf } from "../../../src/sentinel/groups.ts";
import { between, forAll, stepsOf, textOf, weighted } from "../../support/run/property.ts";
import { type Rig, settled } from "../../support/sentinel/core.ts";
import { failure, opinion, status, string } from "../../support/sentinel/core-fakes.ts";

const one = fc.constantFrom;
const junk = weighted([3, one("", "-1", "1e99", "NaN", "::", "9".repeat(20))], [1, textOf(8)]);
const hosts = one("10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.8", "127.0.0.1", "db.example");
const ids = one(..."5abc").map((character) => character.repeat(40));
const epochs = between(0, 12);
const mostly = (usual: fc.Arbitrary<string | number>) => weighted([15, usual], [1, junk]);
const helloFields = [
  one("10.0.1.1", "10.0.1.2", "10.0.1.3", "127.0.0.1"),
  one(26379),
  ids,
  epochs,
  one("m"),
  hosts,
  one(6379),
  epochs,
];
const fields = weighted(
  [3, fc.tuple(one("role"), mostly(one("master", "slave")))],
  [3, fc.tuple(one("master_host"), mostly(hosts))],
  [2, fc.tuple(one("master_link_status"), one("up", "down"))],
  [4, fc.tuple(one("run_id", "master_replid", "master_replid2"), one("first", "x", undefined))],
  [2, fc.tuple(one("db0"), one("keys=1", undefined))],
  [2, fc.tuple(one("loading", "slave_priority", "master_port"), mostly(one(0, 1, 6379)))],
  [
    2,
    fc.tuple(
      one("slave9"),
      mostly(hosts).map((host) => `ip=${host},port=6379`),
    ),
  ],
);
const replies = weighted(
  [4, one(undefined)],
  [2, one(status("OK"), failure("BUSY"), failure("LOADING"), failure("NOPERM"))],
  [1, junk.map(string)],
  [1, fc.tuple(fc.boolean(), ids, epochs).map((parts) => opinion(...parts))],
);
const commands = one("PING", "INFO", "SLAVEOF", "SENTINEL", "FAILOVER", "PUBLISH");
const steps = weighted(
  [8, fc.tuple(one("pass" as const), one(1, 3, 100, 700, 2000))],
  [6, fc.tuple(one("info" as const), between(0, 2), fields)],
  [2, fc.tuple(one("hello" as const), fc.tuple(...helloFields.map(mostly)))],
  [3, fc.tuple(one("health" as const), between(0, 4), one("well", "well", "frozen", "dead"))],
  [2, fc.tuple(one("reply" as const), between(0, 4), commands, replies)],
  [1, fc.tuple(one("vote" as const), ids, epochs)],
  [1, fc.tuple(one("disk" as const), one(true, true, false))],
  [1, fc.tuple(one("name" as const), between(0, 2))],
  [1, fc.tuple(one("command" as const), one("forced", "coordinated", "reset"))],
);
type Step = typeof steps extends fc.Arbitrary<infer T> ? T : never;

function take(rig: Rig, step: Step): void {
  const servers = [rig.primary, ...rig.replicas];
  const fakes = [...servers, ...rig.peers];
  if (step[0] === "pass") rig.pass(step[1]);
  else if (step[0] === "hello") rig.hello(step[1].join());
  else if (step[0] === "health") fakes[step[1]]!.health = step[2];
  else if (step[0] === "reply") fakes[step[1]]!.replies[step[2]] = step[3];
  else if (step[0] === "vote") rig.ask(step[1], step[2]);
  else if (step[0] === "disk") rig.canSave = step[1];
  else if (step[0] === "name") rig.hosts.set("db.example", servers[step[1]]!);
  else if (step[0] === "info") {
    servers[step[1]]!.info[step[2][0]] = step[2][1];
    rig.drop(servers[step[1]]!);
  } else if (step[1] === "reset") {
    resetGroup(rig.context, rig.group);
    rig.handle({ type: "tick" });
  } else if (rig.group.failover === undefined) rig.failOver(step[1]);
}

test("nothing throws or leaks, epochs only rise, and each has one vote", async () => {
  await forAll(100, stepsOf(steps, 80), (all) => {
    const { rig } = settled({ downAfterMs: 500, failoverTimeoutMs: 2000 });
    rig.state.settings.resolveHostnames = true;
    rig.hosts.set("127.0.0.1", rig.primary);
    for (const peer of rig.peers) peer.seesDown = true;
    for (const step of all) {
      const { configEpoch } = rig.group;
      take(rig, step);
      const { group } = rig;
      expect(group.configEpoch).toBeWithin(configEpoch, rig.state.currentEpoch + 1);
      expect(new Set(serversOf(group)).size).toBe(serversOf(group).length);
      const wires = instancesOf(group).flatMap((each) =>
        each.kind === "server" ? [each.contact, each.subscription] : [each.contact],
      );
      const used = wires.flatMap(({ link }) => link || []).sort();
      expect([...rig.links.keys()].sort()).toEqual(used);
      expect(rig.context.links.size).toBe(used.length);
      expect(wires.filter(({ pending }) => pending < 0)).toEqual([]);
    }
    const voted = rig.events(/^\+vote/).map((event) => event.split(" ")[2]);
    expect(new Set(voted).size).toBe(voted.length);
  });
});
