import { expect, spyOn, test } from "bun:test";
import { ServerProcess } from "../../../src/server/server-process.ts";
import { wholeNode } from "../../support/servers/bare-node.ts";

test.each([
  [true, [55, 115]],
  [false, []],
])("a growing server collects all garbage if its load is light: %p", (isLight, expected) => {
  let seconds = 0;
  const collectedAt = [];
  using _gc = spyOn(Bun, "gc").mockImplementation(() => void collectedAt.push(seconds));
  using _now = spyOn(performance, "now").mockImplementation(() => seconds * 1000);
  const use = { heapTotal: 0, rss: 0 };
  using _use = spyOn(process, "memoryUsage").mockImplementation(() => use);
  const node = wholeNode();
  let round = () => {};
  const idle = () => undefined;
  ServerProcess.prototype.runCron.call({
    node,
    timer: { isLight, start: (_, afterRound) => (round = afterRound) },
    http: { garbage: 0, checkConnections: idle },
    listener: { acceptedCount: 0 },
    compiler: { check: idle },
    tls: { reloadIfChanged: idle },
  });
  for (seconds of [55, 60, 115, 120]) {
    use.rss += 2 ** 20;
    round();
  }
  expect(collectedAt).toEqual(expected);
});
