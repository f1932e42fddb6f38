/** Imitates the last stage of the Dockerfile in a scratch root, and starts it as Docker and Compose would. */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildExecutable } from "../../build/executable.ts";
import { root } from "../../build/tools.ts";
import { orSoak } from "../support/run/effort.ts";
import { describeWith } from "../support/run/needs.ts";
import { untilTool } from "../support/tools/status.ts";
import { boxAddresses, client, type InstalledBox, startBox } from "./boxes.ts";
import { ScratchRoot, type Served, scratchRootNeeds } from "./scratch-root.ts";
import { SLOW_MS } from "./slow.ts";

const dockerfile = readFileSync(join(root, "Dockerfile"), "utf8");
const instruction = (name: string): string =>
  JSON.parse(new RegExp(`^${name} (\\[.*\\])$`, "m").exec(dockerfile)?.[1] ?? "[]").join(" ");
const entryPoint = instruction("ENTRYPOINT");
const healthCheck = instruction("  CMD");

let system: ScratchRoot;

/** `before` stands for the options of `docker run`. */
function container(command = instruction("CMD"), before = ""): Promise<Served> {
  return system.serve(healthCheck, `cd /data; exec ${before} ${entryPoint} ${command}`);
}

const asUser = (id: number): string => `setpriv --reuid ${id} --regid ${id} --clear-groups`;
const ownersOf = (paths: string): Promise<string> =>
  system.sh(`cd /data; stat -c %u ${paths} | xargs`);

/** Checks that the server has no privileges, and can save. Then stops it. */
async function expectServesAs(server: Served, id: number): Promise<void> {
  const status = await system.sh(`cat /proc/${server.pid}/status`);
  const replies = await system.sh("redis-cli set new 1; redis-cli save");
  expect(await server.stop()).toMatchObject({ code: 0 });
  expect(status).toContain(`Uid:${`\t${id}`.repeat(4)}\nGid:${`\t${id}`.repeat(4)}\n`);
  expect(status).toMatch(/^Groups:\s*$/m);
  expect(status).toMatch(/^CapPrm:\s0+$/m);
  expect(replies).toBe("OK\nOK");
}

/** Lets a server leave a key in /data. `before` sets its user. */
async function fillVolume(before: string, program: string, umask: string): Promise<void> {
  const script = `cd /data; umask ${umask}; exec ${before} ${program} --appendonly yes`;
  const server = await system.serve(healthCheck, script);
  await system.sh("redis-cli set old value");
  await server.stop();
}

describeWith(
  { programs: ["redis-server", "setpriv"], probe: scratchRootNeeds },
  "the image",
  () => {
    let imageOwner: string;
    let imageMode: string;

    beforeAll(async () => {
      system = await ScratchRoot.create();
      system.copyIn(await buildExecutable(), "/usr/local/lib/atoll/atoll");
      for (const name of ["install.sh", "start.sh"]) {
        system.copyIn(join(root, "build/docker", name), `/usr/local/lib/atoll/${name}`);
      }
      // The base image has none of these.
      await system.sh(`sed -i -E '/^(redis|valkey|nonroot):/d' /etc/passwd /etc/shadow /etc/group /etc/gshadow
      rm -rf /data /usr/local/bin/atoll /usr/local/bin/redis-* /usr/local/bin/valkey-*`);
      await system.sh(/^RUN (sh .*)$/m.exec(dockerfile)?.[1] ?? "false");
      expect(await ownersOf(".")).toBe("65532");
      [imageOwner, imageMode] = (await system.sh("stat -c '%u:%g %a' /data")).split(" ");
    }, SLOW_MS);

    afterAll(() => system.close());
    beforeEach(() => system.sh("rm -rf /data; install -d -o 65532 -g 65532 /data"));

    test.each([
      "server",
      "--appendonly yes",
      "redis-server --appendonly yes",
      "valkey-server",
      "sh -c 'exec redis-server'",
      "/tmp/redis.conf",
    ])("serves a new volume with the command %s", async (command) => {
      // Files that are mounted from Windows are executable.
      await system.sh("echo 'appendonly yes' > /tmp/redis.conf; chmod 755 /tmp/redis.conf");
      await expectServesAs(await container(command), 65532);
    });

    test("gives up root also without the entry point", async () => {
      await expectServesAs(await system.serve(healthCheck, "cd /data; exec atoll server"), 65532);
    });

    test("has the clients of health checks", async () => {
      const server = await container();
      const replies = await system.run(
        "redis-cli ping; valkey-cli -h 127.0.0.1 ping; atoll cli ping",
      );
      await server.stop();
      expect(replies).toEqual({ code: 0, output: "PONG\nPONG\nPONG\n", errors: "" });
      expect(await system.run("redis-cli ping")).toMatchObject({ code: 1 });
    });

    const redis = "/usr/bin/redis-server";
    const atoll = "/usr/local/lib/atoll/atoll server";
    test.each([
      ["the image redis", "chown 999:999 /data", asUser(999), redis, "077", 999],
      [
        "the image redis, mounted from the host",
        "chown 999:0 /data",
        asUser(999),
        redis,
        "077",
        999,
      ],
      ["the image redis, run as root", "chown 999:999 /data", "", redis, "077", 999],
      ["a server that was root", "chown 0:0 /data", "", redis, "077", 65532],
      ["the user 65532", "true", asUser(65532), atoll, "022", 65532],
      [
        "the user 65532, open to all",
        "chown 1000 /data; chmod 777 /data",
        asUser(65532),
        atoll,
        "022",
        65532,
      ],
    ])("continues a volume of %s", async (_, prepare, before, program, umask, id) => {
      await system.sh(prepare);
      await fillVolume(before, program, umask);
      const server = await container("redis-server --appendonly yes");
      const value = await system.sh("redis-cli get old");
      await expectServesAs(server, id);
      expect(value).toBe("value");
      expect(await system.sh(`find /data -mindepth 1 ! -user ${id}`)).toBe("");
    });

    test.each([
      ["redis-sentinel /etc/mount/s.conf", "/etc/mount", 0, 65532],
      ["valkey-sentinel /etc/mount/s.conf", "/etc/mount", 1000, 1000],
      ["redis-server /etc/mount/s.conf --sentinel", "/etc/mount", 0, 65532],
      ["sentinel s.conf", "/data", 1000, 1000],
    ])("%s is healthy and writes its mounted file", async (command, directory, owner, id) => {
      await system.sh(`rm -rf /etc/mount /tmp/s.conf; mkdir /etc/mount
        touch /tmp/s.conf ${directory}/s.conf; chown ${owner} /tmp/s.conf
        mount --bind /tmp/s.conf ${directory}/s.conf`);
      const sentinel = await container(command);
      const facts = await system.sh(`awk '/^Uid/ { print $2 }' /proc/${sentinel.pid}/status
        redis-cli -p 26379 sentinel flushconfig; grep -c '^sentinel myid' /tmp/s.conf`);
      expect(await sentinel.stop()).toMatchObject({ code: 0 });
      await system.sh(`umount ${directory}/s.conf`);
      expect(facts).toBe(`${id}\nOK\n1`);
    });

    test("gives a sentinel no directory that has other files", async () => {
      const run = await system.run(`touch /etc/s.conf; ${entryPoint} redis-sentinel /etc/s.conf`);
      expect(run.errors).toContain("file /etc/s.conf is not writable: Permission denied");
      expect(await ownersOf("/etc")).toBe("0");
    });

    test("takes the empty directory that Docker makes for a mount", async () => {
      await system.sh("chown 0:0 /data");
      await expectServesAs(await container(), 65532);
    });

    test("changes the owner of no other file, and follows no link", async () => {
      await system.sh(`cd /data; chown 0:0 .; touch notes /tmp/target; ln -s /tmp/target link.rdb`);
      await system.sh(`${entryPoint} --version`);
      expect(await ownersOf(". notes /tmp/target")).toBe("0 0 0");
      await system.sh(`touch /data/dump.rdb; ${entryPoint} --version`);
      expect(await ownersOf(". dump.rdb notes /tmp/target")).toBe("65532 65532 0 0");
    });

    test("needs no chown for a volume of the image redis", async () => {
      await system.sh("chown 999:999 /data; chmod 700 /data");
      await fillVolume(asUser(999), redis, "077");
      const fewCapabilities = "setpriv --bounding-set -all,+setuid,+setgid";
      await expectServesAs(await container("server --appendonly yes", fewCapabilities), 999);
    });

    test("keeps the user of --user", async () => {
      await system.sh("chown 1000 /data");
      await expectServesAs(await container("server", asUser(1000)), 1000);
    });

    test("keeps the groups of --group-add, and root only on request", async () => {
      const ids = (before: string) => system.sh(`${before} ${entryPoint} sh -c 'id -u; id -G'`);
      expect(await ids("setpriv --groups 0,44")).toBe("65532\n65532 44");
      expect(await ids("ATOLL_KEEP_ROOT=yes")).toBe("0\n0");
    });

    const noCapabilities = "setpriv --clear-groups --bounding-set -all --inh-caps -all";

    test("without capabilities it serves a volume of the default user as that user", async () => {
      await fillVolume(asUser(65532), redis, "077");
      await expectServesAs(await container("server --appendonly yes", noCapabilities), 65532);
      const reach = await system.run(
        `${asUser(999)} env /usr/local/lib/atoll/root-only/setpriv -d`,
      );
      expect(reach.errors).toContain("Permission denied");
    });

    test("with no-new-privileges, too, it serves a new volume as a root without power", async () => {
      await system.sh(`chown ${imageOwner} /data; chmod ${imageMode} /data`);
      await expectServesAs(await container("server", `${noCapabilities} --no-new-privs`), 0);
    });

    test("where neither works, it names the user to start as", async () => {
      const run = await system.run(`${noCapabilities} --no-new-privs ${entryPoint} server`);
      expect(run).toMatchObject({ code: 1 });
      expect(run.errors).toContain("--user 65532:65532");
      await expectServesAs(
        await container("server", `${asUser(65532)} --bounding-set -all`),
        65532,
      );
    });

    test.each([...orSoak([], [["127.0.0.1", ""]]), ["192.0.2.10", "it's a secret"]])(
      "the compose file makes a cluster once, on %s with the password '%s'",
      testCompose,
      SLOW_MS,
    );

    test.each([
      ["--secret-file '/tmp/a b'", 600, "/run/atoll-secret/site.key"],
      ["'--secret-file=../tmp/a b'", 600, "/run/atoll-secret/site.key"],
      ["--secret-file '/tmp/a b'", 644, "/tmp/a b"],
    ])("with %s of root and the mode %d, a box reads %s", async (option, mode, path) => {
      await system.sh(
        `rm -rf /run/atoll-secret; echo short > '/tmp/a b'; chmod ${mode} '/tmp/a b'`,
      );
      const run = await system.run(`cd /data; ${entryPoint} up --join 127.0.0.1 ${option}`);
      await system.sh("rm -rf /run/atoll-secret");
      expect(run.errors).toContain(`${path} has a secret of fewer`);
    });

    test("a box gets no directory for its socket that has other files", async () => {
      const run = await system.run(`mkdir /tmp/used; mount -t tmpfs -o mode=755 none /tmp/used
        touch /tmp/used/other; cd /data; atoll secret > key
        ${entryPoint} up --join 127.0.0.1 --secret-file key --plain-socket=/tmp/used/atoll.sock`);
      expect(run.errors).toContain("the user 65532 cannot create files in /tmp/used");
    });

    test("the compose file's box forms a cluster with two others", testComposeBoxes, SLOW_MS);
  },
);

interface Service {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string | null>>;
  readonly network_mode: string;
  readonly profiles?: readonly string[];
}

async function testCompose(address: string, password: string): Promise<void> {
  await system.sh(`ip address replace ${address}/32 dev lo`);
  const text = readFileSync(join(root, "build/docker/compose.yaml"), "utf8");
  const resolved = text
    .replace(/\$\{ATOLL_ADDRESS:-127.0.0.1\}/g, address)
    .replace(/\$\{ATOLL_DASHBOARD:-no\}/, password === "" ? "no" : "yes")
    .replaceAll("$$", () => "$");
  const { services } = Bun.YAML.parse(resolved) as { services: Record<string, Service> };
  // Compose starts a service with a profile only on request.
  const { create, ...nodes } = Object.fromEntries(
    Object.entries(services).filter(([, { profiles }]) => profiles === undefined),
  );
  const auth = password === "" ? "" : `REDISCLI_AUTH="${password}"`;
  const script = ({ environment }: Service): string => {
    const variables = Object.entries(environment).map(([name, value]) =>
      value === null ? auth : `${name}=${value}`,
    );
    return `exec env ${variables.join(" ")} ${entryPoint} "$@"`;
  };
  const up = async (): Promise<{ servers: Served[]; created: string }> => {
    const servers = await Promise.all(
      Object.entries(nodes).map(([name, node]) => {
        expect(node).toMatchObject({ network_mode: "host", volumes: [`${name}:/data`] });
        const check = `${auth} atoll ping -h ${address} -p ${node.environment["ATOLL_PORT"]}`;
        const volume = `install -d -o 65532 /data/${name}; cd /data/${name}`;
        return system.serve(check, `${volume}; ${script(node)}`, ...node.command);
      }),
    );
    const created = await system.sh(script(create!), ...create!.command);
    const info = `for port in 7000 7001 7002 7003 7004 7005; do ${auth} /usr/bin/redis-cli -h ${address} -p $port cluster info | grep -q state:ok; done`;
    await untilTool(async () => (await system.run(info)).code === 0, 60_000);
    return { servers, created };
  };

  const first = await up();
  expect(first.servers).toHaveLength(6);
  expect(await system.sh(`${auth} redis-cli -h ${address} -c -p 7001 set hello world`)).toBe("OK");
  expect(await system.sh(`redis-cli -h ${address} -p 7000 ping`)).toMatch(
    password === "" ? /PONG/ : /NOAUTH/,
  );
  const page = await system.run("curl -fsS --noproxy '*' http://127.0.0.1:28005/");
  expect(page.output.includes("<title>")).toBe(password !== "");
  await Promise.all(first.servers.map((server) => server.stop()));
  const second = await up();
  expect(second.created).toBe("");
  expect(await system.sh(`${auth} redis-cli -h ${address} -c -p 7004 get hello`)).toBe("world");
  await Promise.all(second.servers.map((server) => server.stop()));
}

async function testComposeBoxes(): Promise<void> {
  const { box: service } = Bun.YAML.parse(
    readFileSync(join(root, "build/docker/compose.yaml"), "utf8"),
  ).services;
  expect(service).toMatchObject({ network_mode: "host", volumes: ["box:/data"] });
  const secret = `/run/secrets/${service.secrets[0]}`;
  const ownCheck = service.healthcheck.test.slice(1).join(" ");
  // Compose fills in the variables and splits the command as a shell does.
  const up = (address: string): Promise<InstalledBox> =>
    startBox(
      system,
      `ATOLL_JOIN=${boxAddresses} ATOLL_OPTIONS="--bind ${address} --plain-socket /run/atoll/atoll.sock --socket-permissions 666 --socket-user default"
      mount --bind /tmp/${address} /data; mount -t tmpfs -o mode=755 none /run
      mkdir /run/atoll; mount -t tmpfs -o mode=755 none /run/atoll
      install -D /dev/null ${secret}; mount --bind -o ro /tmp/site.key ${secret}
      cd /data; exec ${entryPoint} ${service.command}`,
    );
  await system.sh(`${entryPoint} secret > /tmp/site.key; chmod 600 /tmp/site.key
    cd /tmp; install -d -o 65532 -g 65532 ${boxAddresses.join(" ")}`);
  const [address, ...others] = boxAddresses as [string];
  const cli = client(address, secret);

  // It is healthy while it waits for the others.
  const first = await up(address);
  await first.until(`${ownCheck}; ${healthCheck}`);
  const boxes = [first, ...(await Promise.all(others.map(up)))];
  await first.until("atoll status");
  expect(await first.sh(`${ownCheck}; ${healthCheck}; ${cli} set hello world`)).toBe(
    "PONG\nPONG\nOK",
  );
  expect(await first.sh("stat -c '%u' /proc/1 /data/atoll-data/7000 | uniq")).toBe("65532");
  expect(await first.sh(`${asUser(999)} atoll cli -s /run/atoll/atoll.sock mget hello a`)).toBe(
    "world",
  );
  expect(await system.sh("stat -c '%u %a' /tmp/site.key")).toBe("0 600");

  await system.sh("atoll secret >> /tmp/site.key");
  for (const box of boxes) await box.sh(ownCheck);
  await first.until(`${cli} get hello`);
  await system.sh("sed -i 1d /tmp/site.key");
  expect(await first.sh(`${ownCheck} 2>&1`)).toContain("Restart the container");
  await first.sh("atoll restart");
  for (const box of boxes) expect(await box.stop()).toBe(0);

  // As after root has restored the volume from a backup.
  await system.sh(`chown -R 0:0 /tmp/${address}`);
  const again = await Promise.all(boxAddresses.map(up));
  await again[0]!.until("atoll status");
  expect(await again[0]!.sh(`${cli} get hello`)).toBe("world");
  // The end of process 1 may end this command, too.
  await again[0]!.sh("atoll down").catch(() => {});
  const ends = [again[0]!.ended, again[1]!.stop(), again[2]!.stop()];
  expect(await Promise.all(ends)).toEqual([0, 0, 0]);
}
