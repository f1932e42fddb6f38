/**
 * Collects the values behind everything that a box reports about its node (`src/box/node-link.ts`), in a form that
 * `BoxHeartbeat` can read and compare cheaply. An idle box polls the node again whenever one of them changes, so
 * ordinary client traffic must not change any.
 *
 * Directives, users and the cluster's layout are each represented by a single change counter.
 */
import { Gate } from "../../../assembly/settings.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { UNFINISHED_KEY } from "../../resp/site-instructions.ts";
import { hasEnded } from "../migration/slot-job.ts";
import type { Fact } from "./box-heartbeat.ts";
import type { ClusterRuntime } from "./cluster.ts";

const unfinishedKey = latin1(UNFINISHED_KEY);

/**
 * Returns the function that reads the facts. `secretState` returns a string that changes with the state of the secret
 * file or the certificate.
 */
export function reportedFacts(cluster: ClusterRuntime, secretState: () => string): () => Fact[] {
  const { node, site, comparison, fileCheck } = cluster;
  const { configuration, engine, replication, appendOnly } = node;
  const { queries } = cluster.core;
  let layoutChanges = 0;
  cluster.configChanged.add(() => layoutChanges++);
  cluster.layoutChanging.add(() => layoutChanges++);
  return () => {
    const nowMs = node.clock.steadyMs();
    const { hasVote, keepsVoters, voterCount, forcedCount, currentIds, unansweredIds } =
      queries.siteFacts;
    const isLoading = node.gates.has(Gate.Loading | Gate.AsyncLoading);
    const facts: Fact[] = [
      configuration.changeCount,
      node.access.changeCount,
      layoutChanges,
      queries.peerStates,
      queries.hasOpenSlots,
      hasVote,
      keepsVoters,
      voterCount,
      forcedCount,
      currentIds.join(),
      unansweredIds?.join(),
      site.config.version,
      site.refusal,
      isLoading,
      node.scripts.current?.servesClients === true,
      replication.linkUp,
      replication.missingData,
      cluster.migrations.jobs.every(hasEnded),
      node.clients.connectionCount + queries.connectionCount >= configuration.get("maxclients"),
      engine.typeOf(0, unfinishedKey),
      appendOnly.isSyncSlow,
      appendOnly.isOn && !isLoading && appendOnly.rewriter.room.missingBytes > 0,
      cluster.startFiles.record.isInDoubt,
      comparison.core.last?.timeMs,
      comparison.core.differingIds.length,
      comparison.core.isOverdue(nowMs),
      fileCheck.core.damagedFiles,
      fileCheck.core.isOverdue(nowMs),
      fileCheck.core.isDiskBad(nowMs),
      secretState(),
    ];
    const durable = cluster.durable?.describe();
    if (durable !== undefined) {
      const { state, trouble, hasFreshReads, memberIds } = durable;
      facts.push(state, trouble, hasFreshReads, memberIds.join(), durable.currentIds.join());
    }
    return facts;
  };
}
