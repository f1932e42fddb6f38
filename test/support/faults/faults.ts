/** Servers on a system whose calls fail when a test says so (`kernels/faulty-system.c`). */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import type { RespClient } from "../clients/resp-client.ts";
import { type ServerOptions, startServer, type TestServer } from "../servers/server.ts";
import { otherKernel } from "./other-kernel.ts";

/** `sync` is fsync and fdatasync; `move` is a rename into another directory; `ipv6` creates such a socket. */
type Call = "sync" | "rename" | "move" | "access" | "ipv6";

/** Numbers of Linux that the runtime has no names for. */
const errors = { ...constants.errno, ESOCKTNOSUPPORT: 94, EPFNOSUPPORT: 96 };
export type ErrorName = keyof typeof errors;

export interface Started {
  readonly server: TestServer;
  readonly client: RespClient;
}

export class FaultySystem {
  /** For files outside of `directory`. */
  readonly root = realpathSync(mkdtempSync(join(tmpdir(), "atoll-faults-")));
  /** The `dir` of servers. */
  readonly directory = join(this.root, "data");
  readonly env = { ...otherKernel("faulty-system"), FAULTS: this.root };
  private readonly servers: TestServer[] = [];

  constructor() {
    mkdirSync(this.directory);
  }

  /** Returns the path of a file in `directory`. */
  file(name: string): string {
    return join(this.directory, name);
  }

  /** Makes the call fail for all paths that match. Those of directories end with a slash. */
  fail(call: Call | `${Call}.once`, error: ErrorName, pattern = "*"): void {
    writeFileSync(join(this.root, call), `${errors[error]} ${pattern}`);
  }

  repair(call: Call): void {
    rmSync(join(this.root, call));
  }

  /** Starts a server, and waits until it has loaded its data. */
  async start(args: readonly string[], options: ServerOptions = {}): Promise<Started> {
    const server = await startServer({
      directory: this.directory,
      env: this.env,
      args,
      ...options,
    });
    this.servers.push(server);
    if (!args.includes("--logfile")) await server.untilLogged("Ready to accept connections");
    return { server, client: await server.connect() };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.signal("SIGKILL")));
    rmSync(this.root, { recursive: true });
  }
}
