import { afterEach, expect, setSystemTime, test } from "bun:test";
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

afterEach(() => setSystemTime());

/** Stops a node that answers each INFO with the fields from `info`, and returns whether it was forced. */
async function isForced(log: string, info: (end: () => void) => string): Promise<boolean> {
  const { promise: exited, resolve } = Promise.withResolvers<void>();
  let wasForced = false;
  const end = (): void => {
    node.exit = {};
    resolve();
  };
  const data = (socket, bytes: Buffer): void => {
    wasForced ||= bytes.includes("FORCE");
    if (wasForced) end();
    else if (bytes.includes("INFO")) {
      const text = `${info(end).replaceAll(" ", "\r\n")}\r\n`;
      socket.write(`$${text.length}\r\n${text}\r\n`);
    } else socket.write("+OK\r\n");
  };
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
  const node = {
    place: { host: "127.0.0.1", port: server.port },
    exit: undefined,
    exited,
    terminate() {},
    condition: async () => "ready",
    logFrom() {
      // The wait for a node that still serves clients is over each time.
      if (log === "") setSystemTime(Date.now() + 20_000);
      return log;
    },
  };
  expect(await new NodeStop([node], () => {}).run()).toBe(node.exit !== undefined);
  return wasForced;
}

const withLog = "aof_enabled:1 aof_rewrite_in_progress:0 aof_rewrite_scheduled:0";

test.each([
  ["aof_enabled:0", true],
  [withLog, true],
  [`aof_last_write_status:err rdb_saves:0 ${withLog}`, true],
  [`aof_last_write_status:err rdb_saves:1 ${withLog}`, false],
  [`aof_last_write_status:err rdb_saves:0 cmdstat_flushall:calls=1 ${withLog}`, false],
  [`aof_is_missing:1 ${withLog}`, false],
  [withLog.replace("progress:0", "progress:1"), false],
  [withLog.replace("scheduled:0", "scheduled:1"), false],
])("a node that refuses to stop, has no changes and reports %j is forced: %p", async (info, is) => {
  const log = `${refusalLine("Error writing the AOF file, can't exit")}\n`;
  expect(await isForced(log, () => `rdb_changes_since_last_save:0 ${info}`)).toBe(is);
});

test.each([
  ["aof_rewrite_in_progress:1 aof_last_bgrewrite_status:ok", true],
  ["shutdown_in_milliseconds:40000", true],
  ["aof_rewrite_in_progress:1 aof_last_bgrewrite_status:err", false],
])("a node that still serves clients and reports %j is waited for: %p", async (info, is) => {
  let questions = 0;
  let hasEnded = false;
  await isForced("", (end) => {
    hasEnded = ++questions === 4;
    if (hasEnded) end();
    return info;
  });
  expect(hasEnded).toBe(is);
});
