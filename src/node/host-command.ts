import type { ReplyValue } from "../base/reply.ts";

/** The reply comes later: the client is parked, and `begin` receives the function that sends the reply. */
export interface DelayedReply {
  readonly kind: "later";
  /** Called once the client is parked. `answer` may be called from anywhere, but only once. */
  readonly begin: (answer: (reply: ReplyValue) => void) => void;
}

/** Nothing is sent: the command has no reply (CLIENT REPLY OFF), or has already sent it. */
export interface NoReply {
  readonly kind: "silent";
}

export const noReply: NoReply = { kind: "silent" };

export type HostReply = ReplyValue | DelayedReply | NoReply;
