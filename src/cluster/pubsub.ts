/** Messages sent over the bus: PUBLISH to all nodes, SPUBLISH to the nodes of our shard, module messages. */
import { busMessageBytesMax } from "./bus/framer.ts";
import { HEADER_BYTES } from "./bus/layout.ts";
import type { PublishBody } from "./bus/message.ts";
import type { ClusterContext } from "./context.ts";
import type { ClusterEvent } from "./events.ts";

type SendModule = Extract<ClusterEvent, { kind: "sendModule" }>;

/**
 * Sends a batch of published messages to the other nodes. An oversized batch is dropped as a whole, so the caller must
 * put a very large message in a batch of its own.
 */
export function publish(context: ClusterContext, body: PublishBody): void {
  const bytes = HEADER_BYTES + body.items.length;
  if (bytes > busMessageBytesMax) {
    // Drop the oversized message. Its receivers would close the link, and lose the other messages on it.
    context.log(
      "warning",
      `A published message of ${bytes} bytes is not sent to other nodes, because it is too large for the cluster bus.`,
    );
    return;
  }
  if (body.type === "publish") {
    context.broadcast(context.message(body));
    return;
  }
  const { myself } = context;
  const shardPrimary = myself.isPrimary ? myself : myself.primary;
  if (shardPrimary === null) return;
  const whole = context.message(body);
  for (const node of [shardPrimary, ...shardPrimary.replicas]) {
    if (node === myself || node.link === null) continue;
    context.send(node.link, whole);
  }
}

/** Sends a module message. Nothing is sent to an unknown target or to one without a link. */
export function sendModule(context: ClusterContext, event: SendModule): void {
  const { targetId, moduleId, type, payload } = event;
  const message = context.message({ type: "module", moduleId, moduleType: type, payload });
  if (targetId === null) {
    context.broadcast(message);
    return;
  }
  const link = context.state.find(targetId)?.link ?? null;
  if (link !== null) context.send(link, message);
}
