/** Servers with an HTTP port, and a strict reader of their metrics. */
import { readFileSync } from "node:fs";
import type { Argument, RespClient } from "../../support/clients/resp-client.ts";
import { freePorts } from "../../support/run/ports.ts";
import {
  type ServerOptions,
  startServer,
  type TestServer,
  until,
} from "../../support/servers/server.ts";

export class HttpNode {
  private static readonly running: TestServer[] = [];
  readonly port: number;
  httpPort: number;

  private constructor(
    readonly server: TestServer,
    readonly client: RespClient,
  ) {
    this.port = server.port;
    this.httpPort = server.port + 1;
  }

  static start(...args: string[]): Promise<HttpNode> {
    return HttpNode.startWith({}, args);
  }

  static startSentinel(config: string): Promise<HttpNode> {
    return HttpNode.startWith({ config }, ["--sentinel"]);
  }

  private static async startWith(options: ServerOptions, args: string[]): Promise<HttpNode> {
    const port = freePorts(2);
    const server = await startServer({
      ...options,
      port,
      args: ["--save", "", "--http-port", String(port + 1), ...args],
    });
    HttpNode.running.push(server);
    return new HttpNode(server, await server.connect());
  }

  static async stopAll(): Promise<void> {
    for (const server of HttpNode.running.splice(0)) {
      await server.signal("SIGKILL");
      await server.stop();
    }
  }

  /** Stops the process until it gets SIGCONT. */
  async freeze(): Promise<void> {
    this.server.process.kill("SIGSTOP");
    await until(() => /\) T /.test(readFileSync(`/proc/${this.server.pid}/stat`, "latin1")));
  }

  async set(...words: Argument[]): Promise<void> {
    await this.client.must("CONFIG", "SET", ...words);
  }

  /** Returns the status, a space, and the body. */
  async get(path: string, authorization?: string): Promise<string> {
    const headers = authorization === undefined ? {} : { authorization };
    const response = await fetch(`http://127.0.0.1:${this.httpPort}${path}`, {
      headers,
      keepalive: false,
    });
    return `${response.status} ${await response.text()}`;
  }

  async page(): Promise<string> {
    return (await this.get("/metrics")).replace(/^200 /, "");
  }

  async metrics(): Promise<Record<string, number>> {
    return parseMetrics(await this.page());
  }

  untilReadiness(answer: string): Promise<void> {
    return until(
      async () => (await this.get("/readyz")) === answer,
      30_000,
      () => answer,
    );
  }
}

/** Returns the value of each series. Throws if one is malformed, repeated, or not below its own `TYPE` line. */
export function parseMetrics(page: string): Record<string, number> {
  const values: Record<string, number> = {};
  const families: string[] = [];
  for (const line of page.trimEnd().split("\n")) {
    if (line.startsWith("# HELP ")) continue;
    const [, family] = /^# TYPE (\w+) \w+$/.exec(line) ?? [];
    if (family !== undefined && !families.includes(family)) {
      families.push(family);
      continue;
    }
    const [, series = "", value] =
      /^(\w+(?:\{(?:\w+="(?:[^"\\]|\\["\\n])*",?)+\})?) ([-+.e\d]+)$/.exec(line) ?? [];
    if (!series.startsWith(families.at(-1) ?? "#") || series in values)
      throw new Error(`invalid line: ${line}`);
    values[series] = Number(value);
  }
  return values;
}
