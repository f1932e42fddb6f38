/** Runs the real executable on files in the various forms in which editors and shells save them. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { parseClusterConfig } from "../../../src/cluster/file/nodes-conf-read.ts";
import { beginsAsManifest, parseManifest } from "../../../src/persistence/manifest.ts";
import { freePort } from "../../support/run/ports.ts";
import {
  bytesOf,
  savedForms,
  unmarkedCause,
  unmarkedForms,
  utf16,
} from "../../support/samples/saved-forms.ts";
import { atollCommand, startServer, type TestServer } from "../../support/servers/server.ts";

let directory = "";
const servers: TestServer[] = [];
const path = (name: string): string => join(directory, name);
const write = (name: string, text: string): void => writeFileSync(path(name), latin1(text));

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-saved-"));
});
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.stop()));
  rmSync(directory, { recursive: true });
});

function run(words: readonly string[], stdin: Uint8Array | number | "ignore" = "ignore") {
  const child = Bun.spawnSync([...atollCommand(), ...words], {
    cwd: directory,
    stdin,
    timeout: 30_000,
  });
  return { code: child.exitCode, text: latin1Text(child.stdout) + latin1Text(child.stderr) };
}

const id = "a".repeat(40);
const nodeLine = (slots: string): string => `${id} :0@0 myself,master - 0 0 1 connected ${slots}\n`;
const manifest = "# ours\nfile a.1.base.aof seq 1 type b\nfile a.1.incr.aof seq 1 type i\n";

test.each(savedForms)("nodes.conf and a manifest with %s", (_, save) => {
  const nodes = `${nodeLine("5-9 12")}vars currentEpoch 7 lastVoteEpoch 6\n`;
  expect(parseClusterConfig(latin1(save(nodes)))).toEqual(parseClusterConfig(latin1(nodes)));
  expect(parseClusterConfig(latin1(nodes))).toMatchObject({ config: { lastVoteEpoch: 6 } });
  expect(beginsAsManifest(save(manifest))).toBe(true);
  expect(parseManifest(save(manifest))).toMatchObject({
    base: { name: "a.1.base.aof" },
    increments: [{ name: "a.1.incr.aof" }],
  });
});

test("slips in nodes.conf and a manifest are named, and a comment claims no slot", () => {
  const parse = (text: string) => parseClusterConfig(latin1(bytesOf(text)));
  expect(parse(nodeLine("5 # ours"))).toEqual(parse(nodeLine("5")));
  expect(parse(nodeLine("5").replace(" ", "\u00a0"))).toEqual({
    line: 1,
    reason: expect.stringContaining("no-break space"),
  });
  expect(parseManifest(`${manifest}file b seq 2 type i //why\n`)).toMatchObject({
    line: 4,
    reason: expect.stringContaining("comment after the value"),
  });
});

test("a node starts from such files, warns of slips, and rewrites its configuration", async () => {
  const saved = (text: string): string => utf16(bytesOf(`\ufeff${text.replaceAll("\n", "\r")}`));
  mkdirSync(path("appendonlydir"));
  write("appendonlydir/a.manifest", saved(manifest.replace("type i", "type i # why")));
  write("appendonlydir/a.1.base.aof", "*3\r\n$3\r\nset\r\n$1\r\nk\r\n$1\r\nv\r\n");
  write("appendonlydir/a.1.incr.aof", "");
  write("nodes.conf", saved(nodeLine("0-16383 # ours")));
  write("users.acl", saved("user\tann\ton\t>“x”\talldbs\t~*\t+@all\t-hgetex\t-@json\n"));
  const config =
    "# ours\nrequirepass “hunter2”\naclfile users.acl\nappendonly yes\nappendfilename a\n";
  const port = freePort();
  const server = await startServer({
    directory,
    port,
    cluster: true,
    config: latin1(saved(config)),
  });
  servers.push(server);
  await server.untilLogged("Ready to accept", 20_000);
  const client = await server.connect();
  expect(await client.rawCall("PING")).toStartWith("-NOAUTH");
  await client.must("AUTH", "ann", "“x”");
  expect(await client.must("CLUSTER", "MYID")).toBe(id);
  expect(await client.must("DBSIZE")).toBe(1);
  const places = ["2 of .*redis.conf", "1 of users.acl", "1 of the cluster", "3 of .*a.manifest"];
  for (const place of places) expect(server.log).toMatch(new RegExp(`WARNING: line ${place}`));
  expect(server.log).not.toContain("hunter2");
  await client.must("CONFIG", "REWRITE");
  expect(readFileSync(path("redis.conf"), "latin1")).toStartWith("# ours\nrequirepass ");

  expect(run(["check-aof", "appendonlydir/a.manifest"]).text).toContain(
    "All AOF files and manifest are valid",
  );
  const cli = ["cli", "-p", String(port), "--no-auth-warning"];
  const piped = run([...cli, "-a", "“hunter2”", "--pipe"], latin1(saved("ping\nping\n")));
  expect(piped.text).toContain("errors: 0, replies: 2");
  const input = bytesOf("\ufeff“hunter2”\r\necho ‘a’\r\n");
  const { text } = run([...cli, "--askpass"], latin1(input));
  expect(text).toStartWith(bytesOf("‘a’\n"));
  expect(text).toContain("line 1 of the input has typographic quotes");
});

test.each([
  ["server text", "# ours\nrequirepass hunter2\n"],
  ["server -", "# ours\nrequirepass hunter2\n"],
  ["server --aclfile text", "user ann on >hunter2\n"],
  ["server --cluster-enabled yes --cluster-config-file text", nodeLine("5")],
  ["server --appendonly yes --appenddirname folder --appendfilename a", manifest],
  ["sentinel text", "sentinel auth-pass main hunter2\n"],
])("%s refuses UTF-16 without a byte order mark", (words, text) => {
  mkdirSync(path("folder"));
  for (const [, save] of unmarkedForms) {
    for (const name of ["text", "folder/a.manifest"]) write(name, save(text));
    const result = run([...words.split(" "), "--port", String(freePort())], latin1(save(text)));
    expect(result).toEqual({ code: 1, text: expect.stringMatching(unmarkedCause) });
    expect(result.text.replaceAll("\0", "")).not.toContain("hunter2");
  }
});

test("the tools and CONFIG REWRITE refuse UTF-16 without a byte order mark", async () => {
  const server = await startServer({ directory, config: latin1("hz 11\n") });
  servers.push(server);
  const text = utf16("set k v\n");
  write("redis.conf", text);
  const cli = `cli -p ${server.port}`;
  for (const words of [cli, `${cli} --pipe`, "config apply redis.conf", "config set hz -"]) {
    const result = run(words.split(" "), latin1(text));
    expect(result.text, words).toMatch(unmarkedCause);
    expect(result.code, words).not.toBe(0);
  }
  const client = await server.connect();
  expect(await client.rawCall("CONFIG", "REWRITE")).toMatch(unmarkedCause);
  expect(readFileSync(path("redis.conf"), "latin1")).toBe(text);
  expect(await client.must("DBSIZE")).toBe(0);
});

test.each([
  ["folder"],
  ["- --include folder"],
  ["- --include fold*"],
  ["- --aclfile folder"],
  ["- --cluster-enabled yes --cluster-config-file folder"],
  ["- --appendonly yes --appenddirname folder --appendfilename a"],
])("a directory for a file stops the start: %s", (words) => {
  mkdirSync(path("folder/a.manifest"), { recursive: true });
  const { code, text } = run(["server", ...words.split(" "), "--port", String(freePort())]);
  expect(text).toMatch(/folder.*(?:Is a directory|Not a regular file)/);
  expect(code, text).toBe(1);
});

test("a directory as standard input stops the start", () => {
  const folder = openSync(directory, "r");
  const { code, text } = run(["server", "-", "--port", String(freePort())], folder);
  closeSync(folder);
  expect(text).toContain("Is a directory");
  expect(code, text).toBe(1);
});

test("warnings also go to standard error if there is a log file, whose name may be the mistake", () => {
  write("redis.conf", bytesOf("logfile “”\nport 0\n"));
  expect(run(["server", "redis.conf"]).text).toMatch(/line 1 of .* has typographic quotes/);
});
