/** `atoll check-rdb` and `check-aof` give the verdicts of redis-check-rdb and redis-check-aof for the same files. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeWithRedis, requireTool } from "../../../support/oracle.ts";
import { atollCommand, startServer } from "../../../support/server.ts";

const root = mkdtempSync(join(tmpdir(), "atoll-check-"));
afterAll(() => rmSync(root, { recursive: true }));

interface Run {
  readonly code: number;
  readonly text: string;
}

async function run(command: string[], argv0: string, directory: string, input = ""): Promise<Run> {
  const child = Bun.spawn(command, {
    cwd: directory,
    argv0,
    stdin: Buffer.from(input),
    stdout: "pipe",
    stderr: "pipe",
  });
  const [output, errors] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  return { code: await child.exited, text: output + errors };
}

type Program = "redis-check-aof" | "redis-check-rdb";

const atoll = (program: Program, words: string[], directory: string, input?: string) =>
  run([...atollCommand(), ...words], program, directory, input);

/** redis-server is all of Redis's programs: its name decides. */
const redis = (program: Program, words: string[], directory: string, input?: string) =>
  run([requireTool("redis-server"), ...words], program, directory, input);

/** Lines about details that only one of the programs prints. */
const isDetail = /^0x|Selecting DB ID/;

/** Runs both programs on copies of the same directory. Output, exit code and files must be equal. */
async function compare(
  source: string,
  program: Program,
  words: string[],
  input?: string,
): Promise<Run> {
  const copies = ["ours", "theirs"].map((name) => join(root, name)) as [string, string];
  for (const copy of copies) {
    rmSync(copy, { recursive: true, force: true });
    cpSync(source, copy, { recursive: true });
  }
  const [ours, theirs] = await Promise.all([
    atoll(program, words, copies[0], input),
    redis(program, words, copies[1], input),
  ]);
  expect(withoutDetails(ours)).toEqual(withoutDetails(theirs));
  expect(contents(copies[0])).toEqual(contents(copies[1]));
  return ours;
}

function withoutDetails({ code, text }: Run): Run {
  const lines = text.split("\n").filter((line) => !isDetail.test(line));
  // redis-check-aof continues to count lines from one file to the next.
  return { code, text: lines.join("\n").replace(/ok_up_to_line=\d+/g, "") };
}

function contents(directory: string): unknown {
  return readdirSync(directory).map((name) => [
    name,
    readFileSync(join(directory, name), "latin1"),
  ]);
}

function command(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

const base = "appendonly.aof.1.base.rdb";
const first = "appendonly.aof.1.incr.aof";
const last = "appendonly.aof.2.incr.aof";
const manifest = "appendonly.aof.manifest";
const set = command("SET", "key", "value");
const torn = `${set}${command("MULTI")}${set}*3\r\n$3\r\nSE`;

/** A file that redis-server has written. */
let rdbFile: Buffer;

/** Creates a directory with valid append-only files, and replaces or adds these. */
function directoryWith(files: Readonly<Record<string, string | Uint8Array>>): string {
  const directory = mkdtempSync(join(root, "files-"));
  const all = {
    [base]: rdbFile,
    [first]: set,
    [last]: set,
    [manifest]: `file ${base} seq 1 type b\nfile ${first} seq 1 type i\nfile ${last} seq 2 type i\n`,
    ...files,
  };
  for (const [name, content] of Object.entries(all)) writeFileSync(join(directory, name), content);
  return directory;
}

describeWithRedis("the tools for files", () => {
  beforeAll(async () => {
    const server = await startServer({ real: true });
    const client = await server.connect();
    await client.must("RPUSH", "list", "a", "b");
    await client.must("SET", "key", "x", "EX", "1000");
    await client.must("SAVE");
    rdbFile = readFileSync(join(server.directory, "dump.rdb"));
    client.close();
    await server.stop();
  });

  test("check-rdb accepts a valid file", async () => {
    const { code, text } = await compare(directoryWith({}), "redis-check-rdb", [base]);
    expect(code).toBe(0);
    expect(text).toContain("RDB looks OK!");
  });

  test("check-rdb refuses a damaged file, one that is too short, and none", async () => {
    const damaged = Buffer.from(rdbFile);
    damaged[damaged.length - 12] = 0x7f;
    const directory = directoryWith({ damaged, short: rdbFile.subarray(0, -9) });
    for (const [name, reason] of [
      ["damaged", "RDB CRC error"],
      ["short", "Unexpected EOF reading RDB file"],
      ["none", "No such file or directory"],
    ] as const) {
      const ours = await atoll("redis-check-rdb", [name], directory);
      expect(ours).toEqual({ code: 1, text: expect.stringContaining(reason) });
      expect((await redis("redis-check-rdb", [name], directory)).code).toBe(1);
    }
  });

  test("check-aof accepts valid files", async () => {
    const { code, text } = await compare(directoryWith({}), "redis-check-aof", [manifest]);
    expect(code).toBe(0);
    expect(text).toContain("All AOF files and manifest are valid");
  });

  test("check-aof cuts off an incomplete end if the user agrees", async () => {
    const directory = directoryWith({ [last]: torn });
    expect((await compare(directory, "redis-check-aof", [manifest])).code).toBe(1);
    const declined = await compare(directory, "redis-check-aof", ["--fix", manifest], "n\n");
    expect(declined.code).toBe(1);
    const fixed = await compare(directory, "redis-check-aof", ["--fix", manifest], "y\n");
    expect(fixed.code).toBe(0);
    expect(readFileSync(join(root, "ours", last), "latin1")).toBe(set);
  });

  test("check-aof cuts only the last file", async () => {
    const directory = directoryWith({ [first]: torn });
    const { code, text } = await compare(directory, "redis-check-aof", ["--fix", manifest], "y\n");
    expect(code).toBe(1);
    expect(text).toContain("because it is not the last file");
  });

  test("check-aof refuses a damaged base, a missing file and an invalid manifest", async () => {
    const damaged = Buffer.from(rdbFile).fill(0, 20, 30);
    const cases = [
      [{ [base]: damaged }, "RDB preamble of AOF file is not sane"],
      [{ [manifest]: "file none seq 1 type i\n" }, "Cannot open file none: No such file"],
      [{ [manifest]: "file a seq 0 type i\n" }, "Invalid AOF manifest file format"],
    ] as const;
    for (const [files, reason] of cases) {
      const directory = directoryWith(files);
      const ours = await atoll("redis-check-aof", [manifest], directory);
      expect(ours).toEqual({ code: 1, text: expect.stringContaining(reason) });
      expect((await redis("redis-check-aof", [manifest], directory)).code).toBe(1);
    }
  });

  test("check-aof reads a single file of old versions, also after an RDB file", async () => {
    const mixed = Buffer.concat([rdbFile, Buffer.from(torn)]);
    const directory = directoryWith({ plain: set, mixed, empty: "" });
    expect((await compare(directory, "redis-check-aof", ["plain"])).code).toBe(0);
    expect((await compare(directory, "redis-check-aof", ["empty"])).code).toBe(0);
    expect((await compare(directory, "redis-check-aof", ["mixed"])).code).toBe(1);
    await compare(directory, "redis-check-aof", ["--fix", "mixed"], "y\n");
    const length = rdbFile.length + set.length;
    expect(readFileSync(join(root, "ours", "mixed"))).toHaveLength(length);
  });

  test("check-aof cuts off what was written after a moment", async () => {
    const timed = `#TS:100\r\n${set}#TS:200\r\n${set}#TS:300\r\n${set}`;
    const directory = directoryWith({ [last]: timed, early: timed });
    const cut = (seconds: string, name: string): Promise<Run> =>
      compare(directory, "redis-check-aof", ["--truncate-to-timestamp", seconds, name]);
    expect((await cut("300", manifest)).code).toBe(0);
    expect((await cut("299", manifest)).code).toBe(0);
    expect(readFileSync(join(root, "ours", last), "latin1")).toBe(timed.split("#TS:300")[0] ?? "");
    expect((await cut("99", "early")).code).toBe(1);
    expect((await cut("x", "early")).code).toBe(1);
  });

  test("an incomplete annotation is cut off, too: the next command would become part of it", async () => {
    const directory = directoryWith({ plain: `${set}#TS:17` });
    const { code } = await atoll("redis-check-aof", ["--fix", "plain"], directory, "y\n");
    expect(code).toBe(0);
    expect(readFileSync(join(directory, "plain"), "latin1")).toBe(set);
  });

  test("a pipe is refused at once", async () => {
    const directory = directoryWith({});
    Bun.spawnSync(["mkfifo", join(directory, "pipe")]);
    for (const program of ["redis-check-aof", "redis-check-rdb"] as const) {
      const { code, text } = await atoll(program, ["pipe"], directory);
      expect([code, text]).toEqual([1, "Cannot open file pipe: Not a regular file\n"]);
    }
  });

  test("wrong arguments get the usage", async () => {
    const directory = directoryWith({});
    for (const program of ["redis-check-aof", "redis-check-rdb"] as const) {
      expect((await compare(directory, program, [])).text).toStartWith(`Usage: ${program} `);
    }
    const { code, text } = await atoll("atoll" as Program, ["check-aof"], directory);
    expect(code).toBe(1);
    expect(text).toStartWith("Usage: atoll check-aof ");
  });
});
