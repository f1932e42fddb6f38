/** The replies to ACL LIST and ACL USERS. Tools ask for them again and again, so each is kept until a user changes. */
import { keptUserListBytesMax } from "../../base/limits.ts";
import { bulks, encodeReply, type ReplyValue } from "../../base/redis/reply.ts";
import type { AccessControl } from "./access.ts";

class UserList {
  private readonly kept = new WeakMap<AccessControl, { changeCount: number; reply: ReplyValue }>();

  constructor(private readonly linesOf: (access: AccessControl) => string[]) {}

  reply(access: AccessControl): ReplyValue {
    const { changeCount } = access;
    const kept = this.kept.get(access);
    if (kept?.changeCount === changeCount) return kept.reply;
    this.kept.delete(access);
    const lines = this.linesOf(access);
    if (lines.reduce((sum, line) => sum + line.length, 0) > keptUserListBytesMax)
      return bulks(lines);
    // An array of bulk strings is the same in both protocols.
    const reply: ReplyValue = { kind: "encoded", bytes: encodeReply(bulks(lines), 2) };
    this.kept.set(access, { changeCount, reply });
    return reply;
  }
}

export const userRules = new UserList((access) => access.ruleLines());
export const userNames = new UserList((access) => access.names());
