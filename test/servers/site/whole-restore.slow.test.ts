/** A site is configured line by line, saves that configuration with its data, and returns with both. */
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BOX_SOCKET } from "../../../src/resp/site-instructions.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { untilTool } from "../../support/tools/status.ts";

test(
  "a destroyed site returns with its data, users and settings",
  async () => {
    await using rig = new BackupRig();
    const site = rig.use(await TestSite.create({ args: ["--shards", "1"], isOnLoopback: true }));
    const usualArgs = site.box(2).args;
    site.box(2).args = [...usualArgs, "--", "--hz", "30", "--http-token", "hunter2"];
    await site.found();
    const must = (line: string, box = 0) => site.box(box).must(...line.split(" "));
    const refusal = async (line: string) => {
      const { code, text } = await site.box(0).run(...line.split(" "));
      expect(code).toBe(1);
      return text;
    };
    const shown = async () => (await must("config show")).replace(/^#.*\n/, "");
    const cli = `cli -c -h ${site.box(0).host} -p ${site.port}`;
    const asApp = `${cli} --user app --pass hunter2 --no-auth-warning`;
    const store = rig.path("store");
    const key = `--key-file ${rig.path("backup.key")}`;
    const places = `${site.box(0).host}:${site.port} ${store} ${key} --work-dir work`;
    const untilListed = (pattern: RegExp) =>
      untilTool(
        async () => pattern.test(await rig.run("backup --list store")),
        60_000,
        () => site.history,
      );

    await Promise.all([
      must("config set hz 20", 0),
      must("config set user app on >hunter2 ~app:* +@all -@dangerous", 1),
      must("config set slowlog-log-slower-than -1", 2),
    ]);
    expect(await shown()).toMatch(/^hz 20\nslowlog-log-slower-than -1\nuser app /);
    await site.untilHealthy();
    await site.box(1).nodes[0].must("CONFIG", "SET", "hz", "40");
    expect(await must("config get hz")).toMatch(
      /20 +shared configuration\n.* 40 +CONFIG SET.*\n.* 30 +command line\n$/,
    );
    expect(await must("config get user app")).toMatch(/#\(hidden\) ~app:\*.* shared configuration/);
    await must(`${asApp} set app:1 saved`);

    expect(await must("config get backup-configuration")).toMatch(/ yes /);
    mkdirSync(store);
    writeFileSync(rig.path("backup.key"), site.newSecret());
    const lines = `backup-target ${store}\nbackup-interval 1s\nbackup-key-file ${rig.path("backup.key")}`;
    writeFileSync(rig.path("shared.conf"), `${await shown()}${lines}\nbackup-configuration no`);
    await must(`config apply ${rig.path("shared.conf")}`);
    await untilListed(/encrypted\n\S+ +1 /);
    await must("config unset backup-configuration");
    expect(await must("config get backup-configuration")).not.toMatch(/ yes /);
    // Each change causes a backup, although the data stays the same.
    await must("config set backup-configuration yes");
    await untilListed(/ 2 .* yes +yes\n/);
    await must("config set syslog-ident shop");
    await untilListed(/ 3 .* yes +yes\n/);
    expect(await rig.must("backup --list store --progress")).toContain('"configuration":true');
    await rig.must(`backup --unpack store files ${key} --with-configuration`);
    const unpacked = readFileSync(rig.path("files", "shared.conf"), "utf8");
    expect(unpacked).toContain("\nsyslog-ident shop\nuser app on");
    expect(unpacked).not.toContain("hunter2");
    const original = await shown();

    await Promise.all(site.boxes.map((box) => box.kill()));
    const secret = site.newSecret();
    for (const box of site.boxes) {
      box.emptyDisk();
      box.writeSecrets(secret);
    }
    site.box(2).args = [...usualArgs, "--", "--enable-debug-command", "yes"];
    await site.found();
    const restore = `restore ${places} --secret-file site.key`;
    const whole = `${restore} --with-configuration`;
    expect(await refusal(whole)).toMatch(/more access.*enable-debug-command yes.*not confirmed/s);
    await site.box(2).kill();
    expect(await must("config get hz")).toMatch(/10 +default\n.*\(unknown\)/);
    site.box(2).args = usualArgs;
    site.box(2).start();
    await site.untilHealthy();

    const other = await rig.server();
    const elsewhere = `restore ${other.address} ${store} ${key} --work-dir work --with-configuration`;
    expect(await refusal(elsewhere)).toContain("is not in the site of the box");
    expect(await refusal(`${whole} --number 1`)).toContain("has no configuration");
    expect(await refusal(`${whole} -a ${site.box(0).password}`)).toContain(
      "log in with --secret-file",
    );
    expect(await refusal(`${restore} --with-targets`)).toContain("needs --with-configuration");
    expect(await refusal(whole)).toContain("not confirmed. Nothing was changed");
    expect(await must(`${cli} --secret-file site.key exists app:1`)).toBe("0\n");
    await must(restore);
    expect(await shown()).toBe("");

    expect(await must(`${whole} --yes`)).toMatch(
      /again: hz, http-token.*left out.*backup-target.*not yet in effect/s,
    );
    expect(await shown()).toBe(original.replace(/^backup-.*\n/gm, ""));
    expect(await must(`${whole} --with-targets --yes`)).toMatch(/each box has \S+backup.key/);
    expect(await shown()).toBe(original);
    expect(await must(`${asApp} get app:1`)).toBe("saved\n");
    expect(await must(`${asApp} get other`)).toContain("NOPERM");
    await site.untilHealthy();

    // The data must fit the limit that comes with it, and not only the present one.
    const byHand = `${places} --name small --secret-file site.key --with-configuration`;
    await must("config set maxmemory 100kb --yes");
    await must(`backup ${byHand}`);
    await must("config unset maxmemory");
    expect(await refusal(`restore ${byHand} --yes`)).toMatch(/does not fit.*Nothing was changed/);
    expect(await shown()).toBe(original);

    // This site has never set backup-configuration to no, so its default applies.
    await must("config unset backup-configuration");
    for (const box of site.boxes) rmSync(join(box.directory, BOX_SOCKET));
    // A running backup may have read the configuration already, so the write waits for a run that could not.
    await untilTool(
      async () =>
        /Only.+data.+backed.+up/.test(await must(`${cli} --secret-file site.key info cluster`)),
      60_000,
    );
    await must(`${asApp} set app:2 later`);
    await untilListed(/ 2 +[\d.]+ \w+ +yes +no\n/);
  },
  SITE_TIMEOUT_MS,
);
