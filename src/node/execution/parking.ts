/** Suspends ("parks") clients that have to wait, and later resumes or closes them. */
import { ClientFlag, Frame, type Yield } from "../../../assembly/abi.ts";
import {
  heldInputBytesMax,
  lingerCheckMs,
  lingerChecksMax,
  modestClientBytes,
  readAheadBytesMax,
  repliesAheadBytesMax,
} from "../../base/limits.ts";
import { error, type ReplyValue } from "../../base/redis/reply.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Engine } from "../../engine/engine.ts";
import { type Client, ClientState } from "../clients/client.ts";
import type { CurrentCall } from "../clients/current-call.ts";
import { TurnShare } from "../clients/turn-share.ts";
import type { Commons } from "../commons.ts";
import type { Replies } from "./replies.ts";
import type { TurnEnd } from "./turn-end.ts";

/** The methods of `Execution` that run a client's pending input when the client resumes. */
interface Running {
  receive(client: Client, chunk: Uint8Array): void;
  run(client: Client, first: Yield | -1, measuredBefore: number): void;
  endTurn(): void;
  checkDeadline(): void;
}

/**
 * Clients that must wait for any reason, and how they continue or end. Input that was already read when the wait began
 * is parked in the engine, in the client's query buffer. Later input is held here.
 */
export class Parking {
  private readonly engine: Engine;
  readonly turnShare: TurnShare<Client>;

  constructor(
    private readonly node: Commons,
    private readonly parts: {
      readonly call: CurrentCall;
      readonly replies: Replies;
      readonly turnEnd: TurnEnd;
      readonly running: Running;
    },
  ) {
    this.engine = node.engine;
    const { clock, system } = node;
    this.turnShare = new TurnShare({ clock, soon: system.soon }, (client) => {
      if (waitsForTurn(client)) this.unparkLater(client);
    });
  }

  // Stopping.

  /** Returns true when the client must read its replies before its next command runs. */
  private mustWait(client: Client): boolean {
    if (client.link.pendingBytes <= modestClientBytes || client.kind !== "normal") return false;
    return isCongested(client) || this.node.limits.isShort;
  }

  /** Called between two commands. Returns true when the client must not continue now. */
  parkIfCongested(client: Client): boolean {
    if (client.closed) return true;
    if (!this.mustWait(client)) return false;
    this.parkAs(client, ClientState.Congested);
    return true;
  }

  /**
   * Parks the client until the next turn. Returns false if it must continue now: inside EXEC, and if it is a subscriber
   * or a replica.
   */
  yieldTurn(client: Client, measuredCommands: number): boolean {
    const divides = client.kind === "normal" || client.kind === "master";
    if (!divides || this.engine.frameWord(Frame.InsideExec) === 1) return false;
    if (this.node.clients.call.segmentStartMs < client.keepsTurnUntilMs) return false;
    client.measuredCommands = measuredCommands;
    this.parkAs(client, ClientState.Congested);
    if (!client.closed) this.turnShare.wait(client);
    return true;
  }

  /** Called when all input of the client has been executed. */
  afterRun(client: Client): void {
    if (!client.closed && this.mustWait(client)) {
      this.node.clients.setState(client, ClientState.Congested);
      client.parked = false;
      client.link.resumeReading();
    }
  }

  /** Parks the client: the rest of its input stays in its query buffer. */
  parkAs(client: Client, state: ClientState): void {
    this.engine.park(client.handle);
    this.parts.replies.flushOutput(client);
    if (client.closed) return;
    this.node.clients.setState(client, state);
    client.parked = true;
    // A client that only waits for the next turn is not read meanwhile. All others are read: only then is a closed
    // connection noticed, and a peer may send all its commands before it reads replies.
    if (state === ClientState.Congested && !this.mustWait(client)) client.link.pauseReading();
    else client.link.resumeReading();
  }

  /** Keeps input of a client that cannot be executed now. */
  holdInput(client: Client, chunk: Uint8Array): void {
    if (client.state === ClientState.Diverted) {
      client.diversion?.receive(chunk);
      return;
    }
    if (client.state >= ClientState.Closing) {
      client.inputBytes += chunk.length;
      return;
    }
    const { held } = client;
    held.push(chunk);
    this.node.clients.memory.add(chunk.length);
    if (client.state === ClientState.Congested) {
      if (held.bytes > this.node.limits.queryBytesMax) this.dropForInput(client);
    } else if (held.bytes > heldInputBytesMax) this.node.clients.drop(client);
    // The client is ready, but another one is the current client.
    else if (client.state === ClientState.Ready) this.unparkLater(client);
    else if (held.bytes > readAheadBytesMax) client.link.pauseReading();
    this.node.limits.checkMemory(client);
  }

  // Continuing.

  /** Continues a client that had to wait, as soon as there is no current client. */
  unparkLater(client: Client): void {
    const { state } = client;
    this.parts.turnEnd.add(() => {
      // The client may have continued already and may now wait for something else.
      if (client.state === state) this.unpark(client);
    });
  }

  /** No later turn comes during a long script, and a client that waits for one may be about to kill it. */
  continueDuringScript(caller: Client): void {
    for (const client of this.turnShare.take((it) => it !== caller && it.kind === "normal")) {
      if (waitsForTurn(client)) this.unpark(client);
    }
  }

  /**
   * Continues a client. `measuredCommands` is 1 after a command that the host has run. `skips` is true after a command
   * of the engine that blocked.
   */
  private unpark(client: Client, measuredCommands = 0, skips = false): void {
    if (client.closed || client.state === ClientState.Closing) return;
    const { call, running } = this.parts;
    this.node.clients.setState(client, ClientState.Ready);
    if (client.parked) {
      client.parked = false;
      call.beginSegment();
      call.client = client;
      running.checkDeadline();
      const { handle } = client;
      const first = skips
        ? this.engine.skipBlocked(handle, call.nowMs)
        : this.engine.resume(handle, call.nowMs);
      const before = measuredCommands + client.measuredCommands;
      client.measuredCommands = 0;
      running.run(client, first, before);
      running.endTurn();
    }
    while (client.state === ClientState.Ready) {
      const chunk = client.held.shift();
      if (chunk === undefined) break;
      this.node.clients.memory.add(-chunk.length);
      running.receive(client, chunk);
    }
    if (client.state === ClientState.Ready) client.link.resumeReading();
    client.onCaughtUp?.();
  }

  /** Ends the host command in which the client waited with this reply. */
  endHostCommand(client: Client, reply: ReplyValue, row?: CommandRow): void {
    this.parts.replies.addReply(client, reply, row);
    if (client.closeAfterReply) this.closeAfterWait(client);
    else this.unpark(client, 1);
  }

  /** Replies to the client's blocked command, which is not run again. */
  endBlockedCommand(client: Client, reply: ReplyValue): void {
    this.parts.replies.addReply(client, reply);
    if (client.closeAfterReply) this.closeAfterWait(client);
    else this.unpark(client, 0, true);
  }

  /** Called when the transport has sent all pending bytes. */
  onDrained(client: Client): void {
    client.overSoftLimitSinceMs = 0;
    client.diversion?.onDrained();
    if (client.state === ClientState.Congested) this.unparkLater(client);
  }

  // Ending.

  /** Closes a client after the reply that ended its wait. */
  private closeAfterWait(client: Client): void {
    const { call, replies } = this.parts;
    call.client = client;
    replies.flushOutput(client);
    this.closeAfterReplies(client);
    call.clear();
  }

  /** Closes the connection after the last reply; no more input is read. */
  closeAfterReplies(client: Client): void {
    if (client.closed) return;
    this.node.clients.setState(client, ClientState.Closing);
    client.link.closeAfterSending();
  }

  /** Ends a client after `Yield.Close`. The engine sets the flag when it had no memory for the rest of the input. */
  closeForEngine(client: Client): void {
    this.parts.replies.flushOutput(client);
    if (client.isCutOff) this.node.limits.closeForOutput(client);
    const lacksMemory = (this.engine.clientFlags(client.handle) & ClientFlag.Closing) !== 0;
    if (lacksMemory && !client.closed && client.kind !== "master") this.closeForMemory(client);
    else this.closeAfterReplies(client);
  }

  /** Ends a client whose input does not fit into memory or exceeds the limit. */
  closeForInputLimit(client: Client): void {
    this.parts.replies.flushOutput(client);
    // After a partial resync our primary would send the same again, for ever: its stream ends like one that is damaged.
    if (client.kind === "master") this.closeAfterReplies(client);
    else if (this.engine.inputLackedMemory) this.closeForMemory(client);
    else this.dropForInput(client);
  }

  /** The rest of the command cannot be stored, so the connection ends. The client and the log get the reason. */
  private closeForMemory(client: Client): void {
    const description = this.node.clients.describeForLog(client);
    this.node.log.warning(`Closing client whose command does not fit into memory: ${description}`);
    const reply = error("OOM not enough memory to receive the command. Closing the connection.");
    this.parts.replies.addReply(client, reply);
    this.parts.replies.flushOutput(client);
    if (client.closed) return;
    this.node.clients.setState(client, ClientState.Closing);
    this.closeWhenQuiet(client, lingerChecksMax);
  }

  /** Most clients read only when they have sent the whole command. Closing earlier would show them only a reset. */
  private closeWhenQuiet(client: Client, checksLeft: number): void {
    const bytesBefore = client.inputBytes;
    this.node.system.after(lingerCheckMs, () => {
      const isSending = !client.closed && client.inputBytes > bytesBefore;
      if (isSending && checksLeft > 0) this.closeWhenQuiet(client, checksLeft - 1);
      else this.closeAfterReplies(client);
    });
  }

  private dropForInput(client: Client): void {
    const description = this.node.clients.describeForLog(client);
    this.node.log.warning(`Closing client that reached max query buffer length: ${description}`);
    this.node.diagnostics.stats.clientsClosedForInput++;
    this.node.clients.drop(client);
  }
}

/** A client with pending replies continues when they are sent. */
function waitsForTurn(client: Client): boolean {
  return client.state === ClientState.Congested && !isCongested(client);
}

/** Returns true when the peer leaves too many replies unread. */
function isCongested(client: Client): boolean {
  return client.link.pendingBytes > repliesAheadBytesMax && client.kind === "normal";
}
