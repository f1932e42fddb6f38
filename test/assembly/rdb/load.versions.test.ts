/** Loads files of all versions of Redis and Valkey. */
import { describe, expect, test } from "bun:test";
import { LoadStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { loadAll, NOW } from "../../support/engine/rdb.ts";
import { bytes, key, length, listpack, rdbFile, text } from "../../support/engine/rdb-file.ts";
import { foreign, samples } from "../../support/engine/rdb-samples.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance, { nowMs: NOW });
  const ask = (command: string) => session.call(...command.split(" "));

  describe(`files of all versions (${name})`, () => {
    for (const sample of samples) {
      test(sample.name, () => {
        for (const size of [1, 7, 1000]) {
          expect(loadAll(engine, sample.file, size)).toBe(LoadStatus.Done);
          session.call("SELECT", 0);
          for (const [command, reply] of sample.shows) expect(ask(command), command).toEqual(reply);
        }
        for (let cut = 0; cut < sample.file.length; cut++) {
          expect(loadAll(engine, sample.file.subarray(0, cut)), `cut at ${cut}`).toBe(
            LoadStatus.More,
          );
        }
        expect(sound(instance)).toBe(true);
      });
    }

    test("records of a module that hold only counts of 0 are passed over", () => {
      const aux = (items) => `\xf7\x81${"\x01".repeat(8)}\x02\x02${items}\x00`;
      const fileWith = (items) =>
        rdbFile("REDIS0011", aux(""), aux("\x02\x00\x02\x00"), key(0, "k", text("v")), aux(items));
      for (const size of [1, 1000]) {
        expect(loadAll(engine, fileWith("\x02\x00"), size)).toBe(LoadStatus.Done);
        expect([ask("GET k"), engine.rdbReader.leftOut().moduleRecords]).toEqual(["v", 0]);
        for (const items of ["\x02\x00\x02\x01", "\x02\x00\x05\x00"])
          expect(loadAll(engine, fileWith(items), size)).toBe(LoadStatus.ModuleAux);
      }
    });

    for (const [what, signature, record] of foreign) {
      test(`${what} stops the load, or is left out`, () => {
        const file = rdbFile(signature, record, key(0, "last", text("v")));
        const refused = [LoadStatus.ModuleData, LoadStatus.ModuleAux, LoadStatus.Unsupported];
        expect(refused).toContain(loadAll(engine, file));
        engine.setSetting(Setting.RdbLoadUnknown, 1);
        for (const size of [1, 1000]) {
          expect(loadAll(engine, file, size)).toBe(LoadStatus.Done);
          expect(session.call("KEYS", "*")).toEqual(["last"]);
          const { unknownValues, moduleRecords, keys } = engine.rdbReader.leftOut();
          const isValue = record.includes("gone");
          expect([unknownValues, moduleRecords]).toEqual(isValue ? [1, 0] : [0, 1]);
          const left = keys.map((each) => [Buffer.from(each.key).toString(), each.type]);
          expect(left).toEqual(isValue ? [["gone", record[0]!]] : []);
        }
        engine.setSetting(Setting.RdbLoadUnknown, 0);
      });
    }

    test("a type whose length is not known always stops the load", () => {
      engine.setSetting(Setting.RdbLoadUnknown, 1);
      for (const [signature, type] of [
        ["REDIS0016", 34],
        ["VALKEY082", 24],
      ] as const) {
        const status = loadAll(engine, rdbFile(signature, key(type, "new", text("v"))));
        expect(status).toBe(LoadStatus.UnknownType);
        const fault = engine.rdbReader.fault();
        expect([fault.type, Buffer.from(fault.key).toString()]).toEqual([type, "new"]);
      }
      engine.setSetting(Setting.RdbLoadUnknown, 0);
    });

    test("invalid templates and slots are errors", () => {
      const template = bytes(242, length(7), length(1), text("f"));
      const records = [
        bytes(242, length(7), length(0)),
        bytes(template, template),
        bytes(template, key(30, "k", text(listpack(6, 1)))),
        bytes(template, key(30, "k", text(listpack(7, 1, 2)))),
        bytes(template, key(30, "k", text(listpack("x", 1)))),
        bytes(template, key(32, "k", length(6), text("v"))),
        bytes(
          242,
          length(7),
          length(2),
          text("f"),
          text("f"),
          key(30, "k", text(listpack(7, 1, 2))),
        ),
      ];
      for (const record of records) {
        expect(loadAll(engine, rdbFile("REDIS0015", record))).toBe(LoadStatus.Corrupt);
      }
      for (const [first, last] of [
        [2, 1],
        [0, 16384],
      ] as const) {
        const record = bytes(243, text("job"), length(1), length(first), length(last));
        expect(loadAll(engine, rdbFile("VALKEY080", record))).toBe(LoadStatus.Corrupt);
      }
      expect(sound(instance)).toBe(true);
    });
  });
}
