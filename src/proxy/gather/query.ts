/** Runs one time series query across all shards, and retries until every slot is covered. */
import { partMarker, partVersion } from "../../../assembly/abi.ts";
import { backOff } from "../../base/backoff.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import {
  forwardLossesMax,
  hostReplyCopies,
  queryPartMsMax,
  queryPartsBytesMax,
  queryRetryMsMax,
} from "../../base/limits.ts";
import { addressText } from "../../base/net/address.ts";
import type { Text } from "../../base/redis/reply.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import { slotNumbers, slotRangesText, slotSet } from "../../cluster/slots/slot-bitmap.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { type Gathered, partsTooLarge, type Question } from "../../node/execution/parts.ts";
import { noteGarbage } from "../../node/system.ts";
import type { Link, Loss } from "../../resp/link.ts";
import { parseClusterNodes } from "../../resp/node-lines.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import { type Identity, nodeIdentity } from "../owners/login.ts";
import type { Shards } from "../owners/shards.ts";
import type { QueryLinks } from "./links.ts";

/** The dependencies and state shared by all cross-shard queries of a node. */
export interface QueryModules {
  readonly node: BareNode;
  readonly queries: ClusterQueries;
  readonly shards: Shards;
  readonly links: QueryLinks;
  /** Memory used by the replies to all running queries. It counts towards the node's client memory limit. */
  heldBytes: number;
}

/** The slots that one node's partial result must cover, either as their owner or as the target of their migration. */
interface Duty {
  readonly id: string;
  readonly slots: Uint8Array;
  readonly isTarget: boolean;
}

interface OpenRequest {
  readonly id: string;
  readonly sentMs: number;
  link: Link | undefined;
}

const passingError = /^(?:CLUSTERDOWN|LOADING|MASTERDOWN|BUSY|MOVED|TRYAGAIN) /;
const unknownCommand = /^ERR unknown command/;
const clusterNodes = ["CLUSTER", "NODES"].map(latin1);
const silent = "does not answer";

/**
 * One cross-shard query. It must find every series that exists throughout the query, even one that migrates meanwhile.
 * The slot map from the cluster bus therefore only determines which nodes are asked. A slot counts as covered in two
 * cases:
 *
 * - A node owned the slot, and was not migrating its keys away, when it selected the data for its partial result.
 * - The owner was migrating the slot's keys away, and the target's partial result covers the slot. The target is asked
 *   after the owner has answered. The owner deletes a key only once the target has it, so at least one of them has seen
 *   each key.
 *
 * A node that does not support time series returns no partial result, so its slots are read from CLUSTER NODES. Slots
 * that remain uncovered after a round of requests are retried for up to `Shards.patienceMs`.
 */
export class Query {
  private readonly identity: Identity;
  /** The partial results, in order of arrival. If a key appears in two of them, the engine uses the first. */
  private readonly texts: string[] = [];
  private bytes = 0;
  /** The requests of the current round that have not been answered yet. */
  private readonly open = new Set<OpenRequest>();
  private uncovered: number[] = [];
  /** The reason why the first slot in `uncovered` is not covered. It is reported if the query fails. */
  private cause = "";
  private dueMs = Number.POSITIVE_INFINITY;
  private pauseMs = 1;
  /** For each node ID, the number of links that were lost while the node was working on a request of this query. */
  private readonly losses = new Map<string, number>();
  private hasEnded = false;

  constructor(
    private readonly modules: QueryModules,
    private readonly question: Question,
    private readonly onEnd: () => void,
  ) {
    const { user = "default", password } = question.client;
    this.identity = { user, password };
  }

  start(): void {
    this.beginRound(this.modules.queries.slotsByOwner());
    this.watch();
  }

  /**
   * Ends the query, frees its resources, and answers the client. If the client has disconnected, there is no `outcome`.
   */
  end(outcome?: Gathered): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.modules.heldBytes -= this.bytes * hostReplyCopies;
    noteGarbage(this.modules.node.system, this.bytes);
    for (const { link } of this.open) link?.close();
    this.onEnd();
    if (outcome !== undefined) this.question.answer(outcome);
    this.texts.length = 0;
  }

  /** Makes the pauses between rounds short again, because the other shards are about to learn of a new primary too. */
  resetPause(): void {
    this.pauseMs = 1;
  }

  private fail(cause: string): void {
    this.end({ kind: "error", text: `ERR TSDB: the answer would be incomplete, because ${cause}` });
  }

  // Rounds of requests.

  /** Groups slots by the ID of their owner. Unassigned slots are grouped under "". */
  private byOwner(slots: readonly number[]): Map<string, Uint8Array> {
    const groups = Map.groupBy(slots, (slot) => this.modules.queries.ownerOf(slot) ?? "");
    return new Map(Array.from(groups, ([id, own]) => [id, slotSet(own)]));
  }

  /**
   * Asks each owner for its partial result. If any owner is unavailable, none is asked, to avoid spending work on a
   * query that cannot currently succeed.
   */
  private beginRound(owners: ReadonlyMap<string, Uint8Array>): void {
    const { shards, queries, node } = this.modules;
    const absentId = [...owners.keys()].find((id) => shards.isSilent(id));
    if (absentId === undefined) {
      for (const [id, slots] of owners) this.askForPart({ id, slots, isTarget: false });
      return;
    }
    const absent = queries.node(absentId);
    // Keep retrying only if a failover may still replace the unavailable owner.
    if (absent === null) this.fail("some slots have no owner");
    else if (node.clock.steadyMs() - absent.dataReceivedMs > shards.patienceMs)
      this.fail(this.blame(absentId, silent));
    else {
      this.miss([...owners.values()].flatMap(slotNumbers), this.blame(absentId, silent));
      this.endRound();
    }
  }

  private miss(slots: readonly number[], cause: string): void {
    if (this.uncovered.length === 0) this.cause = cause;
    this.uncovered.push(...slots);
  }

  private endRound(): void {
    const { node, shards } = this.modules;
    const { uncovered } = this;
    const nowMs = node.clock.steadyMs();
    this.dueMs = Math.min(this.dueMs, nowMs + shards.patienceMs);
    this.uncovered = [];
    this.pauseMs = backOff(this.pauseMs, queryRetryMsMax);
    if (uncovered.length === 0) this.end({ kind: "parts", texts: [...this.texts] });
    else if (nowMs > this.dueMs) this.fail(this.cause);
    else this.after(this.pauseMs, () => this.beginRound(this.byOwner(uncovered)));
  }

  /**
   * Periodically checks for stuck requests, because a frozen or unreachable node does not close its connections. A node
   * that still responds on the cluster bus gets more time, because its partial result may be large.
   */
  private watch(): void {
    const { node, shards } = this.modules;
    for (const { id, sentMs, link } of [...this.open]) {
      if (shards.isSilent(id)) link?.close(silent);
      else if (node.clock.steadyMs() - sentMs > queryPartMsMax)
        this.fail(this.blame(id, `has not replied in ${queryPartMsMax / 1000} seconds`));
    }
    this.after(queryRetryMsMax, () => this.watch());
  }

  private after(milliseconds: number, action: () => void): void {
    if (!this.hasEnded) this.modules.shards.after(milliseconds, () => this.inTurn(action));
  }

  /**
   * Defers the action to the end of the event loop iteration, because timers and replies can also arrive in the middle
   * of a long-running script. The action is skipped if the query has ended by then.
   */
  private inTurn(action: () => void): void {
    this.modules.node.execution.onTurnEnd(() => this.hasEnded || action());
  }

  private blame(id: string, what: string): string {
    const shard = this.modules.queries.node(id);
    return `the shard at ${shard === null ? id : addressText(shard)} ${what}`;
  }

  // Requests to a single node.

  private askForPart(duty: Duty): void {
    const [name = "", ...rest] = this.question.words;
    const marker = `${partMarker}:${duty.isTarget ? "ASK " : ""}${slotRangesText(duty.slots)}`;
    this.send(duty, [name, marker, ...rest], (reply) => {
      if (!isError(reply, unknownCommand)) this.onPart(duty, reply);
      // The node may support time series and have only this command disabled by `rename-command`. TS.GET tells which.
      else
        this.send(duty, ["TS.GET"], (other) => {
          if (!isError(other, unknownCommand)) this.onRefusal(duty, reply);
          else if (!duty.isTarget) this.askForSlots(duty, true);
        });
    });
  }

  private onPart(duty: Duty, reply: Reply): void {
    const [version, part, missed, leaving] = reply.items;
    const isPart = version?.type === "integer" && version.text === String(partVersion);
    if (!isPart || part === undefined || missed === undefined || leaving === undefined) {
      this.onRefusal(duty, reply);
      return;
    }
    this.texts.push(part.text);
    const slotsIn = ({ items }: Reply): number[] => items.map(({ text }) => Number(text));
    this.missAt(duty.id, slotsIn(missed));
    if (leaving.items.length > 0)
      this.askForSlots({ ...duty, slots: slotSet(slotsIn(leaving)) }, false);
  }

  private missAt(id: string, slots: readonly number[]): void {
    if (slots.length > 0) this.miss(slots, this.blame(id, `does not serve slot ${slots[0]}`));
  }

  /**
   * Reads CLUSTER NODES from the owner of the slots, because only the owner knows where they are migrating, and then
   * queries the migration targets. `isEmpty` means that the owner has no time series, so the slots that it is not
   * migrating count as covered.
   */
  private askForSlots(duty: Duty, isEmpty: boolean): void {
    const { node } = this.modules;
    const row = node.commands.lookupLine(clusterNodes);
    const isDenied = row && node.access.dryRun(this.identity.user, row, clusterNodes, 0);
    const onReply = (reply: Reply): void => {
      const own = parseClusterNodes(reply.text).find(({ id }) => id === duty.id);
      if (own?.flags.includes("myself") !== true) {
        this.onRefusal(duty, reply);
        return;
      }
      const moves = own.openSlots.join().matchAll(/\[(\d+)->-(\w+)\]/g);
      const targets = new Map(Array.from(moves, ([, slot, id = ""]) => [Number(slot), id]));
      const nextOf = (slot: number): string => {
        if (!own.slots.some(({ first, last }) => first <= slot && slot <= last)) return "missed";
        return targets.get(slot) ?? (isEmpty ? "covered" : "missed");
      };
      for (const [id, slots] of Map.groupBy(slotNumbers(duty.slots), nextOf)) {
        if (id === "covered") continue;
        if (id === "missed") this.missAt(duty.id, slots);
        else if (this.modules.shards.isSilent(id)) this.miss(slots, this.blame(id, silent));
        else this.askForPart({ id, slots: slotSet(slots), isTarget: true });
      }
    };
    this.send(duty, clusterNodes, onReply, isDenied ? nodeIdentity(node) : this.identity);
  }

  /**
   * Sends one request and passes its reply to `next`. The round ends as soon as no request is outstanding, so `next`
   * must send any follow-up requests synchronously.
   */
  private send(
    duty: Duty,
    words: readonly Text[],
    next: (reply: Reply) => void,
    identity = this.identity,
  ): void {
    if (this.hasEnded) return;
    const { node, links } = this.modules;
    const open: OpenRequest = { id: duty.id, sentMs: node.clock.steadyMs(), link: undefined };
    const done = (outcome: Reply | Loss, wasSent: boolean): void => {
      // Another query may reuse the link from now on, so this query must no longer close it.
      open.link = undefined;
      this.inTurn(() => {
        this.open.delete(open);
        if (outcome.type === "loss") this.onLoss(duty, outcome, wasSent);
        else if (wasSent) next(outcome);
        else this.onRefusal(duty, outcome);
        if (this.open.size === 0 && !this.hasEnded) this.endRound();
      });
    };
    const { database } = this.question;
    const admits = (bytes: number): boolean => this.admits(bytes);
    this.open.add(open);
    open.link = links.send({ ...identity, id: duty.id, database, words, admits, done });
  }

  private admits(bytes: number): boolean {
    const hasRoom = bytes * hostReplyCopies <= this.modules.node.limits.roomBytes;
    if (!hasRoom || this.bytes + bytes > queryPartsBytesMax)
      this.end({ kind: "error", text: partsTooLarge });
    if (this.hasEnded) return false;
    this.bytes += bytes;
    this.modules.heldBytes += bytes * hostReplyCopies;
    return true;
  }

  private onRefusal({ id, slots }: Duty, reply: Reply): void {
    const what =
      reply.type === "error"
        ? `replies: ${reply.text}`
        : "has an incompatible time series implementation";
    if (isError(reply, passingError)) this.miss(slotNumbers(slots), this.blame(id, what));
    else this.fail(this.blame(id, what));
  }

  /**
   * Handles a lost link. Retries are limited, because the query itself may be causing the disconnections, for example
   * by exceeding the other node's output buffer limit.
   */
  private onLoss({ id, slots }: Duty, { code, text }: Loss, wasSent: boolean): void {
    const count = (this.losses.get(id) ?? 0) + Number(wasSent && code !== "closed");
    this.losses.set(id, count);
    const cause = this.blame(id, code === "closed" ? silent : `cannot be asked: ${text}`);
    if (count < forwardLossesMax) this.miss(slotNumbers(slots), cause);
    else this.fail(`${cause}. Its client-output-buffer-limit may be too low`);
  }
}
