import { encodeReply, type ReplyValue } from "../../base/redis/reply.ts";
import type { Origin } from "../../cluster/commands/queries.ts";
import { originOf } from "../cluster/origin.ts";
import type { HostCall } from "./host-call.ts";

/**
 * Caches the replies that describe the cluster's topology until it changes. After a failover all clients request them
 * at once, and in a large cluster building one takes several milliseconds.
 */
export class LayoutReplies {
  private validFor = -1;
  /** For each subcommand, its reply to each kind of client. */
  private readonly replies = new Map<string, ReplyValue[]>();

  constructor(private readonly core: { readonly eventCount: number }) {}

  /** Returns the reply to a CLUSTER subcommand. */
  get(call: HostCall, make: (origin: Origin) => ReplyValue): ReplyValue {
    const { eventCount } = this.core;
    if (eventCount !== this.validFor) this.replies.clear();
    this.validFor = eventCount;
    const { protocol } = call;
    const origin = originOf(call.client, call.node.configuration);
    const kind =
      4 * origins.indexOf(origin) + 2 * (protocol - 2) + (call.client.link.usesTls ? 1 : 0);
    const replies = this.replies.get(call.row.fullName) ?? [];
    if (replies.length === 0) this.replies.set(call.row.fullName, replies);
    replies[kind] ??= { kind: "encoded", bytes: encodeReply(make(origin), protocol) };
    return replies[kind];
  }
}

const origins: readonly Origin[] = ["ipv4", "ipv6", "internal"];
