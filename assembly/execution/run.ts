/**
 * Dispatches a command to the function that implements it. Data types with many commands have a switch in their own
 * file. If a command is in the command table but has no function, these switches reach `unreachable`;
 * `test/src/commands/commands.test.ts` runs every command to rule that out.
 */

import { ClientFlag, Permit } from "../abi";
import { ClientState } from "../base/client";
import { client, clientFlags, now, sampledPercent } from "../base/frame";
import { Command, CommandGroup } from "../command-ids";
import { CommandRow } from "../command-table";
import { Tracking } from "../keyspace/tracking";
import { discard, multi, unwatch, watch } from "../keyspace/transaction";
import { runBitmap } from "../types/bitmap/bitmap";
import { runBloom } from "../types/bloom/bloom";
import { asking, echo, ping, readOnly } from "../types/connection";
import { runGeo } from "../types/geo/geo";
import { runHash } from "../types/hash/hash";
import { runHyperLogLog } from "../types/hyperloglog/hyperloglog";
import { runJson } from "../types/json/json";
import { clusterScan } from "../types/keys/cluster-scan";
import { dbSize, flushCommand, randomKey, select, swapDb } from "../types/keys/databases";
import { dump } from "../types/keys/dump";
import { expire, persist, ttl } from "../types/keys/expire";
import { copy, del, exists, move, rename, type } from "../types/keys/generic";
import { memoryUsage } from "../types/keys/memory-usage";
import { object } from "../types/keys/object";
import { restore } from "../types/keys/restore";
import { keys, scan } from "../types/keys/scan";
import { runList } from "../types/list/list";
import { runSeries } from "../types/series/series";
import { runSet } from "../types/set/set";
import { runSort } from "../types/sort/sort";
import { runSortedSet } from "../types/sorted-set/sorted-set";
import { runStream } from "../types/stream/stream";
import { incrEx } from "../types/string/bounded-counter";
import { delEx, delIfEq, digest } from "../types/string/compare";
import { incrBy, incrByArgument, incrByFloat } from "../types/string/counter";
import { lcs } from "../types/string/lcs";
import { mGet, mSet, mSetEx } from "../types/string/several-keys";
import {
  append,
  get,
  getDel,
  getEx,
  getRange,
  getSet,
  set,
  setEx,
  setNx,
  setRange,
  strLen,
} from "../types/string/string";
import { time } from "../types/time";
import { keyCheckFor, mayReadAllKeys } from "./permissions";
import { noteUsedKeys } from "./used-keys";

let isNotingKeys: bool = false;

function runAndNoteKeys(row: CommandRow): void {
  if ((clientFlags & ClientFlag.Tracking) != 0) Tracking.writer = ClientState.at(client).id;
  isNotingKeys = true;
  run(row);
  isNotingKeys = false;
  Tracking.writer = 0;
  noteUsedKeys(row);
}

export function run(row: CommandRow): void {
  // This check is here rather than in a wrapper, which would add a function call to every command.
  const notesKeys = ((clientFlags & ClientFlag.Tracking) | sampledPercent) != 0;
  if (notesKeys && !isNotingKeys) return runAndNoteKeys(row);
  switch (row.id) {
    case Command.Get:
      return get();
    case Command.Set:
      return set();
    case Command.Incr:
      return incrBy(1);
    case Command.Decr:
      return incrBy(-1);
    case Command.IncrBy:
      return incrByArgument(false);
    case Command.DecrBy:
      return incrByArgument(true);
    case Command.IncrByFloat:
      return incrByFloat();
    case Command.IncrEx:
      return incrEx();
    case Command.DelEx:
      return delEx();
    case Command.DelIfEq:
      return delIfEq();
    case Command.Digest:
      return digest();
    case Command.Append:
      return append();
    case Command.GetDel:
      return getDel();
    case Command.GetEx:
      return getEx();
    case Command.GetRange:
    case Command.SubStr:
      return getRange();
    case Command.GetSet:
      return getSet();
    case Command.Lcs:
      return lcs();
    case Command.MGet:
      return mGet();
    case Command.MSet:
      return mSet(false);
    case Command.MSetEx:
      return mSetEx();
    case Command.MSetNx:
      return mSet(true);
    case Command.SetEx:
      return setEx(true);
    case Command.PSetEx:
      return setEx(false);
    case Command.SetNx:
      return setNx();
    case Command.SetRange:
      return setRange();
    case Command.StrLen:
      return strLen();
    case Command.Del:
    case Command.Unlink:
      return del();
    case Command.Exists:
      return exists(false);
    case Command.Touch:
      return exists(true);
    case Command.Type:
      return type();
    case Command.Expire:
      return expire(now, true, "expire");
    case Command.PExpire:
      return expire(now, false, "pexpire");
    case Command.ExpireAt:
      return expire(0, true, "expireat");
    case Command.PExpireAt:
      return expire(0, false, "pexpireat");
    case Command.Ttl:
      return ttl(true, false);
    case Command.PTtl:
      return ttl(false, false);
    case Command.ExpireTime:
      return ttl(true, true);
    case Command.PExpireTime:
      return ttl(false, true);
    case Command.Persist:
      return persist();
    case Command.Rename:
      return rename(false);
    case Command.RenameNx:
      return rename(true);
    case Command.Copy:
      return copy();
    case Command.Move:
      return move();
    case Command.Keys:
      return keys();
    case Command.ClusterScan:
      return clusterScan();
    case Command.Scan:
      return scan();
    case Command.RandomKey:
      return randomKey();
    case Command.DbSize:
      return dbSize();
    case Command.FlushDb:
      return flushCommand(false);
    case Command.FlushAll:
      return flushCommand(true);
    case Command.SwapDb:
      return swapDb();
    case Command.Select:
      return select();
    case Command.Object:
      return object();
    case Command.Memory:
      return memoryUsage();
    case Command.Dump:
      return dump();
    case Command.Restore:
    case Command.RestoreAsking:
      return restore(keyCheckFor(row, Permit.Read | Permit.Write));
    case Command.Multi:
      return multi();
    case Command.Discard:
      return discard();
    case Command.Watch:
      return watch();
    case Command.Unwatch:
      return unwatch();
    case Command.Ping:
      return ping();
    case Command.Echo:
      return echo();
    case Command.Time:
      return time();
    case Command.Asking:
      return asking();
    case Command.ReadOnly:
      return readOnly(true);
    case Command.ReadWrite:
      return readOnly(false);
    case Command.Sort:
    case Command.Sort_Ro:
      return runSort(row.id, mayReadAllKeys(row));
    default:
      runGroup(row);
  }
}

function runGroup(row: CommandRow): void {
  const id = row.id;
  switch (<u32>row.group) {
    case CommandGroup.List:
      return runList(id);
    case CommandGroup.Hash:
      return runHash(id);
    case CommandGroup.Set:
      return runSet(id);
    case CommandGroup.SortedSet:
      return runSortedSet(id);
    case CommandGroup.Geo:
      return runGeo(id);
    case CommandGroup.Stream:
      return runStream(id);
    case CommandGroup.Bitmap:
      return runBitmap(id);
    case CommandGroup.HyperLogLog:
      return runHyperLogLog(id);
    case CommandGroup.Json:
      return runJson(id);
    case CommandGroup.TimeSeries:
      return runSeries(id, keyCheckFor(row, Permit.Read));
    case CommandGroup.Bloom:
      return runBloom(id);
    default:
      unreachable();
  }
}
