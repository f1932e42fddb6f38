import { expect, test } from "bun:test";
import { refusalLine } from "../../../src/resp/shutdown-refusal.ts";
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

test.each([
  ["rdb_changes_since_last_save:0", true],
  ["rdb_changes_since_last_save:0\r\naof_is_missing:1", false],
])("a node that refuses to stop and reports %j is forced: %p", async (info, isForced) => {
  const { promise: exited, resolve } = Promise.withResolvers<void>();
  const text = `# Persistence\r\n${info}\r\n`;
  const data = (socket, bytes: Buffer): void => {
    if (bytes.includes("FORCE")) {
      node.exit = {};
      resolve();
    } else socket.write(bytes.includes("INFO") ? `$${text.length}\r\n${text}\r\n` : "+OK\r\n");
  };
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
  const node = {
    place: { host: "127.0.0.1", port: server.port },
    exit: undefined,
    exited,
    terminate() {},
    logFrom: () => `${refusalLine("Error writing the AOF file, can't exit")}\n`,
  };
  expect(await new NodeStop([node], () => {}).run()).toBe(isForced);
});
