import { encodeReply, type ReplyValue } from "../../base/reply.ts";
import type { Origin } from "../../cluster/commands/queries.ts";
import { originOf } from "../cluster/origin.ts";
import type { HostCall } from "./host-call.ts";

/**
 * Keeps the replies that describe the cluster's layout until something changes. After a failover all clients request
 * them at once, and in a large cluster one such reply takes some milliseconds.
 */
export class LayoutReplies {
  private validFor = -1;
  private readonly replies = new Map<string, ReplyValue>();

  constructor(private readonly core: { readonly eventCount: number }) {}

  /** Returns the reply to a CLUSTER subcommand. */
  get(call: HostCall, make: (origin: Origin) => ReplyValue): ReplyValue {
    const { eventCount } = this.core;
    if (eventCount !== this.validFor) this.replies.clear();
    this.validFor = eventCount;
    const { protocol } = call;
    const origin = originOf(call.client, call.node.configuration);
    const key = `${call.row.fullName} ${protocol} ${origin} ${call.client.link.usesTls}`;
    const known = this.replies.get(key);
    if (known !== undefined) return known;
    const reply: ReplyValue = { kind: "encoded", bytes: encodeReply(make(origin), protocol) };
    this.replies.set(key, reply);
    return reply;
  }
}
