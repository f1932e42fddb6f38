/** Creates trouble in a real site, and follows the advice of `atoll status` until the site is healthy with its data. */

import { expect, test } from "bun:test";
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { UNFINISHED_KEY } from "../../../src/resp/site-instructions.ts";
import { createIdentity } from "../../../src/tls/certificates.ts";
import { send, statusOf, untilReported } from "../../support/health/operator.ts";
import { advised } from "../../support/health/remedies.ts";
import { elapse } from "../../support/run/time.ts";
import { startServer, until } from "../../support/servers/server.ts";
import { follow, untilAccepted, untilCause } from "../../support/site/advice.ts";
import { sharedSite } from "../../support/site/shared-site.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";
import { untilStatus } from "./scenarios.ts";

const shared = sharedSite(() => TestSite.create({ boxes: 4, args: ["--shards", "1"] }));
const primaryOf = async (site) => ownersOf(await site.untilHealthy())[0].node;

/** Asks by the address of a node, as from another machine. */
const untilFound = (node, outline) =>
  untilReported(node, outline, { password: node.clientsPassword });

function testRemedy(name, body) {
  const run = shared(async (site) => {
    const primary = await primaryOf(site);
    await primary.must("SET", "kept", name);
    await primary.must("WAITAOF", 1, 2, 0);
    await body({ site, primary, box: primary.box });
    expect(await (await primaryOf(site)).must("GET", "kept")).toBe(name);
  });
  test(name, run, SITE_TIMEOUT_MS);
}

testRemedy("a client has paused the writes", async ({ primary, box }) => {
  await primary.must("CLIENT", "PAUSE", 600_000, "WRITE");
  const [command] = advised("end-pause", await untilCause(primary, "refuses-pause"));
  await follow(box, command);
});

testRemedy(
  "a full site is down in every form of the status, until its limit is raised",
  async ({ primary, box }) => {
    await box.must("config", "set", "maxmemory", "1kb", "--yes");
    const text = await untilCause(primary, "refuses-memory");
    expect(text).toMatch(/\ncluster down .*\ndown: [^\n]*is full[^\n]*\n$/);
    expect(text).not.toMatch(/cluster ok|nothing to do/);
    for (const where of [[], [primary.address, "--secret-file", "site.key"]]) {
      const { verdict, recoverable, causes } = JSON.parse(
        (await box.run("status", ...where, "--json")).text,
      );
      expect([verdict, recoverable, causes[0].code]).toEqual(["down", false, "refuses-memory"]);
    }
    await follow(box, advised("raise-site-limit", text)[0]);
  },
);

testRemedy("maxmemory does not fit", async ({ primary, box }) => {
  await box.must("config", "set", "maxmemory", "9000gb", "--yes");
  await follow(box, advised("remove-site-limit", await untilCause(primary, "limit-too-high"))[0]);
});

testRemedy("the memory is almost used up", async ({ primary, box }) => {
  for (let key = 0; key < 16; key++) await primary.must("SETRANGE", key, 500_000, "x");
  const usedBytes = Number(/used_memory:(\d+)/.exec(await primary.must("INFO", "memory"))[1]);
  const tighten = async () => {
    await box.must("config", "set", "maxmemory", `${Math.round(usedBytes / 0.93)}`, "--yes");
    return untilFound(primary, /memory-high/);
  };
  await follow(box, advised("raise-own-site-limit", await tighten())[0].replace("SIZE", "64mb"));
  await untilFound(primary, /^healthy$/);
  await follow(box, advised("let-site-evict", await tighten())[0], "--yes");
  await untilFound(primary, /^healthy$/);
  await box.must("config", "unset", "maxmemory", "maxmemory-policy");
});

testRemedy("the keeper is paused", async ({ primary }) => {
  await primary.must("CONFIG", "SET", "cluster-keeper-paused", "yes");
  await send(primary, advised("unpause-keeper", await untilFound(primary, /keeper-paused/)));
});

testRemedy("the process of a box has died", async ({ site, primary, box }) => {
  const dead = site.running.find((each) => each !== box);
  await dead.killAlone();
  const run = async (where, [command], ...more) =>
    (await where.run(...command.split(" ").slice(1), ...more)).text;
  const status = advised("start-box-process", await untilFound(primary, /keeper-absent/));
  expect(await run(box, advised("ask-another-box", await run(dead, status, "--json")))).toContain(
    `\nat risk: ${dead.name}`,
  );

  const [, options] = /To start it, run: \S+ up (.*)\nat risk: .*\n$/.exec(await run(dead, status));
  dead.args = options.split(" ");
  dead.start();
});

testRemedy("a setting was changed on one node", async ({ primary, box }) => {
  await primary.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  const [command] = advised("change-setting", await untilCause(primary, "settings-differ"));
  expect(await follow(box, command)).toMatch(/allkeys-lru.*CONFIG SET/);
  await primary.must("CONFIG", "SET", "maxmemory-policy", "noeviction");
});

testRemedy("a restore was interrupted", async ({ site, primary, box }) => {
  const where = [primary.address, "saved", "--secret-file", "site.key"];
  await box.must("backup", ...where);
  await primary.must("SET", UNFINISHED_KEY, 1);
  const text = await untilCause(primary, "restore-unfinished");
  await primary.must("DEL", ...advised("drop-restore-mark", text));
  await site.untilHealthy();

  await primary.mustAll([["FLUSHALL"], ["SET", UNFINISHED_KEY, 1]]);
  const [command] = advised("finish-restore", await untilCause(primary, "restore-unfinished"));
  await follow(box, command, ...where, "--yes");
});

testRemedy(
  "a primary that nobody may replace is stuck in a script or a function",
  async ({ site, primary, box }) => {
    await box.must("config", "set", "cluster-replica-no-failover", "yes", "--yes");
    await box.must("config", "set", "busy-reply-threshold", "100");
    const loop = "while true do redis.sha1hex('') end";
    await primary.must(
      "FUNCTION",
      "LOAD",
      `#!lua name=l\nredis.register_function('f', function() ${loop} end)`,
    );
    const observer = site.members.find((node) => node !== primary);
    const calls = [
      ["EVAL", loop, 0],
      ["FCALL", "f", 0],
      ["EVAL", `redis.call('SET', 'kept', 1) ${loop}`, 0],
    ];
    for (const [at, call] of calls.entries()) {
      await untilCause(observer, "failover-barred");
      const client = await connect(primary);
      const ended = client.call(...call).catch(() => "closed");
      const commands = advised("kill-script", await untilCause(observer, "script-stuck"));
      await follow(box, at === 0 ? commands[0] : commands[0].replace("SCRIPT KILL", commands[at]));
      expect(String(await ended)).toMatch(at < 2 ? /killed/ : /closed/);
      client.close();
    }
    await box.must("config", "unset", "cluster-replica-no-failover", "--yes");
  },
);

testRemedy("the secret is changed while the uplink runs", async ({ site, primary, box }) => {
  const host = site.network?.address(-1) ?? "127.0.0.1";
  const centre = await startServer({
    args: ["--bind", ...new Set(["127.0.0.1", host]), "--protected-mode", "no"],
  });
  await using _centre = { [Symbol.asyncDispose]: () => centre.stop() };
  const atCentre = await centre.connect();
  const lines = [
    `uplink-target redis://${host}:${centre.port}`,
    "uplink-keys events",
    "uplink-prefix p:",
    "uplink-interval 200ms",
  ];
  writeFileSync(join(box.setup.home, "uplink.conf"), lines.join("\n"));
  await box.must("config", "apply", "uplink.conf");
  const sendEntry = async (number) => {
    await primary.must("XADD", "events", "*", "number", number);
    await until(
      async () => (await atCentre.must("XLEN", "p:events")) === number,
      30_000,
      () => site.history,
    );
  };
  await sendEntry(1);
  const next = site.newSecret();
  for (const secrets of [[site.secret, next], [next]]) {
    for (const each of site.boxes) each.writeSecrets(...secrets);
    for (const node of site.members)
      await until(async () =>
        String(await node.must("CLUSTER", "INFO").catch(String)).includes(
          `bus_secrets:${secrets.length}`,
        ),
      );
    await site.untilHealthy();
  }
  await primary.must("CLIENT", "KILL", "TYPE", "normal");
  await sendEntry(2);
  await box.must("config", "unset", ...lines.map((line) => line.split(" ")[0]));
});

testRemedy("a certificate has expired", async ({ site, primary }) => {
  const { box } = site.members.find((node) => node !== primary);
  const path = join(box.setup.home, "node.pem");
  const issue = (validDays) => {
    const { cert, key } = createIdentity({ name: "node", usage: ["server"], validDays });
    writeFileSync(path, cert + key);
  };
  issue(-1);
  appendFileSync(join(box.directory, "site.conf"), `tls-cert-file ${path}\ntls-key-file ${path}\n`);
  await box.nodes[0].must("CONFIG", "SET", "tls-cert-file", path, "tls-key-file", path);
  const [command] = advised("renew-certificate", await untilCause(primary, "certificate"));
  issue(100);
  await follow(box, command);
});

testRemedy("an incomplete replica has the newest writes", async ({ site, primary, box }) => {
  await untilAccepted(box, "durable", "--off", "--yes");
  const [complete, newest] = site.members.filter((node) => node !== primary);
  await complete.box.losePower();
  await primary.mustAll([
    ["SET", "newer", "value"],
    ["WAIT", 1, 0],
  ]);
  // A replica counts as current until it is two seconds behind.
  await elapse(4000);
  // A client's write makes a replica incomplete.
  await newest.mustAll([
    ["CONFIG", "SET", "replica-read-only", "no"],
    ["FUNCTION", "FLUSH"],
  ]);
  await box.losePower();
  complete.box.start();
  await untilCause(newest, "newer-data-missing");
  // No recovery is advised until the restarted replica has also given up the primary.
  await until(
    async () => (await statusOf(newest, { password: newest.clientsPassword })).recoverable,
    60_000,
  );
  const [command] = advised("recover-on-box", await untilFound(newest, /^down/));
  const { text } = await newest.box.run(...command.split(" ").slice(1), "--yes");
  expect(text).toContain(`${newest.box.name}:${newest.port} has newer writes`);
  const [option] = advised("choose-takeover", text);
  const keep = option.replace("HOST:PORT", `${newest.box.name}:${newest.port}`).split(" ");
  expect((await newest.box.run("recover", "--yes", ...keep)).text).toContain("Now: Make");
  box.start();
  expect(await (await primaryOf(site)).must("GET", "newer")).toBe("value");
});

testRemedy(
  "the limit of a full site comes from the files of its boxes",
  async ({ site, primary }) => {
    const settings = ({ directory }) => join(directory, "site.conf");
    for (const box of site.running) appendFileSync(settings(box), "maxmemory 1kb\n");
    await Promise.all(site.running.map((box) => box.kill()));
    for (const box of site.boxes.slice(0, 3)) box.start();
    const [line, restart] = advised("raise-box-limit", await untilCause(primary, "refuses-memory"));
    for (const box of site.running) {
      writeFileSync(
        settings(box),
        readFileSync(settings(box), "utf8").replace("maxmemory 1kb", line),
      );
      await follow(box, restart);
    }
  },
);

testRemedy("a box is gone for good", async ({ site, primary, box }) => {
  const lost = site.running.find((each) => each !== box);
  await lost.kill();
  const [command] = advised("return-or-leave", await untilFound(primary, /lost-nodes/));
  site.box(3).start();
  await untilStatus(box, /3 of 4 boxes/);
  await follow(box, command.replace("NAME", lost.name));
});

test(
  "the only copy has damaged files, and is later lost",
  async () => {
    await using site = await TestSite.create({ args: ["--replicas", "0"] });
    for (const box of site.boxes) box.start();
    const owners = ownersOf(await site.untilServed()).sort(
      (one, other) => one.slots[0].first - other.slots[0].first,
    );
    const [node, other] = owners.map((owner) => owner.node);
    await other.must("SET", "c", "kept");
    const [reshape] = advised("add-replicas", await untilCause(node, "no-replicas-wanted"));
    for (const key of ["kept", "spoiled", "later"])
      await node.mustAll([
        ["SET", `{b}${key}`, key],
        ["WAITAOF", 1, 0, 0],
      ]);
    const { box } = node;
    await box.kill();
    const folder = join(box.directory, `${node.port}/appendonlydir`);
    const path = join(
      folder,
      readdirSync(folder).find((name) => name.endsWith("incr.aof")),
    );
    writeFileSync(
      path,
      readFileSync(path, "latin1").replace("$7\r\nspoiled", "?7\r\nspoiled"),
      "latin1",
    );
    box.start();
    const [line] = await untilStatus(box, /^down: .*check-aof.*/m);
    const [command] = advised("examine-files", line);
    expect(advised("examine-copy", (await box.run("recover")).text)).toEqual([command]);
    const repair = Bun.spawn([site.program, ...command.split(" ").slice(1)], {
      stdin: Buffer.from("y\n"),
    });
    expect(await repair.exited).toBe(0);
    // The repair has cut off confirmed writes, and only an operator may accept that.
    await untilStatus(box, /^down: .*atoll recover/m);
    await box.run("recover", "--yes");
    await site.untilServed();
    expect(await node.must("GET", "{b}kept")).toBe("kept");

    await box.kill();
    box.emptyDisk();
    box.start();
    const [loss] = await untilStatus(box, /^down: no answering node.*atoll recover.*/m);
    await box.run(...advised("recover-empty", loss)[0].split(" ").slice(1), "--yes");
    await site.untilServed();
    expect(await other.must("GET", "c")).toBe("kept");

    await untilAccepted(box, ...reshape.split(" ").slice(1), "--yes");
    await site.untilHealthy();
    expect(await follow(box, `atoll cli -c -h ${box.host} -p ${site.port} get c`)).toContain(
      "kept",
    );
  },
  SITE_TIMEOUT_MS,
);
