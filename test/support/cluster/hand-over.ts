/** A cluster in which a proxy holds back the last message of an atomic migration from the first node to the second. */
import { type AddressInfo, connect, createServer } from "node:net";
import { hashSlot } from "../clients/hash-slot.ts";
import { until } from "../servers/server.ts";
import { type ClusterMember, TestCluster } from "./cluster.ts";

/** The message that lets the target take over. */
export interface Held {
  readonly deliver: () => void;
  readonly cutSource: () => void;
}

export class HandOver {
  cluster!: TestCluster;
  source!: ClusterMember;
  target!: ClusterMember;
  private onHeld!: (held: Held) => void;
  private readonly proxy = createServer((near) => {
    const far = connect(this.target.port, "127.0.0.1");
    for (const socket of [near, far]) socket.on("error", () => undefined);
    far.pipe(near);
    near.on("data", (bytes) => {
      if (!bytes.includes("PAUSED")) far.write(bytes);
      else this.onHeld({ deliver: () => far.write(bytes), cutSource: () => near.destroy() });
    });
  });

  /** The target is always a primary, even if it gets no slots. */
  static async start(nodes: number, shards: number, nodeTimeoutMs: number): Promise<HandOver> {
    const it = new HandOver();
    await new Promise<void>((resolve) => it.proxy.listen(0, "127.0.0.1", resolve));
    const { port } = it.proxy.address() as AddressInfo;
    it.cluster = await TestCluster.start({
      kinds: Array(nodes).fill("atoll"),
      nodeTimeoutMs,
      args: ["--cluster-require-full-coverage", "no", "--enable-debug-command", "yes"],
      ownArgs: { 1: ["--cluster-announce-port", String(port)] },
    });
    [it.source, it.target] = [it.cluster.member(0), it.cluster.member(1)];
    await (shards === 1 ? it.cluster.form(1, () => null) : it.cluster.form(shards));
    await until(async () => (await it.source.viewOf(it.target))?.port === port, 30_000);
    return it;
  }

  async offerSlotOf(key: string): Promise<Held> {
    const slot = hashSlot(key);
    const holding = new Promise<Held>((resolve) => {
      this.onHeld = resolve;
    });
    await this.source.must(
      "CLUSTER",
      "MIGRATESLOTS",
      "SLOTSRANGE",
      slot,
      slot,
      "NODE",
      this.target.id,
    );
    return holding;
  }

  async stop(): Promise<void> {
    this.proxy.close();
    await this.cluster.stop();
  }
}
