/**
 * Sends published messages in the replication stream instead of on the bus, so that they do not wake lazy replicas,
 * which read the stream only now and then (`src/replication/lazy-rules.ts`). Used by `ClusterRouter`.
 *
 * - The stream is used only while every other node of the cluster is a lazy replica of this one. Each message takes the
 *   same route to all nodes, so no node gets it twice. A replica that gains a subscriber stops being lazy at once, and
 *   delivers the messages from the stream until we have switched back to the bus.
 * - A message is `REPLCONF <type> <serial number> <channel> <message>`. It is inserted between two commands of the
 *   stream, but neither side counts it in the offset or keeps it in the backlog. So it leaves no gap in an append-only
 *   file, does not make a node appear to have more data, and is never replayed.
 * - Each switch of the route is announced on the bus, so that `PublicationOrder` can keep the messages in order.
 */
import { Frame } from "../../../assembly/abi.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { PublishBody } from "../../cluster/bus/message.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { ClusterEvent } from "../../cluster/events.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { DataNode } from "../data-node.ts";

/** "AtollPub" in ASCII. */
export const ROUTE_MODULE_ID = 0x41746f6c6c507562n;

/**
 * The route that published messages take, which is also the type number of the module message that announces a switch.
 * That message's payload is the serial number of the last message sent in the stream, in decimal.
 */
export enum Route {
  Bus = 0,
  Stream = 1,
}

/**
 * Once a message has had to take the bus, the following ones take it too for this long. That is longer than a receiver
 * holds messages back to keep them in order.
 */
const busMsMin = 2000;
/**
 * Rate limit for published messages in the replication stream. More traffic would wake the replicas anyway, and the bus
 * handles large batches better.
 */
const bytesPerSecondMax = 32 * 1024;
/** Estimated number of bytes that the REPLCONF command adds to the channel and the message. */
const overheadBytes = 64;

export class StreamPublisher {
  private route = Route.Bus;
  private busUntilMs = 0;
  private serial = 0;
  private grantCount = 0;
  private secondEndsMs = 0;
  private bytesInSecond = 0;

  constructor(
    private readonly node: DataNode,
    private readonly queries: ClusterQueries,
    private readonly dispatch: (event: ClusterEvent) => void,
  ) {}

  /** Sends the engine's current command, a PUBLISH or SPUBLISH. Returns false if the bus must carry it. */
  publish(type: PublishBody["type"]): boolean {
    const { engine, clients, replication } = this.node;
    const nowMs = clients.call.segmentStartMs;
    if (nowMs < this.busUntilMs) return false;
    const given = engine.arguments;
    const bytes = overheadBytes + given.lengthOf(1) + given.lengthOf(2);
    if (
      !this.reachesAllNodes() ||
      !this.takeBudget(bytes, nowMs) ||
      !replication.flushWholeStream()
    ) {
      this.busUntilMs = nowMs + busMsMin;
      if (this.route !== Route.Bus) this.announce(Route.Bus);
      return false;
    }
    const words = ["REPLCONF", type, String(++this.serial), given.latin1(1), given.latin1(2)];
    // Announce the route again whenever a replica has been newly allowed to be lazy. It may have reconnected, and then
    // expects messages on the bus.
    const { grantCount } = replication.core.grants;
    if (this.route !== Route.Stream || grantCount !== this.grantCount) this.announce(Route.Stream);
    this.grantCount = grantCount;
    replication.sendUncounted(encodeCommand(words));
    return true;
  }

  private reachesAllNodes(): boolean {
    const { engine, scripts, replication, clock } = this.node;
    // Use the bus inside a transaction or script. Its writes enter the replication stream only at its end, so the
    // message would overtake them.
    const isInside = engine.frameWord(Frame.InsideExec) !== 0 || scripts.current !== undefined;
    if (isInside || replication.isReplica) return false;
    const replicas = this.queries.replicasOfSolePrimary;
    return replicas.length > 0 && replication.core.grants.areAllLazy(replicas, clock.steadyMs());
  }

  private takeBudget(bytes: number, nowMs: number): boolean {
    if (nowMs >= this.secondEndsMs) {
      this.secondEndsMs = nowMs + 1000;
      this.bytesInSecond = 0;
    }
    this.bytesInSecond += bytes;
    return this.bytesInSecond <= bytesPerSecondMax;
  }

  private announce(route: Route): void {
    this.route = route;
    this.dispatch({
      kind: "sendModule",
      targetId: null,
      moduleId: ROUTE_MODULE_ID,
      type: route,
      payload: latin1(String(this.serial)),
    });
  }
}
