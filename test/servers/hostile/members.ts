/** Sends bus messages in the name of members and unknown nodes: valid ones with unusual contents, and damaged ones. */

import { connect, type Socket } from "node:net";
import type { Prng } from "../../../src/base/prng.ts";
import { encodeMessage } from "../../../src/cluster/bus/encode.ts";
import type { MessageBody } from "../../../src/cluster/bus/message.ts";
import { runOf } from "../../support/cluster/messages.ts";

const ips = ["", "127.0.0.1", "127.0.0.2", "::1", "a.example", "x".repeat(45), "0.0.0.0"];
const bodiless = ["failoverAuthRequest", "failoverAuthAck", "mfStart"] as const;

export class HostileMembers {
  private readonly ids: readonly string[];

  constructor(
    private readonly prng: Prng,
    members: readonly string[],
    /** Ports that the messages name as addresses of nodes. */
    private readonly ports: readonly number[],
  ) {
    this.ids = [...members, ...members, prng.hex(40), prng.hex(40), "0".repeat(40)];
  }

  /** Sends `count` messages to a bus port over a few connections. */
  async attack(busPort: number, count: number): Promise<void> {
    const sockets = await Promise.all(Array.from({ length: 4 }, () => opened(busPort)));
    for (let sent = 0; sent < count; sent++) {
      const socket = this.prng.pick(sockets);
      if (socket.writable) socket.write(this.frame());
    }
    await Promise.all(sockets.map((socket) => flushed(socket)));
    for (const socket of sockets) socket.destroy();
  }

  private frame(): Uint8Array {
    const { prng } = this;
    const header = {
      sender: this.id(),
      currentEpoch: this.epoch(),
      configEpoch: this.epoch(),
      replicationOffset: this.epoch(),
      slots: this.slots(),
      myIp: prng.pick(ips),
      primaryId: prng.chance(0.6) ? "" : this.id(),
      port: this.port(),
      busPort: this.port(),
      plainPort: prng.pick([0, this.port()]),
      flags: this.flags(),
      state: prng.pick(["ok", "fail"] as const),
      messageFlags: prng.below(4),
    };
    const bytes = encodeMessage({ ...header, body: this.body() }).slice();
    if (prng.chance(0.01)) return bytes.subarray(0, prng.below(bytes.length));
    if (prng.chance(0.7)) return bytes;
    // The signature and the length are not changed, because that would only close the connection. The slot bitmap is
    // not changed either.
    for (let left = 1 + prng.below(6); left > 0; left--) {
      const at = prng.chance(0.5) ? 8 + prng.below(72) : 2128 + prng.below(bytes.length - 2128);
      bytes[at] = prng.pick([0, 255, prng.below(256)]);
    }
    return bytes;
  }

  private body(): MessageBody {
    const { prng } = this;
    switch (prng.below(10)) {
      case 0:
        return { type: "fail", nodeId: this.id() };
      case 1: {
        const claim = { nodeId: this.id(), configEpoch: this.epoch(), slots: this.slots() };
        return { type: "update", ...claim };
      }
      case 2:
      case 3:
        return { type: prng.pick(bodiless) };
      case 4: {
        const channel = prng.bytes(prng.below(30));
        const message = prng.bytes(prng.below(3000));
        return runOf(prng.pick(["publish", "publishShard"] as const), [channel, message]);
      }
      default:
        return this.ping();
    }
  }

  private ping(): MessageBody {
    const { prng } = this;
    const gossip = Array.from({ length: prng.below(6) }, () => ({
      nodeId: this.id(),
      pingSentSeconds: prng.below(2 ** 32),
      ip: prng.pick(ips),
      pongReceivedMs: prng.below(2 ** 32) * 1000,
      port: this.port(),
      busPort: this.port(),
      flags: this.flags(),
      plainPort: this.port(),
    }));
    const type = prng.pick(["ping", "ping", "pong", "meet"] as const);
    const hostname = prng.pick(["", "a.b", "x".repeat(255)]);
    return { type, gossip, extensions: prng.chance(0.7) ? {} : { hostname } };
  }

  private id(): string {
    return this.prng.pick(this.ids);
  }

  private epoch(): number {
    const { prng } = this;
    return prng.chance(0.02) ? Number.MAX_SAFE_INTEGER - prng.below(3) : prng.below(60);
  }

  private port(): number {
    return this.prng.pick([0, 1, 7, 55_535, 60_000, 65_535, ...this.ports]);
  }

  private flags(): number {
    const { prng } = this;
    return prng.chance(0.5) ? prng.pick([1, 2, 17, 18]) : prng.below(65_536);
  }

  private slots(): Uint8Array {
    const { prng } = this;
    const slots = new Uint8Array(2048);
    if (prng.chance(0.1)) return slots.fill(255);
    for (let left = prng.below(20); left > 0; left--) slots[prng.below(2048)] = prng.below(256);
    return slots;
  }
}

function opened(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: "127.0.0.1" }, () => resolve(socket));
    socket.on("data", () => undefined);
    socket.on("error", reject);
  });
}

/** Resolves when the operating system has taken all bytes or the node has closed the connection. */
function flushed(socket: Socket): Promise<void> {
  if (socket.writableLength === 0 || socket.destroyed) return Promise.resolve();
  return new Promise((resolve) => {
    socket.once("drain", resolve);
    socket.once("close", resolve);
  });
}
