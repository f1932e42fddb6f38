/** Lets the replicas of a primary be lazy, and wakes them. `lazy-rules.ts` explains the protocol. Used by `PrimarySide`. */
import { encodeCommand } from "../resp/command.ts";
import type { ReplicationContext } from "./context.ts";
import { LAZY_BYTES_MAX, LAZY_CAPABILITY } from "./lazy-rules.ts";
import type { ReplicaLink } from "./replica-link.ts";

const getAck = ["REPLCONF", "GETACK", "*"];
const ticketPattern = /^[\w:]{1,128}$/;

/** In a smaller backlog, padding would displace writes that a disconnected replica needs. */
const backlogBytesMin = 32 * LAZY_BYTES_MAX;

/** A replica acknowledges once a second. After a longer silence than this, its link may be broken. */
const silenceMsMax = 1500;

export class LazyGrants {
  grantCount = 0;
  /** By client ID: the tickets that wait for a grant. */
  private readonly asked = new Map<number, string>();
  /** By client ID: the tickets of the replicas that may be asleep. */
  private readonly granted = new Map<number, string>();

  constructor(
    private readonly context: ReplicationContext,
    private readonly links: ReadonlyMap<number, ReplicaLink>,
  ) {}

  /** Called for each acknowledgement, and without a ticket when a replica leaves. */
  noteTicket(clientId: number, ticket: string | undefined): void {
    if (ticket !== undefined && ticket === this.granted.get(clientId)) return;
    this.granted.delete(clientId);
    if (ticket !== undefined && ticketPattern.test(ticket)) this.asked.set(clientId, ticket);
    else this.asked.delete(clientId);
  }

  /** Called after a periodic PING, so that a grant changes the offset only when it changes anyway. */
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
   * Makes all replicas eager. The request comes before the padding: a replica that happens to read in the middle of the
   * padding would otherwise go back to sleep.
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
