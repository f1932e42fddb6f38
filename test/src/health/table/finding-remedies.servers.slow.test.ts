/** Follows the advice of `atoll status` for single servers, and for a primary with replicas. */
import { afterEach, beforeAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { missingMount, mountDisk, unmount } from "../../../support/faults/small-disk.ts";
import {
  runAdvised,
  send,
  statusOf,
  untilHealthy,
  untilReported,
  wordsOf,
} from "../../../support/health/operator.ts";
import { advised } from "../../../support/health/remedies.ts";
import { unless } from "../../../support/run/needs.ts";
import { freePort } from "../../../support/run/ports.ts";
import { DataServer } from "../../../support/sentinel/processes.ts";
import {
  laterProgram,
  laterServers,
  testWithLater,
} from "../../../support/servers/later-servers.ts";
import { here } from "../../../support/servers/member.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

class Server extends DataServer {
  startOptions() {
    const isLater = laterServers.includes(this.kind);
    return isLater ? { command: [laterProgram(this.kind), this.file] } : super.startOptions();
  }
}

const servers: Server[] = [];
beforeAll(useExecutable);
afterEach(async () => {
  for (const server of servers.splice(0)) {
    await server.kill();
    rmSync(server.directory, { recursive: true });
  }
});

async function launch(kind, ...lines) {
  const server = new Server(kind, freePort(), mkdtempSync(join(tmpdir(), "atoll-advice-")), here);
  servers.push(server);
  server.configure(['save ""', "repl-diskless-sync-delay 0", ...lines]);
  await server.start();
  return server;
}

async function startPrimary(kind = "atoll", ...lines) {
  const primary = await launch(kind, ...lines);
  await primary.must("SET", "key", "kept");
  return primary;
}

async function addReplica(primary, ...lines) {
  const replica = await launch(primary.kind, `replicaof ${primary.host} ${primary.port}`, ...lines);
  await untilHealthy(replica);
  return replica;
}

async function expectWell(primary, options = {}) {
  await untilHealthy(primary, options);
  expect(await primary.must("GETSET", "key", "kept")).toBe("kept");
}

function withEachProduct(name, body) {
  test(name, () => body("atoll"));
  describeWithRedis("Redis 7.0", () => test(name, () => body("redis")));
  for (const kind of laterServers) testWithLater([kind], `${name}: ${kind}`, () => body(kind));
}

withEachProduct("a server that refuses or holds writes", async (kind) => {
  const server = await startPrimary(kind, "busy-reply-threshold 10");
  await send(server, ["CONFIG SET min-replicas-to-write 1"]);
  const { text, findings } = await statusOf(server);
  const commands = advised("require-fewer-replicas", text);
  expect(findings[0].remedies.at(-2)).toMatchObject({ code: "require-fewer-replicas", commands });
  await send(server, commands);
  await expectWell(server);

  await send(server, ["CONFIG SET maxmemory 1"]);
  const full = await untilReported(server, /^down memory-full$/);
  await send(server, advised("raise-server-limit", full), { SIZE: "100mb" });
  await expectWell(server);

  const snapshot = join(server.directory, "dump.rdb");
  mkdirSync(snapshot);
  await server.must("BGSAVE");
  const failed = await untilReported(server, /failed-save$/);
  rmSync(snapshot, { recursive: true });
  await send(server, advised("save-snapshot", failed));
  await expectWell(server);

  // Redis does not report its pauses.
  if (!kind.startsWith("redis")) {
    await send(server, ["CLIENT PAUSE 600000 WRITE"]);
    await send(
      server,
      advised("resume-clients", await untilReported(server, /^down writes-held$/)),
    );
    await expectWell(server);
  }

  const library = "#!lua name=l\nredis.register_function('spin', function() while true do end end)";
  await server.must("FUNCTION", "LOAD", library);
  const caller = await server.running.connect();
  for (const [index, call] of [
    ["EVAL", "while true do end"],
    ["FCALL", "spin"],
  ].entries()) {
    const ended = caller.call(...call, 0);
    await send(server, [advised("stop-busy-script", await untilReported(server, /^down/))[index]]);
    await ended;
    await expectWell(server);
  }
  caller.close();
});

withEachProduct("a subscriber is not taken for a sentinel", async (kind) => {
  const server = await startPrimary(kind, "user watcher on >pw +info +config|get");
  await server.must("SUBSCRIBE", "news");
  expect((await statusOf(server, { user: "watcher", password: "pw" })).outline).toBe("healthy");
});

test("a full cache", async () => {
  const server = await startPrimary();
  await server.must("EVAL", "for i = 1, 200 do redis.call('SETRANGE', i, 50000, 'x') end", 0);
  const used = Number((await server.fields("memory")).get("used_memory"));
  await server.must("CONFIG", "SET", "maxmemory", used - 500_000);
  await send(
    server,
    advised("let-server-evict", await untilReported(server, /^down memory-full$/)),
  );
  await untilHealthy(server);
  await server.must("SET", "new", "value");
  expect(await server.must("DBSIZE")).toBeGreaterThan(150);
});

test("hidden samples, and data that is never saved", async () => {
  const server = await startPrimary();
  await send(server, ["TS.ADD t 1000 1", "TS.ADD t 9000 1", "TS.ALTER t RETENTION 10"]);
  const [show] = advised("show-hidden-series", await untilReported(server, /hidden-samples/));
  const [undo] = /(?<=undo=).*/.exec(await server.must(...wordsOf(show)));
  await send(server, [undo.replaceAll('"', "")]);
  expect(await server.must("TS.RANGE", "t", "-", "+")).toHaveLength(2);
  await expectWell(server);

  const adapt = (source) => {
    const read = source.read.bind(source);
    source.read = async (...words) => {
      const answer = await read(...words);
      return { ...answer, info: answer.info.replace(/(?<=rdb_last_save_time:)\d+/, "1") };
    };
  };
  const text = await untilReported(server, /^healthy unsaved$/, { adapt });
  await send(server, [...advised("enable-append-only", text), ...advised("keep-setting", text)]);
  await expectWell(server, { adapt });
  await until(async () => (await server.must("WAITAOF", 1, 0, 500))[0] === 1);
  await server.kill();
  await server.start();
  await expectWell(server, { adapt });
});

async function rewriteOnFullDisk(kind) {
  const diskBytes = 16 * 1024 * 1024;
  const disk = mountDisk(diskBytes);
  await using stack = new AsyncDisposableStack();
  stack.defer(() => unmount(disk));
  writeFileSync(join(disk, "filler"), Buffer.alloc(diskBytes - 1_700_000));
  const server = await startPrimary(kind, `dir ${disk}`, "appendonly yes");
  stack.defer(() => server.kill());
  await server.must("SET", "large", randomBytes(1_000_000));
  await server.call("BGREWRITEAOF");
  // Until the rewrite has failed, the same finding only warns of the lack of space.
  await until(async () => String(await server.must("INFO")).includes("bgrewrite_status:err"));
  const text = await untilReported(server, /^at-risk failed-rewrite$/);
  rmSync(join(disk, "filler"));
  await send(server, advised("rewrite-file", text));
  await expectWell(server);
}

unless(missingMount, withEachProduct)("a rewrite fails for lack of space", rewriteOnFullDisk);

withEachProduct("a replica is promoted only when its primary is gone", async (kind) => {
  const primary = await startPrimary(kind);
  const heir = await addReplica(primary);
  const other = await addReplica(primary);
  expect((await statusOf(primary, { isTunnel: true })).outline).toBe("at-risk out-of-reach");
  // The replicas keep their links, but nobody else can connect to the address that they name.
  await primary.must("CONFIG", "SET", "port", freePort());
  const { outline, text } = await statusOf(heir);
  expect(outline).toBe("at-risk out-of-reach");
  const { code, output } = await runAdvised([`atoll recover ${heir.address}`]);
  expect([code, output]).toEqual([2, expect.stringContaining("Do not replace")]);
  expect(text + output).not.toMatch(/REPLICAOF|down/i);

  await primary.kill();
  const lost = await untilReported(heir, /^down lost-stuck$/);
  await send(heir, advised("promote-replica", lost));
  await send(other, advised("follow-successor", lost), { HOST: heir.host, PORT: heir.port });
  await untilHealthy(other);
  await expectWell(heir);

  other.pause();
  await send(heir, ["SET more 1", "FAILOVER"]);
  const held = await untilReported(heir, /^down writes-held/, { isTunnel: true });
  await send(heir, advised("abort-failover", held));
  other.resume();
  await expectWell(heir);
});

test("a replica that cannot log in, refuses the user, lacks keys, or is gone", async () => {
  const primary = await startPrimary(
    "atoll",
    "user watcher on >pw +info",
    "user copier on >pw +@all",
  );
  const replica = await addReplica(primary, "user watcher on >pw", "replica-read-only no");
  const watcher = { user: "watcher", password: "pw" };
  await send(replica, advised("allow-info", await untilReported(primary, /denied/, watcher)), {
    NAME: "watcher",
  });
  await expectWell(primary, watcher);

  await send(replica, ["CONFIG SET masteruser copier masterauth wrong", "CLIENT KILL TYPE master"]);
  const cut = await untilReported(replica, /link-down/);
  await send(replica, advised("set-replica-login", cut), { NAME: "copier", PASSWORD: "pw" });
  await untilHealthy(replica);

  await send(replica, ["DEL key", "SAVE"]);
  const [line] = advised("copy-afresh", await untilReported(primary, /missing-keys/));
  await replica.kill();
  const [show] = advised("await-backlog-end", await untilReported(primary, /no-replica/));
  expect(await primary.must(...wordsOf(show))).toEqual(["repl-backlog-ttl", "3600"]);
  rmSync(join(replica.directory, "dump.rdb"));
  appendFileSync(replica.file, `${line}\n`);
  await replica.start();
  await untilHealthy(replica);
  expect(String(await replica.call("DEL", "key"))).toContain("READONLY");
  expect(await replica.must("GET", "key")).toBe("kept");
});

test("a larger backlog saves a full synchronization", async () => {
  const primary = await startPrimary("atoll", "repl-backlog-size 16kb");
  const replica = await addReplica(primary);
  const interrupt = async () => {
    replica.pause();
    await send(primary, ["CLIENT KILL TYPE replica"]);
    for (let key = 0; key < 30; key++) await primary.must("SET", key, randomBytes(100_000));
    replica.resume();
  };
  await send(primary, ["CONFIG SET rdb-key-save-delay 200000"]);
  await interrupt();
  const text = await untilReported(replica, /synchronizing/);
  await send(primary, ["CONFIG SET rdb-key-save-delay 0", ...advised("raise-backlog", text)], {
    SIZE: "16mb",
  });
  await untilHealthy(replica);
  await interrupt();
  await until(async () => (await primary.must("WAIT", 1, 500)) === 1);
  expect((await primary.fields("stats")).get("sync_full")).toBe("2");
  await expectWell(primary);
});
