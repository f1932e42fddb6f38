/**
 * Forwarding to several shards in the test's process. The test plays the owners, the bus and the clock. Its owners have
 * no tunnels, like Redis, so each link is a socket with plain commands.
 */
import { expect } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { ownerTunnelIdleMs } from "../../../src/base/limits.ts";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import type { Login } from "../../../src/node/clients/plain-client.ts";
import { Owners } from "../../../src/proxy/owners/owners.ts";
import type { ShardQueries } from "../../../src/proxy/owners/shards.ts";
import { Spread } from "../../../src/proxy/spread/spread.ts";
import type { SocketEvents } from "../../../src/resp/link.ts";
import { ReplyReader } from "../../../src/resp/reader.ts";
import { linkClient, wholeNode } from "../servers/bare-node.ts";
import { TestLink } from "./plain-front.ts";

/** The owners of the keys b, c and a, at the ports 1, 2 and 3. The node under test is called "me". */
export const ownerIds = ["B", "C", "A"];

export const bulkOf = (text: string) => `$${text.length}\r\n${text}\r\n`;
export const commandOf = (...words: string[]) =>
  `*${words.length}\r\n${words.map(bulkOf).join("")}`;
export const redirection = (kind: "MOVED" | "ASK", key: string, id: string) =>
  `-${kind} ${keyHashSlot(key)} host:${ownerIds.indexOf(id) + 1}\r\n`;

/** The owner's end of a link. */
export class OwnerEnd {
  readonly unsentBytes = 0;
  /** Commands that have arrived and were not taken, as words with blanks between them. */
  readonly commands: string[] = [];
  /** The commands that were answered for the test. */
  readonly greeting: string[] = [];
  emptyLines = 0;
  isClosed = false;
  isPaused = false;
  private readonly reader = new ReplyReader({});

  constructor(
    readonly id: string,
    private readonly events: SocketEvents,
    private readonly onTunnel: () => void,
  ) {}

  write(bytes: Uint8Array): void {
    if (bytes.length === 2) this.emptyLines++;
    else if (!this.isClosed)
      for (const { items } of this.reader.read(bytes))
        this.commands.push(items.map(({ text }) => text).join(" "));
    if (this.commands.at(-1)?.startsWith("REPLCONF atoll-forward")) this.onTunnel();
  }

  pauseReading(): void {
    this.isPaused = true;
  }

  resumeReading(): void {
    this.isPaused = false;
  }

  send(memory: Uint8Array, at: number, length: number): void {
    this.write(memory.slice(at, at + length));
  }

  close(): void {
    this.isClosed = true;
  }

  take(): string[] {
    return this.commands.splice(0);
  }

  /** The bytes arrive in pieces, as from a socket, and are overwritten afterwards. */
  reply(text: string): void {
    for (let at = 0; at < text.length && !this.isClosed; at += 65536) {
      const bytes = latin1(text.slice(at, at + 65536));
      this.events.onData(bytes);
      bytes.fill(0);
    }
  }

  cut(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.events.onClose("Connection reset by peer");
  }
}

/** A client whose unread replies the test sets. */
export class SlowLink extends TestLink {
  override pendingBytes = 0;

  sendText(text: string): void {
    this.client?.receive(latin1(text));
  }

  drain(): void {
    this.pendingBytes = 0;
    this.client?.onDrained();
  }
}

/** Counts its changes, as the bus does. */
class SlotOwners extends Map<number, string> {
  version = 0;

  override set(slot: number, id: string): this {
    if (this.get(slot) !== id) this.version++;
    return super.set(slot, id);
  }

  override clear(): void {
    this.version++;
    super.clear();
  }
}

export class SpreadRig {
  private readonly actions: (() => void)[] = [];
  readonly node = wholeNode((action) => this.actions.push(action));
  readonly spread: Spread;
  ends: OwnerEnd[] = [];
  timers: { dueMs: number; action: () => void }[] = [];
  /** What the bus has told: owners other than the first ones, and the nodes that do not answer. */
  readonly owners = new SlotOwners();
  readonly suspected = new Set<string>();
  isPrimary = true;
  /** What happens to new links: the login succeeds, the test answers it, or the port is closed. */
  logins: "accepted" | "manual" | "unreachable" = "accepted";
  tunnelAttempts = 0;
  nowMs = 1;
  private readonly links: SlowLink[] = [];

  readonly queries = {
    myId: "me",
    state: "ok",
    ownerOf: (slot: number) => this.owners.get(slot) ?? ownerIds[Math.floor(slot / 5462)],
    dataNodeIds: () => ownerIds,
    nodesAt: ({ port }: { port: number }) => ownerIds.slice(port - 1, port),
    node: (id: string) => ({
      host: "host",
      port: ownerIds.indexOf(id) + 1,
      isFailed: false,
      dataReceivedMs: 1,
      isSuspected: this.suspected.has(id),
      isPrimary: id !== "me" || this.isPrimary,
    }),
  };
  readonly connect = (_host: string, port: number, events: SocketEvents): OwnerEnd => {
    const end = new OwnerEnd(ownerIds[port - 1] as string, events, () => this.refuseTunnel(end));
    this.ends.push(end);
    return end;
  };

  constructor() {
    const { node } = this;
    node.configuration.overwrite("cluster-enabled", true);
    node.engine.setSetting(Setting.ClusterEnabled, 1);
    node.clock.steadyMs = node.clock.monotonicMs = () => this.nowMs;
    Object.assign(node.system, {
      after: (ms: number, action: () => void) =>
        this.timers.push({ dueMs: this.nowMs + ms, action }),
    });
    Object.defineProperty(node.diagnostics.memoryWatch, "budgetBytes", { value: 512 * 2 ** 20 });
    Object.defineProperty(this.queries, "ownersVersion", { get: () => this.owners.version });
    const queries = this.queries as unknown as ShardQueries;
    this.spread = new Spread(node, new Owners(node, queries, this.connect));
  }

  /** The attempt is not among `ends`. */
  private refuseTunnel(end: OwnerEnd): void {
    this.ends = this.ends.filter((each) => each !== end);
    this.tunnelAttempts++;
    const loginReplies = "+OK\r\n".repeat(end.take().length - 1);
    this.actions.push(() => {
      if (this.logins === "unreachable") end.cut();
      else end.reply(`${loginReplies}-ERR Unrecognized REPLCONF option: atoll-forward\r\n`);
    });
  }

  open(login?: Login): SlowLink {
    const link = new SlowLink();
    link.client = this.spread.open(link, login);
    this.links.push(link);
    return link;
  }

  /** Runs a command on the node's usual port. */
  admin(line: string): string {
    const { client, say } = linkClient(this.node);
    this.node.access.trust(client);
    const reply = say(line);
    this.node.lifecycle.close(client);
    return reply;
  }

  /** The newest link to this owner. */
  end(id: string): OwnerEnd {
    return this.ends.findLast((each) => each.id === id) as OwnerEnd;
  }

  /** Sends inline commands, runs what follows, and returns the bytes that the client has got since the last call. */
  async say(link: TestLink, ...lines: string[]): Promise<string> {
    const first = link.say(...lines);
    await this.settle();
    return first + link.say();
  }

  /** Takes the commands of the newest link to this owner, and answers them. */
  async answer(id: string, replies: string): Promise<string[]> {
    const commands = this.end(id).take();
    this.end(id).reply(replies);
    await this.settle();
    return commands;
  }

  runSoon(): void {
    while (this.actions.length > 0) this.actions.shift()?.();
  }

  /** Runs all that needs neither time nor the test. */
  async settle(): Promise<void> {
    do {
      this.runSoon();
      for (const end of this.ends) if (!end.isClosed) this.greet(end);
      // The longest chain of promises is shorter.
      for (let turn = 0; turn < 16; turn++) await undefined;
    } while (this.actions.length > 0 || this.ends.some((end) => this.needsGreeting(end)));
  }

  private needsGreeting({ isClosed, commands }: OwnerEnd): boolean {
    if (isClosed || this.logins === "manual") return false;
    return /^(?:AUTH|HELLO|SELECT|REPLCONF) /.test(commands[0] ?? "");
  }

  private greet(end: OwnerEnd): void {
    if (this.logins === "unreachable" && this.needsGreeting(end)) end.cut();
    while (this.needsGreeting(end)) {
      end.greeting.push(end.commands.shift() as string);
      end.reply("+OK\r\n");
    }
  }

  /** Advances the clock at once, and runs the timers and the cron. */
  tick(milliseconds: number): void {
    this.nowMs += milliseconds;
    const due = this.timers.filter(({ dueMs }) => dueMs <= this.nowMs);
    this.timers = this.timers.filter(({ dueMs }) => dueMs > this.nowMs);
    for (const { action } of due) action();
    this.spread.cron(this.nowMs);
  }

  /** Advances the clock in steps. */
  async pass(milliseconds: number, stepMs = 500): Promise<void> {
    for (let left = milliseconds; left > 0; left -= stepMs) {
      this.tick(Math.min(left, stepMs));
      await this.settle();
    }
  }

  /** Closes all clients, and checks that nothing stays. No command may be open at an owner. */
  async expectNothingLeft(): Promise<void> {
    for (const link of this.links.splice(0)) link.destroy();
    await this.pass(4 * ownerTunnelIdleMs, ownerTunnelIdleMs);
    expect({
      links: this.spread.counts.links,
      sockets: this.ends.filter(({ isClosed }) => !isClosed).length,
      clients: this.node.clients.size,
      memory: this.node.clients.memory.bytes,
    }).toEqual({ links: 0, sockets: 0, clients: 0, memory: 0 });
    this.ends = [];
  }
}
