/**
 * Rules that must hold at every step of every simulation:
 * - two nodes never claim the same slot under the same config epoch, not even at different times, unless one of them
 *   chose the epoch without votes;
 * - a node never votes twice in one epoch, even if it has restarted in between;
 * - a replica never becomes a primary twice under the same epoch: each promotion needs its own votes;
 * - epochs never go back: neither that of a node's claims nor, while its process runs, the one that it announces.
 */
import type { ClusterConfig } from "../../src/cluster/file/nodes-conf.ts";

export class BrokenInvariant extends Error {
  override name = "BrokenInvariant";
}

export class Invariants {
  /** The nodes that all others have forgotten. Their claims conflict with none, because nobody listens to them. */
  readonly forgotten = new Set<string>();
  /** By epoch: the slots that each node has ever claimed under it. */
  private readonly claims = new Map<number, Map<string, Uint8Array>>();
  /** The last claim of each node, so that only changes are checked. */
  private readonly lastClaims = new Map<string, { epoch: number; slots: Uint8Array }>();
  /** Epochs that a node chose without votes (SETSLOT, TAKEOVER, BUMPEPOCH). Another node may choose the same one. */
  private readonly unvoted = new Set<number>();
  private readonly votes = new Map<string, string>();
  private readonly promotions = new Set<string>();
  private readonly votedEpochs = new Set<number>();
  /** By process: the last epoch that it has announced. */
  private readonly epochs = new Map<string, number>();

  /** `isElected`: the node has won an election since its last claim. */
  noteClaim(nodeId: string, epoch: number, slots: Uint8Array, isElected: boolean): void {
    if (this.forgotten.has(nodeId)) return;
    const last = this.lastClaims.get(nodeId);
    // The core makes a new bitmap for each change.
    if (last?.epoch === epoch && last.slots === slots) return;
    this.noteEpoch(`claims of ${nodeId}`, epoch);
    this.lastClaims.set(nodeId, { epoch, slots });
    if (last !== undefined && last.epoch !== epoch && !isElected) this.unvoted.add(epoch);
    const claims = this.claims.get(epoch) ?? new Map<string, Uint8Array>();
    this.claims.set(epoch, claims);
    for (const [other, claimed] of claims) {
      const slot = other === nodeId ? -1 : firstCommonSlot(slots, claimed);
      if (slot < 0 || this.unvoted.has(epoch)) continue;
      throw new BrokenInvariant(
        `slot ${slot} claimed in epoch ${epoch} by ${other} and by ${nodeId}`,
      );
    }
    const before = claims.get(nodeId);
    claims.set(
      nodeId,
      before === undefined ? slots : slots.map((bits, i) => bits | (before[i] ?? 0)),
    );
  }

  noteEpoch(source: string, epoch: number): void {
    const last = this.epochs.get(source) ?? 0;
    if (epoch < last) throw new BrokenInvariant(`${source}: epoch ${epoch} after ${last}`);
    if (epoch > last) this.epochs.set(source, epoch);
  }

  noteVote(voterId: string, epoch: number, candidateId: string): void {
    const key = `${voterId} ${epoch}`;
    const before = this.votes.get(key);
    if (before !== undefined) {
      throw new BrokenInvariant(
        `${voterId} voted twice in epoch ${epoch}: for ${before} and for ${candidateId}`,
      );
    }
    this.votes.set(key, candidateId);
    this.votedEpochs.add(epoch);
  }

  notePromotion(nodeId: string, epoch: number, isElected: boolean): void {
    if (isElected && !this.votedEpochs.has(epoch)) {
      throw new BrokenInvariant(`${nodeId} became a primary under epoch ${epoch} without votes`);
    }
    if (!isElected) this.unvoted.add(epoch);
    const key = `${nodeId} ${epoch}`;
    if (this.promotions.has(key)) {
      throw new BrokenInvariant(`${nodeId} became a primary twice under epoch ${epoch}`);
    }
    this.promotions.add(key);
  }

  /** The node is lost with its files, so another one may get its slots under any epoch. */
  dropClaims(nodeId: string): void {
    for (const claims of this.claims.values()) claims.delete(nodeId);
  }

  /** Deletes the last claim of a node after CLUSTER RESET HARD, or when it starts anew as an empty primary. */
  forget(nodeId: string): void {
    this.lastClaims.delete(nodeId);
    this.epochs.delete(`claims of ${nodeId}`);
  }
}

/** Returns -1 if there is none. */
function firstCommonSlot(left: Uint8Array, right: Uint8Array): number {
  const at = left.findIndex((bits, i) => (bits & (right[i] ?? 0)) !== 0);
  if (at < 0) return -1;
  const common = (left[at] ?? 0) & (right[at] ?? 0);
  return at * 8 + Math.log2(common & -common);
}

/** Returns which node serves which slots under which epoch, as text. Equal texts mean equal views. */
export function viewOf(config: ClusterConfig): string {
  return config.nodes
    .map(({ id, primaryId, configEpoch, slots, flags }) => {
      const failed = (flags & (4 | 8)) !== 0 ? "down" : "up";
      return `${id} ${primaryId || "-"} ${configEpoch} ${failed} ${Bun.hash(slots).toString(16)}`;
    })
    .sort()
    .join("\n");
}
