/** One configuration for real boxes: `atoll config`, ACL SETUSER and ACL DELUSER. */
import { expect, test } from "bun:test";
import { appendFileSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sha1Hex } from "../../../src/base/hashes/sha1.ts";
import { idlePauseMs } from "../../../src/keeper/limits.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePorts } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import type { BoxNode, TestBox } from "../../support/site/site-box.ts";
import { untilStatus } from "./scenarios.ts";

function apply(box: TestBox, text: string) {
  writeFileSync(join(box.setup.home, "new.conf"), text);
  return box.run("config", "apply", "new.conf");
}

function configure(box: TestBox, text: string): void {
  mkdirSync(box.directory, { recursive: true });
  writeFileSync(join(box.directory, "site.conf"), text);
}

/** Waits until each running node gives this reply. */
function untilAll(site: TestSite, wanted: string, ...words: string[]): Promise<void> {
  let replies: unknown[] = [];
  const ask = async (): Promise<boolean> => {
    replies = await Promise.all(
      site.runningMembers.map((node) => node.must(...words).catch(String)),
    );
    return replies.every((reply) => String(reply) === wanted);
  };
  return until(ask, 60_000, () => `${wanted}, not ${replies.join(" | ")}\n${site.history}`);
}

/** Sets key events and two scripts through the plain port. Returns a function that waits until all nodes have them. */
async function setUpOnce(site: TestSite, port: number): Promise<() => Promise<void>> {
  const { host, password } = site.box(0);
  const commands = [
    ["AUTH", password],
    ["CONFIG", "SET", "notify-keyspace-events", "Ex"],
    ["SCRIPT", "LOAD", "return 0"],
    ["SCRIPT", "FLUSH"],
    ["SCRIPT", "LOAD", "return 1"],
    ["EVAL", "return 2", "0"],
  ];
  await until(async () => {
    const client = await RespClient.connect({ host, port });
    const replies = await client.pipeline(commands).catch((error) => [error]);
    client.close();
    return !replies.some((reply) => reply instanceof Error);
  }, site.waitMs);
  const names = ["return 0", "return 1", "return 2"].map(sha1Hex);
  return async () => {
    await untilAll(site, "notify-keyspace-events,xE", "CONFIG", "GET", "notify-keyspace-events");
    await untilAll(site, "0,1,1", "SCRIPT", "EXISTS", ...names);
  };
}

/** Returns the first list of users that a box which has just started shows to anybody. */
async function firstUsers(box: TestBox): Promise<string> {
  let users: unknown;
  await until(async () => {
    users = await box.nodes[0]?.must("ACL", "USERS").catch(() => undefined);
    return users !== undefined;
  }, 60_000);
  return String(users);
}

test(
  "users, scripts and key events reach every node, also after each box has failed, and no deleted one returns",
  async () => {
    const port = freePorts(10);
    await using site = await TestSite.create({
      boxes: 4,
      args: ["--shards", "3", "--plain-port", `${port}`],
    });
    const founders = site.boxes.slice(0, 3);
    for (const box of site.boxes) configure(box, "user early on >pw +ping\n");
    for (const box of founders) appendFileSync(join(box.directory, "site.conf"), "databases 64\n");
    await site.found();
    const added = founders.map(async ({ host, password }, at) => {
      const client = await RespClient.connect({ host, port });
      const commands = [
        ["AUTH", password],
        ["ACL", "SETUSER", `u${at}`, "on", ">secret-word"],
        ["AUTH", `u${at}`, "secret-word"],
      ];
      return await client.pipeline(commands).finally(() => client.close());
    });
    expect((await Promise.all(added)).flat()).toEqual(Array(9).fill("OK"));
    let users = "atoll-node,default,early,u0,u1,u2";
    await untilAll(site, users, "ACL", "USERS");
    for (const node of site.members) await node.must("CONFIG", "REWRITE");
    const untilSetUp = await setUpOnce(site, port);
    await untilSetUp();
    for (const [at, name] of ["early", "u0", "u1"].entries()) {
      await site.box(at).kill();
      expect(await site.running[0].nodes[0].must("ACL", "DELUSER", name, "nobody")).toBe(1);
      users = users.replace(`${name},`, "");
      site.box(at).start();
      expect(await firstUsers(site.box(at))).toBe(users);
      await site.untilCopied(true);
    }
    site.box(3).start();
    expect(await firstUsers(site.box(3))).toBe("atoll-node,default,u2");
    await untilAll(site, users, "ACL", "USERS");
    await untilSetUp();
    await untilAll(site, "cluster-databases,64", "CONFIG", "GET", "cluster-databases");
    const record = join(site.box(3).directory, "atoll-box.json");
    expect([
      readFileSync(record, "utf8").includes("secret-word"),
      statSync(record).mode & 0o77,
    ]).toEqual([false, 0]);
  },
  SITE_TIMEOUT_MS,
);

/** Returns how often the box of this node has polled it. */
async function pollCount(node: BoxNode): Promise<number> {
  const info = String(await node.must("INFO", "commandstats"));
  return Number(/cmdstat_cluster\|getslotmigrations:calls=(\d+)/.exec(info)[1]);
}

test(
  "each user of a run is on all nodes at once, after few polls",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"], nodeTimeoutMs: "default" });
    await site.found();
    const [first, second, third] = site.members;
    const userCount = 20;
    const before = { polls: await pollCount(second), atMs: Date.now() };
    for (let at = 0; at < userCount; at++) {
      await first.must("ACL", "SETUSER", `u${at}`, "on", "nopass", "+ping");
      for (const node of [second, third])
        expect(await node.must("ACL", "DRYRUN", `u${at}`, "PING")).toBe("OK");
    }
    const usualRounds = (Date.now() - before.atMs) / idlePauseMs;
    const polls = (await pollCount(second)) - before.polls;
    expect(polls - usualRounds).toBeLessThan(2 * userCount);
  },
  SITE_TIMEOUT_MS,
);

test(
  "settings come and go, a box keeps its own, and a minority changes nothing",
  async () => {
    // Thousands of users keep all processes busy at once.
    await using site = await TestSite.create({ nodeTimeoutMs: scaled(3000) });
    const [first, second, third] = site.boxes;
    configure(second, "hz 30\ncluster-databases 32\n");
    for (const box of [first, third]) configure(box, "cluster-databases 32\n");
    await site.found();
    // The site records the number of databases that all its nodes have.
    const record = join(first.directory, "atoll-box.json");
    await until(() => /"databases":\s*32/.test(readFileSync(record, "utf8")), 60_000);
    const applied = await apply(first, "hz 20\nslowlog-max-len 7\nrdbchecksum no\n");
    expect(applied.text).toContain(
      "rdbchecksum: (not set) -> no; takes effect after atoll restart",
    );
    await untilAll(site, "slowlog-max-len,7", "CONFIG", "GET", "slowlog-max-len");
    expect(
      String(
        await Promise.all(site.boxes.map(({ nodes }) => nodes[0].must("CONFIG", "GET", "hz"))),
      ),
    ).toBe("hz,20,hz,30,hz,20");
    await third.nodes[0].must("CONFIG", "SET", "hz", 11);
    await untilStatus(
      site,
      /differs from the site in hz \| needs atoll restart for rdbchecksum/,
      60_000,
    );
    for (const node of site.members) await node.must("CONFIG", "REWRITE");

    const shown = await third.must("config", "show");
    expect(await apply(third, `${shown}hz many\n`)).toMatchObject({
      code: 1,
      text: expect.stringContaining("line 5"),
    });
    expect((await apply(third, shown.replace("slowlog-max-len 7\n", ""))).code).toBe(0);
    await untilAll(site, "slowlog-max-len,128", "CONFIG", "GET", "slowlog-max-len");
    const many = Array.from(
      { length: 3000 },
      (_, at) => `user u${at} on nopass +@all ~${"k".repeat(30)}\n`,
    ).join("");
    const large = await apply(first, `hz 20\nrdbchecksum no\n${many}`);
    expect(large.code, large.text).toBe(0);
    const piped = Bun.spawn(
      ["sh", "-c", '"$0" config show | (sleep 1; grep -c "^user")', site.program],
      { cwd: first.setup.home },
    );
    expect(await piped.stdout.text()).toBe("3000\n");
    await untilAll(site, "OK", "ACL", "DRYRUN", "u7", "PING");
    await site.untilCopied(true);
    const leaver = await RespClient.connect(second.nodes[0]);
    expect(
      await leaver.pipeline([
        ["AUTH", "u7", ""],
        ["ACL", "DELUSER", "u7"],
      ]),
    ).toEqual(["OK", 1]);
    await leaver.untilClosed(60_000);
    await site.untilCopied(true);

    for (const box of site.boxes) await box.kill();
    first.start();
    await untilAll(
      site,
      "slowlog-max-len,128,rdbchecksum,no",
      "CONFIG",
      "GET",
      "slowlog-max-len",
      "rdbchecksum",
    );
    expect(await apply(first, "hz 40\n")).toMatchObject({
      code: 1,
      text: expect.stringContaining("Nothing has changed"),
    });
    expect(await first.must("config", "show")).toMatch(/hz 20.*may have a newer/s);
  },
  SITE_TIMEOUT_MS,
);
