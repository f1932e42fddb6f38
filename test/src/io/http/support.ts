/** An HTTP server without a network: its sockets are objects, and its seconds pass when a test says so. */

import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { Logger } from "../../../../src/base/log.ts";
import { runtimeLoop } from "../../../../src/io/event-loop.ts";
import { HttpServer, type Routes } from "../../../../src/io/http/server.ts";
import { loadLogSystem } from "../../../../src/io/process/log-system.ts";
import { HttpMemory } from "../../../../src/node/clients/http-memory.ts";
import { newConfiguration } from "../../config/fake-environment.ts";

/** Answers with the method, the URL and the body. `/denied` does not read the body. */
async function echo(request: Request): Promise<Response> {
  if (request.url.endsWith("/denied")) return new Response("denied", { status: 401 });
  return new Response(`${request.method} ${request.url} ${latin1Text(await request.bytes())}`);
}

/** Lets the server do all that it can do without more input. */
export async function turns(): Promise<void> {
  for (let count = 0; count < 8; count++) await new Promise(setImmediate);
}

export class TestHttp {
  readonly limits = { roomBytes: Number.POSITIVE_INFINITY, addHolder() {} };
  readonly configuration = newConfiguration();
  readonly server: HttpServer;

  constructor(fetch: Routes["fetch"] = echo) {
    const { localTime } = loadLogSystem();
    this.configuration.set(["http-rest", "yes"]);
    this.server = new HttpServer({
      configuration: this.configuration,
      log: new Logger({ pid: 1 }, { nowMs: () => 0, localTime, write: () => undefined }),
      loop: runtimeLoop,
      memory: new HttpMemory(this.limits),
      loadRoutes: async () => ({ fetch }),
    });
  }

  connect(): Peer {
    return new Peer(this.server);
  }

  pass(seconds: number): void {
    for (let count = 0; count < seconds; count++) this.server.tick();
  }
}

export class Peer {
  readonly fd = -1;
  readonly connection;
  received = "";
  /** How many more bytes the socket accepts. */
  room = Number.POSITIVE_INFINITY;
  /** What has been sent, but not read by the server. */
  unread = "";
  isClosed = false;
  private isPaused = false;

  constructor(server: HttpServer) {
    const peer = { remoteIp: "", remoteAddress: "", localAddress: "", usesTls: false };
    this.connection = server.open(this, peer, () => this.deliver());
  }

  /** Returns what has been received since the last call. */
  async say(text = ""): Promise<string> {
    this.unread += text;
    this.deliver();
    await turns();
    const { received } = this;
    this.received = "";
    return received.replace(/Date: .*\r\n/g, "");
  }

  deliver(): void {
    while (this.unread !== "" && !this.isPaused && !this.isClosed) {
      const chunk = latin1(this.unread.slice(0, 65_536));
      this.unread = this.unread.slice(65_536);
      this.connection.onData(chunk);
      // A real socket uses its buffer again.
      chunk.fill(0);
    }
  }

  makeRoom(bytes: number): void {
    this.room = bytes;
    this.connection.onDrain();
  }

  write(bytes: Uint8Array, offset: number, length: number): number {
    const taken = Math.min(length, this.room);
    this.room -= taken;
    this.received += latin1Text(bytes.subarray(offset, offset + taken));
    return taken;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    setImmediate(() => this.deliver());
  }

  end(): void {
    this.isClosed = true;
    this.connection.onClose();
  }
}

export const head = (line: string, ...fields: string[]) =>
  [`${line} HTTP/1.1`, "Host: a", ...fields, "", ""].join("\r\n");

export const post = (path: string, body: string) =>
  head(`POST ${path}`, `Content-Length: ${body.length}`) + body;

/** Returns the status and the body of each response. */
export const answers = (text: string) =>
  text
    .split(/HTTP\/1\.1 (?=\d{3} )/)
    .slice(1)
    .map((each) => `${each.slice(0, 3)} ${each.slice(each.indexOf("\r\n\r\n") + 4)}`);
