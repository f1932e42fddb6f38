/** XREAD and XREADGROUP that block. */
import { describe, expect, test } from "bun:test";
import { Yield } from "../../../../assembly/abi.ts";
import { Session, setVersionBack, sound, startEngines } from "../../../support/engine/harness.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { open } from "../../../support/engine/streams.ts";

for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("XREAD and XREADGROUP wait for later entries, with the errors of Redis 7.0", () => {
      setVersionBack(instance);
      const session = open(instance);
      const call = session.call.bind(session);
      const writer = new Session(instance, { nowMs: NOW });
      writer.call("XADD", "s", "5-0", "f", "old");
      expect(call("XREAD", "BLOCK", "0", "STREAMS", "s", "$")).toBe(undefined);
      expect(session.parkedOn).toBe(Yield.Blocked);
      writer.call("XADD", "s", "6-0", "f", "new");
      expect(session.serve(4).replies()).toEqual([[["s", [["6-0", ["f", "new"]]]]]]);
      writer.call("XGROUP", "CREATE", "s", "g", "$");
      const wait = ["XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"];
      expect(call(...wait)).toBe(undefined);
      writer.call("XADD", "s", "7-0", "f", "1");
      expect(session.serve(7).replies()).toEqual([[["s", [["7-0", ["f", "1"]]]]]]);
      expect(call("XPENDING", "s", "g")).toEqual([1, "7-0", "7-0", [["c", "1"]]]);
      expect(call(...wait)).toBe(undefined);
      writer.call("XGROUP", "DESTROY", "s", "g");
      const gone = "NOGROUP the consumer group this client was blocked on no longer exists";
      expect(session.serve(7).replies()).toEqual([{ error: gone }]);
      writer.call("XGROUP", "CREATE", "s", "g", "$");
      expect(call(...wait)).toBe(undefined);
      writer.call("DEL", "s");
      writer.call("SET", "s", "x");
      const missing = "UNBLOCKED the stream key no longer exists";
      expect(session.serve(7).replies()).toEqual([{ error: missing }]);
      writer.call("DEL", "s");
      // Inside EXEC, no command blocks.
      call("MULTI");
      call("XREAD", "BLOCK", "0", "STREAMS", "s", "$");
      expect(call("EXEC")).toEqual([null]);
      expect(sound(instance)).toBe(true);
    });
  });
}
