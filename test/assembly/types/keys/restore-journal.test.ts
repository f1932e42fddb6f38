/** What replicas get for a RESTORE whose payload not all of them could read. */
import { describe, expect, test } from "bun:test";
import { Family } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { encodeCommand } from "../../../support/clients/resp-client.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { seriesValue } from "../series/format.ts";

const text = (...commands: (string | number | Uint8Array)[][]): string =>
  Buffer.concat(commands.map(encodeCommand)).toString("latin1");

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance, { nowMs: NOW });
  engine.setSetting(Setting.Journal, 1);
  session.call("SET", "first", "selects the database");
  const journalOf = (...rest: (string | number | Uint8Array)[]): string => {
    session.journalText();
    expect(session.call("RESTORE", ...rest)).toBe("OK");
    return session.journalText();
  };

  describe(`the journal of RESTORE (${name})`, () => {
    test.each([11, 14, 80])("a payload of version %d gets that of Redis 7.0", (version) => {
      expect(journalOf("k", 5, signed("\x00\x01v", version), "REPLACE")).toBe(
        text(["RESTORE", "k", NOW + 5, signed("\x00\x01v"), "REPLACE", "ABSTTL"]),
      );
    });

    test.each([1, 6])("a time series of version %d is passed on in version 8", (version) => {
      engine.setSetting(Setting.SeriesPolicy, 1);
      expect(journalOf("k", 0, signed(seriesValue({ version })), "REPLACE")).toBe(
        text(["RESTORE", "k", 0, signed(seriesValue({})), "REPLACE"]),
      );
    });

    test.each([Family.Redis, Family.Valkey])("expiring fields become commands (%d)", (family) => {
      engine.setSetting(Setting.FileFamily, family);
      session.call("HSETEX", "h", "PXAT", NOW + 7, "FIELDS", 1, "f", "v");
      const payload = Buffer.from(session.call("DUMP", "h") as string, "latin1");
      expect(payload[0]).toBe(family === Family.Redis ? 24 : 22);
      expect(journalOf("k", 9, payload, "REPLACE")).toBe(
        text(
          ["MULTI"],
          ["DEL", "k"],
          ["HMSET", "k", "f", "v"],
          ["HPEXPIREAT", "k", NOW + 7, "FIELDS", 1, "f"],
          ["PEXPIREAT", "k", NOW + 9],
          ["EXEC"],
        ),
      );
      sound(instance);
    });

    test("fields with one time share a command, unless a name is long", () => {
      engine.setSetting(Setting.FileFamily, Family.Redis);
      const copy = (key: string) =>
        journalOf("k", 0, Buffer.from(session.call("DUMP", key) as string, "latin1"), "REPLACE");
      session.call("HSETEX", "few", "PXAT", NOW + 7, "FIELDS", 2, "a", "v", 12, "v");
      session.call("HSETEX", "few", "PXAT", NOW + 8, "FIELDS", 1, "c", "v");
      const [first, second] = session.call("HKEYS", "few") as string[];
      expect(copy("few")).toContain(
        text(
          ["HPEXPIREAT", "k", NOW + 7, "FIELDS", 2, first, second],
          ["HPEXPIREAT", "k", NOW + 8, "FIELDS", 1, "c"],
        ),
      );
      const names = ["a", "x".repeat(3000)];
      session.call("HSETEX", "long", "PXAT", NOW + 7, "FIELDS", 2, names[0], "v", names[1], "v");
      for (const field of names)
        expect(copy("long")).toContain(text(["HPEXPIREAT", "k", NOW + 7, "FIELDS", 1, field]));
    });

    if (name === "engine-verify") {
      test("without memory for these commands, the old value stays", () => {
        const fields = Array.from({ length: 5000 }, (_, at) => [`f${at}`, "v"]);
        session.call("HSETEX", "large", "PX", 9, "FIELDS", fields.length, ...fields.flat());
        const payload = Buffer.from(session.call("DUMP", "large") as string, "latin1");
        const limit = entry(instance.build, "limitMemoryChecks");
        session.call("SET", "k", "old");
        session.journalText();
        // Reading the payload asks once for each field.
        for (let granted = fields.length; ; granted++) {
          limit(granted);
          const reply = session.call("RESTORE", "k", 0, payload, "REPLACE");
          limit(0xffff_ffff);
          if (reply === "OK") break;
          expect([reply, session.call("GET", "k"), session.journalText()]).toEqual([
            { error: expect.stringMatching(/^OOM/) },
            "old",
            "",
          ]);
        }
        const expiries = session.journalText().split("HPEXPIREAT").slice(1).join();
        expect(expiries.match(/f\d+/g).sort()).toEqual(fields.map(([field]) => field).sort());
        sound(instance);
      });
    }

    test("only a primary may leave the checksum out", () => {
      expect(session.call("RESTORE", "n", 0, signed("\x00\x01v").fill(0, 5))).toEqual({
        error: "ERR DUMP payload version or checksum are wrong",
      });
    });
  });
}
