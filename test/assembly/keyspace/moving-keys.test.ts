/** Tests changes that cannot be delayed when they hit a key that MIGRATE is sending. */
import { expect, test } from "bun:test";
import { ClientFlag, MoveStatus } from "../../../assembly/abi.ts";
import type { MovingKey } from "../../../src/engine/key-transfer.ts";
import { type Instance, Session, startEngines } from "../../support/engine/harness.ts";

const members = (name: string): string[] =>
  Array.from({ length: 20_000 }, (_, index) => `${name} ${index}`);

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const client = new Session(instance);
  /** The stream of a primary cannot wait for the keys. */
  const primary = new Session(instance, { flags: ClientFlag.Primary | ClientFlag.Internal });

  test(`a large value that is replaced by FLUSHALL or SWAPDB is sent anew (${name})`, () => {
    for (const replace of [["FLUSHALL"], ["SWAPDB", 0, 5]]) {
      client.call("SADD", "key", ...members("old"));
      const moving = begin(instance, client);
      expect(engine.transfer.next(moving, 1000, client.nowMs)).toBe(MoveStatus.More);
      primary.call(...replace);
      primary.call("SADD", "key", ...members("new"));
      expect(engine.transfer.next(moving, 1000, client.nowMs)).toBe(MoveStatus.Changed);
      expect(client.call("RESTORE", "copy", 0, payload(instance, client, moving))).toBe("OK");
      expect(client.call("SDIFF", "key", "copy")).toEqual([]);
      // A later change is noticed, too, so the new value is not deleted.
      primary.call("SADD", "key", "late");
      expect(engine.transfer.end(moving, true, client.nowMs)).toBe(false);
      expect(engine.transfer.end(moving, false, client.nowMs)).toBe(true);
      client.call("FLUSHALL");
    }
  });

  test(`a change is noticed for each record of the key (${name})`, () => {
    client.call("SET", "key", "old");
    const both = [begin(instance, client), begin(instance, client)];
    for (const moving of both) engine.transfer.next(moving, 1000, client.nowMs);
    primary.call("SET", "key", "new");
    for (const moving of both) expect(engine.transfer.end(moving, true, client.nowMs)).toBe(false);
    for (const moving of both) engine.transfer.end(moving, false, client.nowMs);
    expect(client.call("GET", "key")).toBe("new");
  });
}

function begin({ engine }: Instance, client: Session): MovingKey {
  return engine.transfer.begin(0, Buffer.from("key"), client.nowMs) as MovingKey;
}

function payload({ engine }: Instance, { nowMs }: Session, moving: MovingKey): Buffer {
  const parts: Buffer[] = [];
  for (let status = MoveStatus.More; status === MoveStatus.More;) {
    status = engine.transfer.next(moving, 1000, nowMs);
    parts.push(Buffer.from(engine.transfer.view()));
  }
  return Buffer.concat(parts);
}
