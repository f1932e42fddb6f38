/** Starts servers, network links and uplinks for tests. `endAll` stops them after each test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePort } from "../../support/run/ports.ts";
import {
  type ServerOptions,
  startServer,
  type TestServer,
  until,
} from "../../support/servers/server.ts";
import { type Call, FaultyLine, PREFIX, TestUplink } from "../../support/tools/uplink.ts";

const QUICK = ["--timeout", `${scaled(500)}ms`];

export const ends: (() => unknown)[] = [];

export async function endAll() {
  for (const end of ends.splice(0).reverse()) await end();
}

/** A server that keeps its port and its files. */
export class End {
  readonly port = freePort();
  readonly url = `redis://127.0.0.1:${this.port}`;
  readonly directory = mkdtempSync(join(tmpdir(), "atoll-uplink-"));
  server!: TestServer;
  client!: RespClient;
  readonly call: Call = (...args) => this.client.must(...args);

  constructor(private readonly options: ServerOptions = {}) {
    ends.push(async () => {
      await this.kill();
      rmSync(this.directory, { recursive: true, force: true });
    });
  }

  async start() {
    const { port, directory } = this;
    this.server = await startServer({ args: ["--save", ""], ...this.options, port, directory });
    this.client = await this.server.connect();
    return this;
  }

  async kill() {
    this.client.close();
    await this.server.signal("SIGKILL");
  }

  async restart() {
    await this.kill();
    await this.start();
  }
}

export function startUplink(site: End, url: string, ...args: string[]) {
  const uplink = new TestUplink(site.port, url, [...QUICK, ...args]);
  ends.push(() => uplink.kill());
  return uplink;
}

export function lineTo(port: number) {
  const line = new FaultyLine(port);
  ends.push(() => line.close());
  return line;
}

export async function startPair(
  siteOptions: ServerOptions = {},
  centreOptions: ServerOptions = {},
) {
  const [site, centre] = await Promise.all([
    new End(siteOptions).start(),
    new End(centreOptions).start(),
  ]);
  return { site, centre };
}

export function untilLength(centre: End, key: string, length: number, uplink: TestUplink) {
  return until(
    async () => (await centre.client.call("XLEN", PREFIX + key)) === length,
    undefined,
    () => `${length} entries of ${key}: ${JSON.stringify(uplink.status)}\n${uplink.log}`,
  );
}
