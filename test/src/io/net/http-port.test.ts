import { expect, spyOn, test } from "bun:test";
import { HttpPort } from "../../../../src/io/net/http-port.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";

test("late calls do not lengthen the timeouts, and a standstill is not caught up", () => {
  const port = new HttpPort(bareNode());
  let ticks = 0;
  Object.assign(port, { server: { tick: () => ticks++ } });
  using now = spyOn(performance, "now");
  const ticksAt = (times: number[]): number => {
    ticks = 0;
    for (const ms of times) {
      now.mockReturnValue(ms);
      port.checkConnections();
    }
    return ticks;
  };
  expect(ticksAt(Array.from({ length: 101 }, (_, at) => 5000 + at * 900))).toBe(91);
  expect(ticksAt([200_000, 200_100, 200_200])).toBe(1);
});
