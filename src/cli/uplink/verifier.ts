/**
 * Asks the centre about keys: for their cursors before they are sent, and now and then whether it still has them. Only a few
 * questions are under way at a time, and keys with a backlog come first, so that even a short connection carries data.
 */
import { backOff } from "../../base/backoff.ts";
import { dayMs } from "../../base/text/duration.ts";
import { policyScript, scripts } from "../../uplink/centre.ts";
import type { Verdict } from "../../uplink/copy.ts";
import type { Connection } from "./connection.ts";
import { keysInTurn, keysToAsk } from "./heartbeat.ts";
import { type Key, longestWaitingFirst } from "./key.ts";
import type { Line } from "./line.ts";
import type { Peer } from "./peer.ts";
import type { Servers } from "./servers.ts";

/** The size of a usual question. All unanswered questions together may take as many bytes as one batch. */
export const questionBytes = 256;
const beatsPerPolicy = 30;

export interface VerifierModules {
  readonly keys: ReadonlyMap<string, Key>;
  readonly centre: Servers;
  readonly line: Line;
  /** `isNews`: the key has just been verified, or is no longer. */
  onVerdict(key: Key, verdict: Verdict, isNews: boolean): void;
  hasUrgentKeys(): boolean;
  /** Sends a write without items. */
  touch(key: Key): void;
}

/** What is known about one node of the centre. */
interface NodeState {
  connection: Connection | undefined;
  beatMs: number;
  /** A heartbeat needs a write of this process, because the order of earlier ones is unknown. */
  needsWrite: boolean;
  policy: string;
  policyDueMs: number;
}

export class Verifier {
  private readonly urgent = new Set<Key>();
  private readonly routine = new Set<Key>();
  private questions = 0;
  private readonly nodes = new WeakMap<Peer, NodeState>();
  /** The centre has lost writes, so all keys must be checked. If it keeps evicting keys, the pause between such sweeps doubles. */
  private isSuspect = false;
  private sweptMs = 0;
  private sweepPauseMs = 0;

  constructor(
    private readonly heartbeatMs: number,
    private readonly modules: VerifierModules,
  ) {}

  /** The `maxmemory-policy` of each node that has told it. */
  get policies(): string[] {
    return this.modules.centre.primaries.map((peer) => this.stateOf(peer).policy);
  }

  get isSweepDelayed(): boolean {
    return this.isSuspect && performance.now() < this.sweptMs + this.sweepPauseMs;
  }

  /** The centre has lost writes, and this key has not been checked since. */
  isInDoubt({ checkedMs }: Key): boolean {
    return (this.isSuspect && !this.isSweepDelayed) || (checkedMs > 0 && checkedMs < this.sweptMs);
  }

  /** Queues a question for the key, if it needs one. */
  consider(key: Key): void {
    const { track } = key;
    if (needsQuestion(key))
      (track.hasBacklog || track.waiting > 0 ? this.urgent : this.routine).add(key);
    this.pump();
  }

  /** The questions also keep an idle connection open in routers, and find a dead one. */
  beat(): void {
    const { centre, keys } = this.modules;
    for (const key of keysInTurn([...keys.values()], this.heartbeatMs)) key.check = "full";
    for (const peer of centre.openPeers) this.beatAt(peer, false);
  }

  /** A new connection may lead to a server that has lost writes. A heartbeat finds that, too. */
  onCentreNews(): void {
    for (const peer of this.modules.centre.openPeers) {
      if (this.stateOf(peer).connection !== peer.connection) this.beatAt(peer, true);
    }
  }

  sweepIfDue(nowMs: number): void {
    const overdueMs = nowMs - this.sweptMs - this.sweepPauseMs;
    if (!this.isSuspect || overdueMs < 0) return;
    const doubledMs = overdueMs > dayMs ? 0 : backOff(this.sweepPauseMs, dayMs);
    this.sweepPauseMs = Math.max(this.heartbeatMs, doubledMs);
    this.sweptMs = nowMs;
    this.isSuspect = false;
    for (const key of this.modules.keys.values()) key.check = "full";
  }

  private beatAt(peer: Peer, isNewConnection: boolean): void {
    const state = this.stateOf(peer);
    const connection = peer.connection!;
    const keys = [...this.modules.keys.values()].filter((key) => key.peer === peer);
    state.connection = connection;
    state.needsWrite = keys.every(({ writtenMs }) => writtenMs === 0);
    const asked = isNewConnection && state.needsWrite ? keys : keysToAsk(keys, state.beatMs);
    for (const key of asked) key.check ??= "head";
    state.beatMs = performance.now();
    const needy = keys.filter(needsQuestion);
    for (const key of longestWaitingFirst(needy)) this.consider(key);
    if (state.beatMs >= state.policyDueMs) void this.askPolicy(state, connection);
    else if (needy.length === 0) void this.modules.line.send(connection, ["PING"]);
  }

  private async askPolicy(state: NodeState, connection: Connection): Promise<void> {
    // A proxy may end the connection for a script without keys, so this is not repeated on the next one.
    state.policyDueMs = performance.now() + beatsPerPolicy * this.heartbeatMs;
    const reply = await this.modules.line.send(connection, ["EVAL", policyScript, "0"]);
    if (reply !== undefined) state.policy = reply.type === "string" ? reply.text : "";
  }

  private pump(): void {
    const questionsMax = this.modules.line.batchBytes / questionBytes;
    const routineMax = this.modules.hasUrgentKeys() ? 0 : questionsMax / 2;
    for (const queue of [this.urgent, this.routine]) {
      for (const key of queue) {
        if (this.questions >= (queue === this.urgent ? questionsMax : routineMax)) break;
        queue.delete(key);
        if (needsQuestion(key)) void this.ask(key, key.peer!);
      }
    }
  }

  private async ask(key: Key, peer: Peer): Promise<void> {
    const { copy } = key.track;
    const { epoch } = copy;
    const { check } = key;
    key.check = undefined;
    key.isAsking = true;
    this.questions++;
    const isBrief = check === "head" && copy.isVerified;
    const verdict = await (isBrief ? this.askHead(key, peer) : this.askFully(key, peer));
    this.questions--;
    key.isAsking = false;
    if (verdict === undefined) key.check ??= check;
    else this.modules.onVerdict(key, verdict, epoch !== copy.epoch);
    const state = this.stateOf(peer);
    // In a disputed key, our write would look like a sign of life from the other site.
    const isSuitable = copy.isVerified && copy.head !== "" && copy.rival === "";
    if (verdict !== undefined && state.needsWrite && isSuitable) {
      state.needsWrite = false;
      this.modules.touch(key);
    }
    this.pump();
  }

  /** The question follows the key's batches, so the answer must name the last of them. */
  private async askHead({ track }: Key, peer: Peer): Promise<Verdict | undefined> {
    const { head, stateKey, epoch } = track.copy;
    const reply = await this.modules.line.send(peer.connection!, ["HGET", stateKey, "head"]);
    if (reply === undefined) return undefined;
    if (reply.text === head) return { kind: "taken" };
    if (epoch === track.copy.epoch) track.doubt();
    return { kind: "stale" };
  }

  private async askFully(key: Key, peer: Peer): Promise<Verdict | undefined> {
    const { track } = key;
    const wasMissing = isMissing(key);
    const question = track.copy.question();
    const reply = await this.modules.line.run(peer, scripts[track.source.type], question.words);
    if (reply === undefined) return undefined;
    this.modules.centre.note(peer, reply);
    const verdict = track.onAnswer(question, reply);
    const hasLost =
      verdict.kind === "rolledBack" ||
      verdict.kind === "erased" ||
      verdict.kind === "partsLost" ||
      (isMissing(key) && !wasMissing && key.checkedMs > 0);
    // A loss that the present sweep has found needs no further sweep.
    this.isSuspect ||= hasLost && key.checkedMs >= this.sweptMs;
    if (verdict.kind === "rolledBack") this.sweepPauseMs = 0;
    if (verdict.kind !== "stale") key.checkedMs = performance.now();
    return verdict;
  }

  private stateOf(peer: Peer): NodeState {
    let state = this.nodes.get(peer);
    if (state === undefined) {
      state = { connection: undefined, beatMs: 0, needsWrite: true, policy: "", policyDueMs: 0 };
      this.nodes.set(peer, state);
    }
    return state;
  }
}

function isMissing({ track }: Key): boolean {
  return track.evicted > 0 || track.hasVanished;
}

function needsQuestion({ track, peer, check, isAsking, isGone, failure }: Key): boolean {
  if (isAsking || isGone || failure?.isPaused || peer?.connection === undefined) return false;
  return check !== undefined || !track.copy.isVerified;
}
