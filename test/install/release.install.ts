/** Runs `npm run release`, and installs what it has made. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NO_CONTACT_WARNING, ownerContact } from "../../build/contact.ts";
import { root } from "../../build/tools.ts";
import { orSoak } from "../support/run/effort.ts";
import { describeWith } from "../support/run/needs.ts";
import { outputOf, runProgram } from "../support/run/programs.ts";
import { expectServesOnArm64 } from "./arm64.ts";
import { boxAddresses, client, startBox } from "./boxes.ts";
import { ARM64, emulation, expectKeyAfterKilledPrimary, WITHOUT_AVX } from "./first-cluster.ts";
import { ScratchRoot, scratchRootNeeds } from "./scratch-root.ts";
import { SLOW_MS } from "./slow.ts";

const release = join(root, "build/out/release");
const work = mkdtempSync(join(tmpdir(), "atoll-release-"));
const [ownArchive, ownPackage] = process.arch === "x64" ? ["x64", "amd64"] : ["arm64", "arm64"];

function fileEndingWith(end: string): string {
  return join(release, readdirSync(release).find((name) => name.endsWith(end)) ?? end);
}

afterAll(() => rmSync(work, { recursive: true }));

describeWith({ programs: ["dpkg-deb"] }, "npm run release", () => {
  let printed: string;

  beforeAll(async () => {
    const asInSharedFolder = "chmod g+s build/out; trap 'chmod g-s build/out' EXIT; umask 077";
    printed = await outputOf(["sh", "-c", `${asInSharedFolder}; npm run release`], { cwd: root });
    for (const name of ["x64", "arm64"]) {
      mkdirSync(join(work, name));
      const archive = fileEndingWith(`-linux-${name}.tar.gz`);
      await outputOf(["tar", "-xf", archive, "--strip-components=1"], { cwd: join(work, name) });
    }
  }, SLOW_MS);

  test("the package names the owner's contact, or the release warns that there is none", async () => {
    const contact = ownerContact();
    const field = await outputOf([
      "dpkg-deb",
      "--field",
      fileEndingWith("_amd64.deb"),
      "Maintainer",
    ]);
    expect(field).toEndWith(contact ?? "@example.org>");
    expect(printed.includes(NO_CONTACT_WARNING)).toBe(contact === undefined);
  });

  test("it warns unless the code has passed the check of a release", async () => {
    const status = await runProgram(["npm", "run", "check-release", "--", "--status"], {
      cwd: root,
    });
    expect(printed.includes("has not passed npm run check-release")).toBe(status.code !== 0);
  });

  test("two archives, two packages and the bill of materials have their checksums", async () => {
    const lines = (await outputOf(["sha256sum", "--check", "SHA256SUMS"], { cwd: release })).split(
      "\n",
    );
    expect(lines.map((line) => line.replace(/\d.*\.g[0-9a-f]{8}(?:\.dirty)?/, "V"))).toEqual([
      "atoll-V-linux-arm64.tar.gz: OK",
      "atoll-V-linux-x64.tar.gz: OK",
      "atoll-V.cdx.json: OK",
      "atoll_V_amd64.deb: OK",
      "atoll_V_arm64.deb: OK",
    ]);
  });

  test.each([
    ["x64", "amd64"],
    ["arm64", "arm64"],
  ])("the package for %s has the executable of the archive", async (name, architecture) => {
    const file = fileEndingWith(`_${architecture}.deb`);
    const sum = Bun.MD5.hash(readFileSync(join(work, name, "bin/atoll")), "hex");
    expect(await outputOf(["dpkg-deb", "--field", file, "Architecture"])).toBe(architecture);
    expect(await outputOf(["dpkg-deb", "--info", file, "md5sums"])).toContain(
      `${sum}  usr/bin/atoll`,
    );
  });

  test.each(["monitoring/alerts.yml", "monitoring/grafana.json", "haproxy/haproxy.cfg"])(
    "the archive and the package have %s",
    async (name) => {
      const path = `share/atoll/${name}`;
      const sum = Bun.MD5.hash(readFileSync(join(root, "build", name)), "hex");
      expect(Bun.MD5.hash(readFileSync(join(work, "x64", path)), "hex")).toBe(sum);
      const sums = await outputOf(["dpkg-deb", "--info", fileEndingWith("_amd64.deb"), "md5sums"]);
      expect(sums).toContain(`${sum}  usr/${path}`);
    },
  );

  test.each([
    ["st", "status"],
    ["up --det", "--detach"],
    ["up --dash", "--dashboard-port"],
    ["up -- --maxmemory-po", "--maxmemory-policy"],
    ["up --jo", "--join"],
    ["up --secret", "--secret-file"],
    ["up --wit", "--witness"],
    ["sec", "secret"],
    ["secret --pa", "--password"],
    ["lea", "leave"],
    ["leave --lose", "--lose-data"],
    ["resta", "restart"],
    ["restore --nu", "--number"],
    ["restart --di", "--dir"],
    ["server --appendon", "--appendonly"],
    ["upl", "uplink"],
    ["uplink --centre-pa", "--centre-password-file"],
    ["sen", "sentinel"],
    ["sentinel ch", "check"],
    ["sentinel s.conf --requirep", "--requirepass"],
    ["cluster resh", "reshard"],
    ["cli --bigk", "--bigkeys"],
  ])("bash completes 'atoll %s'", async (typed, word) => {
    const script = `source share/bash-completion/completions/atoll
      COMP_WORDS=(bin/atoll ${typed}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
      _atoll bin/atoll "\${COMP_WORDS[-1]}"; printf '%s\\n' "\${COMPREPLY[@]}" | sort -u`;
    expect(await outputOf(["bash", "-c", script], { cwd: join(work, ownArchive) })).toBe(word);
  });

  describeWith({ programs: ["lintian"] }, "lintian", () => {
    test(
      "has no errors and no warnings",
      async () => {
        // These two checks search the runtime's 100 MB for misspelled words and for texts of other libraries.
        const slow = "--dont-check-part=binaries/spelling,libraries/embedded";
        const run = await runProgram([
          "lintian",
          slow,
          "--fail-on=error,warning",
          fileEndingWith("_amd64.deb"),
        ]);
        expect(run).toMatchObject({ code: 0, output: "" });
      },
      SLOW_MS,
    );
  });

  describeWith({ programs: [ARM64.program] }, "the arm64 executable", () => {
    test(
      "serves commands, a script and its own client under qemu",
      () => expectServesOnArm64(join(work, "arm64/bin/atoll")),
      SLOW_MS,
    );
  });

  // CI emulates only a single server and the tools: for arm64 above, and without AVX in
  // `test/src/engine/simd.slow.test.ts`.
  const emulatedClusters = [
    ["x64 without AVX", "x64", WITHOUT_AVX],
    ["arm64", "arm64", ARM64],
  ] as const;
  for (const [what, name, emulator] of orSoak([], emulatedClusters)) {
    describeWith(emulation(emulator), `the archive on ${what}`, () => {
      test(
        "a key survives its primary",
        () => expectKeyAfterKilledPrimary(join(work, name, "bin/atoll"), emulator),
        SLOW_MS,
      );
    });
  }

  const programs = ["dpkg", "adduser", "systemd-analyze", "redis-server"];
  describeWith({ programs, probe: scratchRootNeeds }, "the Debian package", lifeOfPackage);
});

/** The tests follow each other, from the installation to the purge. */
function lifeOfPackage(): void {
  let system: ScratchRoot;
  const calls = () => system.sh("cat /run/calls; : > /run/calls");

  /** Does what systemd does for a unit, except for the sandbox. */
  async function startUnit(instance: string, port: number, name = "atoll-server") {
    const file = `/usr/lib/systemd/system/${name}${instance === "" ? "" : "@"}.service`;
    const unit = (await system.sh(`cat ${file}`))
      .replaceAll("%i", instance)
      .replaceAll("$$", () => "$");
    const value = (key: string) => new RegExp(`^${key}=(.*)`, "m").exec(unit)?.[1] ?? "true";
    const asUser = `setpriv --reuid ${value("User")} --regid ${value("Group")} --clear-groups`;
    return await system.serve(
      `/usr/bin/atoll ping -p ${port}`,
      `install -d -o atoll -g atoll /var/lib/${value("StateDirectory")}; cd ${value("WorkingDirectory")}
      ${asUser} ${value("ExecStartPre")}; exec ${asUser} ${value("ExecStart")}`,
    );
  }

  /** The same for `atoll-site`, on a machine of its own that gets `/tmp/site.key` from root. */
  async function startSiteUnit(address: string) {
    const unit = await system.sh("cat /usr/lib/systemd/system/atoll-site.service");
    const value = (key: string) => new RegExp(`^${key}=(.*)`, "m").exec(unit)![1]!;
    const data = `/var/lib/${value("StateDirectory")}`;
    const options = value("EnvironmentFile");
    const runtime = `/run/${value("RuntimeDirectory")}`;
    const socket = `--plain-socket ${runtime}/atoll.sock --socket-group users --socket-user default`;
    const box = await startBox(
      system,
      `install -d -o atoll -g atoll -m 750 /tmp/${address}/data /tmp/${address}/etc ${data}
      mount --bind /tmp/${address}/data ${data}; mount --bind /tmp/${address}/etc /etc/atoll
      install -d -o atoll -g atoll /tmp/${address}/run ${runtime}; mount --bind /tmp/${address}/run ${runtime}
      install -m 600 /tmp/site.key /etc/atoll/site.key
      eval "$(sed -e 's/^ATOLL_JOIN=$/&${boxAddresses}/' -e 's|^ATOLL_OPTIONS=$|&"--bind ${address} ${socket}"|' ${options})"
      cd ${value("WorkingDirectory")}; umask ${value("UMask")}
      ${value("ExecStartPre").replace(/^-\+/, "")}
      exec setpriv --reuid ${value("User")} --regid ${value("Group")} --init-groups --no-new-privs ${value("ExecStart")}`,
    );
    return { ...box, reload: () => box.sh(value("ExecReload").replace(/^\+/, "")) };
  }

  beforeAll(async () => {
    system = await ScratchRoot.create();
    system.copyIn(fileEndingWith(`_${ownPackage}.deb`), "/tmp/atoll.deb");
    // Otherwise dpkg indexes all manual pages of the machine each time it runs.
    await system.sh("rm -f /var/lib/man-db/auto-update");
    // A stand-in for systemd, with four running units.
    await system.sh(`mkdir -p /run/systemd/system; cd /usr/local/sbin; : > /run/calls
      printf '#!/bin/sh\\n[ $1 != list-units ] || printf "%%s loaded\\\\n" "$@" | grep ^atoll | sed "s/[*]/7000/"\\n' > systemctl
      printf '#!/bin/sh\\necho "$*" >> /run/calls\\n' > deb-systemd-invoke
      chmod +x systemctl deb-systemd-invoke`);
  });

  afterAll(() => system.close());

  test(
    "installs beside redis-server, and enables nothing",
    async () => {
      expect(await system.sh("dpkg -i /tmp/atoll.deb")).toContain(
        "systemctl enable --now atoll-server",
      );
      expect(await system.sh("dpkg -s atoll redis-server | grep -c 'ok installed'")).toBe("2");
      expect(await system.sh("find /etc/systemd -name 'atoll*'")).toBe("");
      expect(
        await system.sh("stat -c '%U %a' /etc/atoll /etc/atoll/atoll.conf /usr/bin/atoll"),
      ).toBe("atoll 750\natoll 640\nroot 755");
      for (const name of ["site", "uplink"])
        expect(await system.sh(`stat -c '%U:%G %a' /etc/default/atoll-${name}`)).toBe(
          "root:root 640",
        );
    },
    SLOW_MS,
  );

  test("systemd accepts the units", async () => {
    const run = await system.run(
      "systemd-analyze verify --man=no atoll-server.service atoll-server@7000.service atoll-sentinel.service atoll-site.service atoll-site-cleanup.service atoll-backup.timer atoll-backup.service atoll-uplink.service",
    );
    expect(run).toMatchObject({ code: 0 });
    expect(run.errors).not.toContain("atoll");
  });

  test("the site's nodes outlive their box, but not its unit", async () => {
    const read = (name: string) => system.sh(`cat /usr/lib/systemd/system/${name}.service`);
    expect(await read("atoll-site")).toMatch(/^Wants=.* atoll-site-cleanup.*^KillMode=process$/ms);
    expect(await read("atoll-site")).toMatch(/^RuntimeDirectoryPreserve=yes$/m);
    expect(await read("atoll-site-cleanup")).toMatch(
      /^StopWhenUnneeded=yes$.*^ExecStop=-\S+ down --dir \/var\/lib\/atoll\/site$/ms,
    );
  });

  test("each unit has its own data and settings, and listens only locally", async () => {
    const servers = [await startUnit("", 6379), await startUnit("7000", 7000)];
    expect(await system.sh("atoll cli set key main; atoll cli -p 7000 set key other")).toBe(
      "OK\nOK",
    );
    const backUp = `install -d -o atoll /tmp/backups /var/cache/atoll-backup
      . /etc/default/atoll-backup; ATOLL_TARGET=/tmp/backups
      eval "setpriv --reuid atoll --regid atoll --clear-groups $(sed -n s/^ExecStart=//p /usr/lib/systemd/system/atoll-backup.service)"`;
    expect(await system.sh(backUp)).toMatch(/Backup 1 of .*: 1 keys/);
    expect(await system.sh(backUp)).toContain("Nothing has changed");
    expect(await system.sh("atoll cli -p 7000 config get bind")).toBe("bind\n127.0.0.1 -::1");
    await system.sh("atoll cli -e config set maxmemory 77mb; atoll cli -e config rewrite");
    expect(
      await system.sh("atoll cli -p 7000 config rewrite; grep -l ^maxmemory /etc/atoll/*"),
    ).toBe("OK\n/etc/atoll/atoll.conf");
    for (const server of servers) expect(await server.stop()).toMatchObject({ code: 0 });
  });

  test("the uplink's unit sends a stream, with the centre's password from its file", async () => {
    const serve = (port: number, login: string, options: string) =>
      system.serve(
        `atoll ping -p ${port} ${login}`,
        `exec atoll server --port ${port} --save '' ${options}`,
      );
    const servers = [await serve(6379, "", ""), await serve(7001, "-a word", "--requirepass word")];
    await system.sh("atoll cli -e xadd readings:1 1-1 celsius 20");
    const uplink = await system.serve(
      "atoll cli -p 7001 -a word xrange plant7:readings:1 - + | grep celsius",
      `set -af; eval "$(sed 's/^#ATOLL_UPLINK_PASSWORD=$/ATOLL_UPLINK_PASSWORD=word/' /etc/default/atoll-uplink)"
      ATOLL_CENTRE=redis://127.0.0.1:7001 ATOLL_KEYS='readings:*' ATOLL_PREFIX=plant7:
      eval "exec setpriv --reuid atoll --regid atoll --clear-groups $(sed -n s/^ExecStart=//p /usr/lib/systemd/system/atoll-uplink.service)"`,
    );
    for (const each of [uplink, ...servers]) expect(await each.stop()).toMatchObject({ code: 0 });
  });

  test("the sentinel's unit listens only locally, and writes its ID into its file", async () => {
    const sentinel = await startUnit("", 26379, "atoll-sentinel");
    const id = await system.sh("atoll cli -p 26379 sentinel myid");
    expect(await system.sh(`grep -rl ${id} /etc/atoll /usr/share/atoll`)).toBe(
      "/etc/atoll/sentinel.conf",
    );
    const { code, output } = await sentinel.stop();
    expect(code, output).toBe(0);
    expect(output).not.toContain("other machines can reach");
  });

  test(
    "the site's unit forms a cluster, takes a new secret and a new executable, and keeps its data",
    async () => {
      await system.sh("atoll secret > /tmp/site.key; adduser atoll users");
      const cli = client(boxAddresses[0]!, "/etc/atoll/site.key");
      const boxes = await Promise.all(boxAddresses.map(startSiteUnit));
      const [first] = boxes as [(typeof boxes)[number]];
      await first.until("cd /; atoll status");
      expect(await first.sh(`${cli} set key site`)).toBe("OK");
      const readAs = (group: string) =>
        first.sh(
          `cd /; setpriv --reuid nobody --regid ${group} --clear-groups redis-cli -s /run/atoll/site/atoll.sock mget key a`,
        );
      expect(await readAs("users")).toBe("site");
      await expect(readAs("nogroup")).rejects.toThrow("Permission denied");

      await system.sh("atoll secret >> /tmp/site.key");
      for (const box of boxes) {
        await box.sh("install -m 600 /tmp/site.key /etc/atoll/site.key");
        await box.reload();
      }
      await first.until(`${cli} get key`);

      const isCurrent = "[ /proc/1/exe -ef /usr/bin/atoll ]";
      await system.sh("cp /usr/bin/atoll /usr/bin/atoll.new; mv /usr/bin/atoll.new /usr/bin/atoll");
      await first.sh(`cd /; if ${isCurrent}; then exit 1; fi; atoll restart; ${isCurrent}`);
      for (const box of boxes) expect(await box.stop()).toBe(0);

      const again = await Promise.all(boxAddresses.map(startSiteUnit));
      await again[0]!.until("atoll status");
      expect(await again[0]!.sh(`${cli} get key`)).toBe("site");
      expect(await system.sh("find /tmp/127.*/data ! -user atoll")).toBe("");
      expect(await Promise.all(again.map((box) => box.stop()))).toEqual([0, 0, 0]);
    },
    SLOW_MS,
  );

  test("atoll.conf turns the append-only file on", async () => {
    expect(await system.sh("cat /usr/share/atoll/atoll.conf")).toMatch(/^appendonly yes$/m);
  });

  test.each([
    ["atoll.conf", "server", 6379, "appendfsync everysec"],
    ["sentinel.conf", "sentinel", 26379, "sentinel monitor mymaster 192.168.1.10 6379 2"],
  ])("every directive in the comments of %s works", async (name, subcommand, port, example) => {
    const sample = await system.sh(`cat /usr/share/atoll/${name}`);
    const lines = [...sample.matchAll(/^# ((?:[a-z-]+)(?: [\w/.-]+){1,6})$/gm)].map(
      ([, line]) => line,
    );
    expect(lines).toContain(example);
    const server = await system.serve(
      `atoll ping -p ${port} -a choose-a-long-password`,
      `mkdir -p /run/atoll/main; cd /run/atoll; echo "$1" > all.conf; exec atoll ${subcommand} all.conf`,
      lines.join("\n"),
    );
    expect(await server.stop()).toMatchObject({ code: 0 });
  });

  test(
    "an upgrade keeps the settings, and restarts what runs, except for a box",
    async () => {
      await calls();
      await system.sh("echo ATOLL_JOIN=a,b,c >> /etc/default/atoll-site");
      expect(await system.sh("dpkg -i /tmp/atoll.deb")).toContain("atoll restart");
      await system.sh("grep ^maxmemory /etc/atoll/atoll.conf; grep a,b,c /etc/default/atoll-site");
      await system.sh("grep '^sentinel myid' /etc/atoll/sentinel.conf");
      expect(await calls()).toBe(
        "try-restart atoll-server.service\ntry-restart atoll-server@7000.service\ntry-restart atoll-sentinel.service\ntry-restart atoll-uplink.service",
      );
    },
    SLOW_MS,
  );

  test("removing stops the servers, and keeps the settings", async () => {
    await system.sh(
      "dpkg -r atoll; test ! -e /usr/bin/atoll; grep ^maxmemory /etc/atoll/atoll.conf",
    );
    expect(await calls()).toBe(
      "stop atoll-server.service\nstop atoll-server@7000.service\nstop atoll-sentinel.service\nstop atoll-site.service\nstop atoll-backup.timer\nstop atoll-backup.service\nstop atoll-uplink.service",
    );
  });

  test(
    "purging keeps data and keys, and a new installation loads the data",
    async () => {
      await system.sh(`touch /etc/atoll/node.key /etc/atoll/site.key /etc/atoll/7000-more.conf
      ln -s nowhere /etc/systemd/system/multi-user.target.wants/atoll-site.service
      ln -s nowhere /etc/systemd/system/multi-user.target.wants/atoll-uplink.service
      ln -s nowhere /etc/systemd/system/multi-user.target.wants/atoll-server@7000.service
      ln -s nowhere /etc/systemd/system/multi-user.target.wants/atoll-sentinel.service`);
      expect(await system.sh("dpkg -P atoll")).toContain("Your files in /var/lib/atoll are kept");
      expect(await system.sh("ls /etc/atoll; find /etc/systemd /etc/default -name 'atoll*'")).toBe(
        "7000-more.conf\nnode.key\nsite.key",
      );
      await system.sh("dpkg -i /tmp/atoll.deb");
      const servers = [await startUnit("", 6379), await startUnit("7000", 7000)];
      expect(await system.sh("atoll cli get key; atoll cli -p 7000 get key")).toBe("main\nother");
      for (const server of servers) await server.stop();
    },
    SLOW_MS,
  );
}
