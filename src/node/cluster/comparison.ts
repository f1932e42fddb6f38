/**
 * Connects the core that compares the data of a shard's nodes (`src/replication/comparison/core.ts`) to the engine, the
 * replication stream and the cluster.
 */
import { SnapshotForm } from "../../../assembly/abi.ts";
import { unreachable } from "../../base/assert.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { sha1, sha1Hex } from "../../base/hashes/sha1.ts";
import { addressText } from "../../base/net/address.ts";
import { Prng } from "../../base/prng.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import {
  ComparisonCore,
  type ComparisonEffect,
  type ComparisonEvent,
  type ComparisonFacts,
} from "../../replication/comparison/core.ts";
import { type Digest, DigestCollector, digestHeader } from "../../replication/comparison/digest.ts";
import {
  answerCommand,
  type Order,
  parseAnswer,
  parseStreamMessage,
  type Result,
  streamCommand,
} from "../../replication/comparison/messages.ts";
import type { ComparisonStatus } from "../../resp/comparison-info.ts";
import type { Client } from "../clients/client.ts";
import type { DataNode } from "../data-node.ts";
import { hasCheckedLog } from "../persistence/aof-directory.ts";
import type { SnapshotSink, Snapshots } from "../persistence/snapshots.ts";
import type { SavedConfig } from "./saved-config.ts";

export class Comparison {
  readonly core: ComparisonCore;

  constructor(
    private readonly node: DataNode,
    private readonly modules: {
      readonly queries: ClusterQueries;
      readonly snapshots: Snapshots;
      readonly saved: SavedConfig;
    },
  ) {
    const { queries, saved } = modules;
    const { replication } = node;
    const facts: ComparisonFacts = {
      nodeId: () => queries.myId,
      isOn: () => this.isOn,
      memberIds: () => queries.shardNodeIds(),
      partners: () => (queries.isPrimary ? replication.core.comparingReplicas() : []),
      maySend: () => !node.pauses.isInForce && node.scripts.current === undefined,
      slots: () => latin1Text(queries.claim!.slots),
      keyCount: () => node.engine.totalKeyCount,
      wallMs: () => Math.floor(node.clock.nowMs()),
      record: () => saved.comparison,
    };
    this.core = new ComparisonCore(facts, new Prng(Number.parseInt(node.system.randomHex(8), 16)));
    replication.upstream.replacing.add(() => this.handle({ kind: "replaced" }));
  }

  get isOn(): boolean {
    const { configuration } = this.node;
    return hasCheckedLog(configuration) && configuration.get("cluster-compare-data");
  }

  /** The status of the data comparison. Undefined unless the node is in a site or in durable mode. */
  get status(): ComparisonStatus | undefined {
    const { core, node } = this;
    if (!hasCheckedLog(node.configuration)) return undefined;
    return {
      isOn: this.isOn,
      isRunning: core.isRunning,
      isOverdue: core.isOverdue(node.clock.steadyMs()),
      lastMs: core.last?.timeMs,
      versions: core.last?.versions ?? [],
      repairedId: core.last?.repairedId,
      differingCount: core.differingIds.length,
      doFunctionsDiffer: core.doFunctionsDiffer,
      failure: core.failure,
    };
  }

  handle(event: ComparisonEvent): void {
    for (const effect of this.core.handle(event, this.node.clock.steadyMs())) this.perform(effect);
  }

  onMessage(client: Client, text: string): void {
    if (this.node.replication.upstream.isStreamClient(client)) {
      const message = parseStreamMessage(text);
      if (message !== undefined) this.handle(message);
    } else {
      const answer = parseAnswer(text);
      if (answer !== undefined) this.handle({ kind: "answer", clientId: client.id, answer });
    }
  }

  /**
   * Makes this replica request a full synchronization from its primary. It does not take over until that is complete.
   */
  takeCopy(): void {
    this.node.replication.upstream.abortStream("its data differs from that of the master");
  }

  private perform(effect: ComparisonEffect): void {
    const { replication } = this.node;
    switch (effect.kind) {
      case "stream":
        replication.sendToReplicas(streamCommand(effect.message));
        return;
      case "digest":
        this.digest(effect.order);
        return;
      case "answer":
        replication.upstream.send(answerCommand(effect.answer));
        return;
      case "report":
        this.report(effect.result);
        return;
      case "save":
        this.modules.saved.comparison = effect.record;
        this.modules.saved.saveLater(this.modules.queries.config());
        return;
      case "keepFiles":
        this.node.persistence.keepFiles("The nodes of this shard have different data");
        return;
      case "copy":
        this.takeCopy();
        return;
      default:
        unreachable(effect);
    }
  }

  private digest({ roundId, timeMs, listedBuckets, slots }: Order): void {
    const { snapshots } = this.modules;
    const libraries = this.node.libraries.codes.map(sha1);
    const functions = sha1Hex(libraries.sort().join());
    const collector = new DigestCollector();
    const end = (digest: Digest | "busy"): void =>
      this.handle({ kind: "digested", roundId, digest });
    const sink: SnapshotSink = {
      ready: true,
      givesWay: true,
      write: (bytes) => {
        collector.add(bytes);
        return undefined;
      },
      end: () => end(collector.end(functions)),
      failed: () => end("busy"),
    };
    const header = digestHeader(timeMs, listedBuckets);
    const content = { form: SnapshotForm.Digest, slots: latin1(slots) };
    if (!snapshots.start(header, sink, content)) end("busy");
  }

  private report({ versions, repairedId }: Result): void {
    const { log } = this.node;
    const nameOf = (id: string): string => {
      const found = this.modules.queries.node(id);
      return found === null ? id : addressText(found.host, found.port);
    };
    const groups = versions.map((ids) => ids.map(nameOf).join(", "));
    if (groups.length === 1) {
      log.notice(`These nodes have the same data again: ${groups[0]}.`);
      return;
    }
    const action =
      repairedId === undefined
        ? "Nothing is overwritten. Run atoll verify, which lists some of the keys that differ."
        : `${nameOf(repairedId)} gets a new copy of the data from the master.`;
    log.warning(`The data on ${groups.join(" differs from the data on ")}. ${action}`);
  }
}
