/** Runs Atoll's and Redis's tools for RDB and append-only files on the same files. */
import { afterAll, beforeAll, expect } from "bun:test";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requireTool } from "../servers/oracle.ts";
import { atollCommand, startServer } from "../servers/server.ts";

export let root: string;

export interface Run {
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

export type Program = "redis-check-aof" | "redis-check-rdb";

export const atoll = (program: Program, words: string[], directory: string, input?: string) =>
  run([...atollCommand(), ...words], program, directory, input);

/** redis-server is all of Redis's programs: its name decides. */
export const redis = (program: Program, words: string[], directory: string, input?: string) =>
  run([requireTool("redis-server"), ...words], program, directory, input);

/** Lines about details that only one of the programs prints. */
const isDetail = /^0x|Selecting DB ID/;

/** Runs both programs on copies of the same directory. Output, exit code and files must be equal. */
export async function compare(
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

export function command(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

export const base = "appendonly.aof.1.base.rdb";
export const first = "appendonly.aof.1.incr.aof";
export const last = "appendonly.aof.2.incr.aof";
export const manifest = "appendonly.aof.manifest";
export const set = command("SET", "key", "value");
/** A file that redis-server has written. */
export let rdbFile: Buffer;

/** Creates a directory with valid append-only files, and replaces or adds these. */
export function directoryWith(files: Readonly<Record<string, string | Uint8Array>>): string {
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

/** Prepares `directoryWith` for the tests of a `describe`. */
export function useFiles(): void {
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "atoll-check-"));
    const server = await startServer({ real: true });
    const client = await server.connect();
    await client.must("RPUSH", "list", "a", "b");
    await client.must("SET", "key", "x", "EX", "1000");
    await client.must("SAVE");
    rdbFile = readFileSync(join(server.directory, "dump.rdb"));
    client.close();
    await server.stop();
  });
  afterAll(() => rmSync(root, { recursive: true }));
}
