/**
 * Tells the outboxes of the forwarder which cursors are safe at the centre, at most once per round and node.
 *
 * WAITAOF covers only the writes of its own connection. So a cursor is safe if the centre has accepted a write for that
 * key, and has then confirmed it on the same connection. A cursor that was merely read, or that was written on an
 * earlier connection, first gets a write without data.
 *
 * If a centre cannot confirm writes, or may evict them, the entries stay at the site, unless the user trusts it.
 */
import type { Cause } from "../health/cause.ts";
import {
  type Ability,
  type Ask,
  abilityOf,
  abilityScript,
  checkSyncPolicy,
  neverSyncs,
  waitForDisk,
  waitMsFor,
} from "./centre-disk.ts";
import type { Connection } from "./connection.ts";
import { isMissing, type Key } from "./key.ts";
import type { Line } from "./line.ts";
import type { Peer } from "./peer.ts";
import { questionBytes } from "./verifier.ts";

/** A node's ability is examined again after this many rounds: by default a minute, or an hour while nothing is sent. */
const busyRounds = 12;
const idleRounds = 720;
/** The pause after a failure doubles up to this many rounds. */
const pauseRoundsMax = 60;
/** A wait blocks the batches behind it, so it is followed by a pause that is this many times as long. */
const pausePerWait = 4;
/** A node is reported after this many consecutive failures. */
const failuresMin = 3;
/** The time within which `appendfsync everysec` normally syncs a write. */
const syncMs = 1200;

export interface ConfirmerModules {
  readonly trustsCentre: boolean;
  readonly keys: ReadonlyMap<string, Key>;
  readonly line: Line;
  /** Sends a write without data for the key, and resolves when its reply has been handled. */
  touch(key: Key): Promise<void>;
}

interface NodeState {
  ability?: Ability;
  /** The last result that was not a failure. A broken connection says nothing about how the node is set up. */
  setup?: Ability;
  examinedOn?: Connection;
  examinedMs: number;
  /** The number of consecutive attempts that have confirmed nothing. */
  failures: number;
  /** The earliest time for the next attempt. It is infinite while one is running. */
  dueMs: number;
}

export class Confirmer {
  private readonly nodes = new Map<Peer, NodeState>();
  private readonly waitMs: number;

  constructor(
    private readonly roundMs: number,
    timeoutMs: number,
    private readonly modules: ConfirmerModules,
  ) {
    this.waitMs = waitMsFor(timeoutMs);
  }

  /** One warning for each kind of problem that the nodes have. */
  get warnings(): Cause[] {
    const found = new Map<string, Cause>();
    for (const { ability, setup, failures } of this.nodes.values()) {
      const shown = failures >= failuresMin ? ability : setup;
      if (shown !== undefined && shown.kind !== "able") found.set(shown.cause.code, shown.cause);
    }
    return [...found.values()];
  }

  /** Whether the key has an outbox, and its node has neither shown its setup nor failed often enough for a warning. */
  isUnexamined({ track, peer }: Key): boolean {
    if (this.modules.trustsCentre) return false;
    const { setup, failures = 0 } = (peer && this.nodes.get(peer)) ?? {};
    return track.outbox?.isEnabled === true && setup === undefined && failures < failuresMin;
  }

  /** Examines the key's node at once if it is new, because the first report to the centre waits for that. */
  consider(key: Key): void {
    const { peer } = key;
    if (peer?.connection !== undefined && !this.nodes.has(peer) && this.isUnexamined(key))
      this.run();
  }

  /** Called in each round, and for each new connection because that may not last a round. */
  run(): void {
    const outboxes = this.modules.keys.values().filter(({ track }) => track.outbox?.isEnabled);
    if (this.modules.trustsCentre) {
      for (const { track } of outboxes)
        if (track.outbox?.awaitsDisk) track.copy.onSafe(track.copy.receipt());
      return;
    }
    const byPeer = Map.groupBy(outboxes, ({ peer }) => peer);
    for (const peer of this.nodes.keys()) if (!byPeer.has(peer)) this.nodes.delete(peer);
    for (const [peer, keys] of byPeer) if (peer !== undefined) this.runAt(peer, keys);
  }

  private runAt(peer: Peer, keys: readonly Key[]): void {
    const state = this.nodes.get(peer) ?? { examinedMs: -Infinity, failures: 0, dueMs: 0 };
    this.nodes.set(peer, state);
    const nowMs = performance.now();
    if (nowMs < state.dueMs) return;
    const { connection } = peer;
    const isBusy = keys.some((key) => key.written !== undefined || needsWrite(key));
    const rounds = (nowMs - state.examinedMs) / this.roundMs;
    if (!isBusy && state.ability?.kind !== "failed" && rounds < idleRounds) return;
    if (connection === undefined) {
      if (isBusy) peer.wake();
      return;
    }
    const isCurrent =
      state.examinedOn === connection && state.failures === 0 && rounds < busyRounds;
    state.dueMs = Infinity;
    void this.attempt(peer, connection, keys, state, isCurrent ? state.ability : undefined);
  }

  private async attempt(
    peer: Peer,
    connection: Connection,
    keys: readonly Key[],
    state: NodeState,
    known: Ability | undefined,
  ): Promise<void> {
    const { line } = this.modules;
    const ask: Ask = (command) => line.send(connection, command);
    let ability = known;
    let waitedMs = 0;
    if (ability === undefined) {
      const { key, stateKey } = keys[state.failures % keys.length]!.track.copy;
      state.examinedOn = connection;
      state.examinedMs = performance.now();
      ability = await abilityOf(await line.run(peer, abilityScript, [key, stateKey]), ask);
      // Even with `appendfsync no`, a wait succeeds on a connection without writes, or during a rewrite. So only the
      // setting itself can end this warning.
      if (ability.kind === "able" && state.setup === neverSyncs)
        ability = (await checkSyncPolicy(ask)) ?? ability;
    }
    if (ability.kind === "able") {
      await this.repeatWrites(connection, keys, state.failures > 0);
      const writes = keys.map((key) => ({ key, written: key.written }));
      for (const key of keys) key.written = undefined;
      const startMs = performance.now();
      ability = (await waitForDisk(ask, ability.replicas, this.waitMs)) ?? ability;
      waitedMs = Math.min(performance.now() - startMs, 2 * this.waitMs);
      if (ability.kind === "able") {
        for (const { key, written } of writes)
          if (written?.connection === connection && !isMissing(key))
            key.track.copy.onSafe(written.receipt);
      }
    }
    // Atoll's plain port reports the loss of a shard only once, so no later wait may vouch for these writes.
    if (ability.kind !== "able") for (const key of keys) key.written = undefined;
    state.ability = ability;
    if (ability.kind !== "failed") state.setup = ability;
    state.failures = ability.kind === "able" ? 0 : state.failures + 1;
    const pauseMs = Math.min(2 ** state.failures - 1, pauseRoundsMax) * this.roundMs;
    state.dueMs = performance.now() + Math.max(pauseMs, pausePerWait * waitedMs);
  }

  /** Writes as many keys as fit into one batch, or only one while the node keeps failing. */
  private async repeatWrites(
    connection: Connection,
    keys: readonly Key[],
    isFailing: boolean,
  ): Promise<void> {
    const { line, touch } = this.modules;
    const chosen = keys
      .filter((key) => key.written?.connection !== connection && needsWrite(key))
      .slice(0, isFailing ? 1 : Math.ceil(line.batchBytes / questionBytes));
    await Promise.all(chosen.map(touch));
    // With a very short timeout, the wait alone would always end before these writes are synced.
    if (chosen.length > 0 && this.waitMs < syncMs) await Bun.sleep(syncMs - this.waitMs);
  }
}

/** A key that the centre refuses is left to the forwarder, which retries it with growing pauses. */
function needsWrite(key: Key): boolean {
  return key.failure?.end !== "centre" && !isMissing(key) && isUnconfirmed(key);
}

/** Whether the key's outbox is waiting for its cursor to become safe at the centre. */
export function isUnconfirmed({ track: { outbox, copy } }: Key): boolean {
  const mayWrite = copy.isVerified && copy.head !== "";
  return mayWrite && outbox?.awaitsDisk === true && !copy.isSafe;
}
