import { CommandStat, Client as Field, Frame, Yield } from "../../../assembly/abi.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { error, nullArray, type ReplyValue } from "../../base/redis/reply.ts";
import type { BlockedClient } from "../clients/blocked.ts";
import { type Client, ClientState } from "../clients/client.ts";
import type { CurrentCall } from "../clients/current-call.ts";
import type { Commons } from "../commons.ts";
import type { Parking } from "./parking.ts";
import { type Gathered, partsTooLarge, type Question } from "./parts.ts";
import type { Replies } from "./replies.ts";
import type { Timing } from "./timing.ts";
import type { TurnEnd } from "./turn-end.ts";

/**
 * Blocks and unblocks clients that wait for keys or for replies from other shards. `clients/blocked.ts` records which
 * client waits for which key.
 */
export class Blocking {
  /** `Clock.steadyMs` at which the timer for the next deadline fires; Infinity if there is none. */
  private deadlineTimerMs = Number.POSITIVE_INFINITY;

  constructor(
    private readonly node: Commons,
    private readonly parts: {
      readonly call: CurrentCall;
      readonly timing: Timing;
      readonly replies: Replies;
      readonly parking: Parking;
      readonly turnEnd: TurnEnd;
    },
  ) {}

  /** Parks a client whose command found no data, until one of its keys is ready. */
  block(client: Client): void {
    const { engine } = this.node;
    const { blocked } = this.node.clients;
    const { timing, parking } = this.parts;
    const database = engine.clientWord(client.handle, Field.Database);
    timing.measureBlocking(client);
    blocked.add(client, database, this.node.clock.steadyMs());
    parking.parkAs(client, ClientState.Blocked);
    if (client.closed) return;
    client.hostCommand = "";
    client.link.onBlocked?.();
    this.scheduleDeadline();
  }

  /** Parks a client until all shards have sent their parts of its query. With those, the command runs again. */
  awaitParts(client: Client, gather: (question: Question) => void): void {
    const { engine } = this.node;
    const { parking, turnEnd } = this.parts;
    const command = engine.frameWord(Frame.CommandId);
    const words = engine.arguments.copies();
    const database = engine.clientWord(client.handle, Field.Database);
    parking.parkAs(client, ClientState.Blocked);
    client.hostCommand = "";
    const onGathered = (outcome: Gathered): void => {
      if (client.state !== ClientState.Blocked) return;
      if (outcome.kind === "parts" && engine.adoptParts(client.handle, outcome.texts)) {
        parking.unparkLater(client);
        return;
      }
      engine.counters.addCommandStat(command, CommandStat.Calls, 1);
      engine.counters.addCommandStat(command, CommandStat.Failed, 1);
      const text = outcome.kind === "error" ? outcome.text : partsTooLarge;
      parking.endBlockedCommand(client, error(latin1(text)));
    };
    const answer = (outcome: Gathered): void => turnEnd.add(() => onGathered(outcome));
    turnEnd.add(() => client.closed || gather({ client, words, database, answer }));
  }

  /**
   * Runs the commands of clients whose keys are ready. The current client's replies must have been taken out before.
   */
  serveReady(): void {
    const { blocked } = this.node.clients;
    const { call } = this.parts;
    if (!blocked.hasReady || call.outer !== undefined) return;
    // The running script, which has made the keys ready, may change them again.
    if (call.suspended !== undefined) return;
    const current = call.client;
    call.outer = current;
    blocked.serve((waiting, argument) => this.serveOne(waiting, argument));
    call.outer = undefined;
    call.client = current;
    if (current === undefined) call.freeClosedClients();
  }

  /** Returns true when the client has its reply. Its input after that command is executed at the end of the turn. */
  private serveOne(blocked: BlockedClient, argument: number): boolean {
    const { engine, clock } = this.node;
    const { call, timing, replies, parking } = this.parts;
    const { client } = blocked;
    call.client = client;
    const startedMs = clock.monotonicMs();
    // A key that expired during the transaction that wrote it must not serve a client.
    call.nowMs = clock.wallMs(startedMs);
    const yielded = engine.serveBlocked(client.handle, call.nowMs, argument);
    if (yielded === Yield.Blocked) {
      this.node.clients.blocked.retryIn(blocked, engine.blockedRetryMs, clock.steadyMs());
      if (blocked.retry !== undefined) this.scheduleDeadline();
      replies.flushOutput(client);
      return false;
    }
    this.node.clients.blocked.remove(client);
    const elapsed = (clock.monotonicMs() - startedMs) * 1000;
    timing.measureUnblocked(blocked, elapsed, blocked.argv);
    replies.flushOutput(client);
    if (yielded === Yield.Close) parking.closeForEngine(client);
    else if (!client.closed) parking.unparkLater(client);
    return true;
  }

  /**
   * Ends a client's wait for CLIENT UNBLOCK. That counts as a failure of its command, whatever the reply. The slow log
   * shows the command without arguments, because Redis has freed them by then. Returns false if it was not waiting.
   */
  unblockByCommand(client: Client, reply: ReplyValue | undefined): boolean {
    const { node } = this;
    const { timing } = this.parts;
    const blocked = node.clients.blocked.get(client);
    if (blocked !== undefined) {
      node.engine.counters.addCommandStat(blocked.command, CommandStat.Failed, 1);
      timing.measureUnblocked(blocked, 0, []);
      return this.unblock(client, reply ?? nullArray);
    }
    if (!node.clients.waits.end(client, reply)) return false;
    timing.measureHostUnblocked(client);
    return true;
  }

  /** Ends a client's wait for a key with this reply. Returns false if it was not waiting for one. */
  unblock(client: Client, reply: ReplyValue): boolean {
    if (!this.node.clients.blocked.remove(client)) return false;
    this.replyLater(client, reply);
    return true;
  }

  private replyLater(client: Client, reply: ReplyValue): void {
    const { turnEnd, parking } = this.parts;
    turnEnd.add(() => {
      if (client.closed || client.state !== ClientState.Blocked) return;
      parking.endBlockedCommand(client, reply);
    });
  }

  /** Sets a timer for the next deadline, which replies to clients whose timeout has passed, or runs commands again. */
  private scheduleDeadline(): void {
    const { node } = this;
    const { clock, system } = node;
    const deadlineMs = node.clients.blocked.findNextDeadlineMs();
    if (deadlineMs >= this.deadlineTimerMs) return;
    this.deadlineTimerMs = deadlineMs;
    const delayMs = Math.max(0, deadlineMs - clock.steadyMs());
    system.after(Math.min(delayMs, timerMsMax), () => {
      if (this.deadlineTimerMs === deadlineMs) this.deadlineTimerMs = Number.POSITIVE_INFINITY;
      // During a pause the data must not change.
      node.clients.blocked.noteRetries(
        clock.steadyMs(),
        node.pauses.isInForce ? pausedRetryMs : undefined,
      );
      if (node.clients.blocked.hasReady) this.parts.turnEnd.add(() => this.serveReady());
      for (const client of node.clients.blocked.takeOverdue(clock.steadyMs())) {
        this.replyLater(client, nullArray);
      }
      this.scheduleDeadline();
    });
  }
}

/** The longest delay that a timer accepts. */
const timerMsMax = 0x7fffffff;
/** How often a command that must run again looks whether a pause has ended. */
const pausedRetryMs = 50;
