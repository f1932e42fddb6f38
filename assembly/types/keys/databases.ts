/** Commands on whole databases, and RANDOMKEY. Behaviour: Redis 7.0 db.c. */

import { ClientFlag } from "../../abi";
import { ClientState } from "../../base/client";
import {
  Arg,
  argc,
  client,
  clientFlags,
  clusterEnabled,
  gates,
  Settings,
  showsCluster,
} from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { signalDatabase } from "../../keyspace/blocking";
import {
  countDatabases,
  databaseAt,
  databaseExists,
  releaseUnused,
  swapDatabases,
} from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { flush } from "../../keyspace/flush";
import { HiddenSlots } from "../../keyspace/hidden-slots";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupNoStats, slotOf } from "../../keyspace/keyspace";
import { notifyFlushed } from "../../keyspace/notify";
import { invalidateDatabase } from "../../keyspace/tracking";
import { randomEntry } from "../../keyspace/walk";
import { exchangeBytes, exchangeWatchers, touchDatabase } from "../../keyspace/watch";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import {
  replyBulk,
  replyError,
  replyInt,
  replyNull,
  replyOk,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import { Gate, Setting } from "../../settings";
import { DirtyCount } from "../dirty";

/**
 * Returns true if clients can use only database 0: on a cluster node, unless `cluster-databases` (Valkey 9.0) allows
 * more. A plain client gets the replies of a single server with `databases 1` instead.
 */
export function hasOneDatabase(): bool {
  return showsCluster() && Settings.value(Setting.ClusterDatabases) < 2;
}

/** Returns how many databases the current client may name. */
function usableDatabases(): i64 {
  if ((clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0) return <i64>countDatabases();
  const withheld = <i64>Settings.value(Setting.WithheldDatabases);
  if (withheld == 0 && (clientFlags & ClientFlag.Plain) == 0) return <i64>countDatabases();
  return <i64>Settings.value(Setting.ClusterDatabases) - withheld;
}

/** Returns the database that the argument names, or -1. Replies nothing. */
export function databaseOfArgument(argument: u32): i32 {
  if (!parseInt64(Arg.ptr(argument), <i32>Arg.length(argument))) return -1;
  const index = parsedInt64();
  return index >= 0 && index < usableDatabases() ? <i32>index : -1;
}

/** A plain client expects 16 databases, and `databases` is not the directive that gives them. */
function replyOutOfRange(index: i64): void {
  if (index >= usableDatabases() && index < <i64>Settings.value(Setting.ClusterDatabases))
    replyError("ERR DB index is out of range: some boxes of the site have fewer databases");
  else if ((clientFlags & ClientFlag.Plain) != 0 && usableDatabases() == 1)
    replyError("ERR DB index is out of range: cluster-databases is 1");
  else replyError("ERR DB index is out of range");
}

/** Parses a database index. Returns -1 after an error reply. */
export function parseDatabase(argument: u32): i32 {
  if (!ParseArg.integer(argument)) return -1;
  const index = parsedInt64();
  if (index < i32.MIN_VALUE || index > i32.MAX_VALUE) {
    replyError("ERR value is out of range, value must between -2147483648 and 2147483647");
    return -1;
  }
  if (index < 0 || index >= usableDatabases()) {
    replyOutOfRange(index);
    return -1;
  }
  return <i32>index;
}

export function select(): void {
  if (!ParseArg.integer(1)) return;
  const wanted = parsedInt64();
  if (wanted < i32.MIN_VALUE || wanted > i32.MAX_VALUE) {
    replyError("ERR value is out of range, value must between -2147483648 and 2147483647");
    return;
  }
  if (hasOneDatabase() && wanted != 0) {
    replyError("ERR SELECT is not allowed in cluster mode");
    return;
  }
  const index = parseDatabase(1);
  if (index < 0) return;
  ClientState.at(client).database = index;
  // Otherwise a script or a pipeline that reads many empty databases would keep all of them until it ends.
  releaseUnused();
  replyOk();
}

export function dbSize(): void {
  replyInt(HiddenSlots.visibleKeys(currentDatabase()));
}

/** Returns 0 for SYNC, 1 for ASYNC, and -1 after an error reply. */
function parseFlush(): i32 {
  if (argc == 1) return Settings.isOn(Setting.LazyUserFlush) ? 1 : 0;
  if (argc == 2 && Arg.is(1, "sync")) return 0;
  if (argc == 2 && Arg.is(1, "async")) return 1;
  replySyntaxError();
  return -1;
}

function allKeys(): u32 {
  let keys: u32 = 0;
  for (let index: u32 = 0; index < countDatabases(); index++) {
    if (databaseExists(index)) keys += databaseAt(index).keys;
  }
  return keys;
}

/** FLUSHDB and FLUSHALL. As in Redis, they are journaled even when there were no keys. */
export function flushCommand(all: bool): void {
  const lazily = parseFlush();
  if (lazily < 0) return;
  const obeys = (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
  if ((gates & Gate.AwaitsSlots) != 0 && !obeys) {
    replyError("TRYAGAIN Slots are being handed over to this node");
    return;
  }
  const database = currentDatabase();
  DirtyCount.add(all ? allKeys() : database.keys);
  // The flush may free `database`.
  const index = <i32>database.index;
  flush(all ? -1 : index, lazily);
  notifyFlushed(all);
  Journal.verbatim(index);
  replyOk();
}

export function swapDb(): void {
  // It changes all slots at once, so only a primary that has all of them runs it, and then its replicas and its files.
  const swappers = ClientFlag.AnySlots | ClientFlag.Primary | ClientFlag.Internal;
  if (hasOneDatabase() || (clusterEnabled && (clientFlags & swappers) == 0)) {
    replyError("ERR SWAPDB is not allowed in cluster mode");
    return;
  }
  if (!parseInt64(Arg.ptr(1), <i32>Arg.length(1)) || !fitsInt()) {
    replyError("ERR invalid first DB index");
    return;
  }
  const first = parsedInt64();
  if (!parseInt64(Arg.ptr(2), <i32>Arg.length(2)) || !fitsInt()) {
    replyError("ERR invalid second DB index");
    return;
  }
  const second = parsedInt64();
  const count = usableDatabases();
  if (first < 0 || second < 0 || first >= count || second >= count) {
    replyOutOfRange(max(first, second));
    return;
  }
  const one = databaseAt(<u32>first);
  const other = databaseAt(<u32>second);
  if (!canAllocate(exchangeBytes(one) + exchangeBytes(other))) {
    replyOutOfMemory();
    return;
  }
  if (first != second) {
    invalidateDatabase(-1);
    touchDatabase(<u32>first, <i32>second);
    touchDatabase(<u32>second, <i32>first);
    signalDatabase(<u32>first, true, <i32>second);
    signalDatabase(<u32>second, true, <i32>first);
    swapDatabases(<u32>first, <u32>second);
    exchangeWatchers(one, other);
    signalDatabase(<u32>first, false, -1);
    signalDatabase(<u32>second, false, -1);
  }
  DirtyCount.increment();
  // Redis refuses the command in a cluster, even from its primary.
  if (first != second || !clusterEnabled) Journal.verbatim(<i32>currentDatabase().index);
  replyOk();
}

function fitsInt(): bool {
  const value = parsedInt64();
  return value >= i32.MIN_VALUE && value <= i32.MAX_VALUE;
}

export function randomKey(): void {
  const database = currentDatabase();
  // A replica cannot delete expired keys, so after 100 attempts it replies one of them, as Redis does.
  for (let tries = 0; HiddenSlots.visibleKeys(database) > 0; tries++) {
    const countBefore = database.keys;
    const e = randomEntry(database);
    const key = Entry.keyPtr(e);
    const length = Entry.keyLength(e);
    const slot = slotOf(key, length);
    if (HiddenSlots.has(slot)) continue;
    if (tries < 100 && lookupNoStats(database, slot, key, length) == 0) {
      if (database.keys < countBefore) tries = 0;
      continue;
    }
    replyBulk(key, length);
    return;
  }
  replyNull();
}
