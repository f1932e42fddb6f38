/**
 * The cursor of CLUSTERSCAN, in Valkey's format: `fingerprint-{tag}-hash`. The tag hashes to the slot in which the scan
 * continues, so clients and nodes route the cursor like a key. The hash is the position within that slot. It depends on
 * a node's secret seed, so it is valid only on the node with that fingerprint; any other node restarts the slot.
 *
 * While MIGRATE moves a slot, its keys are on two nodes, and move only from the source to the target. So the source is
 * scanned first, and then the target. In the second phase the fingerprint begins with `+`, and the source replies ASK.
 */
import { Arg } from "../../base/frame";
import { hashSeed } from "../../base/hash";
import { SHA1_STATE_BYTES, sha1Final, sha1Init, sha1Update } from "../../base/sha1";
import { keySlot } from "../../protocol/crc16";
import { parsedInt64, parseInt64, writeUint64 } from "../../protocol/number";
import { replyArray, replyBulk, replyBulkText } from "../../protocol/reply";
import { SLOT_TAG_LENGTH, slotTag } from "../../protocol/slot-tags";

const DASH: u8 = 45;
const PLUS: u8 = 43;
const text: usize = memory.data(48, 16);
let ownFingerprint: u32 = 0;

/** Made from the seed, which it must not give away. Never 0, which stands for no node. */
export function fingerprint(): u32 {
  if (ownFingerprint != 0) return ownFingerprint;
  const state = memory.data(SHA1_STATE_BYTES, 16);
  const bytes = memory.data(32, 16);
  store<u64>(bytes, hashSeed);
  sha1Init(state);
  sha1Update(state, bytes, 8);
  sha1Final(state, bytes);
  ownFingerprint = max<u32>(load<u32>(bytes), 1);
  return ownFingerprint;
}

/** The cursor of the current command. */
export class ClusterCursor {
  static slot: u32 = 0;
  static hash: u32 = 0;

  /** Returns true for `0`, which any node answers. */
  static isStart(): bool {
    return Arg.is(1, "0");
  }

  /** Returns whether the walk has reached the target of a slot that is being moved. */
  static isForTarget(): bool {
    return Arg.length(1) > 0 && load<u8>(Arg.ptr(1)) == PLUS;
  }

  /** Sets `slot` and `hash`. Returns false if the argument is no cursor. */
  static parse(): bool {
    const start = Arg.ptr(1);
    const end = start + Arg.length(1);
    const first = nextDash(start, end);
    const second = nextDash(first + 1, end);
    if (second + 1 >= end) return false;
    for (let at = second + 1; at < end; at++) if (<u32>load<u8>(at) - 48 > 9) return false;
    const from = start + (ClusterCursor.isForTarget() ? 1 : 0);
    const isOwn = parseInt64(from, <i32>(first - from)) && parsedInt64() == <i64>fingerprint();
    const hasHash = isOwn && parseInt64(second + 1, <i32>(end - second - 1));
    ClusterCursor.hash = hasHash ? <u32>parsedInt64() : 0;
    ClusterCursor.slot = keySlot(start, <i32>Arg.length(1));
    return true;
  }

  /** Replies the cursor for a position. The caller then replies the array of keys. */
  static reply(slot: u32, hash: u32, isForTarget: bool): void {
    let at = text;
    if (isForTarget) store<u8>(at++, PLUS);
    at += writeUint64(at, hash == 0 ? 0 : fingerprint());
    store<u8>(at++, DASH);
    store<u8>(at++, 123);
    memory.copy(at, slotTag(slot), SLOT_TAG_LENGTH);
    at += SLOT_TAG_LENGTH;
    store<u8>(at++, 125);
    store<u8>(at++, DASH);
    at += writeUint64(at, hash);
    replyArray(2);
    replyBulk(text, <u32>(at - text));
  }

  /** Does the same for the end of the walk. */
  static replyEnd(): void {
    replyArray(2);
    replyBulkText("0");
  }
}

function nextDash(from: usize, end: usize): usize {
  let at = from;
  while (at < end && load<u8>(at) != DASH) at++;
  return at;
}
