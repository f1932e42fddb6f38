/**
 * What a box can hold while its site changes its shape. The shards then differ widely in size, so they get no fixed
 * shares. Each copy may keep its data, and grow by an equal part of the room that is left on the box.
 */

import { hostBytesKept } from "../../base/limits.ts";
import { boxEngineBudget, dataShare, fitTolerance } from "../../base/memory-shares.ts";
import { BoxMemory, type Copy } from "../box-memory.ts";
import { emptyShardBytes, reshapeFullPart } from "../limits.ts";
import type { Member } from "../site.ts";
import type { Survey } from "../survey.ts";
import { isReshaping } from "./record.ts";

export class PooledMemory extends BoxMemory {
  override get isStretched(): boolean {
    return false;
  }

  override get isOverbooked(): boolean {
    return false;
  }

  override get copyBytesMax(): number {
    return boxEngineBudget(this.totalBytes, 1) * dataShare;
  }

  /** The copies of a silent box are known from `Member.heldSlots`, so none have to be guessed. */
  override mayGet(): boolean {
    return false;
  }

  override limitFor({ bytes }: Copy): number {
    const { length } = this.copies;
    return Math.max(emptyShardBytes, bytes + this.roomWith(length) / length);
  }

  /** Only a copy that protects data, and for which the box is meant, may use the room that is kept for clients. */
  override hasRoomFor(bytes: number): boolean {
    const part = this.hasVacancy && bytes > emptyShardBytes ? fitTolerance : reshapeFullPart;
    return bytes <= this.roomWith(this.copies.length + 1, part);
  }

  /** Returns how much more data fills this part of the box, if `count` of its nodes have copies. */
  roomWith(count: number, part = 1): number {
    const idleCount = Math.max(0, (this.facts.report?.nodes.length ?? 0) - count);
    const budgetBytes = boxEngineBudget(this.totalBytes - idleCount * hostBytesKept, count);
    const heldBytes = this.copies.reduce((sum, { bytes }) => sum + bytes, 0);
    return count * budgetBytes * dataShare * part - heldBytes;
  }
}

/** Returns this box's `Member.heldSlots`. They stay as they are while some node's role is uncertain. */
export function ownHeldSlots(survey: Survey, member: Member): readonly number[] | undefined {
  const { own, owners } = survey;
  if (!isReshaping(survey.site)) return undefined;
  if (own.absent.length > 0 || !survey.isServed || !survey.isAgreed) return member.heldSlots;
  return owners
    .filter((owner) => own.nodes.some(({ id, primaryId = id }) => primaryId === owner.id))
    .flatMap(({ slots }) => slots[0]?.first ?? [])
    .sort((left, right) => left - right);
}
