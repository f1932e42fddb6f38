/** PFDEBUG. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance);
  const call = (...argv: (string | number)[]) => session.call(...argv);
  engine.setSetting(Setting.HllSparseMaxBytes, 3000);

  describe(`HyperLogLog (${name})`, () => {
    test("PFDEBUG", () => {
      call("PFADD", "d", "a", "b", "c");
      const runs = "Z:8436 v:1,1 Z:4274 v:2,1 Z:3068 v:1,1 Z:603";
      expect(call("PFDEBUG", "decode", "d")).toBe(runs);
      const registers = call("PFDEBUG", "GETREG", "d") as number[];
      expect(registers.length).toBe(16384);
      expect(registers.reduce((sum, value) => sum + value)).toBe(4);
      expect(call("PFDEBUG", "ENCODING", "d")).toBe("dense");
      expect(call("PFDEBUG", "DECODE", "d")).toEqual({ error: "ERR HLL encoding is not sparse" });
      expect(call("PFDEBUG", "TODENSE", "d")).toBe(0);
      expect(call("PFDEBUG", "x", "missing")).toEqual({
        error: "ERR The specified key does not exist",
      });
      expect(call("PFDEBUG", "x", "d")).toEqual({ error: "ERR Unknown PFDEBUG subcommand 'x'" });
      expect(call("PFSELFTEST")).toBe("OK");
    });
  });
}
