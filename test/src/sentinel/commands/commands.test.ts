/** Replies are those of redis-sentinel 7.0.15, of Redis 8.8 for CONFIG, and of Valkey 9.1 for its additions. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { infoLines, roleReply } from "../../../../src/sentinel/commands/report.ts";
import { Server } from "../../../../src/sentinel/state.ts";
import { forAll, listOf } from "../../../support/run/property.ts";
import { Commanded, ownId, shown } from "../../../support/sentinel/commanded.ts";

const a = "a".repeat(40);
const b = "b".repeat(40);
const unsaved = "-ERR Failed to save config file. Check server logs.";
const replicaInfo = [
  "run_id:r",
  "role:slave",
  "master_host:127.0.0.1",
  "master_port:7000",
  "master_link_status:up",
  "slave_repl_offset:14",
];

function watching(...more: string[]) {
  const sentinel = new Commanded(
    "monitor m 127.0.0.1 7000 2",
    "known-replica m 127.0.0.1 7001",
    `known-sentinel m 127.0.0.1 7002 ${a}`,
    ...more,
  );
  const group = sentinel.state.groups.get("m")!;
  const replica = group.replicas[0]!;
  const peer = group.peers[0]!;
  sentinel.connect(group.primary, "run_id:p", "role:master", "master_failover_state:no-failover");
  sentinel.connect(replica, ...replicaInfo);
  sentinel.context.nowMs += 7.5;
  return { sentinel, group, replica, peer };
}

describe("descriptions", () => {
  const link = "link-pending-commands 0 link-refcount 1";
  const pings = "last-ok-ping-reply 7 last-ping-reply 7 down-after-milliseconds 30000";

  test("fields and their order", () => {
    const { sentinel } = watching();
    const primary = `%20 name m ip 127.0.0.1 port 7000 runid p flags master ${link} last-ping-sent 0 ${pings} info-refresh 7 role-reported master role-reported-time 7 config-epoch 0 num-slaves 1 num-other-sentinels 1 quorum 2 failover-timeout 180000 parallel-syncs 1`;
    for (const name of ["MASTER", "primary"]) expect(sentinel.run(`${name} m`)).toBe(primary);
    for (const name of ["masters", "primaries"]) expect(sentinel.run(name)).toBe(`*1 ${primary}`);
    for (const name of ["replicas", "slaves"])
      expect(sentinel.run(`${name} m`)).toBe(
        `*1 %21 name 127.0.0.1:7001 ip 127.0.0.1 port 7001 runid r flags slave ${link} last-ping-sent 0 ${pings} info-refresh 7 role-reported slave role-reported-time 7 master-link-down-time 0 master-link-status ok master-host 127.0.0.1 master-port 7000 slave-priority 100 slave-repl-offset 14 replica-announced 1`,
      );
    expect(sentinel.run("sentinels m")).toBe(
      `*1 %14 name ${a} ip 127.0.0.1 port 7002 runid ${a} flags sentinel,disconnected ${link} last-ping-sent 7 ${pings} last-hello-message 7 voted-leader ? voted-leader-epoch 0`,
    );
    expect(sentinel.run("myid")).toBe(ownId);
    expect(sentinel.ifUnsaved).toBeUndefined();
  });

  test("during a failover", () => {
    const { sentinel, group, replica, peer } = watching(
      "notification-script m /bin/n",
      "client-reconfig-script m /bin/c",
    );
    group.primary.downSinceMs = sentinel.context.nowMs - 5;
    group.agreedDownSinceMs = sentinel.context.nowMs - 3;
    group.primary.subscription.isOpen = false;
    group.failover = {
      cause: "forced",
      epoch: 1,
      step: "wait_promotion",
      stepMs: 1,
      promoted: replica,
    };
    replica.reconf = "sent";
    peer.seesPrimaryDown = true;
    peer.vote = { leader: b, epoch: 4 };
    const primary = sentinel.run("master m");
    expect(primary).toContain(
      `flags s_down,o_down,master,disconnected,failover_in_progress,force_failover ${link} failover-state wait_promotion last-ping-sent`,
    );
    expect(primary).toContain("last-ping-reply 7 s-down-time 5 o-down-time 3 down-after");
    expect(primary).toEndWith("notification-script /bin/n client-reconfig-script /bin/c");
    expect(sentinel.run("replicas m")).toContain("flags slave,promoted,reconf_sent link");
    expect(sentinel.run("sentinels m")).toContain("flags sentinel,disconnected,master_down link");
    expect(sentinel.run("sentinels m")).toEndWith(`voted-leader ${b} voted-leader-epoch 4`);
  });

  test("rivals and replicas that are not announced are hidden", () => {
    const { sentinel, group, replica } = watching();
    group.rivals.push(new Server({ host: "127.0.0.1", port: 7009 }, "master", 1));
    sentinel.connect(replica, ...replicaInfo, "replica_announced:0");
    expect(sentinel.run("replicas m")).toBe("*0");
    expect(sentinel.run("master m")).toContain("num-slaves 1 ");
    expect(sentinel.lines().join()).not.toContain("7009");
  });

  test("the address has a name only with announce-hostnames", () => {
    const sentinel = new Commanded("monitor m db 7000 1", "resolve-hostnames yes");
    sentinel.state.names.set("db", { ip: "127.0.0.5", askedMs: 1 });
    expect(sentinel.run("get-master-addr-by-name m")).toBe("*2 127.0.0.5 7000");
    sentinel.run("config set announce-hostnames yes");
    expect(sentinel.run("get-primary-addr-by-name m")).toBe("*2 db 7000");
    expect(sentinel.run("get-master-addr-by-name x")).toBe("_");
  });

  test("INFO-CACHE and PENDING-SCRIPTS", () => {
    const { sentinel, group, replica } = watching();
    sentinel.connect(group.primary, "role:master");
    replica.info = undefined;
    replica.infoMs = 0;
    sentinel.context.queueScript(["/bin/n", "x"]);
    sentinel.context.queueScript(["/bin/c"]);
    const { nowMs } = sentinel.context;
    Object.assign(sentinel.state.scripts[0]!, {
      isRunning: true,
      pid: 9,
      startMs: nowMs,
      attempts: 1,
    });
    sentinel.state.scripts[1]!.startMs = nowMs + 50;
    sentinel.context.nowMs += 20;
    expect(sentinel.run("info-cache x m m")).toBe("*2 m *2 *2 :20 # role:master  *2 :0 _");
    expect(sentinel.run("pending-scripts")).toBe(
      "*2 %5 argv *2 /bin/n x flags running pid 9 run-time 20 retry-num 1 %5 argv *1 /bin/c flags scheduled pid 0 run-delay 30 retry-num 0",
    );
  });

  test("INFO and ROLE", () => {
    const { sentinel, group } = watching("monitor n ::1 7005 1");
    group.primary.downSinceMs = 1;
    sentinel.run("simulate-failure crash-after-promotion");
    expect(infoLines(sentinel.context)).toEqual([
      "sentinel_masters:2",
      "sentinel_tilt:0",
      "sentinel_tilt_since_seconds:-1",
      "sentinel_running_scripts:0",
      "sentinel_scripts_queue_length:0",
      "sentinel_simulate_failure_flags:2",
      "master0:name=m,status=sdown,address=127.0.0.1:7000,slaves=1,sentinels=2",
      "master1:name=n,status=ok,address=::1:7005,slaves=0,sentinels=1",
    ]);
    group.agreedDownSinceMs = 1;
    sentinel.state.tiltSinceMs = sentinel.context.nowMs - 2500;
    expect(infoLines(sentinel.context).join()).toMatch(/tilt:1,.*_seconds:2,.*status=odown/);
    expect(shown(roleReply(sentinel.context))).toBe("*2 sentinel *2 m n");
  });
});

const notInteger = "ERR value is not an integer or out of range";
const badName =
  "ERR A master name must not be empty, or contain commas, spaces or control characters.";

test.each([
  ["nope", "ERR unknown subcommand 'nope'. Try SENTINEL HELP."],
  ["set m quorum", "ERR wrong number of arguments for 'sentinel|set' command"],
  ["failover m a b", "ERR wrong number of arguments for 'sentinel|failover' command"],
  ["master x", "ERR No such master with that name"],
  ["is-master-down-by-addr 127.0.0.1 x 1 *", notInteger],
  ["is-master-down-by-addr 127.0.0.1 7000 -1 abc", notInteger],
  ["is-master-down-by-addr 127.0.0.1 7000 1 'a b'", "ERR Invalid Sentinel id"],
  ["monitor a 127.0.0.1 7008 0", "ERR Quorum must be 1 or greater."],
  ["monitor a 127.0.0.1 7008 x", "ERR Invalid quorum"],
  ["monitor a 127.0.0.1 x 1", "ERR Invalid port"],
  ["monitor a 127.0.0.1 70000 1", "ERR Invalid port number."],
  ["monitor a localhost 7008 1", "ERR Invalid IP address or hostname specified"],
  ["monitor m 127.0.0.1 7008 1", "ERR Duplicate master name."],
  ["monitor a,b 127.0.0.1 7008 1", badName],
  ['monitor "a\\nb" 127.0.0.1 7008 1', badName],
  ["failover m x", "ERR Unknown failover option specified"],
  ["set m quorum 0", "ERR Invalid argument '0' for SENTINEL SET 'quorum'"],
  ["set m failover-timeout -1", "ERR Invalid argument '-1' for SENTINEL SET 'failover-timeout'"],
  [
    "set m rename-command a b auth-pass p parallel-syncs 0",
    "ERR Invalid argument '0' for SENTINEL SET 'parallel-syncs'",
  ],
  ["set m rename-command a ''", "ERR Invalid argument '' for SENTINEL SET 'rename-command'"],
  ["set m foo 1", "ERR Unknown option or number of arguments for SENTINEL SET 'foo'"],
  [
    "set m rename-command a",
    "ERR Unknown option or number of arguments for SENTINEL SET 'rename-command'",
  ],
  ["set m notification-script /bin/n", "ERR Reconfiguration of scripts path is denied"],
  ["set m CLIENT-RECONFIG-SCRIPT ''", "ERR Reconfiguration of scripts path is denied"],
  [
    "config set deny-scripts-reconfig no",
    "ERR Invalid argument 'deny-scripts-reconfig' to SENTINEL CONFIG SET",
  ],
  ["config set announce-ip", "ERR Only SENTINEL CONFIG GET <param> "],
  ["config set announce-ip a,b", "ERR Invalid value 'a,b' to SENTINEL CONFIG SET 'announce-ip'"],
  [
    "config set announce-port 65536",
    "ERR Invalid value '65536' to SENTINEL CONFIG SET 'announce-port'",
  ],
  [
    "config set announce-port 1 announce-port 2",
    "ERR Duplicate argument 'announce-port' to SENTINEL CONFIG SET",
  ],
  ["config set announce-port 1 announce-ip", "ERR Missing argument 'announce-ip' value"],
  [
    "debug info-period",
    "ERR Unknown option or number of arguments for SENTINEL DEBUG 'info-period'",
  ],
  ["debug info-period 0", "ERR Invalid argument '0' for SENTINEL DEBUG 'info-period'"],
  ["simulate-failure foo", "ERR Unknown failure simulation specified"],
])("%s is refused, and changes nothing", (command, error) => {
  const { sentinel } = watching();
  const before = sentinel.lines();
  expect(sentinel.run(command)).toStartWith(`-${error}`);
  expect(sentinel.effects).toHaveLength(1);
  expect(sentinel.lines()).toEqual(before);
});

describe("changes are saved and announced", () => {
  test("MONITOR, RESET, REMOVE and FLUSHCONFIG", () => {
    const { sentinel } = watching("config-epoch m 3");
    for (const [command, reply, ...events] of [
      ["monitor n 127.0.0.1 7005 3", "+OK", "+monitor master n 127.0.0.1 7005 quorum 3"],
      ["reset m*", ":1", "+reset-master master m 127.0.0.1 7000"],
      ["remove n", "+OK", "-monitor master n 127.0.0.1 7005"],
      ["flushconfig", "+OK"],
    ]) {
      expect(sentinel.run(command!)).toBe(reply!);
      expect([sentinel.ifUnsaved, ...sentinel.events]).toEqual([unsaved, ...events]);
    }
    expect(sentinel.lines().slice(1, -1)).toEqual([
      "monitor m 127.0.0.1 7000 2",
      "config-epoch m 3",
      "leader-epoch m 0",
    ]);
    expect(sentinel.run("reset x*")).toBe(":0");
  });

  test("SET hides the password, and logs in again only with new credentials", () => {
    const { sentinel, group } = watching();
    expect(
      sentinel.run("set m quorum 1 primary-reboot-down-after-period 5 rename-command CONFIG c"),
    ).toBe("+OK");
    expect(group.settings).toMatchObject({ quorum: 1, rebootDownAfterMs: 5 });
    expect(sentinel.context.commandName(group, "config")).toBe("c");
    expect(sentinel.closedLinks).toEqual([]);
    sentinel.run("set m AUTH-PASS secret rename-command config CONFIG");
    expect(sentinel.events).toEqual([
      "+set master m 127.0.0.1 7000 AUTH-PASS ******",
      "+set master m 127.0.0.1 7000 rename-command config CONFIG",
    ]);
    expect(JSON.stringify(sentinel.effects)).not.toContain("secret");
    expect(sentinel.closedLinks).toEqual([1, 2, 3, 4]);
    expect(sentinel.ifUnsaved).toBe(unsaved);
    expect(group.settings.renames.size).toBe(0);
  });

  test("SET of a script, where the file allows it", () => {
    const { sentinel, group } = watching("deny-scripts-reconfig no");
    expect(sentinel.run("set m notification-script /none")).toBe(
      "-ERR Notification script seems non existing or non executable",
    );
    sentinel.run("set m client-reconfig-script /bin/c");
    expect(group.settings.reconfigScript).toBe("/bin/c");
    sentinel.run("set m client-reconfig-script ''");
    expect(group.settings.reconfigScript).toBe("");
  });

  test("CONFIG", () => {
    const { sentinel, peer } = watching();
    peer.contact.link = 9;
    expect(sentinel.run("config set announce-port 5 RESOLVE-hostnames YES")).toBe("+OK");
    expect([sentinel.ifUnsaved, sentinel.closedLinks]).toEqual([unsaved, []]);
    sentinel.run("config set sentinel-pass p");
    expect(sentinel.closedLinks).toEqual([9]);
    expect(sentinel.run("config get *")).toBe(
      "%7 resolve-hostnames yes announce-hostnames no announce-ip  announce-port 5 sentinel-user  sentinel-pass p loglevel notice",
    );
    expect(sentinel.run("config get *-pass ANNOUNCE-P* sentinel-pass x")).toBe(
      "%2 sentinel-pass p announce-port 5",
    );
  });
});

test("DEBUG and SIMULATE-FAILURE", () => {
  const sentinel = new Commanded();
  expect(sentinel.run("debug tilt-period 100 DEFAULT-DOWN-AFTER 900")).toBe("+OK");
  expect(sentinel.run("debug")).toBe(
    "%13 INFO-PERIOD 10000 PING-PERIOD 1000 ASK-PERIOD 1000 PUBLISH-PERIOD 2000 DEFAULT-DOWN-AFTER 900 DEFAULT-FAILOVER-TIMEOUT 180000 TILT-TRIGGER 2000 TILT-PERIOD 100 SLAVE-RECONF-TIMEOUT 10000 MIN-LINK-RECONNECT-PERIOD 15000 ELECTION-TIMEOUT 10000 SCRIPT-MAX-RUNTIME 60000 SCRIPT-RETRY-DELAY 30000",
  );
  expect(sentinel.run("simulate-failure help")).toBe(
    "*2 crash-after-election crash-after-promotion",
  );
  sentinel.run("simulate-failure crash-after-promotion");
  sentinel.run("simulate-failure crash-after-election");
  expect(sentinel.state.crashes).toEqual({ afterElection: true, afterPromotion: false });
});

test("IS-MASTER-DOWN-BY-ADDR gives one vote in an epoch, and none that is not saved", () => {
  const { sentinel, group } = watching();
  const ask = (words: string) => sentinel.run(`is-master-down-by-addr 127.0.0.1 ${words}`);
  expect(ask("7000 1 *")).toBe("*3 :0 * :0");
  group.primary.downSinceMs = 1;
  expect(ask(`7009 1 ${a}`)).toBe("*3 :0 * :0");
  expect(ask(`7000 1 ${a}`)).toBe(`*3 :1 ${a} :1`);
  expect(sentinel.ifUnsaved).toBe("*3 :1 * :0");
  expect(sentinel.run(`is-primary-down-by-addr 127.0.0.1 7000 1 ${b}`)).toBe(`*3 :1 ${a} :1`);
  sentinel.state.tiltSinceMs = 1;
  expect(ask("7000 1 *")).toBe("*3 :0 * :0");
});

test("CKQUORUM", () => {
  const { sentinel, peer } = watching();
  const lacks = "Not enough available Sentinels to reach the";
  const quorum = `${lacks} specified quorum for this master`;
  const majority = `${lacks} majority and authorize a failover`;
  expect(sentinel.run("ckquorum m")).toBe(
    "+OK 2 usable Sentinels. Quorum and failover authorization can be reached",
  );
  peer.downSinceMs = 1;
  expect(sentinel.run("ckquorum m")).toBe(`-NOQUORUM 1 usable Sentinels. ${quorum}. ${majority}`);
  sentinel.run("set m quorum 1");
  expect(sentinel.run("ckquorum m")).toBe(`-NOQUORUM 1 usable Sentinels. ${majority}`);
});

describe("FAILOVER", () => {
  test.each([
    ["failover m", "forced"],
    ["failover m COORDINATED", "coordinated"],
  ])("%s begins one", (command, cause) => {
    const { sentinel, group } = watching();
    expect(sentinel.run(command)).toBe("+OK");
    expect(sentinel.ifUnsaved).toBe(unsaved);
    expect(group.failover).toMatchObject({ cause, epoch: 1 });
    expect(sentinel.run(command)).toBe("-INPROG Failover already in progress");
  });

  test("needs a replica, and when coordinated a primary", () => {
    const { sentinel, group, replica } = watching();
    replica.downSinceMs = 1;
    expect(sentinel.run("failover m")).toBe("-NOGOODSLAVE No suitable replica to promote");
    group.primary.downSinceMs = 1;
    expect(sentinel.run("failover m coordinated")).toBe("-NOGOODPRIMARY Primary cannot be reached");
    sentinel.connect(group.primary, "role:master");
    expect(sentinel.run("failover m coordinated")).toBe(
      "-NOGOODPRIMARY Primary does not support FAILOVER command",
    );
  });
});

test("any words get one answer, and leave a file that loads", async () => {
  const start = fc.constantFrom(
    "",
    "set m",
    "config set",
    "config get",
    "monitor n 127.0.0.1",
    "debug",
    "reset",
    "failover m",
    "is-master-down-by-addr 127.0.0.1 7000",
  );
  const word = fc.constantFrom(
    "",
    "m",
    "*",
    "1",
    "-1",
    "99999999999999999999",
    "a b",
    "\n",
    "yes",
    "__proto__",
    "quorum",
    "auth-pass",
    "rename-command",
    "announce-ip",
    "failover-timeout",
  );
  await forAll(300, listOf(fc.tuple(start, listOf(word, 3)), 20), (commands) => {
    const { sentinel } = watching();
    for (const [first, rest] of commands)
      sentinel.run([...first.split(" ").filter(Boolean), ...rest]);
    expect(new Commanded(...sentinel.lines()).lines()).toEqual(sentinel.lines());
  });
});
