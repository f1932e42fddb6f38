import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { splitArguments } from "../../../../src/config/quoting.ts";
import { SentinelCore } from "../../../../src/sentinel/core.ts";
import { keyOfLine, sentinelLines } from "../../../../src/sentinel/file/write.ts";
import { addGroup, addPeer, addReplica } from "../../../../src/sentinel/groups.ts";
import { between, forAll, listOf, textOf } from "../../../support/run/property.ts";
import { Commanded, ownId } from "../../../support/sentinel/commanded.ts";

const a = "a".repeat(40);
const b = "b".repeat(40);
const monitor = "monitor m 127.0.0.1 7000 2";

/** Every directive, as redis-sentinel writes it. */
const everything = [
  `myid ${b}`,
  "deny-scripts-reconfig no",
  "resolve-hostnames yes",
  "announce-hostnames yes",
  "announce-ip 127.0.0.9",
  "announce-port 7007",
  "sentinel-user u",
  'sentinel-pass "a b"',
  "monitor m localhost 7000 2",
  "down-after-milliseconds m 100",
  "failover-timeout m 5",
  "parallel-syncs m 3",
  "notification-script m /bin/true",
  "client-reconfig-script m /bin/false",
  'auth-pass m "p w"',
  "auth-user m v",
  "master-reboot-down-after-period m 7",
  "config-epoch m 3",
  "leader-epoch m 4",
  "known-replica m ::1 7001",
  `known-sentinel m 127.0.0.1 7002 ${a}`,
  'rename-command m CONFIG "c g"',
  "current-epoch 5",
];

test("lines come in any order, have no effects, and are written again", async () => {
  await forAll(50, fc.shuffledSubarray(everything, { minLength: everything.length }), (lines) => {
    const sentinel = new Commanded(...lines);
    expect(sentinel.lines()).toEqual(everything);
    expect(sentinel.context.takeEffects()).toEqual([]);
  });
});

test("each directive sets its own field", () => {
  const { state } = new Commanded(...everything);
  expect(state.settings).toEqual({
    announceIp: "127.0.0.9",
    announcePort: 7007,
    user: "u",
    password: "a b",
    resolveHostnames: true,
    announceHostnames: true,
    denyScriptsReconfig: false,
  });
  expect(state.groups.get("m")).toMatchObject({
    configEpoch: 3,
    vote: { epoch: 4 },
    settings: {
      quorum: 2,
      downAfterMs: 100,
      failoverTimeoutMs: 5,
      parallelSyncs: 3,
      rebootDownAfterMs: 7,
      authUser: "v",
      authPass: "p w",
      notificationScript: "/bin/true",
      reconfigScript: "/bin/false",
    },
  });
});

test.each([
  ["foo", "Unrecognized sentinel configuration statement."],
  [
    "monitor a 127.0.0.1 7000",
    "Unrecognized sentinel configuration statement. 'monitor' takes 4 values, not 3.",
  ],
  [
    "auth-pass m p w",
    "Unrecognized sentinel configuration statement. 'auth-pass' takes 2 values, not 3. A value with spaces needs quotes.",
  ],
  [
    "parallel-sync m 1",
    "Unrecognized sentinel configuration statement. Did you mean 'parallel-syncs'?",
  ],
  ["monitor a 127.0.0.1 7000 0", "Quorum must be 1 or greater."],
  ["monitor a 127.0.0.1 70000 1", "Invalid port number."],
  [
    "monitor a localhost 7000 1",
    "Can't resolve instance hostname. A hostname needs the line 'sentinel resolve-hostnames yes'.",
  ],
  [
    "monitor a,b 127.0.0.1 7000 1",
    "A master name must not be empty, or contain commas, spaces or control characters.",
  ],
  ["monitor m 127.0.0.1 7001 2", "Duplicate master name."],
  ["monitor m 127.0.0.1 7000 1", "Duplicate master name."],
  ["auth-pass x y", "No such master with specified name."],
  ["down-after-milliseconds m 0", "negative or zero time parameter."],
  ["down-after-milliseconds m 10s", "argument couldn't be parsed into an integer"],
  ["master-reboot-down-after-period m -1", "negative time parameter."],
  ["notification-script m /none", "Notification script seems non existing or non executable."],
  [
    "client-reconfig-script m /none",
    "Client reconfiguration script seems non existing or non executable.",
  ],
  ["myid abc", "Malformed Sentinel id in myid option."],
  [
    "known-replica m localhost 7001",
    "Can't resolve instance hostname. A hostname needs the line 'sentinel resolve-hostnames yes'.",
  ],
  ["rename-command m A c", "Same command renamed multiple times with rename-command."],
  ["deny-scripts-reconfig x", "Please specify yes or no for the deny-scripts-reconfig options."],
  ["resolve-hostnames x", "Please specify yes or no for the resolve-hostnames option."],
  ["current-epoch x", "Invalid epoch."],
])("%s is refused", (line, reason) => {
  expect(new Commanded().load("rename-command m a b", monitor, line)).toEqual({ index: 2, reason });
});

test("the same monitor line may come twice", () => {
  expect(new Commanded(monitor, monitor).lines()).toEqual(new Commanded(monitor).lines());
});

test("a server that is listed under two names counts once when they are resolved", () => {
  const { state, context } = new Commanded(
    "resolve-hostnames yes",
    monitor,
    "known-replica m one 7000",
    "known-replica m one 7001",
    "known-replica m 127.0.0.1 7001",
  );
  const core = new SentinelCore(state, context.random, context.nowMs, () => true);
  const effects = core.handle({ type: "resolved", name: "one", ip: "127.0.0.1" }, context.nowMs);
  expect(effects).toEqual([{ type: "save" }]);
  expect(state.groups.get("m")!.replicas.map(({ address }) => address)).toEqual([
    { host: "one", port: 7001 },
  ]);
});

test("stale and repeated lines do no harm", () => {
  const sentinel = new Commanded(
    `known-sentinel m 127.0.0.1 26379 ${b}`,
    `known-sentinel m 127.0.0.1 7002 ${a}`,
    `known-sentinel m 127.0.0.1 7003 ${a}`,
    `known-sentinel m 127.0.0.1 7002 ${ownId}`,
    `known-sentinel m 127.0.0.1 0 ${ownId}`,
    "known-sentinel m 127.0.0.1 7004",
    "known-replica m 127.0.0.1 7000",
    "KNOWN-SLAVE m 127.0.0.1 7001",
    "known-replica m 127.0.0.1 7001",
    "primary-reboot-down-after-period m 7",
    "leader-epoch m 9",
    "leader-epoch m 8",
    "current-epoch 1",
    monitor,
    `myid ${b}`,
  );
  expect(sentinel.lines()).toEqual([
    `myid ${b}`,
    monitor,
    "master-reboot-down-after-period m 7",
    "config-epoch m 0",
    "leader-epoch m 9",
    "known-replica m 127.0.0.1 7001",
    `known-sentinel m 127.0.0.1 7002 ${a}`,
    "current-epoch 9",
  ]);
});

test("a name stays a name, unless the next start would refuse it", () => {
  const sentinel = new Commanded(
    "monitor m db 7000 1",
    "known-replica m other 7001",
    "resolve-hostnames yes",
  );
  expect(sentinel.run("config set resolve-hostnames no")).toStartWith(
    "-ERR resolve-hostnames is needed",
  );
  sentinel.state.names.set("db", { ip: "127.0.0.5", askedMs: 1 });
  expect(sentinel.lines()).toContain("monitor m db 7000 1");
  expect(sentinel.run("config set resolve-hostnames no")).toBe("+OK");
  expect(new Commanded(...sentinel.lines()).lines()).toContain("monitor m 127.0.0.5 7000 1");
});

test.each([
  [monitor, "MONITOR m 127.0.0.2 7001 1", "monitor M 127.0.0.1 7000 2"],
  ["current-epoch 1", "current-epoch 2", "config-epoch m 1"],
  ["known-replica m ::1 1", "known-slave m ::1 1", "known-replica m ::1 2"],
  [`known-sentinel m ::1 1 ${a}`, `known-sentinel m ::1 2 ${a}`, `known-sentinel m ::1 1 ${b}`],
  ["rename-command m a b", "rename-command m A c", "rename-command m b b"],
  ["master-reboot-down-after-period m 1", "primary-reboot-down-after-period m 2", "auth-pass m 1"],
])("%s has the key of %s, and not of %s", (...lines) => {
  const [key, same, other] = lines.map((line) => keyOfLine(splitArguments(line)!));
  expect(same).toBe(key!);
  expect(other).not.toBe(key!);
});

test("a state comes back from its lines, whatever bytes its texts have", async () => {
  const count = between(1, 2 ** 31 - 1);
  const address = fc.record({
    host: fc.constantFrom("127.0.0.1", "::1", "db-1.test"),
    port: between(1, 65535),
  });
  const group = fc.record({
    name: textOf(6, "aB#\"'\\=\xa0\xff", 1),
    address,
    replicas: listOf(address, 3),
    peers: listOf(address, 3),
    epoch: fc.maxSafeNat(),
    newName: textOf(8, undefined, 1),
    settings: fc.record({
      quorum: count,
      downAfterMs: count,
      failoverTimeoutMs: count,
      parallelSyncs: count,
      authUser: textOf(8),
      authPass: textOf(20),
      notificationScript: textOf(8, " \"'\\\na").map((name) => `/bin/${name}`),
    }),
  });
  const groups = fc.uniqueArray(group, { selector: ({ name }) => name, maxLength: 3 });
  await forAll(200, fc.tuple(groups, textOf(20)), ([wanted, password]) => {
    const sentinel = new Commanded("resolve-hostnames yes");
    const { context, state } = sentinel;
    state.settings.password = password;
    for (const { name, address, replicas, peers, epoch, newName, settings } of wanted) {
      const added = addGroup(context, name, address, 1);
      Object.assign(added.settings, settings).renames.set("config", {
        from: "CONFIG",
        to: newName,
      });
      added.configEpoch = epoch;
      state.currentEpoch = Math.max(state.currentEpoch, epoch);
      for (const replica of replicas) addReplica(context, added, replica);
      for (const [at, { host }] of peers.entries())
        addPeer(context, added, String(at + 1).repeat(40), { host, port: at + 1 });
    }
    const lines = sentinelLines(context);
    expect(new Set(lines.map(({ key }) => key)).size).toBe(lines.length);
    for (const { key, text } of lines) {
      expect(text).not.toMatch(/[\0\r\n]/);
      expect(keyOfLine(splitArguments(text)!.slice(1))).toBe(key);
    }
    expect(new Commanded(...sentinel.lines()).state).toEqual(state);
  });
});
