/** MIGRATE. Behaviour and errors: Redis 7.0 cluster.c, migrateCommand. */
import { Command } from "../../../assembly/command-ids.ts";
import { error, type ReplyValue, simple } from "../../base/redis/reply.ts";
import type { MovingKey } from "../../engine/key-transfer.ts";
import type { HostReply } from "../host-command.ts";
import { KeyMigration } from "../migration/key-migration.ts";
import type { Targets } from "../migration/target.ts";
import {
  type Handler,
  type HostCall,
  notAnInteger,
  outOfMemory,
  syntaxError,
} from "./host-call.ts";

export function migrateHandlers(targets: Targets): ReadonlyMap<Command, Handler> {
  return new Map<Command, Handler>([[Command.Migrate, (call) => migrate(call, targets)]]);
}

interface Flags {
  copy: boolean;
  replace: boolean;
  credentials: Uint8Array[];
  firstKey: number;
  lastKey: number;
}

function migrate(call: HostCall, targets: Targets): HostReply {
  const flags = parseFlags(call);
  if ("kind" in flags) return flags;
  const timeoutMs = call.integer(5);
  const database = call.integer(4);
  if (timeoutMs === undefined || database === undefined) return notAnInteger;
  if (call.insideExec) {
    const place = call.node.scripts.current === undefined ? "transaction" : "script";
    return error(`ERR MIGRATE is not allowed inside a ${place}`);
  }
  const { transfer } = call.node.engine;
  const keys: { key: Uint8Array; moving: MovingKey }[] = [];
  let isShort = false;
  for (const argument of call.argv.slice(flags.firstKey, flags.lastKey + 1)) {
    const key = argument.slice();
    const moving = transfer.begin(call.database, key, call.nowMs, !flags.copy);
    if (moving === "memory") isShort = true;
    else if (moving !== undefined) keys.push({ key, moving });
  }
  if (isShort) {
    for (const { moving } of keys) transfer.end(moving, false, call.nowMs);
    return outOfMemory;
  }
  if (keys.length === 0) return simple("NOKEY");
  const options = {
    host: call.text(1),
    port: call.integer(2) ?? 0,
    database,
    timeoutMs: timeoutMs <= 0 ? 1000 : timeoutMs,
    copy: flags.copy,
    replace: flags.replace,
    credentials: flags.credentials,
  };
  const { node, client } = call;
  return {
    kind: "later",
    begin: (answer) => new KeyMigration(node, { client, options, targets, answer }, keys),
  };
}

function parseFlags(call: HostCall): Flags | ReplyValue {
  const flags: Flags = { copy: false, replace: false, credentials: [], firstKey: 3, lastKey: 3 };
  for (let at = 6; at < call.count; at++) {
    const left = call.count - 1 - at;
    const word = call.word(at);
    if (word === "copy") flags.copy = true;
    else if (word === "replace") flags.replace = true;
    else if (word === "auth" && left >= 1) flags.credentials = [call.bytes(++at).slice()];
    else if (word === "auth2" && left >= 2) {
      flags.credentials = [call.bytes(++at).slice(), call.bytes(++at).slice()];
    } else if (word === "keys") {
      if (call.bytes(3).length > 0) return keyAndKeys;
      return { ...flags, firstKey: at + 1, lastKey: call.count - 1 };
    } else return syntaxError;
  }
  return flags;
}

const keyAndKeys = error(
  "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string",
);
