/** HSETEX: its replies, and the commands that replicas get. */
import { describe, expect, test } from "bun:test";
import { builds, journal, open } from "../../../support/engine/expiring-fields.ts";
import { NOW } from "../../../support/engine/rdb.ts";

for (const { name, start } of builds) {
  describe(`expiry of fields (${name})`, () => {
    test.each([512, 0])("HSETEX, with listpacks of up to %d fields", async (entries) => {
      const session = open(await start(), entries);
      const call = (line: string): unknown => session.call(...line.split(" "));
      const at = NOW + 5000;
      const steps: [options: string, reply: number, journal: string[], ttl: number[]][] = [
        ["FXX FIELDS 1 a 1", 0, [], [-2, -2]],
        ["FNX KEEPTTL FIELDS 1 a 1", 1, ["HSET h a 1"], [-1, -2]],
        ["FNX FIELDS 2 b 1 a 1", 0, [], [-1, -2]],
        ["FIELDS 2 a 2 b 2 EX 5", 1, [`HSETEX h PXAT ${at} FIELDS 2 a 2 b 2`], [5, 5]],
        ["FXX KEEPTTL FIELDS 1 a 3", 1, ["HSETEX h KEEPTTL FIELDS 1 a 3"], [5, 5]],
        ["FIELDS 1 b 4", 1, ["HSET h b 4"], [5, -1]],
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
  });
}
