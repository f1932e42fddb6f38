/** The table of a slot with many keys changes its size in steps, so that no single write takes long. */
import { expect, test } from "bun:test";
import { Session, startEngines } from "../../support/engine/harness.ts";

test("the writes that follow share the work of growing and of shrinking a large table", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    let count = 0;
    const add = (): unknown => session.call("SET", `{t}${count++}`, "value");
    const remove = (): unknown => session.call("DEL", `{t}${--count}`);
    while (count < 20_000 || engine.resizeTables(0)) add();
    for (const write of [add, remove]) {
      while (!engine.resizeTables(0) && count > 0 && count < 100_000) write();
      let writes = 0;
      for (; engine.resizeTables(0) && count > 0; writes++) write();
      expect(writes).toBeGreaterThan(1000);
    }
  }
});
