/** MONITOR compared with redis-server 7.0.15: the same commands must show the same bytes, apart from time and port. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { encodeCommand, RespClient } from "../../../support/clients/resp-client.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { peakBytes } from "../../../support/servers/peak-memory.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

/** A connection that keeps every received byte. */
class Watcher {
  text = "";
  closed = false;
  private constructor(private readonly socket: Awaited<ReturnType<typeof Bun.connect>>) {}

  static async open(port: number): Promise<Watcher> {
    let watcher: Watcher | undefined;
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: {
        data: (_, chunk) => {
          if (watcher !== undefined) watcher.text += chunk.toString("latin1");
        },
        close: () => {
          if (watcher !== undefined) watcher.closed = true;
        },
      },
    });
    watcher = new Watcher(socket);
    return watcher;
  }

  /** Sends commands in one write. */
  send(...lines: readonly string[]): void {
    this.socket.write(Buffer.concat(lines.map((line) => encodeCommand(wordsOf(line)))));
  }

  async shows(text: string): Promise<void> {
    await until(
      () => this.text.includes(text),
      5000,
      () => `${text} in ${JSON.stringify(this.text)}`,
    );
  }

  close(): void {
    this.socket.end();
  }
}

/** Splits at spaces; `~` is an empty word, and `_` in a word is a space. */
function wordsOf(line: string): string[] {
  return line.split(" ").map((word) => (word === "~" ? "" : word.replaceAll("_", " ")));
}

/** Replaces what differs from run to run. */
function plain(text: string): string {
  return text
    .replace(/^\+\d{10}\.\d{6} /gm, "+TIME ")
    .replace(/127\.0\.0\.1:\d+\]/g, "ADDRESS]")
    .replace(/unix:[^\]]+\]/g, "unix:PATH]");
}

const scripts = {
  call: "redis.call('SELECT',3);redis.call('set',KEYS[1],ARGV[1]);redis.pcall('incr',KEYS[1]);return_redis.call('publish','c','m')",
  wrong: "return_redis.call('set','a')",
};

/** Each line is a pipeline, with ` | ` between its commands. */
const shown = `
PING | SET a 1 | get a | SELECT 2 | SELECT 0 | INCR a | EXPIRE a 100
SET bin \x00\x01\xff"\\\n\r\t\x07\x08é | ECHO ~
NOSUCH | GET | SELECT 99 | LPUSH a x | INCRBYFLOAT a 1.5 | SETEX b 100 v
MULTI | SET a 1 | INCR a | PUBLISH c m | SELECT 4 | GET a | EXEC
SELECT 0 | MULTI | exec | EXEC | MULTI | NOSUCH | EXEC | MULTI | PING | DISCARD
MULTI | EXEC x | MULTI | CONFIG GET maxclients | CLIENT GETNAME | exec
WATCH a | UNWATCH | CLIENT SETNAME x | CLIENT GETNAME | CLIENT ID | CONFIG GET port | DEBUG JMAP
CLIENT LIST | CLIENT INFO | COMMAND COUNT | INFO server | TIME | DBSIZE | KEYS nothing | SLOWLOG LEN
EVAL ${scripts.call} 1 k v | EVAL ${scripts.wrong} 0 | eval return_1 0 | EVALSHA ffff 0 | EVAL_RO return_1 0
SCRIPT LOAD return_1 | EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0 | FCALL nothing 0
MULTI | EVAL ${scripts.call} 1 k v | SET a 1 | EXEC | SELECT 0
AUTH secret | AUTH default secret | HELLO 2 AUTH default secret | HELLO 2 SETNAME y
PUBLISH c m | PUBSUB NUMSUB c | WAIT 0 10 | LOLWUT VERSION 1 | OBJECT ENCODING a | MEMORY USAGE a
MIGRATE 127.0.0.1 1 nokey 0 10 AUTH secret | MIGRATE 127.0.0.1 1 ~ 0 10 AUTH2 user secret KEYS nokey
DEL list | BLPOP list 0.01 | LPUSH list x | BLPOP list 0 | FLUSHALL | SWAPDB 0 1 | SORT a
CLIENT REPLY OFF | SET a 1 | CLIENT REPLY ON | CLIENT REPLY SKIP | SET a 2 | SET a 3
SUBSCRIBE c | PING | UNSUBSCRIBE c | RESET
`;

/** What a client gets that monitors its own commands. */
const own = `
MONITOR | PING | MONITOR | ECHO x | SELECT 3 | GET a | SET a 1 | PUBLISH c m | EVAL return_1 0 | MULTI
DISCARD | SYNC | PSYNC ? -1 | CLIENT REPLY SKIP | TIME | CLIENT REPLY SKIP | LASTSAVE | ECHO again | CLIENT REPLY OFF | ECHO silent | CLIENT REPLY ON
CLIENT LIST TYPE slave | RESET | PING | GET a | MULTI | MONITOR | PING | EXEC | MONITOR | QUIT
`;

/** A line that begins with a capital letter begins a pipeline. */
function pipelinesOf(text: string): string[][] {
  return text
    .trim()
    .split(/\n(?=[A-Z])/)
    .map((line) => line.split(" | "));
}

describeWithRedis("MONITOR as redis-server shows it", () => {
  const servers: TestServer[] = [];

  beforeAll(async () => {
    const options = { args: ["--enable-debug-command", "yes", "--unixsocket", "node.sock"] };
    servers.push(await startServer(options), await startServer({ ...options, real: true }));
  });
  afterAll(async () => {
    for (const server of servers) await server.stop();
  });

  for (const pipeline of pipelinesOf(shown)) {
    test(`${JSON.stringify(pipeline.join(" | ").slice(0, 60))}`, async () => {
      const texts: string[] = [];
      for (const server of servers) {
        const watcher = await Watcher.open(server.port);
        watcher.send("MONITOR");
        await watcher.shows("+OK\r\n");
        const client = await Watcher.open(server.port);
        client.send(...pipeline, "ECHO the-end");
        await watcher.shows("the-end");
        texts.push(plain(watcher.text));
        client.close();
        watcher.close();
      }
      expect(texts[0]).toBe(texts[1] as string);
      expect(texts[0]).toContain("+TIME [");
    });
  }

  test("a client that monitors itself", async () => {
    const texts: string[] = [];
    for (const server of servers) {
      const watcher = await Watcher.open(server.port);
      for (const pipeline of pipelinesOf(own)) watcher.send(...pipeline);
      await until(() => watcher.closed);
      texts.push(plain(watcher.text));
    }
    expect(texts[0]).toBe(texts[1] as string);
  });

  test("a unix socket is shown with its path", async () => {
    const texts: string[] = [];
    for (const server of servers) {
      const watcher = await Watcher.open(server.port);
      watcher.send("MONITOR");
      await watcher.shows("+OK\r\n");
      const client = await RespClient.connect({ unix: join(server.directory, "node.sock") });
      await client.must("ECHO", "the-end");
      await watcher.shows("the-end");
      texts.push(watcher.text.replace(/\d{10}\.\d{6}/, "TIME"));
      client.close();
      watcher.close();
    }
    expect(texts[0]).toBe(texts[1] as string);
    expect(texts[0]).toContain("[0 unix:node.sock]");
  });
});

const shared = new Shared();

test("a monitor has the flag O, is a normal client, and can be killed", async () => {
  const watcher = await Watcher.open(shared.server.port);
  watcher.send("MONITOR");
  await watcher.shows("+OK\r\n");
  const list = String(await shared.call("CLIENT", "LIST", "TYPE", "normal"));
  const line = list.split("\n").find((text) => text.includes("cmd=monitor"));
  expect(line).toContain("flags=O ");
  const id = /id=(\d+)/.exec(line as string)?.[1] as string;
  expect(await shared.call("CLIENT", "KILL", "ID", id)).toBe(1);
  await until(() => watcher.closed);
  // The server still runs, and no client is shown anything.
  expect(await shared.call("ECHO", "x")).toBe("x");
});

test("a large binary argument is shown without a large multiple of its memory", async () => {
  const watcher = await Watcher.open(shared.server.port);
  watcher.send("MONITOR");
  await watcher.shows("+OK\r\n");
  const before = peakBytes(shared.server.pid);
  const count = 2_000_000;
  await shared.call("EXISTS", "\x01\x02\n".repeat(count));
  await until(() => watcher.text.endsWith('"\r\n'), 20_000);
  watcher.close();
  expect(watcher.text.endsWith(`"EXISTS" "${"\\x01\\x02\\n".repeat(count)}"\r\n`)).toBe(true);
  expect(peakBytes(shared.server.pid) - before).toBeLessThan(25 * 3 * count);
});

test("a monitor that does not read is closed at its output limit", async () => {
  await shared.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0");
  const watcher = await Bun.connect({
    hostname: "127.0.0.1",
    port: shared.server.port,
    socket: { data: () => {} },
  });
  watcher.write("MONITOR\r\n");
  const monitors = async (): Promise<number> =>
    String(await shared.call("CLIENT", "LIST")).split("flags=O ").length - 1;
  await until(async () => (await monitors()) === 1);
  watcher.pause();
  const value = "x".repeat(500_000);
  for (let at = 0; at < 100 && (await monitors()) === 1; at++) await shared.call("SET", "a", value);
  expect(await monitors()).toBe(0);
  watcher.end();
  await shared.call("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0");
});
