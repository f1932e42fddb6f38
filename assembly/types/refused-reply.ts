/**
 * Commands that reply what they remove or replace write their reply first, and change nothing if it was too large.
 * Otherwise the value would exist nowhere.
 */
import { ClientFlag } from "../abi";
import { clientFlags, replyLost } from "../base/frame";

const UNREAD: u32 =
  ClientFlag.Primary | ClientFlag.Internal | ClientFlag.ReplyOff | ClientFlag.ReplySkip;

/** Returns whether the client will get an error in place of the reply so far. If nobody reads it, the write goes on. */
export function isReplyRefused(): bool {
  return replyLost && (clientFlags & UNREAD) == 0;
}
