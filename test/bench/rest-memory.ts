/** Peak memory and time of REST with long requests, with replies that grow as JSON, and with peers that do not read. */

import type { Argument, RespClient } from "../support/clients/resp-client.ts";
import { unreadRequests } from "../support/clients/unread-http.ts";
import { freePorts } from "../support/run/ports.ts";
import { machineOf, watchPeak } from "../support/servers/peak-memory.ts";
import { startServer } from "../support/servers/server.ts";
import { progress, say } from "./pair.ts";
import { table } from "./report.ts";

interface Input {
  readonly name: string;
  /** The usual one, ten times that, and one at or beyond a limit. */
  readonly sizes: readonly number[];
  prepare?(size: number): Argument[];
  /** Returns the outcome. */
  run(size: number, port: number, client: RespClient): Promise<string>;
}

function posting(path: string, bodyOf: (size: number) => string): Input["run"] {
  return async (size, port) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method: "POST",
      body: bodyOf(size),
    });
    await response.bytes();
    return String(response.status);
  };
}

const INPUTS: readonly Input[] = [
  {
    name: "unread replies of 12 MB",
    sizes: [1, 10, 45],
    prepare: () => ["SET", "k", "x".repeat(12e6)],
    async run(count, port) {
      const { statuses, close } = await unreadRequests(port, "/get/k", count);
      close();
      return `${statuses.filter((status) => status === 200).length} served`;
    },
  },
  {
    name: "unread streams, 10 MB each",
    sizes: [1, 10, 100],
    async run(count, port, client) {
      const { close } = await unreadRequests(port, "/subscribe/c", count);
      for (let sent = 0; sent < 100; sent++) await client.call("PUBLISH", "c", "x".repeat(1e5));
      const openCount = await client.call("PUBLISH", "c", "");
      close();
      return `${openCount} open`;
    },
  },
  {
    name: "EXISTS with nulls",
    sizes: [1e3, 1e4, 1e6],
    run: posting("/", (count) => `["EXISTS"${",null".repeat(count)}]`),
  },
  {
    name: "EXISTS with keys",
    sizes: [1e3, 1e4, 1e6],
    run: posting("/", (count) => `["EXISTS"${',"user:1234567"'.repeat(count)}]`),
  },
  {
    name: "commands of a pipeline",
    sizes: [1e3, 1e4, 1e6],
    run: posting("/pipeline", (count) => `[${'["PING"],'.repeat(count - 1)}["PING"]]`),
  },
  {
    name: "short elements of a reply",
    sizes: [1e5, 1e6, 9e6],
    prepare: () => ["SADD", "k", "a"],
    run: posting("/", (count) => `["SRANDMEMBER","k",-${count}]`),
  },
  {
    name: "zero bytes of a reply",
    sizes: [1e6, 1e7, 6e7],
    prepare: (length) => ["SETRANGE", "k", length, "x"],
    run: posting("/get/k", () => ""),
  },
];

/** Each figure has a new process, so that it cannot use memory that an earlier one has left. */
async function measure(input: Input, size: number, env: Record<string, string>): Promise<string[]> {
  const port = freePorts(1);
  const server = await startServer({
    env,
    args: ["--save", "", "--http-port", String(port), "--http-rest", "yes"],
  });
  try {
    const client = await server.connect();
    await client.must(...(input.prepare?.(size) ?? ["PING"]));
    await fetch(`http://127.0.0.1:${port}/memory/purge`, { keepalive: false });
    const growth = watchPeak(server.pid);
    const startedMs = performance.now();
    const outcome = await input.run(size, port, client);
    return [String(size), growth().toFixed(0), (performance.now() - startedMs).toFixed(0), outcome];
  } finally {
    await server.stop();
  }
}

export async function measureRestMemory({ only }: { only: RegExp }): Promise<void> {
  const columns = ["usual", "ten times", "largest", "with 256 MB"];
  const rows = [["", ...columns.flatMap((name) => [name, "MiB", "ms", ""])]];
  for (const input of INPUTS.filter(({ name }) => only.test(name))) {
    progress(input.name);
    const row = [input.name];
    for (const size of input.sizes) row.push(...(await measure(input, size, {})));
    rows.push([...row, ...(await measure(input, Math.max(...input.sizes), machineOf(256)))]);
  }
  progress("");
  say(`\nREST at its limits: the growth of the node, and the time\n\n${table(rows)}`);
}
