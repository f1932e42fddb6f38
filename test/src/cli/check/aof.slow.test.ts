/** `atoll check-aof` gives the verdicts of redis-check-aof for the same files. */

import { expect, test } from "bun:test";
import { readFileSync, statSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { atollCommand } from "../../../support/servers/server.ts";
import {
  atoll,
  base,
  command,
  compare,
  directoryWith,
  first,
  last,
  manifest,
  type Run,
  rdbFile,
  redis,
  root,
  set,
  useFiles,
} from "../../../support/tools/file-checks.ts";

const torn = `${set}${command("MULTI")}${set}*3\r\n$3\r\nSE`;

describeWithRedis("the tools for files", () => {
  useFiles();

  test("check-aof accepts valid files", async () => {
    const { code, text } = await compare(directoryWith({}), "redis-check-aof", [manifest]);
    expect(code, text).toBe(0);
    expect(text).toContain("All AOF files and manifest are valid");
  });

  test("check-aof cuts off an incomplete end if the user agrees", async () => {
    const directory = directoryWith({ [last]: torn });
    expect(await compare(directory, "redis-check-aof", [manifest])).toMatchObject({ code: 1 });
    const declined = await compare(directory, "redis-check-aof", ["--fix", manifest], "n\n");
    expect(declined).toMatchObject({ code: 1 });
    const fixed = await compare(directory, "redis-check-aof", ["--fix", manifest], "y\n");
    expect(fixed).toMatchObject({ code: 0 });
    expect(readFileSync(join(root, "ours", last), "latin1")).toBe(set);
  });

  test("check-aof refuses an empty manifest, as the server does", async () => {
    const { code, text } = await atoll(
      "redis-check-aof",
      [manifest],
      directoryWith({ [manifest]: "" }),
    );
    expect(code, text).toBe(1);
    expect(text).toContain("Found an empty AOF manifest");
  });

  test("check-aof cuts only the last file", async () => {
    const directory = directoryWith({ [first]: torn });
    const { code, text } = await compare(directory, "redis-check-aof", ["--fix", manifest], "y\n");
    expect(code, text).toBe(1);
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
      expect(await redis("redis-check-aof", [manifest], directory)).toMatchObject({ code: 1 });
    }
  });

  test("check-aof reads a single file of old versions, also after an RDB file", async () => {
    const mixed = Buffer.concat([rdbFile, Buffer.from(torn)]);
    const directory = directoryWith({ plain: set, mixed, empty: "" });
    expect(await compare(directory, "redis-check-aof", ["plain"])).toMatchObject({ code: 0 });
    expect(await compare(directory, "redis-check-aof", ["empty"])).toMatchObject({ code: 0 });
    expect(await compare(directory, "redis-check-aof", ["mixed"])).toMatchObject({ code: 1 });
    await compare(directory, "redis-check-aof", ["--fix", "mixed"], "y\n");
    const length = rdbFile.length + set.length;
    expect(readFileSync(join(root, "ours", "mixed"))).toHaveLength(length);
  });

  test("check-aof cuts off what was written after a moment", async () => {
    // These times are later than that of the base file.
    const timed = `#TS:4000000100\r\n${set}#TS:4000000200\r\n${set}#TS:4000000300\r\n${set}`;
    const directory = directoryWith({ [last]: timed, early: timed });
    const cut = (seconds: string, name: string): Promise<Run> =>
      compare(directory, "redis-check-aof", ["--truncate-to-timestamp", seconds, name]);
    expect(await cut("4000000300", manifest)).toMatchObject({ code: 0 });
    expect(await cut("4000000299", manifest)).toMatchObject({ code: 0 });
    expect(readFileSync(join(root, "ours", last), "latin1")).toBe(
      timed.split("#TS:4000000300")[0] ?? "",
    );
    expect(await cut("99", "early")).toMatchObject({ code: 1 });
    expect(await cut("x", "early")).toMatchObject({ code: 1 });
  });

  test("a cut at a moment changes the folder, so that a site takes it for a restore", async () => {
    const directory = directoryWith({ plain: `#TS:100\r\n${set}#TS:200\r\n${set}` });
    utimesSync(directory, 1000, 1000);
    await atoll("redis-check-aof", ["--truncate-to-timestamp", "150", "plain"], directory);
    expect(statSync(directory).mtimeMs).toBeGreaterThan(1_000_000);
  });

  test("check-aof cuts a durable copy only with its void marker", async () => {
    const kept = set.repeat(40_000);
    const damaged = `?${set}${set}`;
    const directory = directoryWith({
      [first]: "#HELD:aaaaaaaa:1:9:0\r\n",
      [last]: kept + damaged,
    });
    const end = () => readFileSync(join(directory, last), "latin1").slice(kept.length);
    // The limit lets the file shrink, but refuses the marker.
    const limited = Bun.$`echo y | prlimit --fsize=${kept.length}: ${atollCommand()} check-aof --fix ${join(directory, manifest)}`;
    expect(await limited.nothrow().text()).toContain("durable copy");
    expect(end()).toBe(damaged);
    await atoll("redis-check-aof", ["--fix", manifest], directory, "y\n");
    expect(end()).toBe(`#HELD:00000000:0:0:${kept.length}\r\n`);
  });

  test("an incomplete annotation is cut off, too: the next command would become part of it", async () => {
    const directory = directoryWith({ plain: `${set}#TS:17` });
    const { code, text } = await atoll("redis-check-aof", ["--fix", "plain"], directory, "y\n");
    expect(code, text).toBe(0);
    expect(readFileSync(join(directory, "plain"), "latin1")).toBe(set);
  });
});
