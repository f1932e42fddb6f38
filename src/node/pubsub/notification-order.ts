/**
 * The order of keyspace notifications and replies. In Redis 7.0 some commands send notifications before their reply,
 * others after it or on both sides. Only a client that receives notifications about its own commands can notice, which
 * requires RESP3. From Redis 7.2 on, `Publisher` holds all of them until the reply has been sent.
 */
import { Command } from "../../../assembly/command-ids.ts";

const pushes = ["lpush", "rpush"];
const pops = ["lpop", "rpop"];
const expiries = ["expire", "persist", "del"];

/** For each command, the events that come after the reply. */
const eventsAfterReply: ReadonlyMap<Command, readonly string[]> = new Map([
  [Command.GetSet, ["new", "set"]],
  [Command.GetEx, expiries],
  [Command.GetDel, ["del"]],
  [Command.BitField, ["setbit"]],
  [Command.Expire, ["expire"]],
  [Command.PExpire, ["expire"]],
  [Command.ExpireAt, ["expire"]],
  [Command.PExpireAt, ["expire"]],
  [Command.LPush, pushes],
  [Command.RPush, pushes],
  [Command.LPushX, pushes],
  [Command.RPushX, pushes],
  [Command.LSet, ["lset"]],
  [Command.LPop, pops],
  [Command.RPop, pops],
  [Command.LMPop, pops],
  [Command.BLPop, pops],
  [Command.BRPop, pops],
  [Command.BLMPop, pops],
  [Command.LMove, pops],
  [Command.RPopLPush, pops],
  [Command.BLMove, pops],
  [Command.BRPopLPush, pops],
  [Command.SPop, ["del"]],
  [Command.SInterStore, ["sinterstore"]],
  [Command.SUnionStore, ["sunionstore"]],
  [Command.SDiffStore, ["sdiffstore"]],
  [Command.HSet, ["hset"]],
  [Command.HMSet, ["hset"]],
  [Command.HSetNx, ["hset"]],
  [Command.HIncrBy, ["hincrby"]],
  [Command.HIncrByFloat, ["hincrbyfloat"]],
  [Command.ZAdd, ["zadd", "zincr"]],
  [Command.ZIncrBy, ["zincr"]],
  [Command.GeoAdd, ["zadd"]],
  [Command.ZUnionStore, ["zunionstore", "del"]],
  [Command.ZInterStore, ["zinterstore", "del"]],
  [Command.ZDiffStore, ["zdiffstore", "del"]],
  [Command.ZRangeStore, ["zrangestore", "del"]],
  [Command.XAdd, ["xadd"]],
  [Command.XAckDel, ["xdel"]],
  [Command.XDelEx, ["xdel"]],
  [Command.XGroup, ["xgroup-create", "xgroup-setid", "xgroup-destroy"]],
  [Command.XSetId, ["xsetid"]],
]);

/**
 * Returns true if the notification comes after the reply. `firstByte` is that of the reply: it distinguishes SET with
 * GET from plain SET.
 */
export function isAfterReply(command: Command, event: string, firstByte: number): boolean {
  if (command === Command.Set) return firstByte !== plus && (event === "new" || event === "set");
  return eventsAfterReply.get(command)?.includes(event) === true;
}

const plus = 0x2b;
