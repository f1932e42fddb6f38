/**
 * Sends published messages in the replication stream, where they do not wake lazy replicas. Used by `ClusterRouter`.
 *
 * - The stream is used only while every other node of the cluster is a lazy replica of this one. Each message goes either
 *   in the stream or on the bus, to all nodes, so nobody gets it twice. A replica that gets a subscriber stops being lazy
 *   at once, and delivers what is in the stream until we have returned to the bus.
 * - A message is `REPLCONF <type> <serial number> <channel> <message>`. It stands between two commands of the stream, but
 *   neither side counts it in the offset, or keeps it in the backlog. So it leaves no gap in an append-only file, makes
 *   no node seem to have more data, and is never replayed.
 * - Each change of the route is announced on the bus, so that `PublicationOrder` can keep the messages in order.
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

/** The type of the module message. Its payload is the serial number of the last message in the stream, in decimal. */
export enum Route {
  Bus = 0,
  Stream = 1,
}

/** After a message that needed the bus, the next ones use it for this long. It is longer than a receiver holds messages. */
const busMsMin = 2000;
/** More than this would wake the replicas anyway, and the bus handles long runs of messages better. */
const bytesPerSecondMax = 32 * 1024;
/** About what the command adds to a channel and its message. */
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
    // After a new grant, a replica may have a new link, on which it expects the bus.
    const { grantCount } = replication.core.grants;
    if (this.route !== Route.Stream || grantCount !== this.grantCount) this.announce(Route.Stream);
    this.grantCount = grantCount;
    replication.sendUncounted(encodeCommand(words));
    return true;
  }

  private reachesAllNodes(): boolean {
    const { engine, scripts, replication, clock } = this.node;
    // The writes of a transaction or script enter the stream only at its end.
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
