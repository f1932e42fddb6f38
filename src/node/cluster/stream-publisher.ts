/**
 * Sends published messages in the replication stream, where they do not wake lazy replicas. Used by `ClusterRouter`.
 *
 * - The stream is used only while every other node of the cluster is a lazy replica of this one. Each message goes either
 *   in the stream or on the bus, to all nodes, so nobody gets it twice. A replica that gets a subscriber stops being lazy
 *   at once, and delivers what is in the stream until we have returned to the bus.
 * - A message is `REPLCONF GETACK * <type> "<length of the channel> <channel><message>"`.
 *   Like a ping, it is in no append-only file. A replica ignores it if it precedes the first grant of its link,
 *   so a partial resynchronization replays no message. Other releases ignore all such messages.
 * - Each change of the route is announced on the bus, so that `PublicationOrder` can keep the messages in order.
 */
import { Frame, Stat } from "../../../assembly/abi.ts";
import { latin1 } from "../../base/bytes.ts";
import type { PublishBody } from "../../cluster/bus/message.ts";
import { PublicationRun } from "../../cluster/bus/publications.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { ClusterEvent } from "../../cluster/events.ts";
import type { DataNode } from "../data-node.ts";

/** "AtollPub" in ASCII. */
export const ROUTE_MODULE_ID = 0x41746f6c6c507562n;

/** The type of the module message. Its payload is the offset after the last message in the stream, in decimal. */
export enum Route {
  Bus = 0,
  Stream = 1,
}

/** After a message that needed the bus, the next ones use it for this long. It is longer than a receiver holds messages. */
const busMsMin = 2000;
/** More than this would wake the replicas anyway, and displace writes from the backlog. */
const bytesPerSecondMax = 32 * 1024;
/** A replica that catches up from our files gets a blank for each byte between two writes, so these gaps must stay short. */
const bytesBetweenWritesMax = 1024 * 1024;
/** About what the command adds to a channel and its message. */
const overheadBytes = 64;

export class StreamPublisher {
  private route = Route.Bus;
  private busUntilMs = 0;
  private endOffset = 0;
  private secondEndsMs = 0;
  private bytesInSecond = 0;
  private writeCount = 0;
  private bytesSinceWrite = 0;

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
    if (!this.reachesAllNodes() || !this.takeBudget(bytes, nowMs)) {
      this.busUntilMs = nowMs + busMsMin;
      this.useRoute(Route.Bus);
      return false;
    }
    const item = `${given.lengthOf(1)} ${given.latin1(1)}${given.latin1(2)}`;
    this.useRoute(Route.Stream);
    replication.sendWithoutWaking(["REPLCONF", "GETACK", "*", type, item]);
    this.endOffset = replication.streamOffset;
    return true;
  }

  private reachesAllNodes(): boolean {
    const { engine, scripts, pauses, replication, clock } = this.node;
    // The writes of a transaction or script enter the stream only at its end. During a pause the offset must not change.
    const isInside = engine.frameWord(Frame.InsideExec) !== 0 || scripts.current !== undefined;
    if (isInside || pauses.isInForce || replication.isReplica) return false;
    const replicas = this.queries.replicasOfSolePrimary;
    return replicas.length > 0 && replication.core.grants.areAllLazy(replicas, clock.steadyMs());
  }

  private takeBudget(bytes: number, nowMs: number): boolean {
    if (nowMs >= this.secondEndsMs) {
      this.secondEndsMs = nowMs + 1000;
      this.bytesInSecond = 0;
    }
    const writeCount = this.node.engine.counters.stat(Stat.Dirty);
    if (writeCount !== this.writeCount) this.bytesSinceWrite = 0;
    this.writeCount = writeCount;
    this.bytesInSecond += bytes;
    this.bytesSinceWrite += bytes;
    return this.bytesInSecond <= bytesPerSecondMax && this.bytesSinceWrite <= bytesBetweenWritesMax;
  }

  private useRoute(route: Route): void {
    if (route === this.route) return;
    this.route = route;
    this.dispatch({
      kind: "sendModule",
      targetId: null,
      moduleId: ROUTE_MODULE_ID,
      type: route,
      payload: latin1(String(this.endOffset)),
    });
  }
}

/** Reads the last argument of a message in the stream. Returns undefined if it is malformed. */
export function readItem(type: PublishBody["type"], item: string): PublishBody | undefined {
  const head = /^\d{1,9} /.exec(item)?.[0];
  if (head === undefined) return undefined;
  const channelLength = Number(head);
  const messageAt = head.length + channelLength;
  if (messageAt > item.length) return undefined;
  const run = new PublicationRun();
  run.add(latin1(item), head.length, channelLength, messageAt, item.length - messageAt);
  return run.take(type);
}
