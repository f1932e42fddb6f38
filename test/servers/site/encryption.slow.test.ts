/** Tests what can be read from the network traffic between real boxes, and how clients and tools use the site's TLS. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster } from "ioredis";
import { RespClient } from "../../support/clients/resp-client.ts";
import { DashboardClient } from "../../support/dashboard/dashboard.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { missingNeed, unless } from "../../support/run/needs.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { Machine, missingWeather } from "../../support/site/weather.ts";
import { untilTool } from "../../support/tools/status.ts";
import { changeSecret, underLoad } from "./scenarios.ts";

const python = "/usr/bin/python3";
const needs = {
  programs: ["tcpdump", "curl", "redis-cli"],
  probe: { command: [python, "-c", "import redis"], what: "redis-py" },
};
const testSite = (name: string, body: () => Promise<void>) =>
  unless(missingWeather() ?? missingNeed(needs), test)(name, body, SITE_TIMEOUT_MS);
const http = ["--", "--http-port", "9121", "--http-bind", "0.0.0.0"];

async function output(...command: string[]): Promise<string> {
  const child = Bun.spawn(command, { stderr: "pipe" });
  return (await Promise.all([child.stdout.text(), child.stderr.text()])).join("").trim();
}

/** Records the packets between the boxes. `end` returns them. */
async function capture({ network, boxes, directory }: TestSite) {
  const file = join(directory, "packets");
  const hosts = (side: string) => boxes.map(({ host }) => `${side} ${host}`).join(" or ");
  const child = Bun.spawn(
    [
      "tcpdump",
      "-i",
      network.bridge,
      "-B",
      "65536",
      "--immediate-mode",
      "-w",
      "-",
      `(${hosts("src")}) and (${hosts("dst")})`,
    ],
    { stdout: Bun.file(file), stderr: "pipe" },
  );
  await child.stderr.getReader().read();
  const end = async (): Promise<string> => {
    child.kill();
    await child.exited;
    return readFileSync(file, "latin1");
  };
  return { end, [Symbol.asyncDispose]: end };
}

for (const shards of orSoak(["3"], ["3", "1"]))
  testSite(`nothing passes between the boxes in clear, with --shards ${shards}`, async () => {
    await using site = await TestSite.create({
      args: ["--shards", shards, "--plain-port", "6379", ...http, "--http-dashboard", "yes"],
    });
    await using packets = await capture(site);
    await site.found();
    const { password } = site.box(0);
    const clients = await Promise.all(
      site.boxes.map(({ host }) => RespClient.connect({ host, port: 6379 })),
    );
    for (const client of clients) {
      await client.must("AUTH", password);
      for (let at = 0; at < 30; at++) await client.must("SET", `hidden-key-${at}`, "hidden-value");
    }
    await clients[0].must("ACL", "SETUSER", "hidden-user", "on", ">hidden-password");
    await clients[1].must("SUBSCRIBE", "hidden-channel");
    await clients[0].must("PUBLISH", "hidden-channel", "hidden-message");
    expect(await clients[1].next()).toContain("hidden-message");
    for (const client of clients) client.close();

    const toBox = (request: Request) =>
      fetch(request.url.replace("127.0.0.1", site.box(0).host), request);
    const page = await new DashboardClient(9121, {}, toBox).logIn("default", password);
    expect(await page.run(site.box(1).nodes[0].address, "ECHO hidden-visit")).toContain(
      "hidden-visit",
    );

    const [owner, other] = ownersOf(await site.poll());
    if (other !== undefined) {
      const [{ first, last }] = owner.slots;
      await owner.node.must("CONFIG", "SET", "cluster-keeper-paused", "yes");
      const before = await other.node.must("DBSIZE");
      await owner.node.must(
        "CLUSTER",
        "MIGRATESLOTS",
        "SLOTSRANGE",
        first + 1,
        last,
        "NODE",
        other.id,
      );
      await until(async () => (await owner.node.must("DBSIZE")) === 0, 60_000);
      expect(await other.node.must("DBSIZE")).toBeGreaterThan(before);
    }
    await site.untilCopied();
    await owner.node.box.kill();
    await site.untilServed();
    const seen = await packets.end();
    expect(seen).toContain("ATsl");
    const words = [
      password,
      "atoll-node",
      // With the high bytes of the length, because megabytes of ciphertext may have any four bytes.
      "RCmb\0\0",
      "freeBytes",
      ...["key", "value", "user", "password", "message", "visit"].map((it) => `hidden-${it}`),
    ];
    expect(words.filter((word) => seen.includes(word))).toEqual([]);
  });

testSite(
  "real clients verify the site through a failover, and an impostor gets no password",
  async () => {
    await using site = await TestSite.create({ args: [...http, "--http-tls", "yes"] });
    const [box, victim] = site.boxes;
    const ca = await box.must("secret", "--ca", "site.key");
    const caFile = join(site.directory, "ca.crt");
    writeFileSync(caFile, ca);
    await site.found();
    expect(await box.must("status")).toMatch(/Encryption +on between the boxes/);
    const { host, password } = box;
    const script = `import redis
r = redis.RedisCluster(host="${host}", port=7000, password="${password}", ssl=True, ssl_ca_certs="${caFile}", ssl_check_hostname=True)
print(*[r.get(key).decode() for key in "abc"])`;
    const cluster = new Cluster([{ host, port: 7000 }], {
      redisOptions: { password, tls: { ca } },
    });
    cluster.on("error", () => undefined);
    using _ = { [Symbol.dispose]: () => cluster.disconnect() };
    const useClients = async (value: string): Promise<void> => {
      for (const key of "abc") {
        await cluster.set(key, value);
        expect(
          await output(
            "redis-cli",
            "-c",
            "-h",
            host,
            "-p",
            "7000",
            "--tls",
            "--cacert",
            caFile,
            "--no-auth-warning",
            "-a",
            password,
            "GET",
            key,
          ),
        ).toBe(value);
      }
      expect(await output(python, "-c", script)).toBe(`${value} ${value} ${value}`);
      expect(
        await output(
          "curl",
          "-sS",
          "--noproxy",
          "*",
          "--cacert",
          caFile,
          "--resolve",
          `box0:9121:${host}`,
          "-u",
          `default:${password}`,
          "https://box0:9121/metrics",
        ),
      ).toContain("redis_up 1");
    };
    await useClients("before");

    // Frozen nodes cannot elect, so the replica still calls its primary's address when the impostor is there.
    const pids = await Promise.all(
      [box, site.box(2)].flatMap(({ nodes }) => nodes.map((node) => node.pid())),
    );
    await site.untilCopied();
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await victim.kill();
    const heard = join(site.directory, "heard");
    {
      await using _impostor = Bun.spawn(
        [...victim.setup.place().wrapper, process.execPath, join(import.meta.dir, "impostor.ts")],
        { stdout: Bun.file(heard) },
      );
      await until(() => readFileSync(heard, "latin1").includes("listens"), 60_000);
      for (const pid of pids) process.kill(pid, "SIGCONT");
      await until(() => readFileSync(heard, "latin1").includes("called"), 60_000);
      await site.untilServed();
    }
    expect(readFileSync(heard, "latin1")).not.toContain("got");
    await useClients("after");
  },
);

testSite(
  "the secret changes under load, with one box in 1970 and one without OpenSSL",
  async () => {
    await using site = await TestSite.create({ nodeTimeoutMs: scaled(3000) });
    new Machine(site, site.box(1)).setClockError(60_000 - Date.now());
    site.box(2).wrapper = ["env", "ATOLL_TLS=built-in"];
    for (const box of site.boxes) box.start();
    await site.untilCopied();
    const epochs = (states) => ownersOf(states).map(({ id, epoch }) => `${id} ${epoch}`);
    const before = epochs(
      await site
        .untilOutlook(/^(?:idle|waiting)/)
        .then(() =>
          site.until((states) =>
            ownersOf(states).length < 3 ||
            ownersOf(states).some(({ node }) => node.box === site.box(1))
              ? "box1 has a primary"
              : undefined,
          ),
        ),
    );
    await underLoad(site, 0, (writes) => changeSecret(site, writes));
    expect(epochs(await site.poll())).toEqual(before);
  },
);

testSite(
  "--require-tls refuses other machines without it, and the tools need only the secret",
  async () => {
    await using site = await TestSite.create({
      args: [
        "--shards",
        "3",
        "--require-tls",
        "--plain-port",
        "6379",
        ...http,
        "--requirepass",
        "own",
      ],
    });
    for (const box of site.boxes) box.start();
    const box = site.box(0);
    await untilTool(
      async () => (await box.run("status", "--strict")).code === 0,
      60_000,
      () => site.history,
    );
    const secret = ["--secret-file", "site.key"];
    for (const port of ["7000", "6379"]) {
      expect((await box.run("ping", "-h", "box1", "-p", port, "-a", "own")).text).toContain(
        "only TLS",
      );
      expect(await box.must("ping", "-h", box.host, "-p", port, "-a", "own")).toBe("PONG\n");
      expect(await box.must("ping", "-h", "box1", "-p", port, ...secret)).toBe("PONG\n");
      for (const key of "abc")
        expect(
          await box.must("cli", "-c", "-h", "box1", "-p", port, ...secret, "SET", key, "v"),
        ).toBe("OK\n");
    }
    expect(
      (await box.run("cli", "-p", "7000", "--trust-secret", "site.key", "GET", "b")).text,
    ).toContain("NOAUTH");
    expect(
      (
        await box.run(
          "cli",
          "-p",
          "7000",
          ...secret,
          "CONFIG",
          "SET",
          "cluster-require-tls",
          "no",
          "cluster-secret-tls",
          "no",
        )
      ).text,
    ).toContain("the boxes set it");
    const single = ["-p", "6390"];
    await box.must("server", "--port", "6390", "--save", "", "--daemonize", "yes");
    try {
      await box.must("cli", ...single, "SET", "imported", "over TLS");
      await box.must("cluster", "import", "box1:7000", "--from", "127.0.0.1:6390", ...secret);
    } finally {
      await box.run("cli", ...single, "SHUTDOWN");
    }
    expect(
      await box.must("cli", "-c", "-h", "box1", "-p", "7000", ...secret, "GET", "imported"),
    ).toContain("over TLS");
    expect(await box.must("cluster", "check", "box1:7000", ...secret)).toContain(
      "All 16384 slots covered",
    );
    expect(
      await box.must(
        "benchmark",
        "-h",
        "box1",
        "-p",
        "6379",
        ...secret,
        "-n",
        "50",
        "-c",
        "2",
        "-t",
        "set",
        "-q",
      ),
    ).toContain("requests per second");
    expect(
      await output("curl", "-sS", "--noproxy", "*", `http://${box.host}:9121/metrics`),
    ).toContain("only TLS");
  },
);
