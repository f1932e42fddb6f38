import { expect, test } from "bun:test";
import { NodeStop } from "../../../src/supervisor/stop.ts";

test("servers are stopped only after the sentinels have ended", async () => {
  const events: string[] = [];
  const nodes = ["server", "sentinel"].map((kind) => {
    const { promise: exited, resolve } = Promise.withResolvers<void>();
    const node = { place: { kind }, exit: undefined, exited, logFrom: () => "" };
    const end = (): void => {
      events.push(`${kind} ends`);
      node.exit = {};
      resolve();
    };
    const terminate = (): void => {
      events.push(`${kind} is asked`);
      queueMicrotask(end);
    };
    return Object.assign(node, { terminate });
  });
  expect(await new NodeStop(nodes, () => {}).run()).toBe(true);
  expect(events).toEqual(["sentinel is asked", "sentinel ends", "server is asked", "server ends"]);
});
