/**
 * The primary's side of the lazy replica protocol (`lazy-rules.ts`): allows replicas to defer reading the stream, and
 * wakes them when needed. Used by `PrimarySide`.
 */
import { encodeCommand } from "../resp/command.ts";
import type { ReplicationContext } from "./context.ts";
import { LAZY_BYTES_MAX, LAZY_CAPABILITY } from "./lazy-rules.ts";
import type { ReplicaLink } from "./replica-link.ts";

const getAck = ["REPLCONF", "GETACK", "*"];
const ticketPattern = /^[\w:]{1,128}$/;

/**
 * Lazy replicas get the signal once their waiting writes have taken this long on the primary. The count restarts after
 * a second or `LAZY_BYTES_MAX`, because they wake that often anyway. They do so at other moments, so up to twice as
 * much work may wait.
 */
const workMsMax = 3;
/** If the writes need more signals than this, the replicas become eager. That limits the traffic on a slow line. */
const signalsPerSecondMax = 4;

export class LazyGrants {
  /**
   * The tickets (request IDs) of replicas that have asked to read lazily and are waiting for permission, by client ID.
   */
  private readonly asked = new Map<number, string>();
  /** The tickets of replicas that have permission to read lazily and so may be asleep, by client ID. */
  private readonly granted = new Map<number, string>();
  /** The client IDs of the replicas that must get `WAKE_SIGNAL`. */
  private readonly owedSignal = new Set<number>();
  /** How long the writes after `workOffset` have taken. */
  private workMs = 0;
  private workOffset = 0;
  private signalsInSecond = 0;

  constructor(
    private readonly context: ReplicationContext,
    private readonly links: ReadonlyMap<number, ReplicaLink>,
  ) {}

  get hasGrants(): boolean {
    return this.granted.size > 0;
  }

  /**
   * Records a replica's request to read lazily, or withdraws it if `ticket` is undefined. Called for each
   * acknowledgement, and when a replica disconnects.
   */
  noteTicket(clientId: number, ticket: string | undefined): void {
    if (ticket !== undefined && ticket === this.granted.get(clientId)) return;
    this.granted.delete(clientId);
    if (ticket !== undefined && ticketPattern.test(ticket)) this.asked.set(clientId, ticket);
    else this.asked.delete(clientId);
  }

  /**
   * Grants all pending requests through the stream. Called right after a periodic PING, so that the offset moves only
   * when it would have moved anyway.
   */
  grant(): void {
    const { asked } = this;
    const { history, termState } = this.context;
    if (asked.size === 0 || termState !== null) return;
    history.append(encodeCommand([...getAck, LAZY_CAPABILITY, [...asked.values()].join()]));
    for (const [clientId, ticket] of asked) this.granted.set(clientId, ticket);
    asked.clear();
  }

  /** Wakes all lazy replicas and revokes their grants. */
  wake(): void {
    if (!this.hasGrants) return;
    this.context.history.append(encodeCommand(getAck));
    this.signalAll();
    this.granted.clear();
  }

  /**
   * Counts the time that the latest writes in the stream have taken. Returns true if the replicas should become eager,
   * for which the caller must request acknowledgements.
   */
  noteWork(milliseconds: number): boolean {
    this.workMs += milliseconds;
    if (this.workMs >= workMsMax) {
      this.signalAll();
      return ++this.signalsInSecond > signalsPerSecondMax;
    }
    if (this.context.history.offset - this.workOffset >= LAZY_BYTES_MAX) this.restartCount();
    return false;
  }

  beginSecond(): void {
    this.signalsInSecond = 0;
    this.restartCount();
  }

  /**
   * Calls `send` for each replica that must get `WAKE_SIGNAL` now. A signal waits until the replica's socket has taken
   * the whole stream, because it must not overtake a write or end up inside a command.
   */
  takeSignals(send: (clientId: number) => void): void {
    if (this.owedSignal.size === 0) return;
    for (const clientId of this.owedSignal) {
      const link = this.links.get(clientId);
      if (link !== undefined && link.position !== this.context.history.offset) continue;
      this.owedSignal.delete(clientId);
      if (link !== undefined) send(clientId);
    }
  }

  private signalAll(): void {
    for (const clientId of this.granted.keys()) this.owedSignal.add(clientId);
    this.restartCount();
  }

  private restartCount(): void {
    this.workMs = 0;
    this.workOffset = this.context.history.offset;
  }
}
