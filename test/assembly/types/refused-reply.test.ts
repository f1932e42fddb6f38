/** A value never goes with a reply that is refused. */
import { expect, test } from "bun:test";
import { encodeCommand } from "../../support/clients/resp-client.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";
import { MIB } from "../../support/servers/peak-memory.ts";

const large = "x".repeat(2.5 * MIB);

test.each([
  [["SET", "k", large], "SET k new GET,GETSET k new,GETDEL k,GETEX k PXAT 1"],
  [["RPUSH", "k", large], "LPOP k,RPOP k 5,BLPOP k 0,LMPOP 1 k LEFT,BLMPOP 0 1 k LEFT"],
  [["ZADD", "k", 1, large], "ZPOPMIN k,BZPOPMAX k 0,ZMPOP 1 k MIN"],
  [["SADD", "k", large, `${large}2`], "SPOP k,SPOP k 1,SPOP k 2"],
  [["HSET", "k", "a", "small", "b", large], "HGETDEL k FIELDS 2 a b"],
])("a reply beyond the limit of its link changes nothing: %#", (prepare, lines) => {
  const node = wholeNode();
  const admin = linkClient(node);
  node.execution.receive(admin.client, encodeCommand(prepare));
  const digest = node.engine.debug.digest();
  for (const line of lines.split(",")) {
    const user = linkClient(node);
    Object.assign(user.client.link, { replyRoom: 2 * MIB });
    user.say(line);
    expect([line, user.client.closed, node.engine.debug.digest()]).toEqual([line, true, digest]);
  }
});
