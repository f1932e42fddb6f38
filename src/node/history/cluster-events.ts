/** Records changes in the cluster as events for the HISTORY command. */
import { joinsQuietMs } from "../../base/limits.ts";
import { addressText } from "../../base/net/address.ts";
import { NodeFlag } from "../../cluster/bus/message.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { NodeRecord } from "../../cluster/file/node-line.ts";
import {
  commonSlots,
  countSlots,
  emptySlots,
  withoutSlots,
} from "../../cluster/slots/slot-bitmap.ts";
import { ownName } from "../../resp/history.ts";
import type { EventLog } from "./event-log.ts";

interface Member {
  record: NodeRecord;
  /**
   * The node's last known address. It is kept here because a node may lose its address before it is removed from the
   * cluster.
   */
  address: string;
  /**
   * The ID of the primary that it has replicated since it last got slots. Role and slots may change at different times.
   */
  followedId: string;
  /** Slots that it had, and that no other node has got yet. */
  lost: Uint8Array | undefined;
}

/**
 * Finds the events of the whole cluster by comparing its configuration after each save. So it sees those of Redis
 * and Valkey nodes too, and has no work while nothing changes.
 */
export class ClusterEvents {
  private readonly members = new Map<string, Member>();
  private isChanged = false;
  /** A node that is learnt by gossip causes no save, but changes this. */
  private connectionCount: number;
  /** Until then, new nodes are the cluster that this node is getting to know. */
  private quietUntilMs = 0;

  constructor(
    private readonly log: EventLog,
    private readonly queries: Pick<ClusterQueries, "config" | "connectionCount">,
  ) {
    this.connectionCount = queries.connectionCount;
    for (const record of queries.config().nodes) this.members.set(record.id, newMember(record));
  }

  /** While slots move this is called for each, so the comparison waits for the cron. */
  onChanged(): void {
    this.isChanged = true;
  }

  cron(nowMs: number): void {
    const { connectionCount } = this.queries;
    if (!this.isChanged && connectionCount === this.connectionCount) return;
    this.isChanged = false;
    this.connectionCount = connectionCount;
    const records = this.queries.config().nodes;
    this.addMembers(records, nowMs);
    const gains = records.map((record) => this.update(record));
    const ids = new Set(records.map(({ id }) => id));
    const gone = [...this.members.values()].filter(({ record }) => !ids.has(record.id));
    for (const member of gone) {
      lose(member, member.record.slots);
      member.record = withoutAnySlots(member.record);
    }
    for (const gain of gains) if (gain !== undefined) this.noteGain(...gain);
    for (const { record } of gone) this.members.delete(record.id);
    // After CLUSTER RESET it is this node that has left.
    if (ids.size === 1 && gone.length > 1) this.log.add("leave", ownName);
    else for (const { address } of gone) if (address !== ownName) this.log.add("leave", address);
  }

  private addMembers(records: readonly NodeRecord[], nowMs: number): void {
    const fresh = records.filter(({ id }) => !this.members.has(id));
    if (fresh.length === 0) return;
    const isQuiet = this.members.size === 1 || nowMs < this.quietUntilMs;
    if (isQuiet) this.quietUntilMs = nowMs + joinsQuietMs;
    for (const record of fresh) {
      // Its slots, if it has some already, are then a gain.
      const member = newMember(withoutAnySlots(record));
      this.members.set(record.id, member);
      if (!isQuiet && member.address !== ownName) this.log.add("join", member.address);
    }
  }

  /** Returns the member and the slots that it has got, if its slots may have changed. */
  private update(record: NodeRecord): [Member, Uint8Array] | undefined {
    const member = this.members.get(record.id) as Member;
    const old = member.record;
    member.record = record;
    if (record.ip !== "" && record.port !== 0) member.address = addressOf(record);
    if (record.primaryId !== "") member.followedId = record.primaryId;
    if (((old.flags ^ record.flags) & NodeFlag.fail) !== 0) {
      this.log.add((record.flags & NodeFlag.fail) !== 0 ? "failure" : "return", member.address);
    }
    // Bitmaps are never written to, and an unchanged one is usually the same object.
    if (record.slots === old.slots) return undefined;
    lose(member, withoutSlots(old.slots, record.slots));
    return [member, withoutSlots(record.slots, old.slots)];
  }

  private noteGain(target: Member, gained: Uint8Array): void {
    if (countSlots(gained) === 0) return;
    for (const source of this.members.values()) {
      if (source.lost === undefined) continue;
      const count = countSlots(commonSlots(source.lost, gained));
      const rest = withoutSlots(source.lost, gained);
      source.lost = countSlots(rest) > 0 ? rest : undefined;
      if (count === 0 || source === target) continue;
      const isFailover =
        target.followedId === source.record.id && countSlots(source.record.slots) === 0;
      if (isFailover) this.log.add("failover", target.address, source.address);
      else this.log.addSlots(target.address, source.address, count);
    }
    target.followedId = "";
  }
}

function newMember(record: NodeRecord): Member {
  return { record, address: addressOf(record), followedId: record.primaryId, lost: undefined };
}

function addressOf({ flags, ip, port }: NodeRecord): string {
  return (flags & NodeFlag.myself) !== 0 ? ownName : addressText(ip, port);
}

function lose(member: Member, slots: Uint8Array): void {
  if (countSlots(slots) === 0) return;
  member.lost = member.lost?.map((bits, at) => bits | (slots[at] as number)) ?? slots;
}

function withoutAnySlots(record: NodeRecord): NodeRecord {
  return { ...record, slots: emptySlots() };
}
