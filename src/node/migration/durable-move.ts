/**
 * One end of a slot migration in a durable site. It ties the job to one term of this node, and asks the cluster core
 * for the hand-over (`src/cluster/durable/moves.ts`). The job may end at any moment, because from then on the member
 * lists decide what becomes of the slots and their keys.
 */
import { migrationDownMsMin } from "../../base/limits.ts";
import { slotsIn } from "../../cluster/durable/holding.ts";
import type { Durable } from "../../cluster/durable/state.ts";
import { durableCallMs } from "../../cluster/limits.ts";
import { slotSet } from "../../cluster/slots/slot-bitmap.ts";
import { type SlotJob, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

const tooFewCopies = "The target has no current replica, so the keys would have only one copy";

export class DurableMove {
  /** Undefined until the job has begun. */
  private term: number | undefined;
  private intent: Durable["intent"];
  private readonly createdMs: number;

  private constructor(
    private readonly cluster: SlotOwner,
    private readonly state: Durable,
    private readonly job: SlotJob,
  ) {
    this.createdMs = cluster.node.clock.steadyMs();
  }

  /** Returns undefined outside durable mode. */
  static of(cluster: SlotOwner, job: SlotJob): DurableMove | undefined {
    const { durable } = cluster.core;
    return durable === null ? undefined : new DurableMove(cluster, durable, job);
  }

  /** Returns true once this node leads a shard that is ready for a move. No data may be sent before that. */
  begin(): boolean {
    const { cluster } = this;
    if (!this.lacksCopies) this.term ??= cluster.core.queries.termForMove;
    this.renewCall();
    if (this.term === undefined) cluster.durable?.step();
    return this.term !== undefined;
  }

  /** Must be called regularly while the job runs, because a new shard without replicas has no other reason to exist. */
  renewCall(): void {
    this.state.calledUntilMs = this.cluster.node.clock.steadyMs() + durableCallMs;
  }

  /** The reason why the job must end, if there is one. */
  get problem(): string | undefined {
    const { cluster, state, term } = this;
    if (cluster.core.durable !== state) return "The site has left the durable mode";
    if (term !== undefined) {
      const leads = state.core.isLeader && state.core.hardState.term === term;
      return leads ? undefined : "This node no longer leads its durable shard";
    }
    if (cluster.node.clock.steadyMs() - this.createdMs <= migrationDownMsMin) return undefined;
    return this.lacksCopies
      ? tooFewCopies
      : "This node's shard is not ready to confirm durable writes";
  }

  /** Keys must not move to a single disk, where the loss of one box would cost writes that had two copies. */
  private get lacksCopies(): boolean {
    const { core, plan } = this.state;
    return (
      this.job.operation === "IMPORT" && plan?.hasReplicas === true && core.memberIds.length < 2
    );
  }

  /** Returns a test for whether all that this node has executed so far is committed. */
  awaitCommit(): () => boolean {
    const offset = this.cluster.durable?.requestCommit() ?? Number.POSITIVE_INFINITY;
    return () => this.problem === undefined && this.state.core.commitOffset >= offset;
  }

  /**
   * Asks for the hand-over, once the target has committed the last writes. Returns the reason if that is not possible.
   */
  propose(): string | undefined {
    const { state, job, term, problem } = this;
    if (problem !== undefined || term === undefined)
      return problem ?? "The migration has not begun";
    if (this.lacksCopies) return tooFewCopies;
    const isSource = job.operation === "EXPORT";
    const peer = state.shards.statusOf(isSource ? job.targetId : job.sourceId);
    if (peer?.start == null) return "The other node does not lead a durable shard";
    this.intent = state.intent = {
      role: isSource ? "source" : "target",
      term,
      peer: peer.shard ?? 0,
      peerTerm: peer.term,
      slots: slotsIn(slotSet(slotsOf(job.ranges))),
    };
    this.cluster.durable?.step();
    return undefined;
  }

  /** True from `propose` until this node's list no longer shows this move. */
  get isPending(): boolean {
    const { state, intent } = this;
    return intent !== undefined && (state.intent === intent || this.isListed);
  }

  get isListed(): boolean {
    const { intent, state } = this;
    const { move } = state.core.holding;
    return move !== undefined && move.peer === intent?.peer && move.slots === intent.slots;
  }

  /** Returns the reason for the end of a job, which says so if the lists may still complete the move. */
  withCaveat(reason: string): string {
    return this.isListed ? `${reason}. The slots may still move, with all their keys` : reason;
  }

  /** Must be called before the source resumes its writes, and before the target deletes the keys. */
  withdraw(): void {
    if (this.state.intent === this.intent) this.state.intent = undefined;
  }
}
