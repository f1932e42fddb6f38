import { expect, test } from "bun:test";
import { SwitchWatch, switchDelayMs } from "../../../../src/proxy/discovery/switch-watch.ts";

/** Each letter is the host that the box names in one second. */
test.each([
  ["", "aaa", []],
  ["", "abba", ["1: a to b", "3: b to a"]],
  ["jedis", "abbb", ["1: a to b"]],
  ["ioredis", "abbbaaa", ["3: a to b", "6: b to a"]],
  ["ioredis(bullmq)", "abbabbb", ["6: a to b"]],
])("for the library %j, the answers %s lead to the events %j", (library, answers, expected) => {
  const watch = new SwitchWatch(undefined);
  const events = [...answers].flatMap((host, second) => {
    const former = watch.check({ host, port: 6379 }, second * 1000, switchDelayMs(library, false));
    return former ? `${second}: ${former.host} to ${host}` : [];
  });
  expect(events).toEqual(expected);
});
