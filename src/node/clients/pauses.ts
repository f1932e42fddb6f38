/** Tracks when client commands are paused, and which clients are waiting for a pause to end. */
import { Gate, Setting } from "../../../assembly/settings.ts";
import type { Gates } from "../gates.ts";
import type { NodeModules } from "../modules.ts";
import { Observers } from "../observers.ts";
import type { Client } from "./client.ts";

/** Why commands are held back. Several reasons may apply at once (pauseActions in Redis's networking.c). */
export type PausePurpose =
  | "client"
  | "shutdown"
  | "failover"
  | "migration"
  | "flush"
  | "extra-replica"
  | "lease"
  | "room"
  | "reload"
  | "durable";
export type PauseMode = "write" | "all";

/** After these, another node may be the primary. */
const handOvers: readonly PausePurpose[] = ["shutdown", "failover", "lease", "durable"];

interface Pause {
  readonly mode: PauseMode;
  readonly untilMs: number;
}

/** Pauses by CLIENT PAUSE, a shutdown or a failover, and the clients whose next command the engine holds. */
export class Pauses {
  /** A client waits until the running snapshot has saved a value. */
  readonly snapshotAwaited = new Observers();
  private readonly pauses = new Map<PausePurpose, Pause>();
  /** Clients that a pause or a snapshot holds, in the order in which they were held. */
  private held = new Set<Client>();

  constructor(
    private readonly modules: NodeModules,
    private readonly gates: Gates,
    /** Runs the client's held command again. */
    private readonly onReleased: (client: Client) => void,
  ) {}

  /** Starts or extends a pause. A new pause for the same purpose never shortens or weakens the existing one. */
  begin(purpose: PausePurpose, mode: PauseMode, untilMs: number): void {
    const held = this.pauses.get(purpose);
    this.pauses.set(purpose, {
      mode: held?.mode === "all" ? "all" : mode,
      untilMs: Math.max(untilMs, held?.untilMs ?? 0),
    });
    this.apply();
  }

  has(purpose: PausePurpose): boolean {
    return this.pauses.has(purpose);
  }

  get(purpose: PausePurpose): Pause | undefined {
    return this.pauses.get(purpose);
  }

  end(purpose: PausePurpose): void {
    this.pauses.delete(purpose);
    this.apply();
  }

  /** Passes the current pause to the engine and releases clients that no longer have to wait. */
  apply(): void {
    const { engine, clock } = this.modules;
    const mode = this.current(clock.steadyMs());
    this.gates.set(Gate.PauseAll, mode === "all");
    this.gates.set(Gate.PauseWrites, mode === "write");
    this.gates.set(
      Gate.PauseFreshReads,
      handOvers.some((purpose) => this.has(purpose)),
    );
    const holdsPrimary = this.has("client") || this.has("room") || this.has("reload");
    engine.setSetting(Setting.PausesPrimary, holdsPrimary ? 1 : 0);
    if (mode !== "all") this.release();
  }

  /** Returns the strictest pause in force, after removing those that have ended. */
  private current(nowMs: number): PauseMode | undefined {
    let mode: PauseMode | undefined;
    for (const [purpose, pause] of this.pauses) {
      if (pause.untilMs <= nowMs) this.pauses.delete(purpose);
      else if (mode !== "all") mode = pause.mode;
    }
    return mode;
  }

  /** `Clock.steadyMs` at which the next pause ends; undefined if there is none. */
  get nextEndMs(): number | undefined {
    // Read by every cron call, and there is rarely a pause.
    if (this.pauses.size === 0) return undefined;
    let earliest: number | undefined;
    for (const { untilMs } of this.pauses.values()) {
      if (earliest === undefined || untilMs < earliest) earliest = untilMs;
    }
    return earliest;
  }

  /**
   * True during any pause: expiry and eviction must not change data then. At other times, a client whose command the
   * engine holds is waiting for a snapshot.
   */
  get isInForce(): boolean {
    return this.pauses.size > 0;
  }

  /**
   * Records a client whose next command is held: by a pause, or until the snapshot has saved the value that it changes.
   */
  hold(client: Client): void {
    this.held.add(client);
    const { snapshot } = this.modules.engine;
    if (snapshot.takeHeldWrite() || snapshot.hasWaitingClient) this.snapshotAwaited.notify();
  }

  /** Runs the held commands again. Those that still have to wait are held again. */
  release(): void {
    const { held } = this;
    this.held = new Set();
    for (const client of held) this.onReleased(client);
  }

  forget(client: Client): void {
    this.held.delete(client);
  }
}
