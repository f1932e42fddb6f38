import { Command } from "../../../assembly/command-ids.ts";
import { array, bulk, bulks, error, integer, type ReplyValue } from "../../base/redis/reply.ts";
import { publishCurrent } from "../execution/publish.ts";
import { type HostReply, noReply } from "../host-command.ts";
import type { AnyNode } from "../node.ts";
import type { TopicKind } from "../pubsub/topics.ts";
import { container, type Handler, type HostCall, subcommandSyntaxError } from "./host-call.ts";

/** Pub/sub commands. Behaviour: Redis 7.0 pubsub.c. */
export const pubSubHandlers: ReadonlyMap<Command, Handler<AnyNode>> = new Map<
  Command,
  Handler<AnyNode>
>([
  [Command.Subscribe, (call) => subscribe(call, "channel")],
  [Command.PSubscribe, (call) => subscribe(call, "pattern")],
  [Command.SSubscribe, sSubscribe],
  [Command.Unsubscribe, (call) => unsubscribe(call, "channel")],
  [Command.PUnsubscribe, (call) => unsubscribe(call, "pattern")],
  [Command.SUnsubscribe, (call) => unsubscribe(call, "shardChannel")],
  [Command.Publish, (call) => publish(call, false)],
  [Command.SPublish, (call) => publish(call, true)],
  [
    Command.PubSub,
    container<AnyNode>({
      channels: (call) => names(call, "channel"),
      shardchannels: (call) => names(call, "shardChannel"),
      numsub: (call) => listenerCounts(call, "channel"),
      shardnumsub: (call) => listenerCounts(call, "shardChannel"),
      numpat: (call) => integer(call.node.publisher.patterns.size),
    }),
  ],
]);

function subscribe(call: HostCall<AnyNode>, kind: TopicKind): HostReply {
  const { publisher } = call.node;
  const wanted = call.textsFrom(1);
  const refusal = publisher.refusalOf(call.client, kind, wanted);
  if (refusal !== undefined) return error(refusal);
  for (const name of wanted) publisher.subscribe(call.client, kind, name);
  return noReply;
}

/** SSUBSCRIBE is refused in transactions, where SUBSCRIBE is allowed for compatibility. */
function sSubscribe(call: HostCall<AnyNode>): HostReply {
  if (call.insideExec) {
    return error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  }
  return subscribe(call, "shardChannel");
}

function unsubscribe(call: HostCall<AnyNode>, kind: TopicKind): HostReply {
  const { client, node } = call;
  if (call.count === 1) node.publisher.unsubscribeAll(client, kind);
  for (const name of call.textsFrom(1)) node.publisher.unsubscribe(client, kind, name);
  return noReply;
}

function publish({ node, client }: HostCall<AnyNode>, isSharded: boolean): ReplyValue {
  return integer(publishCurrent(node, node.cluster?.router, client, isSharded));
}

function names(call: HostCall<AnyNode>, kind: TopicKind): ReplyValue {
  if (call.count > 3) return subcommandSyntaxError(call);
  const found = call.node.publisher.topics(kind).names(call.count === 3 ? call.text(2) : undefined);
  return bulks(found);
}

function listenerCounts(call: HostCall<AnyNode>, kind: TopicKind): ReplyValue {
  const topics = call.node.publisher.topics(kind);
  const items: ReplyValue[] = [];
  for (let at = 2; at < call.count; at++) {
    items.push(bulk(call.bytes(at)), integer(topics.listenerCount(call.text(at))));
  }
  return array(items);
}
