/**
 * Gives Atoll a replica that runs the reference server, and the reference server an Atoll replica. The replicas' data
 * must match too.
 */

import { pace } from "../../support/run/time.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";
import { encodeStep } from "./step.ts";
import { bulkOf, Wire } from "./wire.ts";

export class Replicas {
  private constructor(
    private readonly replicas: readonly TestServer[],
    private readonly wires: readonly (readonly [main: Wire, replica: Wire])[],
  ) {}

  /** Starts an Atoll as replica of redis-server, and a redis-server as replica of Atoll. */
  static async start(mains: readonly TestServer[]): Promise<Replicas> {
    const replicas = await Promise.all(
      mains.map((main, side) =>
        startServer({
          real: side === 1,
          args: ["--enable-debug-command", "yes", "--replicaof", "127.0.0.1", String(main.port)],
        }),
      ),
    );
    const wires = await Promise.all(
      mains.map(async (main, side) => {
        const replica = replicas[side] as TestServer;
        return [await Wire.open(main.port), await Wire.open(replica.port)] as const;
      }),
    );
    await Promise.all(wires.map(([main]) => untilSynced(main)));
    return new Replicas(replicas, wires);
  }

  /** Returns the DEBUG DIGEST of both replicas, after each has received everything from its primary. */
  digests(): Promise<string[]> {
    return Promise.all(this.wires.map(([main, replica]) => this.digest(main, replica)));
  }

  private async digest(main: Wire, replica: Wire): Promise<string> {
    const deadline = Date.now() + 20_000;
    while (
      (await offset(main, "master_repl_offset")) !== (await offset(replica, "slave_repl_offset"))
    ) {
      if (Date.now() > deadline) return "(the replica does not catch up)";
      await pace(2);
    }
    return String(await ask(replica, "DEBUG", "DIGEST"));
  }

  async stop(): Promise<void> {
    for (const wire of this.wires.flat()) wire.close();
    await Promise.all(this.replicas.map((server) => server.stop()));
  }
}

/**
 * Waits until the replica is online and redis-server has ended its child process. While that saves the file,
 * redis-server does not update access clocks (OBJECT FREQ).
 */
async function untilSynced(main: Wire): Promise<void> {
  const deadline = Date.now() + 20_000;
  for (;;) {
    const info = String(bulkOf(await ask(main, "INFO", "everything")) ?? "");
    if (/^slave0:.*state=online/m.test(info) && info.includes("rdb_bgsave_in_progress:0")) return;
    if (Date.now() > deadline) throw new Error("a replica is not in sync in time");
    await pace(10);
  }
}

/** Sends a command and returns its reply. No other command may be in progress. */
export async function ask(wire: Wire, ...args: string[]): Promise<Buffer> {
  wire.send(encodeStep(args));
  return (await wire.replies(1))[0] ?? Buffer.from("(no reply)");
}

/** Returns the field of INFO replication. While the link is down, returns a text that differs from any offset. */
export async function offset(wire: Wire, field: string): Promise<string> {
  const info = String(bulkOf(await ask(wire, "INFO", "replication")) ?? "");
  const linked = !info.includes("role:slave") || info.includes("master_link_status:up");
  return linked ? (new RegExp(`${field}:(\\d+)`).exec(info)?.[1] ?? field) : "not linked";
}
