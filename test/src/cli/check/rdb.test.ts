/** `atoll check-rdb` gives the verdicts of redis-check-rdb for the same files. */
import { expect, test } from "bun:test";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import {
  atoll,
  base,
  compare,
  directoryWith,
  rdbFile,
  redis,
  useFiles,
} from "../../../support/tools/file-checks.ts";

describeWithRedis("the tools for files", () => {
  useFiles();

  test("check-rdb accepts a valid file", async () => {
    const { code, text } = await compare(directoryWith({}), "redis-check-rdb", [base]);
    expect(code, text).toBe(0);
    expect(text).toContain("RDB looks OK!");
  });

  test("check-rdb finds a key that occurs twice in one database", async () => {
    const fileWith = (between: string) =>
      Buffer.from(`REDIS0004\0\x01k\x01a${between}\0\x01k\x01b\xff`, "latin1");
    const directory = directoryWith({ twice: fileWith(""), apart: fileWith("\xfe\x01") });
    expect(await atoll("redis-check-rdb", ["twice"], directory)).toEqual({
      code: 1,
      text: expect.stringContaining('duplicated key (key "k"'),
    });
    expect(await atoll("redis-check-rdb", ["apart"], directory)).toMatchObject({ code: 0 });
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
      expect(await redis("redis-check-rdb", [name], directory)).toMatchObject({ code: 1 });
    }
  });
});
