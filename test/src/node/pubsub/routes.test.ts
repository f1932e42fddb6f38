import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { Routes } from "../../../../src/node/pubsub/routes.ts";
import { Topics } from "../../../../src/node/pubsub/topics.ts";

test.each([0, 20])("routes follow the subscriptions, beside %d other patterns", (count) => {
  const channels = new Topics("channel");
  const patterns = new Topics("pattern");
  const listener = {};
  for (let index = 0; index < count; index++) patterns.add(`other${index}*`, listener);
  const routes = new Routes(channels, patterns);
  const found = (name: string) =>
    routes.of(latin1(` ${name} `), 1, name.length).map((it) => it.name);
  expect(found("ab")).toEqual([]);
  patterns.add("a*", listener);
  patterns.add("?b", listener);
  expect([found("ab"), found("ac"), found("ab")]).toEqual([["a*", "?b"], ["a*"], ["a*", "?b"]]);
  channels.add("ab", listener);
  patterns.remove("a*", listener);
  // A name that is too long to be kept must not leave the old route behind.
  expect([found("a".repeat(2000)), found(""), found("ab")]).toEqual([[], [], ["ab", "?b"]]);
});
