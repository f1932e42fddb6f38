/** What `atoll check-rdb` and `check-aof` do without a file that they can read. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import {
  atoll,
  compare,
  directoryWith,
  type Program,
  useFiles,
} from "../../../support/tools/file-checks.ts";

describeWithRedis("the tools for files", () => {
  useFiles();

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
    expect(code, text).toBe(1);
    expect(text).toStartWith("Usage: atoll check-aof ");
  });
});
