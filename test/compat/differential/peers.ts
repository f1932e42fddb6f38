/** Adds a node of the oracle's kind to the cluster of each server, so that slots can be moved, imported and migrated. */
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { type Oracle, realOf } from "./oracles.ts";

/** In an address, in CLUSTER SHARDS, or before the ID in CLUSTER SLOTS. A slot or a time may have the same digits. */
const portInReply = /(?<=.:|@|port\r\n:)\d{5}\b|\b\d{5}(?=\r\n\$40\r\n)/g;

export class Peers {
  private constructor(
    private readonly servers: readonly TestServer[],
    /** For each server: names, and the texts that they replace in its replies, in this order. */
    private readonly names: readonly (readonly [name: string, text: string][])[],
  ) {}

  static async start(mains: readonly TestServer[], oracle: Oracle): Promise<Peers> {
    const servers = await Promise.all(
      mains.map(() => startServer({ real: realOf(oracle), cluster: true, args: ["--save", ""] })),
    );
    const names = await Promise.all(
      mains.map((main, side) => join(main, servers[side] as TestServer)),
    );
    if (oracle === "valkey9") await ignorePeer(mains[0] as TestServer);
    return new Peers(servers, names);
  }

  /** Replaces `<self>` and `<peer>` by the node IDs of this server's cluster. */
  fill(arg: string, side: number): string {
    if (arg !== "<self>" && arg !== "<peer>") return arg;
    return this.names[side]?.find(([name]) => name.startsWith(arg))?.[1] ?? arg;
  }

  mask(reply: Buffer, side: number): Buffer {
    if (reply.length < 5) return reply;
    let text = reply.toString("latin1");
    const nameOf = (found: string): string =>
      this.names[side]?.find(([, own]) => own === found)?.[0] ?? found;
    for (const [name, own] of this.names[side] ?? []) {
      if (own.length === 40) text = text.replaceAll(own, name);
    }
    if (text.includes("127.0.0.1")) text = text.replace(portInReply, nameOf);
    return Buffer.from(text, "latin1");
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}

/**
 * Connects the two nodes and assigns all slots to the first. Returns names for their node IDs and ports, each as long
 * as its text.
 */
async function join(main: TestServer, peer: TestServer): Promise<[string, string][]> {
  const client = await main.connect();
  const other = await peer.connect();
  try {
    const names: [string, string][] = [
      ["<self>".padEnd(40, "-"), String(await client.must("CLUSTER", "MYID"))],
      ["<peer>".padEnd(40, "-"), String(await other.must("CLUSTER", "MYID"))],
      ["<bus>", String(main.port + 10_000)],
      ["<peb>", String(peer.port + 10_000)],
      ["<prt>", String(main.port)],
      ["<pep>", String(peer.port)],
    ];
    await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    await client.must("CLUSTER", "MEET", "127.0.0.1", peer.port);
    const ready = async (): Promise<boolean> => {
      const info = String(await client.call("CLUSTER", "INFO"));
      const nodes = String(await client.call("CLUSTER", "NODES"));
      const met = nodes.includes(names[1]?.[1] ?? "") && !nodes.includes("handshake");
      return met && info.includes("cluster_state:ok") && info.includes("cluster_known_nodes:2");
    };
    await until(ready, 15_000, () => "the two nodes to meet");
    return names;
  } finally {
    client.close();
    other.close();
  }
}

/**
 * Valkey takes a slot that it imports when a message of the source does not claim it. The peer never learns of the
 * slots that steps give it, so its next ping would end the import.
 */
async function ignorePeer(main: TestServer): Promise<void> {
  const allPackets = -2;
  const client = await main.connect();
  try {
    await client.must("CONFIG", "SET", "cluster-node-timeout", 86_400_000);
    await client.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", allPackets);
  } finally {
    client.close();
  }
}
