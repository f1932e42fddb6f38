/** The HTTP routes of a node in this process, without sockets. Its timers run only when the test says so. */
import { WholeResponse } from "../../../../src/base/net/http-messages.ts";
import type { HttpPeer } from "../../../../src/base/net/http-peer.ts";
import { createApp } from "../../../../src/http/app.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

export interface RestOptions {
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Record<string, string>;
  readonly from?: string;
}

export const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
export const basic = (login: string) => ({ authorization: `Basic ${btoa(login)}` });

export function noNetwork(): never {
  throw new Error("no connection is expected");
}

export class RestNode {
  readonly node = wholeNode((action) => void setImmediate(action));
  /** Runs an inline command as a local client, and returns the bytes of the reply. */
  readonly say = linkClient(this.node).say;
  private readonly app = createApp({
    node: this.node,
    certificateExpiryMs: new Map(),
    connect: noNetwork,
  });
  private timers: (() => void)[] = [];
  private peerPort = 5000;

  constructor(settings = "") {
    this.node.system.after = (_milliseconds, action) => void this.timers.push(action);
    this.must(`CONFIG SET http-rest yes ${settings}`);
  }

  must(line: string): string {
    const reply = this.say(line);
    if (reply.startsWith("-")) throw new Error(`${line}: ${reply}`);
    return reply;
  }

  runTimers(times = 1): void {
    for (let left = times; left > 0; left--) for (const action of this.timers.splice(0)) action();
  }

  /** A body that is neither text nor bytes is sent as JSON. */
  async fetch(path: string, options: RestOptions = {}): Promise<Response> {
    const { body, headers = {}, from = "127.0.0.1" } = options;
    const isRaw = body === undefined || typeof body === "string" || body instanceof Uint8Array;
    const request = new Request(`http://127.0.0.1:8080${path}`, {
      method: options.method ?? (body === undefined ? "GET" : "POST"),
      headers: { host: "127.0.0.1:8080", ...headers },
      body: isRaw ? (body as string) : JSON.stringify(body),
    });
    const peer: HttpPeer = {
      remoteIp: from,
      remoteAddress: `${from}:${++this.peerPort}`,
      localAddress: "127.0.0.1:8080",
      usesTls: false,
    };
    const response: unknown = await this.app.fetch(request, peer);
    if (!(response instanceof WholeResponse)) return response as Response;
    return new Response(new Blob([response.content].flat()), response as ResponseInit);
  }

  /** Returns the status, a space, and the body. */
  async ask(path: string, options: RestOptions = {}): Promise<string> {
    const response = await this.fetch(path, options);
    return `${response.status} ${await response.text()}`;
  }

  post(path: string, body: unknown, headers: Record<string, string> = {}): Promise<string> {
    return this.ask(path, { body, headers });
  }

  async status(path: string, headers: Record<string, string> = {}, from?: string): Promise<number> {
    return (await this.fetch(path, from === undefined ? { headers } : { headers, from })).status;
  }

  /** Without the one of `say`. */
  get clientCount(): number {
    return this.node.clients.size - 1;
  }
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
