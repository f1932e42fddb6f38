/** SYNC, PSYNC and REPLCONF as a person types them, or redis-cli sends them. The bytes must be redis-server's. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { describeWithRedis } from "../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../support/servers/server.ts";

/** The RDB file, after its length or between two marks. */
const file = /\$\d+\r\nREDIS00.*?k.v\xff.{8}|\$EOF:(\w{40})\r\nREDIS00.*\1/s;

/** Sends the lines one by one, and returns what arrives up to the first write after the file. */
async function transcript(server: TestServer, lines: readonly string[]): Promise<string> {
  const writer = await server.connect();
  await writer.must("SET", "k", "v");
  let text = "";
  let isClosed = false;
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    socket: {
      data: (_, chunk) => {
        text += chunk.toString("latin1");
      },
      close: () => {
        isClosed = true;
      },
    },
  });
  const arrived = (condition: () => boolean) =>
    until(condition, 20_000, () => JSON.stringify(text));
  for (const line of lines) {
    const before = text.length;
    socket.write(`${line}\r\n`);
    await arrived(() => text.length > before);
  }
  await arrived(() => file.test(text));
  await writer.must("DEL", "k");
  await arrived(() => {
    // After a file between marks, the stream begins with an acknowledgement.
    if (lines.includes("REPLCONF capa eof")) socket.write("REPLCONF ACK 0\r\n");
    return isClosed || text.endsWith("$1\r\nk\r\n");
  });
  socket.end();
  writer.close();
  return text
    .replace(file, (_, mark) => (mark === undefined ? "<file>" : "<marked file>"))
    .replace(/FULLRESYNC \w{40} \d+/, "FULLRESYNC")
    .replace(/(?<!\r)\n/g, "");
}

describeWithRedis("replication by hand", () => {
  const args = ["--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "3600"];
  let servers: TestServer[] = [];

  beforeAll(async () => {
    servers = await Promise.all([startServer({ args }), startServer({ args, real: true })]);
  });
  afterAll(() => Promise.all(servers.map((server) => server.stop())));

  test.each([
    "SYNC",
    "PSYNC ? -1",
    "REPLCONF listening-port 1234,REPLCONF capa eof,PSYNC nosuch 5",
    "REPLCONF rdb-only 1,SYNC",
    "REPLCONF,REPLCONF x,REPLCONF x y,REPLCONF listening-port x,REPLCONF rdb-only 2,PSYNC ?,PSYNC ? x,SYNC",
  ])("%s", async (lines) => {
    const [ours, theirs] = await Promise.all(servers.map((it) => transcript(it, lines.split(","))));
    expect(ours).toBe(theirs as string);
  });
});
