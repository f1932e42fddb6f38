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
 * The smallest backlog with which lazy reading is granted. In a smaller one, the padding that wakes replicas would push
 * out writes that a disconnected replica needs.
 */
const backlogBytesMin = 32 * LAZY_BYTES_MAX;

/** A replica acknowledges once a second. After a longer silence than this, its link may be broken. */
const silenceMsMax = 1500;

export class LazyGrants {
  grantCount = 0;
  /**
   * The tickets (request IDs) of replicas that have asked to read lazily and are waiting for permission, by client ID.
   */
  private readonly asked = new Map<number, string>();
  /** The tickets of replicas that have permission to read lazily and so may be asleep, by client ID. */
  private readonly granted = new Map<number, string>();

  constructor(
    private readonly context: ReplicationContext,
    private readonly links: ReadonlyMap<number, ReplicaLink>,
  ) {}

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
    const { history, options, termState } = this.context;
    if (asked.size === 0 || termState !== null || options.backlogBytes < backlogBytesMin) return;
    history.append(encodeCommand([...getAck, LAZY_CAPABILITY, [...asked.values()].join()]));
    for (const [clientId, ticket] of asked) this.granted.set(clientId, ticket);
    asked.clear();
    this.grantCount++;
  }

  /**
   * Wakes all lazy replicas and revokes their grants. The GETACK request must precede the padding, or a replica that
   * happened to read in the middle of the padding would go back to sleep.
   */
  wake(): void {
    if (this.granted.size === 0) return;
    this.granted.clear();
    const { history } = this.context;
    history.append(encodeCommand(getAck));
    history.append(encodeCommand([...getAck, "padding", " ".repeat(LAZY_BYTES_MAX)]));
  }

  /** Returns true if our replicas are exactly these nodes, and each has just confirmed that it is lazy. */
  areAllLazy(nodes: readonly { readonly id: string }[], nowMs: number): boolean {
    const { granted, links } = this;
    if (granted.size !== nodes.length || links.size !== nodes.length) return false;
    for (const link of links.values()) if (nowMs - link.ackTimeMs > silenceMsMax) return false;
    const tickets = [...granted.values()];
    return nodes.every(({ id }) => tickets.some((ticket) => ticket.startsWith(id)));
  }
}
