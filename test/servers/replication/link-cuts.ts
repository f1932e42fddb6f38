/** Cuts the connection between a primary and its replica again and again, at any byte, while clients write. */
import { expect } from "bun:test";
import { connect, createServer, type Server, type Socket } from "node:net";
import { Prng } from "../../../src/base/prng.ts";
import {
  expectSameData,
  field,
  fill,
  type Kind,
  Load,
  Peers,
  settled,
} from "../../support/replication/pair.ts";
import { until } from "../../support/servers/server.ts";

export interface CutsOptions {
  readonly primary: Kind;
  readonly replica: Kind;
  readonly cuts: number;
  readonly seed: number;
}

/** Every cut must end in a partial synchronization, because the backlog is long enough. */
export async function runCuts({
  primary: kind,
  replica: other,
  cuts,
  seed,
}: CutsOptions): Promise<void> {
  const random = new Prng(seed);
  const peers = new Peers();
  const primary = await peers.start(kind, ["--repl-backlog-size", "256mb"]);
  const replica = await peers.start(other);
  const cable = await Cable.connect(primary.server.port);
  let load: Load | undefined;
  try {
    await fill(primary, 500);
    await replica.client.must("REPLICAOF", "127.0.0.1", cable.port);
    await settled(primary, replica);
    load = new Load(primary);
    for (let cut = 0; cut < cuts; cut++) {
      const passed = cable.passedBytes;
      // Some cuts hit the handshake.
      const bytes = random.chance(0.05) ? random.below(100) : 1000 + random.below(20_000);
      await until(
        () => cable.passedBytes >= passed + bytes,
        10_000,
        () => `cut ${cut}, seed ${seed}`,
      );
      cable.cut();
    }
    await load.stop();
    await settled(primary, replica);
    await expectSameData(primary, replica);
    expect(await field(primary, "stats", "sync_full"), `seed ${seed}`).toBe("1");
    expect(Number(await field(primary, "stats", "sync_partial_ok"))).toBeGreaterThan(cuts * 0.8);
  } finally {
    await load?.stop();
    cable.close();
    await peers.stop();
  }
}

/** Forwards connections to a port, and can cut them. Bytes that are on their way get lost. */
class Cable {
  /** Bytes forwarded to the replica. */
  passedBytes = 0;
  private readonly sockets = new Set<Socket>();

  private constructor(
    private readonly server: Server,
    private readonly target: number,
  ) {
    server.on("connection", (near) => this.forward(near));
  }

  static async connect(target: number): Promise<Cable> {
    const server = createServer();
    const cable = new Cable(server, target);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return cable;
  }

  get port(): number {
    return (this.server.address() as { port: number }).port;
  }

  cut(): void {
    for (const socket of this.sockets) socket.destroy();
    this.sockets.clear();
  }

  close(): void {
    this.cut();
    this.server.close();
  }

  private forward(near: Socket): void {
    const far = connect(this.target, "127.0.0.1");
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.sockets.add(from);
      from.on("error", () => undefined);
      from.on("close", () => to.destroy());
      from.on("data", (bytes: Buffer) => {
        if (from === far) this.passedBytes += bytes.length;
        to.write(bytes);
      });
    }
  }
}
