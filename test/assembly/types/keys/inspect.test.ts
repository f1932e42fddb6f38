import { expect } from "bun:test";
import { ValueType } from "../../../../assembly/abi.ts";
import type { KeyFacts } from "../../../../src/engine/key-facts.ts";
import { Session } from "../../../support/engine/harness.ts";
import { testEngines } from "../../../support/engine/transcript.ts";

testEngines("the host gets the facts about a key in its command's arguments", (session) => {
  let facts: KeyFacts | undefined;
  const asker = new Session(session.instance, {
    host: () => {
      facts = session.engine.debug.inspect(2, { serialize: true });
      return "+OK\r\n";
    },
  });
  const inspect = (key: string): KeyFacts | undefined => {
    asker.call("DEBUG", "OBJECT", key);
    return facts;
  };
  session.call("SET", "text", "x".repeat(1000), "EX", 100);
  session.call("RPUSH", "list", "a", "b", "c");
  expect(inspect("text")).toMatchObject({
    type: ValueType.String,
    encoding: "raw",
    expires: true,
    serializedLength: 1002,
  });
  expect(inspect("list")).toMatchObject({
    expires: false,
    list: { elements: 3, nodes: 1, fill: -2 },
  });
  expect(inspect("missing")).toBeUndefined();
});
