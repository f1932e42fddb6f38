/**
 * Queries the centre for the forwarder: it fetches each key's cursors before the key is sent, and periodically checks
 * that the centre still has the data. Only a few queries are in flight at a time, and keys with a backlog come first,
 * so that even a short-lived connection carries some data.
 */
import { backOff } from "../base/backoff.ts";
import { dayMs } from "../base/text/duration.ts";
import { evictsAnyKey, policyScript, scripts } from "../uplink/centre.ts";
import type { Verdict } from "../uplink/copy.ts";
import type { Connection } from "./connection.ts";
import { keysInTurn, keysToAsk } from "./heartbeat.ts";
import { isMissing, type Key, longestWaitingFirst } from "./key.ts";
import type { Line } from "./line.ts";
import type { Peer } from "./peer.ts";
import type { Servers } from "./servers.ts";

/** The typical size of a query to the centre. The queries in flight may together be as large as one batch. */
export const questionBytes = 256;
const beatsPerPolicy = 30;

export interface VerifierModules {
  readonly keys: ReadonlyMap<string, Key>;
  readonly centre: Servers;
  readonly line: Line;
  /** Receives the result of a query. `isNews` is true if the key has just become verified or unverified. */
  onVerdict(key: Key, verdict: Verdict, isNews: boolean): void;
  hasUrgentKeys(): boolean;
  /** Sends the centre a write that carries no data, and only changes the key's `head` field. */
  touch(key: Key): void;
}

/** What is known about one node of the centre. */
interface NodeState {
  connection: Connection | undefined;
  beatMs: number;
  /**
   * True until this process has written to the node. A heartbeat checks the most recent write, and the order of writes
   * made by earlier processes is unknown.
   */
  needsWrite: boolean;
  policy: string;
  policyDueMs: number;
  /** How often the pause between queries has doubled since the policy last changed, or was found to be safe. */
  policyDoublings: number;
}

export class Verifier {
  private readonly urgent = new Set<Key>();
  private readonly routine = new Set<Key>();
  private questions = 0;
  private readonly nodes = new WeakMap<Peer, NodeState>();
  /**
   * True if the centre has lost writes, so that a sweep (a check of all keys) is needed. If the centre keeps evicting
   * keys, the pause between sweeps doubles.
   */
  private isSuspect = false;
  private sweptMs = 0;
  private sweepPauseMs = 0;

  constructor(
    private readonly heartbeatMs: number,
    private readonly modules: VerifierModules,
  ) {}

  /** The `maxmemory-policy` of each primary of the centre, or "" where it is unknown. */
  get policies(): string[] {
    return this.modules.centre.primaries.map((peer) => this.stateOf(peer).policy);
  }

  get isSweepDelayed(): boolean {
    return this.isSuspect && performance.now() < this.sweptMs + this.sweepPauseMs;
  }

  /** Whether the centre has lost writes and this key has not been checked since. */
  isInDoubt({ checkedMs }: Key): boolean {
    return (this.isSuspect && !this.isSweepDelayed) || (checkedMs > 0 && checkedMs < this.sweptMs);
  }

  /** Queues a query to the centre for this key, if it needs one. */
  consider(key: Key): void {
    const { track } = key;
    if (needsQuestion(key))
      (track.hasBacklog || track.waiting > 0 ? this.urgent : this.routine).add(key);
    this.pump();
  }

  /**
   * Runs one heartbeat, which checks a few keys on each connected node. This traffic also keeps routers from dropping
   * an idle connection, and detects a dead connection.
   */
  beat(): void {
    const { centre, keys } = this.modules;
    for (const key of keysInTurn([...keys.values()], this.heartbeatMs)) key.check = "full";
    for (const peer of centre.openPeers) this.beatAt(peer, false);
  }

  /** Runs a heartbeat on each new connection, because it may lead to a server that has lost writes. */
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
    const periodMs = beatsPerPolicy * this.heartbeatMs;
    // The query is repeated early if it fails, or causes a warning that the operator may act on. The pauses grow,
    // because a proxy may close the connection on every script without keys, and the policy may be intended.
    const askAgainEarly = (): void => {
      const pauseMs = backOff(this.heartbeatMs, periodMs, ++state.policyDoublings);
      state.policyDueMs = performance.now() + pauseMs;
    };
    askAgainEarly();
    const reply = await this.modules.line.send(connection, ["EVAL", policyScript, "0"]);
    if (reply === undefined || reply.type === "error") return;
    const policy = reply.type === "string" ? reply.text : "";
    if (evictsAnyKey(policy) && policy === state.policy) return;
    state.policy = policy;
    state.policyDoublings = 0;
    if (evictsAnyKey(policy)) askAgainEarly();
    else state.policyDueMs = performance.now() + periodMs;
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
    // Avoid a key that two sites compete for. Our write there would be mistaken for a sign that the other site is still
    // active.
    const isSuitable = copy.isVerified && copy.head !== "" && copy.rival === "";
    if (verdict !== undefined && state.needsWrite && isSuitable) {
      state.needsWrite = false;
      this.modules.touch(key);
    }
    this.pump();
  }

  /**
   * Checks the centre's `head` field, the ID of the key's last write. The query is pipelined after the key's batches,
   * so the reply must be the ID of the last batch sent.
   */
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
    // A loss triggers a check of all keys, unless it was found by such a check that is already in progress.
    this.isSuspect ||= hasLost && key.checkedMs >= this.sweptMs;
    if (verdict.kind === "rolledBack") this.sweepPauseMs = 0;
    if (verdict.kind !== "stale") key.checkedMs = performance.now();
    return verdict;
  }

  private stateOf(peer: Peer): NodeState {
    let state = this.nodes.get(peer);
    if (state === undefined) {
      state = {
        connection: undefined,
        beatMs: 0,
        needsWrite: true,
        policy: "",
        policyDueMs: 0,
        policyDoublings: 0,
      };
      this.nodes.set(peer, state);
    }
    return state;
  }
}

function needsQuestion({ track, peer, check, isAsking, isGone, failure }: Key): boolean {
  if (isAsking || isGone || failure?.isPaused || peer?.connection === undefined) return false;
  return check !== undefined || !track.copy.isVerified;
}
