/**
 * Notices that a node of the centre has fallen back to a time before the site deleted a key, however late that happens.
 *
 * Every primary of the centre has a receipt, which gets a new serial number after a deletion. The receipt is written
 * after the key's items, so a node that still has it has those, too. Receipts are also renewed when slots have moved,
 * and by each new process, which cannot know what was deleted before it began.
 *
 * The status record is the receipt of its own node. It is written last, and lists the slots of the others for the next
 * process. A single server needs no receipt before the first deletion, because the census shows if it was emptied.
 */
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { voidCensus } from "../uplink/census.ts";
import { receiptKeyOf } from "../uplink/names.ts";
import { receiptField, statusKeyOf } from "../uplink/status.ts";
import type { Line } from "./line.ts";
import type { KeyRequest, Servers } from "./servers.ts";

/** Like the status record, a receipt is small enough to be written at a centre that is out of memory. */
const writeScript = "#!lua flags=allow-oom\nreturn redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])";

export class Receipts {
  private readonly record: string;
  private serial = 0;
  /** A renewal that has failed may have left a higher number than `serial` on some nodes. */
  private highestSerial = 0;
  /** How the slots were divided at this process's last renewal. */
  private layout: string | undefined;
  /** The names of the receipts other than the record, by slot. */
  private readonly names = new Map<number, string>();
  /** The slots of the keys that were deleted since the last receipts. */
  private readonly deletedSlots = new Set<number>();

  constructor(
    private readonly centre: Servers,
    private readonly line: Line,
    private readonly prefix: string,
  ) {
    this.record = statusKeyOf(prefix);
  }

  get areOutdated(): boolean {
    return this.deletedSlots.size > 0;
  }

  get areNeeded(): boolean {
    return this.serial > 0 || this.areOutdated || this.missingNames().size > 0;
  }

  noteDeletion(slot: number): void {
    this.deletedSlots.add(slot);
  }

  /** Takes over the receipts that the status record lists, if they are newer than the known ones. */
  adopt(text: string): void {
    if (serialOf(text) <= this.serial) return;
    this.serial = serialOf(text);
    for (const slot of text.split(" ").slice(1).map(Number)) {
      const name = this.names.get(slot) ?? receiptKeyOf(this.prefix, slot);
      if (name !== undefined) this.names.set(slot, name);
    }
  }

  /** Checks the receipts, and renews them if necessary. Returns false if the centre has not answered everything. */
  async update(): Promise<boolean> {
    const { record, serial } = this;
    const found = await Promise.all(
      [record, ...this.names.values()].map((name) => this.read(name)),
    );
    if (!found.every((text) => text !== undefined)) return false;
    const hasLost = found.some((text) => serialOf(text) < serial);
    // The next report turns this census into a warning. It must be stored before new receipts erase the evidence.
    if (hasLost && !(await this.write(record, "census", voidCensus))) return false;
    this.adopt(found[0] ?? "");
    this.highestSerial = Math.max(this.highestSerial, serial, ...found.map(serialOf));
    const added = this.missingNames();
    const layout = this.centre.rangeEnds.join();
    if (!hasLost && !this.areOutdated && added.size === 0 && layout === this.layout) return true;
    const deletedSlots = [...this.deletedSlots];
    this.deletedSlots.clear();
    const isRenewed = await this.renew(new Map([...this.names, ...added]));
    this.layout = isRenewed ? layout : undefined;
    if (!isRenewed) for (const slot of deletedSlots) this.deletedSlots.add(slot);
    return isRenewed;
  }

  /**
   * Returns a receipt's name for each primary without one. Slots can move, so that any primary may get the items. But
   * one that is out of reach is waited for only if it is known to have a deleted key.
   */
  private missingNames(): Map<number, string> {
    const { centre } = this;
    const slots = [keyHashSlot(this.record), ...this.names.keys()];
    const covered = new Set(slots.map((slot) => centre.peerFor(slot)));
    const added = new Map<number, string>();
    const reached = centre.rangeEnds.filter((slot) => centre.peerFor(slot)?.isReached);
    for (const slot of [...this.deletedSlots, ...reached]) {
      const peer = centre.peerFor(slot);
      const name = covered.has(peer) ? undefined : receiptKeyOf(this.prefix, slot);
      if (name === undefined) continue;
      covered.add(peer);
      added.set(slot, name);
    }
    return added;
  }

  private async renew(names: ReadonlyMap<number, string>): Promise<boolean> {
    const serial = `${++this.highestSerial}`;
    const results = await Promise.all(
      [...names.values()].map((name) => this.write(name, receiptField, serial)),
    );
    const text = [serial, ...names.keys()].join(" ");
    if (results.includes(false) || !(await this.write(this.record, receiptField, text)))
      return false;
    this.adopt(text);
    return true;
  }

  private read(name: string): Promise<string | undefined> {
    return this.call(
      name,
      async ({ connection }) =>
        connection && this.line.send(connection, ["HGET", name, receiptField]),
    );
  }

  private async write(name: string, field: string, value: string): Promise<boolean> {
    // Every script of the uplink takes two keys.
    const words = [name, name, field, value];
    return (await this.call(name, (peer) => this.line.run(peer, writeScript, words))) !== undefined;
  }

  /** Returns undefined if the request has failed. */
  private async call(name: string, request: KeyRequest): Promise<string | undefined> {
    const { reply } = await this.centre.callFor(name, request);
    return reply?.type === "error" ? undefined : reply?.text;
  }
}

function serialOf(text: string): number {
  return Number(/^\d{1,15}/.exec(text)?.[0] ?? 0);
}
