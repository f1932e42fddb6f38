import { expect, test } from "bun:test";
import { sentinelMembersMax } from "../../../../src/base/limits.ts";
import { master, ownId, ownIp, settled, slave } from "../../../support/sentinel/core.ts";

const c = "c".repeat(40);
const valid = ["10.0.1.3", "26379", c, "0", "m", "10.0.0.1", "6379", "0"];
const helloWith = (changes: Record<number, string | number>) =>
  Object.assign([...valid], changes).join();

test("servers and sentinels get our address, ID, epochs and primary", () => {
  const { rig, primary, first, a } = settled();
  rig.state.currentEpoch = 7;
  rig.pass(2000);
  const hello = `PUBLISH __sentinel__:hello ${ownIp},26379,${ownId},7,m,10.0.0.1,6379,0`;
  for (const fake of [primary, first, a]) expect(fake.requests(/^PUBLISH/)).toEqual([hello]);
});

test("announce-ip and announce-port replace our address", () => {
  const { rig, primary } = settled();
  Object.assign(rig.state.settings, { announceIp: "192.0.2.1", announcePort: 5000 });
  rig.pass(2000);
  expect(primary.requests(/^PUBLISH/)[0]).toContain(" 192.0.2.1,5000,");
});

test.each(["10.0.1.3", "fd00::3"])("a new sentinel at %s is saved and announced once", (host) => {
  const { rig } = settled();
  expect(rig.hello(helloWith({ 0: host }))[0]).toEqual({ type: "save" });
  expect(rig.hello(helloWith({ 0: host }))).toEqual([]);
  expect(rig.events()).toEqual([`+sentinel sentinel ${c} ${host} 26379 @ m 10.0.0.1 6379`]);
});

test.each([
  ["nothing", ""],
  ["seven fields", valid.slice(0, 7).join()],
  ["nine fields", helloWith({ 8: "" })],
  ["no host", helloWith({ 0: "" })],
  ["a bad IP address", helloWith({ 0: "10.0.1.256" })],
  ["a name, without resolve-hostnames", helloWith({ 0: "peer.example" })],
  ["port 0", helloWith({ 1: 0 })],
  ["too great a port", helloWith({ 6: 65_536 })],
  ["no ID", helloWith({ 2: "" })],
  ["a line break in the ID", helloWith({ 2: "c\nport" })],
  ["too long an ID", helloWith({ 2: `${c}c` })],
  ["our ID", helloWith({ 2: ownId, 3: 9 })],
  ["our address", helloWith({ 0: ownIp })],
  ["our port on the loopback address", helloWith({ 0: "127.0.0.1" })],
  ["a negative epoch", helloWith({ 3: -1 })],
  ["an epoch that cannot be counted up", helloWith({ 7: "18446744073709551615" })],
  ["another group", helloWith({ 4: "other" })],
])("a hello with %s has no effect", (_, text) => {
  const { rig, group } = settled();
  expect(rig.hello(text)).toEqual([]);
  expect(group.peers).toHaveLength(2);
});

test("a sentinel that moves keeps its one place", () => {
  const { rig, group, a, b } = settled();
  rig.hello(helloWith({ 2: a.id }));
  expect(rig.events()).toEqual([
    `+sentinel-address-switch ${master} ip 10.0.1.3 port 26379 for ${a.id}`,
  ]);
  expect(group.peers.map(({ address }) => address.host)).toEqual([b.host, "10.0.1.3"]);
  expect([rig.ofType("save").length, rig.ofType("close").length]).toEqual([1, 1]);
});

test("a new ID at a known address replaces the old one", () => {
  const { rig, group, a, b } = settled();
  rig.hello(helloWith({ 0: a.host }));
  expect(rig.events()).toEqual([
    `+sentinel-invalid-addr sentinel ${a.id} 10.0.1.1 26379 @ m 10.0.0.1 6379`,
    `+sentinel sentinel ${c} 10.0.1.1 26379 @ m 10.0.0.1 6379`,
  ]);
  expect(group.peers.map(({ id }) => id)).toEqual([b.id, c]);
});

test("a sentinel that we reach is not moved to a loopback address, also while a PING is under way", () => {
  const { rig, a } = settled();
  a.health = "frozen";
  rig.pass(1200);
  expect(rig.hello(helloWith({ 0: "127.0.0.2", 2: a.id }))).toEqual([]);
});

test("a sentinel with a name is added when that is resolved", () => {
  const { rig, group } = settled();
  rig.state.settings.resolveHostnames = true;
  const hello = helloWith({ 0: "Peer.example" });
  expect(rig.hello(hello)).toEqual([{ type: "resolve", name: "peer.example" }]);
  rig.handle({ type: "resolved", name: "peer.example", ip: "10.0.1.3" });
  rig.hello(hello);
  rig.hello(helloWith({}));
  expect(rig.events()).toEqual([`+sentinel sentinel ${c} 10.0.1.3 26379 @ m 10.0.0.1 6379`]);
  expect(group.peers[2]?.address.host).toBe("Peer.example");
});

test("a later current epoch is saved, an earlier one is ignored", () => {
  const { rig, a } = settled();
  expect(rig.hello(helloWith({ 0: a.host, 2: a.id, 3: 5 }))[0]).toEqual({ type: "save" });
  rig.hello(helloWith({ 0: a.host, 2: a.id, 3: 4 }));
  expect(rig.events()).toEqual(["+new-epoch 5"]);
});

test("a later configuration is saved, announced as by Redis, and passed on at once", () => {
  const { rig, primary, first, second, a, b } = settled({ reconfigScript: "/reconfig" });
  expect(rig.announce(a, first.host, 1)[0]).toEqual({ type: "save" });
  expect(rig.events()).toEqual([
    "+new-epoch 1",
    `+config-update-from sentinel ${a.id} 10.0.1.1 26379 @ m 10.0.0.1 6379`,
    "+switch-master m 10.0.0.1 6379 10.0.0.2 6379",
    `+slave ${slave(second, first.host)}`,
    `+slave ${slave(primary, first.host)}`,
  ]);
  expect(b.requests(/^PUBLISH/)[0]).toEndWith(",1,m,10.0.0.2,6379,1");
  expect(rig.ofType("runScript").map(({ argv }) => argv.join(" "))).toEqual([
    "/reconfig m observer start 10.0.0.1 6379 10.0.0.2 6379",
  ]);
});

test("a configuration of the same or an earlier epoch switches nothing", () => {
  const { rig, group, a, b } = settled();
  rig.announce(a, "10.0.0.1", 5);
  rig.announce(b, "10.0.0.2", 5);
  rig.announce(b, "10.0.0.2", 4);
  expect([rig.primaryHost, group.configEpoch]).toEqual(["10.0.0.1", 5]);
});

test("a configuration with a host that we cannot use is not taken", () => {
  const { rig, group, a } = settled();
  rig.announce(a, "db.example", 5);
  expect([rig.primaryHost, group.configEpoch]).toEqual(["10.0.0.1", 0]);
});

test("a later configuration ends our failover, also if we have voted in a yet later epoch", () => {
  const { rig, group, first, a, b } = settled();
  first.replies.SLAVEOF = { type: "status", text: "OK", items: [] };
  rig.failOver("forced");
  rig.until("+failover-state-wait-promotion");
  rig.ask(b.id, 3);
  rig.announce(a, "10.0.0.1", 2);
  first.promote();
  rig.pass(500);
  expect([rig.primaryHost, group.configEpoch]).toEqual(["10.0.0.1", 2]);
});

test("the number of sentinels is bounded", () => {
  const { rig, group } = settled();
  for (let port = 1; port <= sentinelMembersMax; port++)
    rig.hello(helloWith({ 1: port, 2: `id${port}` }));
  expect(group.peers).toHaveLength(sentinelMembersMax);
});

test("a repeated hello counts as a sign of life, and an earlier one is read anew", () => {
  const { rig, group } = settled();
  for (const host of ["10.0.0.1", "10.0.0.2", "10.0.0.1", "10.0.0.1"]) {
    rig.nowMs++;
    rig.hello(helloWith({ 5: host }));
    expect(group.peers[2]).toMatchObject({ lastHelloMs: rig.nowMs, claim: { address: { host } } });
  }
});
