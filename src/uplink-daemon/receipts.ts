/**
 * Notices that a node of the centre has fallen back to a time before the site deleted a key, however late that happens.
 *
 * After a deletion, every primary of the centre gets a receipt with a new serial number. The receipt is written after
 * the key's items, so a node that still has it has those, too. The status record is the receipt of its own node. It is
 * written last, and lists the slots of the others for the next process.
 */
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { voidCensus } from "../uplink/census.ts";
import { receiptKeyOf } from "../uplink/names.ts";
import type { Command } from "../uplink/source.ts";
import { receiptField, statusKeyOf } from "../uplink/status.ts";
import type { Line } from "./line.ts";
import type { Servers } from "./servers.ts";

export class Receipts {
  private readonly record: string;
  private serial = 0;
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
    return this.serial > 0 || this.areOutdated;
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
      [record, ...this.names.values()].map((name) => this.call(["HGET", name, receiptField])),
    );
    if (!found.every((text) => text !== undefined)) return false;
    const hasLost = found.some((text) => serialOf(text) < serial);
    // The next report turns this census into a warning. It must be stored before new receipts erase the evidence.
    if (hasLost && !(await this.write(record, "census", voidCensus))) return false;
    this.adopt(found[0] ?? "");
    const added = this.missingNames();
    if (!hasLost && !this.areOutdated && added.size === 0) return true;
    const deletedSlots = [...this.deletedSlots];
    this.deletedSlots.clear();
    const isRenewed = await this.renew(new Map([...this.names, ...added]));
    if (!isRenewed) for (const slot of deletedSlots) this.deletedSlots.add(slot);
    return isRenewed;
  }

  /** Returns a receipt's name for each primary without one. Slots can move, so that any primary may get the items. */
  private missingNames(): Map<number, string> {
    const { centre } = this;
    const slots = [keyHashSlot(this.record), ...this.names.keys()];
    const covered = new Set(slots.map((slot) => centre.peerFor(slot)));
    const added = new Map<number, string>();
    for (const slot of [...this.deletedSlots, ...centre.firstSlots]) {
      const peer = centre.peerFor(slot);
      const name = covered.has(peer) ? undefined : receiptKeyOf(this.prefix, slot);
      if (name === undefined) continue;
      covered.add(peer);
      added.set(slot, name);
    }
    return added;
  }

  private async renew(names: ReadonlyMap<number, string>): Promise<boolean> {
    const serial = `${this.serial + 1}`;
    const results = await Promise.all(
      [...names.values()].map((name) => this.write(name, receiptField, serial)),
    );
    const text = [serial, ...names.keys()].join(" ");
    if (results.includes(false) || !(await this.write(this.record, receiptField, text)))
      return false;
    this.adopt(text);
    return true;
  }

  private async write(name: string, field: string, value: string): Promise<boolean> {
    return (await this.call(["HSET", name, field, value])) !== undefined;
  }

  /** Runs a command whose first argument is its key. Returns undefined if it has failed. */
  private async call(command: Command): Promise<string | undefined> {
    const { reply } = await this.centre.callFor(
      command[1]!,
      async ({ connection }) => connection && this.line.send(connection, command),
    );
    return reply?.type === "error" ? undefined : reply?.text;
  }
}

function serialOf(text: string): number {
  return Number(/^\d{1,15}/.exec(text)?.[0] ?? 0);
}
