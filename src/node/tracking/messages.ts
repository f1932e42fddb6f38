import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { invalidationBatchBytes, invalidationsHeldBytesMax } from "../../base/limits.ts";
import type { Client } from "../clients/client.ts";
import type { Commons } from "../commons.ts";
import type { Publisher } from "../pubsub/publisher.ts";
import type { Scripts } from "../scripts/scripts.ts";
import { noteGarbage } from "../system.ts";

const pushHead = latin1(">2\r\n$10\r\ninvalidate\r\n");
const messageHead = latin1("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n");

/**
 * Sends the invalidation messages of CLIENT TRACKING. An invalidation must not arrive before the reply that carries the
 * old value, or in the middle of another reply. So if a client's command, transaction or script is running, its
 * invalidations wait until the reply is complete.
 */
export class InvalidationMessages {
  private readonly waiting = new Map<Client, ByteSink>();

  constructor(
    private readonly node: Commons,
    private readonly publisher: Publisher,
    private readonly scripts: Scripts,
  ) {}

  get hasWaiting(): boolean {
    return this.waiting.size > 0;
  }

  /** Adds a message for a tracking client. `keys` is an array in RESP; undefined means all keys. */
  add(client: Client, keys: Uint8Array | undefined): void {
    const target = this.targetOf(client);
    if (target === undefined) return;
    const isPush = this.acceptsPushes(target);
    if (!isPush && (client.tracking?.redirect === 0 || target.kind !== "pubsub")) return;
    const sink = this.sinkOf(target);
    const isFull = sink.length > invalidationsHeldBytesMax;
    if (isFull) sink.length = 0;
    sink.append(isPush ? pushHead : messageHead);
    if (keys !== undefined && !isFull) sink.append(keys);
    else sink.append(isPush ? "_\r\n" : "$-1\r\n");
    if (sink.length > invalidationBatchBytes && this.maySend(target)) this.send(target, sink);
  }

  /** Returns the client that gets the messages. If that one is gone, tells the tracking client. */
  private targetOf(client: Client): Client | undefined {
    const { tracking } = client;
    if (tracking === undefined) return undefined;
    if (tracking.redirect === 0) return client;
    const target = this.node.clients.get(tracking.redirect);
    if (target !== undefined) return target;
    tracking.isBroken = true;
    if (!this.acceptsPushes(client)) return undefined;
    const sink = this.sinkOf(client);
    if (sink.length < invalidationBatchBytes) {
      sink.append(`>2\r\n$21\r\ntracking-redir-broken\r\n:${tracking.redirect}\r\n`);
    }
    return undefined;
  }

  private acceptsPushes({ kind, handle }: Client): boolean {
    // A message would damage the stream of replication.
    if (kind === "replica" || kind === "master") return false;
    return this.node.engine.clientWord(handle, Field.Protocol) === 3;
  }

  private sinkOf(target: Client): ByteSink {
    let sink = this.waiting.get(target);
    if (sink === undefined) {
      sink = new ByteSink();
      this.waiting.set(target, sink);
    }
    return sink;
  }

  /** Sends the messages that need not wait. `replied`: the current client, if its replies have just been sent. */
  flush(replied?: Client): void {
    for (const [target, sink] of this.waiting) {
      if (target.closed) this.waiting.delete(target);
      else if (this.maySend(target, replied)) this.send(target, sink);
    }
  }

  private maySend(target: Client, replied?: Client): boolean {
    const { clients, engine } = this.node;
    if (target === clients.call.client && target !== replied) return false;
    if (target === this.scripts.current?.client) return false;
    return (engine.clientFlags(target.handle) & ClientFlag.Executing) === 0;
  }

  private send(target: Client, sink: ByteSink): void {
    const { node } = this;
    this.waiting.delete(target);
    this.publisher.flushTo(target);
    target.pushedBytes += sink.length;
    target.link.send(sink.bytes(), 0, sink.length);
    node.diagnostics.stats.netOutputBytes += sink.length;
    node.diagnostics.stats.writes++;
    noteGarbage(node.system, sink.length);
    if (target.link.pendingBytes > 0) node.limits.checkOutput(target);
  }
}
