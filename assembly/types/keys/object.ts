/** OBJECT, and the properties of values that it replies. Behaviour: Redis 7.0 object.c. */
import { Encoding, ValueType } from "../../abi";
import { Arg, now, Settings, slot } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import {
  currentDatabase,
  lfuDecayed,
  lfuPolicy,
  lookupNoNotify,
  policyUsesClock,
} from "../../keyspace/keyspace";
import { stringLength } from "../../keyspace/string-value";
import {
  replyArray,
  replyBulkText,
  replyError,
  replyInt,
  replyNull,
  replySimple,
} from "../../protocol/reply";
import { Setting } from "../../settings";

/** Longest string that Redis stores inside its value object. OBJECT ENCODING replies embstr for it. */
const EMBEDDED_MAX: u32 = 44;
const SHARED_INTEGERS: i64 = 10000;
const SHARED_REFERENCES: i64 = 2147483647;

/** Returns the name of the value's encoding, as OBJECT ENCODING replies it. */
export function encodingName(e: usize): string {
  switch (Entry.encoding(e)) {
    case Encoding.Int:
      return "int";
    case Encoding.Inline:
      return stringLength(e) <= EMBEDDED_MAX ? "embstr" : "raw";
    case Encoding.InlineRaw:
    case Encoding.Raw:
    case Encoding.Json:
    case Encoding.Series:
    case Encoding.Bloom:
      return "raw";
    case Encoding.Listpack:
      if (Entry.type(e) == ValueType.List) return "quicklist";
      // A packed set follows the rules of the hash table of Redis 7.0, not those of the listpack of later versions.
      return Entry.type(e) == ValueType.Set ? "hashtable" : "listpack";
    case Encoding.Quicklist:
      return "quicklist";
    case Encoding.IntSet:
      return "intset";
    case Encoding.HashTable:
    case Encoding.HashTableEx:
      return "hashtable";
    case Encoding.SkipList:
      return "skiplist";
    case Encoding.Stream:
      return "stream";
    case Encoding.ListpackEx:
      return "listpackex";
    default:
      return unreachable();
  }
}

/**
 * Returns the reference count that Redis would report. Redis shares small integers, except when memory is limited and
 * the policy needs an access clock for each value.
 */
export function referenceCount(e: usize): i64 {
  if (Entry.encoding(e) != Encoding.Int) return 1;
  if (Settings.value(Setting.MaxMemory) != 0 && policyUsesClock()) return 1;
  return <u64>Entry.integer(e) < <u64>SHARED_INTEGERS ? SHARED_REFERENCES : 1;
}

/** Returns the seconds since the last access to the key. */
export function idleSeconds(e: usize): u32 {
  return ((<u32>(now / 1000) & 0xffffff) - Entry.clock(e)) & 0xffffff;
}

export function object(): void {
  if (Arg.is(1, "help")) {
    objectHelp();
    return;
  }
  const e = lookupNoNotify(currentDatabase(), slot, Arg.ptr(2), Arg.length(2));
  if (e == 0) replyNull();
  else if (Arg.is(1, "refcount")) replyInt(referenceCount(e));
  else if (Arg.is(1, "encoding")) replyBulkText(encodingName(e));
  else if (Arg.is(1, "idletime")) {
    if (lfuPolicy()) {
      replyError(
        "ERR An LFU maxmemory policy is selected, idle time not tracked. \
Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.",
      );
    } else replyInt(idleSeconds(e));
  } else if (!lfuPolicy()) {
    replyError(
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. \
Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.",
    );
  } else replyInt(lfuDecayed(Entry.clock(e)));
}

function objectHelp(): void {
  replyArray(15);
  replySimple("OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  replySimple("ENCODING <key>");
  replySimple("    Return the kind of internal representation used in order to store the value");
  replySimple("    associated with a <key>.");
  replySimple("FREQ <key>");
  replySimple("    Return the access frequency index of the <key>. The returned integer is");
  replySimple("    proportional to the logarithm of the recent access frequency of the key.");
  replySimple("IDLETIME <key>");
  replySimple("    Return the idle time of the <key>, that is the approximated number of");
  replySimple("    seconds elapsed since the last access to the key.");
  replySimple("REFCOUNT <key>");
  replySimple("    Return the number of references of the value associated with the specified");
  replySimple("    <key>.");
  replySimple("HELP");
  replySimple("    Prints this help.");
}
