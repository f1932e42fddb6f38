/** `atoll check-aof` with a folder whose manifest has lost its content. */

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import {
  atoll,
  base,
  directoryWith,
  first,
  last,
  manifest,
  set,
  useFiles,
} from "../../../support/tools/file-checks.ts";

describeWithRedis("a lost manifest", () => {
  useFiles();

  test.each(["", "\0".repeat(90), "# only a comment\n"])(
    "check-aof replaces the manifest %j if the user agrees",
    async (lost) => {
      const directory = directoryWith({ [manifest]: lost });
      const fix = (answer: string) =>
        atoll("redis-check-aof", ["--fix", manifest], directory, answer);
      expect(await fix("n\n")).toMatchObject({ code: 1 });
      expect(readFileSync(join(directory, manifest), "latin1")).toBe(lost);
      expect(await fix("y\n")).toMatchObject({ code: 0 });
      const names = readFileSync(join(directory, manifest), "latin1").match(/(?<=^file )\S+/gm);
      expect(names).toEqual([base, first, last]);
    },
  );

  test.each(["appendonly.aof.7.base.rdb", "appendonly.aof.7.incr.aof"])(
    "check-aof does not guess whether %s belongs to the log",
    async (stray) => {
      const directory = directoryWith({ [manifest]: "", [stray]: set });
      const { code, text } = await atoll("redis-check-aof", ["--fix", manifest], directory, "y\n");
      expect(code, text).toBe(1);
      expect(text).toContain("do not form one log");
    },
  );
});
