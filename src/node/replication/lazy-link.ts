/**
 * Connects the lazy replica protocol (`src/replication/lazy-rules.ts`) to a node's clients and its link to the primary.
 * A lazy replica executes the replication stream in batches instead of waking up for every write.
 */
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEvent } from "../../replication/events.ts";
import {
  LAZY_BYTES_MAX,
  LAZY_CAPABILITY,
  type LazyFacts,
  type LazyHost,
  mayBeLazy,
} from "../../replication/lazy-rules.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import { commandBytes } from "../clients/registry.ts";
import type { LazyReading } from "./primary-stream.ts";
import type { Upstream } from "./upstream.ts";

/** The part of `NodeReplication` that is used here. */
interface Replication {
  readonly core: ReplicationCore;
  readonly upstream: Upstream;
  handle(event: ReplicationEvent): void;
}

interface ClusterSide {
  nodeId(): string;
  /**
   * Called when the engine's current command is a pub/sub message that arrived over the replication link (see
   * `stream-publisher.ts`).
   */
  onPublication(type: "publish" | "publishShard"): void;
}

export class LazyLink implements LazyReading {
  readonly bytesMax = LAZY_BYTES_MAX;
  /** Undefined outside a cluster. */
  cluster: ClusterSide | undefined;

  constructor(
    private readonly node: BareNode,
    private readonly replication: Replication,
  ) {}

  newHost(): LazyHost {
    return {
      name: this.node.system.randomHex(12),
      nodeId: () => this.cluster?.nodeId() ?? "",
      facts: () => this.facts(),
    };
  }

  maySleep(): boolean {
    if (mayBeLazy(this.facts())) return true;
    this.replication.handle({ kind: "lazyEnded" });
    return false;
  }

  /**
   * Fast path for the REPLCONF that the engine is executing, if it is an acknowledgement, a grant of lazy reading or a
   * pub/sub message. A quiet link carries nothing else, so these bypass the general dispatch of host commands. Returns
   * false for any other REPLCONF.
   */
  runReplconf(client: Client): boolean {
    const { replication } = this;
    const given = this.node.engine.arguments;
    if (client.kind === "replica") {
      // `REPLCONF ACK -` is not an acknowledgement but a replica's answer in a data comparison, so it takes the general
      // path.
      const isAck = given.count >= 3 && given.latin1(1) === "ACK" && given.latin1(2) !== "-";
      if (!isAck) return false;
      replication.handle({ kind: "replconf", clientId: client.id, args: given.texts().slice(1) });
      return true;
    }
    if (given.count !== 5 || !replication.upstream.isStreamClient(client)) return false;
    const word = given.latin1(1);
    if (word === "GETACK" && given.latin1(3) === LAZY_CAPABILITY) {
      replication.handle({ kind: "lazyGranted", tickets: given.latin1(4) });
      return true;
    }
    if (word !== "publish" && word !== "publishShard") return false;
    if (!replication.core.lazy.wasGranted) return false;
    replication.upstream.skipCurrent(commandBytes(given.count, (index) => given.lengthOf(index)));
    this.cluster?.onPublication(word);
    return true;
  }

  private facts(): LazyFacts {
    const { publisher, monitors, tracking, clients, configuration, pauses } = this.node;
    const { core, upstream } = this.replication;
    return {
      // A paused replica must not be lazy: it stops executing the stream at the first write, and pub/sub messages would
      // be stuck behind that write.
      canCatchUp: upstream.canReadLazily && !pauses.isInForce,
      listenerCount:
        publisher.subscribers.size +
        Number(monitors.isActive) +
        tracking.clientCount +
        clients.blocked.size,
      replicaCount: core.replicaCount,
      syncsEachWrite:
        configuration.get("appendfsync") === "always" || configuration.get("cluster-durable"),
    };
  }
}
