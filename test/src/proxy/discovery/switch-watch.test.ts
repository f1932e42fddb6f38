import { expect, test } from "bun:test";
import { SwitchWatch } from "../../../../src/proxy/discovery/switch-watch.ts";

/** Each letter is the host that the box names in one second, and a dot means none. */
test.each([
  ["aa..aaa", []],
  ["..bbbb", []],
  ["a..bbbbbb", ["5: a to b"]],
  ["abb.bbb", ["6: a to b"]],
  ["abbbaaa", ["3: a to b", "6: b to a"]],
])("the answers %s lead to the events %j", (answers, expected) => {
  const watch = new SwitchWatch(undefined);
  const events = [...answers].flatMap((host, second) => {
    const event = watch.check(host === "." ? undefined : { host, port: 6379 }, second * 1000);
    return event ? `${second}: ${event.from.host} to ${event.to.host}` : [];
  });
  expect(events).toEqual(expected);
});
