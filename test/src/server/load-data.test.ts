import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startServer } from "../../support/servers/server.ts";

test.each(["no", "yes"])(
  "a clock before the files is named, with appendonly %s",
  async (appendonly) => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-clock-"));
    const run = async () => {
      const server = await startServer({ directory, args: ["--appendonly", appendonly] });
      const client = await server.connect();
      const count = await client.must("INCR", "starts");
      await server.stop();
      await server.outputEnded;
      return [count, /WARNING The clock says .* at (\S+)\./.exec(server.log)?.[1]];
    };
    try {
      expect([await run(), await run()]).toEqual([
        [1, undefined],
        [2, undefined],
      ]);
      const later = new Date("2100-01-01T00:00:00Z");
      for (const name of readdirSync(directory, { recursive: true }))
        utimesSync(join(directory, name), later, later);
      expect(await run()).toEqual([3, "2100-01-01T00:00:00Z"]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);
