/** Programs on the boxes of one site use its plain sockets and local logins. The tests follow each other. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Address, RespClient } from "../../support/clients/resp-client.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { missingProgram, unless } from "../../support/run/needs.ts";
import { freePorts } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import type { TestBox } from "../../support/site/site-box.ts";
import { untilTool } from "../../support/tools/status.ts";

const SOCKET = "run/für alle.sock";
const plainPort = freePorts(1);
let site: TestSite;
let primary: TestBox;
let replica: TestBox;

const socketOf = (box: TestBox) => ({ unix: join(box.setup.home, SOCKET) });
const portOf = ({ host }: TestBox, port = plainPort) => ({ host, port });

/** Sends the commands on a new connection, and returns the last reply. */
async function ask(address: Address, ...lines: string[]): Promise<string> {
  const client = await RespClient.connect(address);
  try {
    const replies = await Promise.all(lines.map((line) => client.call(...line.split(" "))));
    return String(replies.at(-1));
  } finally {
    client.close();
  }
}

async function untilUser(address: Address, expected: string): Promise<void> {
  const isReached = async () =>
    (await ask(address, "ACL WHOAMI").catch(() => "")).includes(expected);
  await until(isReached, site.waitMs, () => `${expected}\n${site.history}`);
}

/** Replaces the process of the box, which then adopts its node. */
async function replaceBox(box: TestBox, args: readonly string[]): Promise<void> {
  await box.killAlone();
  box.args = args;
  box.output = "";
  box.start();
}

beforeAll(async () => {
  const args = ["--shards=1", `--plain-socket=${SOCKET}`, "--socket-user=app"];
  site = await TestSite.create({
    isOnLoopback: true,
    nodeTimeoutMs: scaled(5000),
    waitMs: 180_000,
    args,
  });
  site.box(2).args = [...site.box(2).args, "--witness"];
  for (const box of site.boxes) box.start();
  // The site is not healthy until the user exists.
  await site.untilOutlook(/^idle/);
  await site.untilCopied();
  primary = ownersOf(await site.untilServed())[0].node.box;
  replica = site.boxes.find((box) => box !== primary);
}, SITE_TIMEOUT_MS);

afterAll(() => site[Symbol.asyncDispose]());

test(
  "while the user is missing, clients need AUTH, and the log and the status say why",
  async () => {
    expect(await ask(socketOf(replica), "GET a")).toContain("NOAUTH");
    expect(await ask(socketOf(replica), `AUTH ${replica.password}`, "SELECT 15")).toBe("OK");
    await untilTool(async () =>
      (await replica.run("status")).text.includes("cannot log local clients in as app"),
    );
    const log = join(replica.directory, `${site.port}/atoll.log`);
    await until(() => readFileSync(log, "utf8").includes("The user app is missing or disabled"));
  },
  SITE_TIMEOUT_MS,
);

test(
  "the socket of a primary, a replica and a witness gives exactly the user's rights",
  async () => {
    await primary.nodes[0].must("ACL", "SETUSER", "app", "on", "~app:*", "+mset", "+acl|whoami");
    for (const box of site.boxes) await untilUser(socketOf(box), "app");
    for (const box of site.boxes) {
      const socket = socketOf(box);
      expect(statSync(socket.unix).mode & 0o777).toBe(0o660);
      expect(await ask(socket, "MSET app:a 1 app:b 2")).toBe("OK");
      expect(await ask(socket, "MSET other 1")).toContain("NOPERM");
      expect(await ask(socket, "GET app:a")).toContain("NOPERM");
      expect(await ask(socket, `AUTH ${box.password}`, "GET app:a")).toBe("1");
      expect(await ask(socket, "RESET", "GET app:a")).toContain("NOAUTH");
    }
    expect(await ask(socketOf(replica), `AUTH ${replica.password}`, "CLIENT INFO")).toContain(
      " addr=unix:0 ",
    );
  },
  SITE_TIMEOUT_MS,
);

test(
  "a box restarts an adopted node only if its local access has changed",
  async () => {
    const pid = await replica.nodes[0].pid();
    const client = await RespClient.connect(socketOf(replica));
    await replica.nodes[0].must("CONFIG", "REWRITE");
    await replaceBox(replica, replica.args);
    await untilTool(async () => (await replica.run("status")).code === 0, site.waitMs);
    expect(replica.output).not.toContain("Restarting node");
    expect(await replica.nodes[0].pid()).toBe(pid);

    const rules = ["on", "~collectd/*", "+@write", "-@dangerous", "+select", "+acl|whoami"];
    await primary.nodes[0].must("ACL", "SETUSER", "collectd", ...rules);
    const args = replica.args.filter((word) => word !== "--socket-user=app");
    await replaceBox(replica, [...args, `--plain-port=${plainPort}`, "--loopback-user=collectd"]);
    await untilUser(socketOf(replica), "NOAUTH");
    await until(() => client.closed && replica.output.includes("Restarting node"));
    await untilUser(portOf(replica), "collectd");
    expect(await ask(portOf(replica, site.port), "ACL WHOAMI")).toContain("NOAUTH");
  },
  SITE_TIMEOUT_MS,
);

unless(missingProgram("collectd"), test)(
  "Debian's collectd writes to the site through a replica's box",
  async () => {
    const file = join(site.directory, "collectd.conf");
    writeFileSync(
      file,
      `Hostname "box"
    FQDNLookup false
    BaseDir "${site.directory}"
    Interval 0.2
    LoadPlugin load
    LoadPlugin write_redis
    <Plugin write_redis>
      <Node "site">
        Host "${replica.host}"
        Port "${plainPort}"
        Database 3
        Timeout 60000
      </Node>
    </Plugin>\n`,
    );
    const collectd = Bun.spawn(["collectd", "-f", "-C", file], {
      stdout: "ignore",
      stderr: "ignore",
    });
    const read = (line: string) =>
      ask(socketOf(primary), `AUTH ${primary.password}`, "SELECT 3", line);
    try {
      await until(
        async () => (await read("SMEMBERS collectd/values")) === "box/load/load",
        site.waitMs,
      );
      expect(await read("ZRANGE collectd/box/load/load 0 0")).toMatch(/^[\d.]+(:[\d.]+){3}$/);
    } finally {
      collectd.kill("SIGKILL");
      await collectd.exited;
    }
  },
  SITE_TIMEOUT_MS,
);
