/** HSETEX: its replies, and the commands that replicas get. */
import { describe, expect, test } from "bun:test";
import { builds, journal, open } from "../../../support/engine/expiring-fields.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { entry } from "../../../support/engine/unit-module.ts";

for (const { name, start } of builds) {
  describe(`expiry of fields (${name})`, () => {
    test.each([512, 0])("HSETEX, with listpacks of up to %d fields", async (entries) => {
      const session = open(await start(), entries);
      const call = (line: string): unknown => session.call(...line.split(" "));
      const at = NOW + 5000;
      const expiring = (pairs: string, fields: string): string[] => [
        "MULTI",
        `HSET h ${pairs}`,
        `HPEXPIREAT h ${at} FIELDS ${fields}`,
        "EXEC",
      ];
      const steps: [options: string, reply: number, journal: string[], ttl: number[]][] = [
        ["FXX FIELDS 1 a 1", 0, [], [-2, -2]],
        ["FNX KEEPTTL FIELDS 1 a 1", 1, ["HSET h a 1"], [-1, -2]],
        ["FNX FIELDS 2 b 1 a 1", 0, [], [-1, -2]],
        ["FIELDS 2 a 2 b 2 EX 5", 1, expiring("a 2 b 2", "2 a b"), [5, 5]],
        ["FXX KEEPTTL FIELDS 1 a 3", 1, expiring("a 3", "1 a"), [5, 5]],
        ["FIELDS 1 b 4", 1, ["HSET h b 4"], [5, -1]],
        ["KEEPTTL FIELDS 2 b 4 a 3", 1, expiring("b 4 a 3", "1 a"), [5, -1]],
        ["PXAT 1 FIELDS 1 b 5", 1, ["HDEL h b"], [5, -2]],
      ];
      for (const [options, ...expected] of steps) {
        const seen = [call(`HSETEX h ${options}`), journal(session), call("HTTL h FIELDS 2 a b")];
        expect(seen, options).toEqual(expected);
      }
      const invalid = [
        "FIELDS 2 a 1",
        "FIELDS 0 a 1",
        "FIELDS 1 a 1 EX",
        "FIELDS 1 a 1 b",
        "FNX EX 1 FIELDS",
        "EX 1 KEEPTTL FIELDS 1 a 1",
      ];
      for (const options of invalid) {
        expect(JSON.stringify(call(`HSETEX h ${options}`))).toContain("ERR");
      }
      expect(call("HGETALL h")).toEqual(["a", "3"]);
      session.nowMs = at + 1;
      call("HSETEX h KEEPTTL FIELDS 1 a 6");
      expect(call("HTTL h FIELDS 1 a")).toEqual([-1]);
      call("HSETEX h EX 0 FIELDS 1 a 7");
      expect(call("EXISTS h")).toBe(0);
    });

    if (name === "engine-verify") {
      test("HSETEX changes nothing without memory for the times that it keeps", async () => {
        const instance = await start();
        const session = open(instance, 512);
        const limit = entry(instance.build, "limitMemoryChecks");
        // The journal repeats the key for each field.
        const key = "k".repeat(50_000);
        const fields = (value: string) =>
          Array.from({ length: 200 }, (_, at) => [at, value]).flat();
        session.call("HSETEX", key, "EX", 9, "FIELDS", 200, ...fields("old"));
        session.journalText();
        for (let granted = 0; ; granted++) {
          limit(granted);
          const reply = session.call("HSETEX", key, "KEEPTTL", "FIELDS", 200, ...fields("new"));
          limit(0xffff_ffff);
          if (reply === 1) break;
          expect([reply, session.call("HGET", key, 0), session.journalText()]).toEqual([
            { error: expect.stringMatching(/^OOM/) },
            "old",
            "",
          ]);
        }
        expect(session.journalText().match(/HPEXPIREAT/g)).toHaveLength(200);
      });
    }
  });
}
