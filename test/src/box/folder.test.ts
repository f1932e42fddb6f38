import { expect, test } from "bun:test";
import { chownSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withJsonChecksum } from "../../../src/base/hashes/checksums.ts";
import { matchFolder, RecordStore, readBoxFile, writeBoxFile } from "../../../src/box/folder.ts";
import { readTraces } from "../../../src/box/former.ts";
import { leftNodes } from "../../../src/box/nodes.ts";
import { defaultDirectory } from "../../../src/cli/up/command.ts";
import { parseUpArguments } from "../../../src/cli/up/options.ts";
import { up } from "../../../src/cli/up/up.ts";
import { missingRoot, unless } from "../../support/run/needs.ts";
import { boxOptions, boxRecord, folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

function member(record = boxRecord(), ...words: string[]): string {
  const directory = newFolder();
  writeBoxFile(directory, boxOptions(...words), record);
  return directory;
}

async function run(...words: string[]): Promise<{ code: number; text: string }> {
  let text = "";
  const write = (part: string) => {
    text += part;
  };
  const quiet = { columns: () => undefined, onStop() {}, onExit() {} };
  const code = await up(words, { serverCommand: ["false"], write, writeError: write, ...quiet });
  return { code, text };
}

const start = (directory: string, ...more: string[]) =>
  run("--join", "a,b,c", "--secret-file", "f", "--dir", directory, ...more);

test("a record is read as it was written, also with another list and address", () => {
  const directory = member(boxRecord({ shards: 3 }), "--shards", "3");
  const options = boxOptions("--join", "d", "--bind", "::1", "--plain-port", "6379");
  expect(matchFolder(directory, options)).toEqual(boxRecord({ shards: 3 }));
  expect(matchFolder(join(directory, "new"), options)).toBeUndefined();
});

test("a small site has a spare record until it has grown", () => {
  const usual = boxRecord();
  const recordOf = (hasGrown) => ({
    ...usual,
    site: { ...usual.site, small: { boxId: usual.id, shards: 1, hasGrown } },
  });
  const directory = member(recordOf(false));
  writeFileSync(join(directory, "atoll-box.json"), "");
  expect(readBoxFile(directory)).toMatchObject({ format: 4, record: recordOf(false) });
  writeBoxFile(directory, boxOptions(), recordOf(true));
  expect(readdirSync(directory)).toEqual(["atoll-box.json"]);
});

test("on a bad disk, news of other boxes is written later, but a box's own change fails", () => {
  const record = boxRecord();
  const directory = member(record);
  const store = new RecordStore(directory, boxOptions(), record);
  const without = (at) => {
    const gone = { ...record.site.members[at], state: "gone" };
    return { ...record, site: { ...record.site, members: record.site.members.with(at, gone) } };
  };
  const obstacle = join(directory, "atoll-box.json.tmp");
  mkdirSync(obstacle);
  expect(() => store.save(without(0))).toThrow();
  expect(() => store.save({ ...record, nodeCount: 3 })).toThrow();
  store.save({ ...record, nodeCount: 1 });
  store.save(without(1));
  store.retry();
  rmdirSync(obstacle);
  store.retry();
  expect(readBoxFile(directory).record).toEqual(without(1));
});

test("a running box writes its damaged record again, and checks it only now and then", () => {
  const record = boxRecord();
  const directory = member(record);
  const store = new RecordStore(directory, boxOptions(), record);
  const lines = [];
  const log = (line) => lines.push(line);
  store.repairIfDue(0, log);
  writeFileSync(join(directory, "atoll-box.json"), "");
  store.repairIfDue(1000, log);
  expect(lines).toEqual([]);
  store.repairIfDue(60_000, log);
  expect(lines).toEqual([expect.stringContaining("was damaged, and has been written again")]);
  expect(readBoxFile(directory).record).toEqual(record);
});

test("the stored command has the same list, also with IPv6 addresses", () => {
  const words = ["--join", "[2001:db8::1],[2001:db8::2]:7100"];
  const { options } = readBoxFile(member(boxRecord(), ...words));
  expect(parseUpArguments(options)).toMatchObject({ options: { list: boxOptions(...words).list } });
});

test.each([
  ["--port 7100", "with --port 7000, not 7100"],
  ["--witness", "holds data; omit --witness"],
  ["--shards 4", "created with --shards 3, which only atoll reshape can change; omit --shards 4"],
  ["--replicas 2", "created without --replicas"],
])("an existing box refuses %s", (words, reason) => {
  const directory = member(boxRecord({ shards: 3 }));
  expect(matchFolder(directory, boxOptions(...words.split(" ")))).toContain(reason);
});

test("a reshaped box starts with its old options", () => {
  const first = boxRecord({ shards: 1 });
  const reshaping = {
    version: 1,
    boxId: first.id,
    stage: "done",
    target: { shards: 1 },
    replicasMin: 1,
    voterlessIds: [],
  };
  const record = { ...first, site: { ...first.site, reshaping } };
  const directory = member(record);
  expect(matchFolder(directory, boxOptions("--shards", "3"))).toEqual(record);
});

test("a damaged record is not used, and one of a later version stops the start", () => {
  const directory = member();
  const path = join(directory, "atoll-box.json");
  const text = readFileSync(path, "utf8");
  const withoutUs = text.replace("1".repeat(32), "9".repeat(32));
  for (const bad of ["", "null", text.slice(0, -9), text.replace(": 2,", ": -2,"), withoutUs]) {
    writeFileSync(path, bad);
    expect(readBoxFile(directory)).toContain("atoll-box.json is damaged");
    expect(matchFolder(directory, boxOptions())).toBeUndefined();
  }
  const { checksum: _, ...content } = JSON.parse(text);
  writeFileSync(path, JSON.stringify(withJsonChecksum({ ...content, format: 5 })));
  expect(matchFolder(directory, boxOptions())).toContain("from a later version");
});

test("the unencrypted site of release 0.1.0 is encrypted, in a format that only 0.5.0 and later read", () => {
  const directory = member();
  const path = join(directory, "atoll-box.json");
  const { checksum: _, record, ...content } = JSON.parse(readFileSync(path, "utf8"));
  const site = { ...record.site, isEncrypted: undefined };
  writeFileSync(path, JSON.stringify({ ...content, format: 1, record: { ...record, site } }));
  const options = boxOptions("--require-tls");
  writeBoxFile(directory, options, matchFolder(directory, options));
  expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({ format: 4, record: boxRecord() });
});

test("beside a damaged record, the nodes must name one site, and match the options", () => {
  const directory = newFolder();
  const match = (...words) => matchFolder(directory, boxOptions(...words));
  const node = (port, id) => {
    mkdirSync(join(directory, port), { recursive: true });
    writeFileSync(join(directory, port, "redis.conf"), `cluster-bus-site ${id}`);
  };
  writeFileSync(join(directory, "atoll-box.json"), "");
  node("7000", "f");
  expect(match()).toContain("7000 may hold data, but there is a damaged atoll-box.json");
  node("7002", "f".repeat(32));
  expect(match()).toBeUndefined();
  expect(readTraces(directory)).toMatchObject({ siteId: "f".repeat(32), nodeCount: 3 });
  expect(leftNodes(directory).places.map(({ port }) => port)).toEqual([7000, 7001, 7002]);
  expect(match("--port", "7100")).toContain("with --port 7000, not 7100");
  expect(match("--witness")).toContain("omit --witness");
  node("7001", "e".repeat(32));
  expect(match()).toContain("may hold data");
});

test.each(["atoll-up.json", "7000", "6379", "dump.rdb", "appendonlydir", "nodes.conf"])(
  "a directory with %s and no record is refused, and left untouched",
  async (name) => {
    const directory = newFolder();
    mkdirSync(join(directory, name));
    expect(await start(directory)).toEqual({
      code: 1,
      text: expect.stringContaining("Atoll never deletes existing data to join a site"),
    });
    expect(readdirSync(directory)).toEqual([name]);
  },
);

unless(missingRoot, test)("root does not start the box of another user", () => {
  const directory = member();
  chownSync(join(directory, "atoll-box.json"), 999, 999);
  expect(matchFolder(directory, boxOptions())).toContain("of user 999; start it as that user");
});

test("atoll up without --join names the box's command, but not its password", async () => {
  const directory = member(
    boxRecord(),
    "--plain-port",
    "6379",
    "--probe-port",
    "80",
    "--",
    "--requirepass",
    "hidden",
  );
  const { code, text } = await run("--dir", directory);
  expect(code, text).toBe(1);
  expect(text).toEndWith(
    `atoll up --join a,b,c --secret-file /site.key --plain-port 6379 --probe-port 80 --dir ${directory} -- <your server options>\n`,
  );
  expect(readFileSync(join(directory, "atoll-box.json"), "utf8")).not.toContain("hidden");
});

test("a box that has left ends at once, with exit code 0", async () => {
  expect(await start(member({ ...boxRecord(), hasEnded: true }))).toEqual({
    code: 0,
    text: expect.stringContaining("no longer a member"),
  });
});

test("--detach fails for a box that has left", async () => {
  expect(await start(member({ ...boxRecord(), hasEnded: true }), "--detach")).toEqual({
    code: 1,
    text: expect.stringContaining("no longer a member"),
  });
});

test("commands use the service's directory only if it has a box and there is no local one", () => {
  const service = member();
  const local = newFolder();
  const missing = join(local, "missing");
  expect(defaultDirectory(missing, service)).toBe(service);
  expect(defaultDirectory(local, service)).toBe(local);
  expect(defaultDirectory(missing, newFolder())).toBe(missing);
});

test("only a durable site takes --durable", () => {
  const options = boxOptions("--durable");
  const plain = boxRecord({ shards: 1 });
  expect(matchFolder(member(plain), options)).toContain("atoll durable");
  const record = { ...plain, site: { ...plain.site, isDurable: true } };
  const directory = member(record);
  expect(matchFolder(directory, options)).toEqual(record);
});

test("a refusal advises no command that this box's site would refuse", () => {
  const refusal = (record, option) => matchFolder(member(record), boxOptions(option));
  const record = boxRecord({ shards: 1 });
  const switchedOff = { ...record, site: { ...record.site, modeVersion: 2 } };
  expect(refusal(record, "--durable")).toEndWith("switch the site with atoll durable");
  expect(refusal(boxRecord(), "--durable")).toEndWith("switch the site with atoll durable");
  // The flag stays in the unit of a box whose site has been switched off.
  expect(refusal(switchedOff, "--durable")).toEqual(switchedOff);
  expect(refusal({ ...record, hasEnded: true }, "--witness")).toContain("To join as a new box");
});
