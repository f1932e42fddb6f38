/**
 * Maps cluster slots to nodes for the tools, and parses the replies that supply this information: redirects and CLUSTER
 * SLOTS.
 */
import { type Address, withoutBrackets } from "../base/net/address.ts";
import { keyHashSlot, SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { SlotRange } from "../resp/node-lines.ts";
import type { Reply } from "../resp/reply.ts";

export class SlotMap<Owner> {
  private readonly bySlot: (Owner | undefined)[] = [];

  static of<Owner>(
    owners: Iterable<Owner>,
    slotsOf: (owner: Owner) => Iterable<number>,
  ): SlotMap<Owner> {
    const map = new SlotMap<Owner>();
    for (const owner of owners) for (const slot of slotsOf(owner)) map.assign(slot, owner);
    return map;
  }

  get owners(): Set<Owner> {
    return new Set(this.bySlot.filter((owner) => owner !== undefined));
  }

  /** The last slot of each range that has one owner. */
  get rangeEnds(): number[] {
    const { bySlot } = this;
    return [...bySlot.keys()].filter(
      (slot) => bySlot[slot] !== undefined && bySlot[slot] !== bySlot[slot + 1],
    );
  }

  ownerOf(slot: number): Owner | undefined {
    return this.bySlot[slot];
  }

  /** `key` has one character for each byte. */
  ownerOfKey(key: string): Owner | undefined {
    return this.ownerOf(keyHashSlot(key));
  }

  assign(slot: number, owner: Owner): void {
    this.bySlot[slot] = owner;
  }

  /** The range may come from a server, so it is cut to the slots that exist. */
  assignRange({ first, last }: SlotRange, owner: Owner): void {
    this.bySlot.length = SLOT_COUNT;
    this.bySlot.fill(owner, first, last + 1);
  }

  forget(owner: Owner): void {
    for (const [slot, each] of this.bySlot.entries())
      if (each === owner) this.bySlot[slot] = undefined;
  }

  clear(): void {
    this.bySlot.length = 0;
  }
}

export interface Redirect extends Address {
  readonly kind: "moved" | "ask";
  readonly slot: number;
}

/** Reads an error such as `MOVED 3999 127.0.0.1:6381`. The host stays as the node has written it. */
export function parseRedirect({ type, text }: Reply): Redirect | undefined {
  if (type !== "error") return undefined;
  const [, word, slot, host, port] = /^(MOVED|ASK) (\d+) (\S*):(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || Number(slot) >= SLOT_COUNT) return undefined;
  return { kind: word === "ASK" ? "ask" : "moved", slot: Number(slot), host, port: Number(port) };
}

export interface ServedRange extends SlotRange {
  /** The primary comes first. Some proxies name no IDs, which are then empty. */
  readonly nodes: readonly (Address & { readonly id: string })[];
}

export function parseClusterSlots(reply: Reply): ServedRange[] {
  return reply.items.map(({ items: [first, last, ...nodes] }) => ({
    first: Number(first?.text),
    last: Number(last?.text),
    nodes: nodes.map(({ items: [host, port, id] }) => ({
      host: host?.text ?? "",
      port: Number(port?.text),
      id: id?.text ?? "",
    })),
  }));
}

/** Completes an address from such a reply. A node whose host is unknown is on the host of the node that was asked. */
export function completeAddress({ host, port }: Address, asked: Address): Address {
  return { host: host === "" || host === "?" ? asked.host : withoutBrackets(host), port };
}
