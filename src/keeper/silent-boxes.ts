/**
 * Finds the boxes that have been completely silent for `boxSilenceMs`, so that a durable site can replace its primary
 * before the node timeout (`src/cluster/failover/silence.ts`).
 *
 * A box is silent if it has not answered our last call, and we have had no answer, call or heartbeat from it for that
 * time. The time runs only while we reach a majority, because otherwise the fault is probably on our side.
 */
import { boxSilenceMs } from "../base/limits.ts";
import type { Survey } from "./survey.ts";

interface Peer {
  readonly runId: string;
  /** The nodes that the box has last reported, by port. */
  readonly nodeIds: ReadonlyMap<number, string>;
  heardMs: number;
  hasAnswered: boolean;
}

export class SilentBoxes {
  /** By member ID. */
  private peers = new Map<string, Peer>();

  /** Records a call, or a heartbeat with the time at which it was sent. */
  hear(runId: string, atMs: number): void {
    for (const peer of this.peers.values())
      if (peer.runId === runId) peer.heardMs = Math.max(peer.heardMs, atMs);
  }

  observe(survey: Survey, nowMs: number): void {
    const { peers: earlier } = this;
    this.peers = new Map();
    for (const { member, report, receivedMs = nowMs } of survey.boxes) {
      // A busy node is missing from the report, and its box may lose power just then.
      const nodeIds = new Map(earlier.get(member.id)?.nodeIds);
      for (const { port, id } of report.nodes) nodeIds.set(port, id);
      const { runId } = report;
      this.peers.set(member.id, { runId, nodeIds, heardMs: receivedMs, hasAnswered: true });
    }
    for (const { member } of survey.silent) {
      const peer = earlier.get(member.id);
      if (peer === undefined) continue;
      const heardMs = survey.isMajority() ? peer.heardMs : nowMs;
      this.peers.set(member.id, { ...peer, heardMs, hasAnswered: false });
    }
  }

  /** Returns the nodes on the silent boxes, or undefined if there are none. */
  nodeIdsAt(nowMs: number): string[] | undefined {
    const silent = this.unanswered.filter(({ heardMs }) => nowMs - heardMs >= boxSilenceMs);
    return silent.length > 0 ? silent.flatMap(({ nodeIds }) => [...nodeIds.values()]) : undefined;
  }

  /** Returns how long it takes until another box counts as silent. The next round must not be later. */
  pauseMsMax(nowMs: number): number {
    const waitsMs = this.unanswered.map(({ heardMs }) => heardMs + boxSilenceMs - nowMs);
    return Math.min(...waitsMs.filter((waitMs) => waitMs > 0));
  }

  private get unanswered(): Peer[] {
    return [...this.peers.values()].filter(({ hasAnswered }) => !hasAnswered);
  }
}
