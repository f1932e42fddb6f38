import { expect, test } from "bun:test";
import { appendFileSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { usableDatabases, writeNodeConfig } from "../../../src/box/node-config.ts";
import { placesOf } from "../../../src/box/nodes.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { boxOptions, boxRecord, folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

/** Returns the lines of the second node. */
function write(directory: string, ...words: string[]): string[] {
  const options = boxOptions(...words);
  writeNodeConfig(placesOf(directory, options, 2)[1]!, options, boxRecord(options.shape).site);
  return readFileSync(join(directory, "7001", "redis.conf"), "utf8").split("\n");
}

test("the defaults come before site.conf, and what the site needs after it", () => {
  const lines = write(newFolder());
  const at = lines.indexOf("include ../site.conf");
  expect(lines.slice(0, at)).toEqual(
    expect.arrayContaining(["appendonly yes", 'save ""', "shutdown-on-sigterm failover"]),
  );
  expect(lines.slice(at)).toEqual(
    expect.arrayContaining([
      ...["port 7001", "cluster-allow-replica-migration no", "cluster-secret-users yes"],
      ...['cluster-bus-secret-file "/site.key"', `cluster-bus-site ${"f".repeat(32)}`],
    ]),
  );
  expect(lines.join("\n")).not.toMatch(/^(?:bind|cluster-(?:announce|witness|replicas-vote))/m);
});

test("options become directives", () => {
  const words = "--bind 127.0.0.2 --plain-port 6379 --witness --shards 1 --node-timeout 900";
  expect(write(newFolder(), ...words.split(" "))).toEqual(
    expect.arrayContaining([
      ...["bind 127.0.0.2", "bind-source-addr 127.0.0.2", "cluster-plain-port 6380"],
      ...["cluster-witness yes", "cluster-replicas-vote yes", "cluster-node-timeout 900"],
    ]),
  );
});

test("after a move and with other options, only the added lines remain", () => {
  const directory = newFolder();
  write(directory, "--bind", "127.0.0.2", "--plain-port", "6379");
  appendFileSync(join(directory, "7001", "redis.conf"), "maxmemory 1gb\n");
  const moved = join(newFolder(), "moved");
  renameSync(directory, moved);
  const lines = write(moved);
  expect(
    lines.filter((line) => /^(?:bind|dir|include|maxmemory|cluster-plain)/.test(line)),
  ).toEqual(["maxmemory 1gb", `dir "${moved}/7001"`, "include ../site.conf"]);
  expect(write(moved)).toEqual(lines);
});

test("only the owner can read the settings and a node's files", () => {
  const directory = newFolder();
  write(directory);
  const modes = ["site.conf", "7001"].map((name) => statSync(join(directory, name)).mode & 0o777);
  expect(modes).toEqual([0o600, 0o700]);
});

test("what CONFIG REWRITE has copied from the box's settings goes when they go", () => {
  const directory = newFolder();
  const path = join(directory, "7001", "redis.conf");
  const old = write(
    directory,
    "--",
    "--requirepass",
    "old",
    "--appendonly",
    "no",
    "--save",
    "",
  ).join("\n");
  writeFileSync(path, `${old.replace("appendonly yes", "appendonly no")}requirepass old\nhz 20\n`);
  const lines = write(directory).filter((line) => /^(?:requirepass|appendonly|hz)/.test(line));
  expect(lines).toEqual(["appendonly yes", "hz 20"]);
});

/** Writes a node's file, adds a line to it, changes it, and lets the box write it again. */
function afterChange(change) {
  const directory = newFolder();
  const path = join(directory, "7001", "redis.conf");
  const clean = write(directory).join("\n");
  const changed = change(clean.replace("appendonly yes\n", "appendonly yes\nhz 20\n"));
  writeFileSync(path, changed);
  const options = boxOptions();
  const warning = writeNodeConfig(placesOf(directory, options, 2)[1], options, boxRecord().site);
  const settings = (text) =>
    text
      .split(/\r?\n/)
      .filter((line) => /^[^#]/.test(line))
      .sort();
  return {
    path,
    changed,
    warning,
    clean: settings(clean),
    now: settings(readFileSync(path, "utf8")),
  };
}

test("a file that is cut anywhere, or has zeros anywhere, gets the box's lines again", () => {
  const { length } = afterChange((text) => text).changed;
  for (let at = 0; at < length - 30; at += effort(29, orSoak(13, 3))) {
    const cut = (text) => text.slice(0, at);
    const zeroed = (text) => text.slice(0, at) + "\0".repeat(64) + text.slice(at + 64);
    for (const damage of [cut, zeroed]) {
      const { path, changed, warning, clean, now } = afterChange(damage);
      expect(
        now.filter((line) => line !== "hz 20"),
        changed,
      ).toEqual(clean);
      if (/\nhz 20\n./.test(changed)) expect(now).toContain("hz 20");
      expect(warning).toContain("was damaged");
      expect(readFileSync(`${path}.damaged`, "utf8")).toBe(changed);
    }
  }
});

test("a file that an editor has saved with CRLF is not damaged", () => {
  const { warning, clean, now } = afterChange((text) => text.replaceAll("\n", "\r\n").trim());
  expect([warning, now]).toEqual([undefined, [...clean, "hz 20"].sort()]);
});

test("a node that may have run without its append-only file is named, and not switched", () => {
  const { warning, now } = afterChange((text) => text.replace("appendonly yes\n", ""));
  expect(warning).toContain("Send CONFIG SET appendonly yes");
  expect(now).not.toContain("appendonly yes");
});

test("the site decides on the databases, and site.conf has the last word", () => {
  const directory = newFolder();
  expect(write(directory, "--plain-port", "6379").join()).not.toContain("cluster-databases");
  const options = boxOptions();
  const site = { ...boxRecord(options.shape).site, databases: 16 };
  for (let start = 0; start < 2; start++)
    writeNodeConfig(placesOf(directory, options, 2)[1]!, options, site);
  const lines = write(directory).filter((line) => /^(?:include|cluster-databases)/.test(line));
  expect(lines).toEqual(["cluster-databases 16", "include ../site.conf"]);
});

test("databases raises the number of databases, and only cluster-databases lowers it", () => {
  const directory = newFolder();
  const options = boxOptions();
  const site = { ...boxRecord(options.shape).site, databases: 16 };
  const [place] = placesOf(directory, options, 1);
  for (const [text, count, warning = /^$/] of [
    ["databases 4", 16, /keeps its 16 databases/],
    ["databases 640", 640],
    ["", 16],
    ["databases 640", 640],
    ["databases 64", 64],
    ["databases 32", 64, /keeps its 64 databases/],
    ["", 64],
    ["databases 2000000000", 64, /the limit in a site is 16384/],
    ["databases 64\ncluster-databases 8", 8, /cluster-databases 8 overrides it/],
    ["", 64],
    ["cluster-databases 100", 100],
    ["", 100],
  ]) {
    writeFileSync(join(directory, "site.conf"), text);
    expect(writeNodeConfig(place, options, site) ?? "").toMatch(warning);
    const written = readFileSync(join(place.directory, "redis.conf"), "utf8");
    expect(written.match(/^cluster-databases.*/gm)).toEqual([`cluster-databases ${count}`]);
    expect(usableDatabases(place, site)).toBe(/^databases 640?$/.test(text) ? 16 : undefined);
    // Only this number reaches all boxes.
    if (count === 64) site.databases = 64;
  }
});

test.each([
  [true, undefined, ["yes"]],
  [true, "no", ["yes", "no"]],
  [undefined, undefined, []],
  [undefined, "yes", ["yes"]],
])(
  "aof-preallocate with the site's default %p and the shared value %p",
  (preallocates, shared, values) => {
    const options = boxOptions();
    const [place] = placesOf(newFolder(), options, 1);
    const settings = shared ? { "aof-preallocate": shared } : {};
    writeNodeConfig(place, options, { ...boxRecord().site, preallocates }, { settings });
    const text = readFileSync(join(place.directory, "redis.conf"), "utf8");
    const [overridable] = text.split("include ../site.conf");
    expect(overridable.match(/(?<=^aof-preallocate ).*/gm) ?? []).toEqual(values);
  },
);

test.each([true, undefined])("double-format follows the site's default %p", (hasShortDoubles) => {
  const options = boxOptions();
  const [place] = placesOf(newFolder(), options, 1);
  writeNodeConfig(place, options, { ...boxRecord().site, hasShortDoubles });
  const text = readFileSync(join(place.directory, "redis.conf"), "utf8");
  const [overridable] = text.split("include ../site.conf");
  expect(overridable.includes("double-format shortest\n")).toBe(hasShortDoubles === true);
});
