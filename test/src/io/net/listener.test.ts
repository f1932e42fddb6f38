import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared();

test("a connection that lasts gets the timer of tcp-keepalive", async () => {
  const line = String(await shared.call("CLIENT", "INFO"));
  const [remote, local] = [/ addr=\S+:(\d+)/, / laddr=\S+:(\d+)/].map((port) =>
    Number(port.exec(line)?.[1]).toString(16).toUpperCase().padStart(4, "0"),
  );
  // The state and the queues are followed by the kind of timer, and its time in hundredths of a second: proc(5).
  const timer = new RegExp(`:${local} \\w+:${remote} 01 \\S+ 02:(\\w+)`);
  let left: string | undefined;
  // A reading may skip a line while other sockets close.
  await until(() => {
    left = timer.exec(readFileSync("/proc/net/tcp", "latin1"))?.[1];
    return left !== undefined;
  });
  expect(Number.parseInt(left ?? "", 16)).toBeLessThanOrEqual(300 * 100);
});
