/** Both ends of a tunnel in this process. Bytes, turns and timers move only when the test says so. */

import { Setting } from "../../../../assembly/settings.ts";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../../src/base/prng.ts";
import type { Client, ClientLink } from "../../../../src/node/clients/client.ts";
import type { Login } from "../../../../src/node/clients/plain-client.ts";
import { addHandlers } from "../../../../src/node/commands/host-call.ts";
import { replicationHandlers } from "../../../../src/node/commands/replication.ts";
import type { Node } from "../../../../src/node/node.ts";
import { proxyOptions } from "../../../../src/proxy/commands.ts";
import { Tunnel } from "../../../../src/proxy/tunnel/tunnel.ts";
import type { SocketEvents } from "../../../../src/resp/link.ts";
import { testSeed } from "../../../support/run/seed.ts";
import { type LinkedClient, linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

/** Keeps what is sent as text, until the test takes it. */
export class TextLink implements ClientLink {
  localAddress = "10.0.0.2:7000";
  fileDescriptor = -1;
  unixSocket = false;
  pendingCount = 0;
  text = "";
  /** While this is false, all of `text` counts as pending. */
  reads = true;
  isPaused = false;
  end: "closed" | "destroyed" | undefined;

  constructor(readonly remoteAddress: string) {}

  get pendingBytes(): number {
    return this.reads ? 0 : this.text.length;
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    this.text += latin1Text(memory.subarray(offset, offset + length));
  }

  take(length = this.text.length): string {
    const taken = this.text.slice(0, length);
    this.text = this.text.slice(length);
    return taken;
  }

  offer = () => 0;

  pauseReading(): void {
    this.isPaused = true;
  }

  resumeReading(): void {
    this.isPaused = false;
  }

  closeAfterSending(): void {
    this.end ??= "closed";
  }

  destroy(): void {
    this.end ??= "destroyed";
  }
}

export interface PairOptions {
  /** Inline commands for the primary, before the tunnel is opened. */
  readonly setUp?: readonly string[];
  /** `masteruser` and `masterauth`. */
  readonly credentials?: readonly [string, string];
  readonly entryAddress?: string;
}

export class Pair {
  readonly random = new Prng(testSeed);
  readonly events: string[] = [];
  readonly toPrimary = new TextLink("");
  readonly toEntry: TextLink;
  readonly timers = { entry: [] as (() => void)[], primary: [] as (() => void)[] };
  readonly primary: Node;
  /** A client of the primary's usual port. */
  readonly admin: LinkedClient;
  readonly carrier: Client;
  readonly tunnel: Tunnel;
  socket!: SocketEvents;
  /** Number of writes to the shared connection by the entry. */
  writes = 0;
  private readonly actions: (() => void)[] = [];

  constructor({ setUp = [], credentials, entryAddress = "127.0.0.1:9" }: PairOptions = {}) {
    const entry = this.newNode("entry");
    this.primary = this.newNode("primary");
    this.admin = linkClient(this.primary);
    for (const line of setUp) this.admin.say(line);
    this.primary.configuration.overwrite("cluster-enabled", true);
    // Only a node of a cluster is assembled with the proxy's options.
    const options = proxyOptions(this.primary.plain);
    addHandlers(this.primary, [replicationHandlers(this.primary.replication, options)]);
    this.primary.engine.setSetting(Setting.ClusterDatabases, 16);
    entry.configuration.overwrite("masteruser", credentials?.[0] ?? "");
    entry.configuration.overwrite("masterauth", credentials?.[1] ?? "");
    this.toEntry = new TextLink(entryAddress);
    this.toEntry.reads = this.toPrimary.reads = false;
    this.carrier = this.primary.lifecycle.open(this.toEntry) as Client;
    const owner = { id: "a", host: "primary", port: 1 };
    this.tunnel = new Tunnel(entry, (_host, _port, events) => this.connect(events), owner, {
      onReady: () => this.events.push("ready"),
      onUnsupported: (reason) => this.events.push(`unsupported: ${reason}`),
      onLost: (reason) => this.events.push(`lost: ${reason}`),
    });
  }

  static ready(options?: PairOptions): Pair {
    const pair = new Pair(options);
    pair.settle();
    if (!pair.tunnel.isReady) throw new Error(`no tunnel: ${pair.events}`);
    return pair;
  }

  private newNode(side: "entry" | "primary"): Node {
    const node = wholeNode((action) => this.actions.push(action));
    node.system.after = (_, action) => this.timers[side].push(action);
    return node;
  }

  private connect(events: SocketEvents) {
    const { toPrimary } = this;
    this.socket = events;
    const send = (memory: Uint8Array, offset: number, length: number) => {
      this.writes++;
      toPrimary.send(memory, offset, length);
    };
    return {
      get unsentBytes() {
        return toPrimary.pendingBytes;
      },
      send,
      write: (bytes: Uint8Array) => send(bytes, 0, bytes.length),
      close: () => toPrimary.destroy(),
    };
  }

  open(login?: Login, address = "10.0.0.1:5000") {
    const link = new TextLink(address);
    const channel = this.tunnel.open(link, login);
    const write = (text: string) => channel.receive(latin1(text));
    /** Sends the inline command, if there is one. Returns what has arrived since the last call. */
    const say = (line?: string): string => {
      if (line !== undefined) write(`${line}\r\n`);
      this.settle();
      return link.take();
    };
    return { link, channel, write, say };
  }

  runTurn(): void {
    for (const action of this.actions.splice(0)) action();
  }

  runTimers(side: "entry" | "primary"): void {
    for (const action of this.timers[side].splice(0)) action();
  }

  /** Moves a piece of random length in each direction. */
  step(): void {
    const { toPrimary, toEntry, primary, carrier } = this;
    if (toPrimary.text !== "") {
      primary.execution.receive(carrier, this.piece(toPrimary));
      if (toPrimary.text === "") this.socket.onDrained?.();
    } else if (toPrimary.end !== undefined) primary.lifecycle.close(carrier);
    if (toEntry.text !== "") {
      this.socket.onData(this.piece(toEntry));
      if (toEntry.text === "") primary.lifecycle.onDrained(carrier);
    } else if (toEntry.end !== undefined) this.socket.onClose("Connection reset by peer");
    this.runTurn();
  }

  private piece(link: TextLink): Uint8Array {
    return latin1(link.take(1 + this.random.below(this.random.pick([3, 30, 3000, 65_536]))));
  }

  settle(): void {
    do this.step();
    while (this.toPrimary.text !== "" || this.toEntry.text !== "" || this.actions.length > 0);
    this.step();
  }
}
