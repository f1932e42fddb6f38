/**
 * Connects the lazy replica protocol (`src/replication/lazy-rules.ts`) to a node's clients and its link to the primary.
 * A lazy replica executes the replication stream in batches instead of waking up for every write.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEvent } from "../../replication/events.ts";
import {
  LAZY_BYTES_MAX,
  LAZY_CAPABILITY,
  type LazyFacts,
  type LazyHost,
  mayBeLazy,
  WAKE_MARK,
  WAKE_OPTION,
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

export class LazyLink implements LazyReading {
  readonly bytesMax = LAZY_BYTES_MAX;
  readonly wakeMark = latin1(WAKE_MARK);

  constructor(
    private readonly node: BareNode,
    private readonly replication: Replication,
  ) {}

  newHost(): LazyHost {
    return {
      name: this.node.system.randomHex(12),
      facts: () => this.facts(),
    };
  }

  maySleep(): boolean {
    if (mayBeLazy(this.facts())) return true;
    this.replication.handle({ kind: "lazyEnded" });
    return false;
  }

  /**
   * Fast path for the REPLCONF that the engine is executing, if it is an acknowledgement or the request for one, a
   * grant of lazy reading or a wake signal. These are frequent, so they bypass the general dispatch of host commands.
   * Returns false for any other REPLCONF.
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
    if (given.count < 3 || !replication.upstream.isStreamClient(client)) return false;
    const word = given.latin1(1);
    if (word === "GETACK" && given.count === 3 && given.latin1(2) === "*") {
      replication.upstream.acknowledge();
      return true;
    }
    if (word === "GETACK" && given.count === 5 && given.latin1(3) === LAZY_CAPABILITY) {
      replication.handle({ kind: "lazyGranted", tickets: given.latin1(4) });
      return true;
    }
    if (word !== WAKE_OPTION || !replication.core.lazy.wasGranted) return false;
    replication.upstream.skipCurrent(commandBytes(given.count, (index) => given.lengthOf(index)));
    return true;
  }

  private facts(): LazyFacts {
    const { publisher, monitors, tracking, clients, configuration, pauses } = this.node;
    const { core, upstream } = this.replication;
    return {
      // A paused replica stops executing the stream at the first write.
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
