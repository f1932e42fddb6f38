import { expect, test } from "bun:test";
import { checkSiteConfig } from "../../../../src/box/share/check.ts";
import { formatSiteConfig } from "../../../../src/box/share/config.ts";
import {
  changedTargets,
  configurationToSave,
  planRestore,
  savedAsFile,
} from "../../../../src/box/share/saved.ts";
import { backupDefaults } from "../../../../src/keeper/backup-plan.ts";
import { Membership } from "../../../../src/keeper/membership.ts";
import { noConfig } from "../../../../src/keeper/shared-state.ts";
import { mergeSites } from "../../../../src/keeper/site.ts";

function siteWith(text: string, own = {}, ownUsers = []) {
  const ownSettings = Object.entries(own).map(([name, value]) => ({ name, value }));
  return { text, boxes: [{ name: "box", ownSettings, ownUsers }] };
}
const plan = (from, to = siteWith("")) => planRestore(configurationToSave(from), to, 1);

test("only a new site saves its configuration by default, also if an older box has dropped that field", () => {
  const old = { members: [], abandoned: [] };
  const founded = { ...old, backsUpConfiguration: true };
  const sites = [mergeSites(old, old), mergeSites(old, founded), mergeSites(founded, old)];
  expect(sites.map((site) => new Map(backupDefaults(site)).get("backup-configuration"))).toEqual([
    "no",
    "yes",
    "yes",
  ]);
});

test("an opt-out from saving hashes lasts when an older box drops its line", () => {
  const founded = { members: [{ id: "a", version: 1 }], abandoned: [], backsUpConfiguration: true };
  const box = new Membership({ id: "a", site: founded });
  for (const text of ["backup-configuration no\nhz 20", "hz 20"])
    box.setShared({ ...noConfig, text });
  for (const site of [mergeSites(box.site, founded), mergeSites(founded, box.site)])
    expect(backupDefaults(site)).toContainEqual(["backup-configuration", "no"]);
});

test("targets that were edited during a restore are found", () => {
  const before = "backup-keep 3\nbackup-target /a\nhz 20\nuplink-db 1";
  const after = "backup-keep 4\nbackup-key-file /k\nbackup-target /a\nhz 30";
  expect(changedTargets(before, after)).toEqual(["backup-keep", "uplink-db", "backup-key-file"]);
});

test("no password and no secret is saved, wherever it was written", () => {
  const secret = `atoll1-${"ab".repeat(32)}`;
  const file = `# hunter2\nrequirepass hunter2\nuser a on >hunter2\nuser b ~${secret}\nuser ${secret} on\nsyslog-ident redis://a:hunter2@b`;
  const site = siteWith(`${formatSiteConfig(checkSiteConfig(file))}\nmasterauth hunter2`, {
    logfile: "hunter2",
  });
  expect(JSON.stringify(configurationToSave(site))).not.toMatch(/hunter2|atoll1-/);
  const { text, notes } = plan(site);
  expect([...text.users.keys()]).toEqual(["a", "default"]);
  expect(notes.join()).toMatch(
    /again: logfile.*again: syslog-ident, masterauth, user \(hidden\), user b/,
  );
});

test("a site keeps its own backups and uplink, and an unpacked file names no target", () => {
  const live = siteWith("backup-target /live\nhz 20\nuplink-prefix live:");
  const { text, targets } = plan(live, siteWith("backup-target /test\ntimeout 5\nuser tester on"));
  expect(formatSiteConfig(text)).toBe("backup-target /test\nhz 20");
  expect([...targets.values()]).toEqual(["/live", "live:"]);
  expect(formatSiteConfig(checkSiteConfig(savedAsFile(configurationToSave(live))))).toBe("hz 20");
});

test("what only site.conf had closed stays closed", () => {
  const own = { "user default": undefined, "enable-debug-command": "no" };
  const from = siteWith("enable-debug-command yes", own);
  expect(formatSiteConfig(plan(from).text)).toBe("user default off");
  expect(formatSiteConfig(plan(from, siteWith("", own)).text)).toBe("");
  expect(formatSiteConfig(plan(siteWith("user default ~redis://a:b@c")).text)).toBe(
    "user default off",
  );
});

test("own settings that would leave the site more open are found", () => {
  const strict = siteWith("user app on", { "cluster-require-tls": "yes", "http-token": undefined });
  const own = { "cluster-plain-loopback-user": "app", "http-port": "80", "http-rest": "no" };
  const open = siteWith("", own, ["app", "guest"]);
  expect(/more access.*?: (.*?)\. /.exec(plan(strict, open).notes.join())[1].split("; ")).toEqual([
    "box has --loopback-user app",
    "box has user guest",
    "box lacks --require-tls",
    "box lacks http-token",
  ]);
  for (const site of [strict, open]) expect(plan(site, site)).toMatchObject({ notes: [] });
});

test("a box that could not be compared is named", () => {
  const silent = { text: "", boxes: [{ name: "box" }] };
  expect(plan(silent, silent).notes.join()).toMatch(/had not reported.*of box were not checked/);
});

test("min-replicas-to-write is left out if it would stop the restore", () => {
  const sizes = [1, 2].map(
    (count) => plan(siteWith(`min-replicas-to-write ${count}`)).text.settings.size,
  );
  expect(sizes).toEqual([1, 0]);
});

test("a plan says whether it skips a shared setting", () => {
  const sites = [
    siteWith("hz 20\nbackup-target /a", { logfile: "own" }),
    siteWith("min-replicas-to-write 2"),
    siteWith("enable-debug-command yes", { "enable-debug-command": "no" }),
    siteWith("syslog-ident redis://a:b@c"),
  ];
  expect(sites.map((site) => plan(site).skipsSettings)).toEqual([false, true, true, true]);
});

test("saved targets without a choice about encryption take that of the new site", () => {
  const chosen = siteWith("backup-allow-unencrypted yes");
  const targetsFrom = (text: string) => [...plan(siteWith(text), chosen).targets.keys()];
  expect(targetsFrom("backup-target /a")).toEqual(["backup-target", "backup-allow-unencrypted"]);
  expect(targetsFrom("backup-key-file /k\nbackup-target /a")).toEqual([
    "backup-key-file",
    "backup-target",
  ]);
});
