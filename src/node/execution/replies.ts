/** Delivers the output of each engine call: replies, journaled writes and key events. */
import {
  ClientFlag,
  Client as Field,
  Frame,
  Region,
  replyTooLarge,
} from "../../../assembly/abi.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { error, type Protocol, ReplyEncoder, type ReplyValue } from "../../base/redis/reply.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Client } from "../clients/client.ts";
import { Observers } from "../observers.ts";
import { takeKeyEvents } from "../pubsub/key-events.ts";
import type { Diagnostics } from "../stats/diagnostics.ts";
import { errorCodeOf } from "../stats/stats.ts";
import { EventReaders } from "./event-readers.ts";
import type { ExecutionParts } from "./parts.ts";
import { ReplyLimits } from "./reply-limits.ts";

/**
 * Replies up to this many bytes are never rejected as too large. The error that replaces an oversized reply fits within
 * this size.
 */
const shortBytes = 128;
const pieceBytes = 4 * 1024 * 1024;

/**
 * Takes the engine's output out of its memory: replies for the current client, the journal for replicas, key events for
 * subscribers and blocked clients. All clients share one region of each, so these are emptied before another client
 * runs.
 */
export class Replies {
  /** FLUSHALL or FLUSHDB has run, and has not been answered yet. */
  readonly flushed = new Observers<{ readonly isAll: boolean; readonly isInsideExec: boolean }>();
  private readonly encoder = new ReplyEncoder();
  private readonly limits: ReplyLimits;
  private readonly engine: Engine;
  private readonly diagnostics: Diagnostics;

  constructor(private readonly node: ExecutionParts) {
    this.limits = new ReplyLimits(node);
    this.engine = node.engine;
    this.diagnostics = node.diagnostics;
  }

  /** Sends the client's replies. The journal goes to the replicas at the end of the turn. */
  flushOutput(client: Client): void {
    const { node } = this;
    const { memory } = this.engine;
    if (memory.frame[Frame.JournalLength] !== 0) node.journal.schedule(client);
    node.journal.onCommandsRun?.();
    if (memory.frame[Frame.EventsLength] !== 0) this.takeEvents(client);
    if (memory.frame[Frame.ReplyLength] !== 0) this.sendReplies(client);
    if (node.publisher.holdsMessages && node.publisher.isReleaseDue) node.publisher.release(client);
    if (node.tracking.isFlushDue) node.tracking.afterReplies(client);
  }

  /**
   * Returns the bytes of all replies to the current client so far. Some commands send earlier replies while they run.
   */
  totalBytes(client: Client): number {
    return client.replyBytes + this.engine.memory.frame[Frame.ReplyLength]!;
  }

  sendReplies(client: Client): void {
    const { replies, memory } = this.engine;
    const { publisher, limits } = this.node;
    const length = memory.frame[Frame.ReplyLength]!;
    client.replyBytes += length;
    if (client.kind !== "normal") publisher.flushTo(client);
    if (client.kind === "replica") this.disconnectReplica(client);
    else if (client.isCutOff || (length >= limits.replyBytesMax && hasReplyLimit(client)))
      limits.closeForOutput(client);
    else if (!client.closed) {
      const { link } = client;
      const isInParts = memory.frame[Frame.UncopiedLength] !== 0;
      const avoidsCopy = isInParts && (length > Region.FlushAt || link.sendsPartsAtOnce === true);
      if (avoidsCopy && link.sendParts) link.sendParts(memory.bytes, replies.parts());
      else if (length > 4 * pieceBytes) this.sendInPieces(client);
      else if (isInParts) link.send(replies.view(), 0, length);
      else link.send(memory.bytes, memory.frame[Frame.ReplyPtr]!, length);
      const { stats } = this.diagnostics;
      stats.netOutputBytes += length;
      stats.writes++;
      if (client.link.pendingBytes > 0) limits.checkOutput(client);
    }
    replies.clear();
  }

  /** Returns each piece to the system when the link has its copy, so that a long reply is never held twice. */
  private sendInPieces(client: Client): void {
    const { replies, memory } = this.engine;
    const { byteOffset: start, length } = replies.view();
    for (let done = 0; done < length && !client.closed; done += pieceBytes) {
      const bytes = Math.min(pieceBytes, length - done);
      client.link.send(memory.bytes, start + done, bytes);
      this.node.system.releaseMemory?.(memory.bytes, start + done, bytes);
    }
  }

  /** Disconnects a replica that caused a reply: it may receive only the replication stream (networking.c). */
  private disconnectReplica(client: Client): void {
    const { clients, log, engine } = this.node;
    const reply = engine.replies.view();
    if (reply[0] === 0x2d) {
      // A command that was refused has not replaced the name of the host's last one.
      client.hostCommand = "";
      const text = latin1Text(reply.subarray(1, reply.indexOf(0x0d)));
      log.warning(
        `== CRITICAL == This master is sending an error to its replica: '${log.userData(text)}'`,
      );
    }
    log.warning(
      `Replica generated a reply to command '${clients.lastCommand(client)}', disconnecting it: ` +
        clients.describeForLog(client),
    );
    this.node.clients.drop(client);
  }

  /**
   * Passes the key events since the last call to blocked clients and subscribers. `client` is given when its replies
   * are about to be sent: some notifications about its own command come after the reply.
   */
  takeEvents(client?: Client): void {
    const isInsideExec = this.engine.frameWord(Frame.InsideExec) !== 0;
    const readers = new EventReaders(this.node, this, client);
    takeKeyEvents(this.engine, readers);
    this.node.tracking.afterEvents();
    if (readers.flushed !== undefined)
      this.flushed.notify({ isAll: readers.flushed === "all", isInsideExec });
  }

  /** Appends a host reply to those of the engine, unless the client has turned replies off. */
  addReply(client: Client, reply: ReplyValue, row?: CommandRow): void {
    const { engine } = this;
    const flags = engine.clientFlags(client.handle);
    if (reply.kind === "error") {
      const { text, isCounted } = reply;
      if (isCounted !== true)
        this.diagnostics.stats.countError(errorCodeOf(text), isCounted === false);
      if (row !== undefined) this.diagnostics.commandStats.of(row.fullName).failed++;
    }
    if ((flags & (ClientFlag.ReplyOff | ClientFlag.ReplySkip)) !== 0) return;
    const protocol: Protocol = engine.clientWord(client.handle, Field.Protocol) === 3 ? 3 : 2;
    const usedBytes = engine.replies.length;
    // Most replies are short, and need no look at the limits.
    const encoded =
      this.encoder.encodeUpTo(reply, protocol, Math.max(Region.FlushAt - usedBytes, shortBytes)) ??
      this.encoder.encodeUpTo(reply, protocol, this.limits.room(client) - usedBytes);
    if (encoded === undefined) {
      this.limits.onCut(client);
      this.addReply(client, error(replyTooLarge), row);
    } else if (!engine.replies.append(encoded.buffer, encoded.length))
      this.node.clients.drop(client);
  }
}

/** Redis collects a whole reply before it sends the first byte, so a reply over the limit closes the client at once. */
function hasReplyLimit(client: Client): boolean {
  return client.kind === "normal" && !client.isForwarded;
}
