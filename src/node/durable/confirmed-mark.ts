/**
 * Remembers in nodes.conf up to which write a durable node's data is known to be confirmed. Raft never gives up such a
 * write, unless the leader's disk was set back. `ClusterRuntime` uses the mark to tell that loss from the unconfirmed
 * end that any failover may undo.
 *
 * A leader knows its commit offset. A follower is not told it, so it counts a write as confirmed once it has heard from
 * its leader long after that write. A wrong guess only asks the operator to look at writes that nobody was promised.
 */
import { backOff } from "../../base/backoff.ts";
import { confirmedSaveMsMax, confirmedSaveMsMin } from "../../base/limits.ts";
import type { Durable } from "../../cluster/durable/state.ts";
import type { Position } from "../../cluster/durable/status.ts";
import { lagMsMax } from "../../cluster/limits.ts";
import { hasLeapt } from "../../cluster/slots/leap.ts";
import type { AsideRank } from "../../replication/given-up.ts";
import type { DataNode } from "../data-node.ts";

export interface ConfirmedMarkModules {
  readonly state: () => Durable | null;
  /** Holds the mark, which every save of nodes.conf includes. */
  readonly saved: { confirmed: Position | undefined };
  readonly saveSoon: () => void;
}

export class ConfirmedMark {
  /** The write whose confirmation is awaited, and since when. A later write does not replace it. */
  private awaited: (Position & { readonly sinceMs: number }) | undefined;
  private isUnsaved = false;
  /** The saves in the current term. The pause between them grows, so that steady writes do not wear out the disk. */
  private saves = 0;
  private saveAtMs = 0;

  constructor(
    private readonly node: DataNode,
    private readonly modules: ConfirmedMarkModules,
  ) {}

  /** Ranks the writes after this offset. A loss that an operator has accepted with LOSE-DATA is no new risk. */
  rankAfter(offset: number): AsideRank {
    const { confirmed } = this.modules.saved;
    if (confirmed === undefined || confirmed.offset <= offset) return "spare";
    const term = this.modules.state()?.core.hardState.term ?? 0;
    return hasLeapt(confirmed.term, term) ? "sole" : "confirmed";
  }

  /** Called when this replica's link is up. Its data is then a part of its primary's history, and may be shorter. */
  onSynchronized(): void {
    this.awaited = undefined;
    const { confirmed } = this.modules.saved;
    if (confirmed !== undefined && confirmed.offset > this.node.replication.core.offset)
      this.clear();
  }

  clear(): void {
    this.awaited = undefined;
    if (this.modules.saved.confirmed === undefined) return;
    this.modules.saved.confirmed = undefined;
    this.modules.saveSoon();
  }

  cron(nowMs: number): void {
    const state = this.modules.state();
    if (state === null) return;
    const last = this.lastWrite(state);
    if (last?.term !== this.awaited?.term) this.awaited = undefined;
    if (last !== undefined && last.offset !== this.modules.saved.confirmed?.offset)
      this.awaited ??= { ...last, sinceMs: nowMs };
    this.advance(state);
    // Without a leader, no later write will come that could share the save.
    if (!this.isUnsaved || (last !== undefined && nowMs < this.saveAtMs)) return;
    this.isUnsaved = false;
    this.saveAtMs = nowMs + backOff(confirmedSaveMsMin, confirmedSaveMsMax, this.saves++);
    this.modules.saveSoon();
  }

  /** Returns the end of the last write, while this node leads or follows a term. */
  private lastWrite({ core, clientOffset }: Durable): Position | undefined {
    const { replication, appendOnly } = this.node;
    const followed = replication.linkUp ? appendOnly.stream.reach()?.quietFrom : undefined;
    const offset = core.isLeader ? clientOffset : followed;
    return core.stream !== null && offset ? { term: core.stream.term, offset } : undefined;
  }

  private advance({ core }: Durable): void {
    const { awaited } = this;
    const { saved } = this.modules;
    if (awaited === undefined) return;
    const isConfirmed = core.isLeader
      ? core.commitOffset >= awaited.offset
      : this.node.replication.lastContactMs - awaited.sinceMs >= lagMsMax;
    if (!isConfirmed) return;
    if (awaited.term !== saved.confirmed?.term) {
      this.saves = 0;
      this.saveAtMs = 0;
    }
    saved.confirmed = { term: awaited.term, offset: awaited.offset };
    this.awaited = undefined;
    this.isUnsaved = true;
  }
}
