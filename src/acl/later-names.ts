/**
 * Commands and categories of Redis 8 and Valkey 9 that Atoll lacks. A rule may name them, so that the users of those
 * servers load. It is kept and written back, and it applies as soon as Atoll has the command. Any other unknown name
 * is refused: `-flushal` must not leave FLUSHALL allowed.
 */
import { words } from "../commands/flags.ts";

const categories = "@array @cms @cuckoo @search @tdigest @topk";

const ofRedis =
  "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset " +
  "arnext arop arring arscan arseek arset hotkeys|start hotkeys|stop " +
  "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem " +
  "vsetattr vsim " +
  // Since 8.10.
  "backup backup|abort backup|cleanup backup|help backup|list backup|seal backup|start backup|status " +
  "blmovem himport himport|discard himport|discardall himport|prepare himport|set lmovem sdiffcard " +
  "sunioncard bitrangeintarray bless bless|clear bless|get bless|help bless|scan bless|set bzmove " +
  "saddex sexpire sexpireat sexpiretime spersist spexpire spexpireat spexpiretime spttl sttl zmove " +
  "zmovemember";

// Since 9.2.
const ofValkey =
  "acl|delrole acl|digest acl|getrole acl|roles acl|setrole phdel phget phgetall phmget phmset " +
  "phpathcount phpathdel phpathexists phpathscan phprefixes phscan phset";

/**
 * The commands of the modules that come with those servers, such as `bf.add` and `ft.config|set`. Atoll has some of
 * these modules built in, but files of earlier releases may have any name with their prefixes.
 */
const ofModules =
  /^(?:bf|cf|cms|_?ft|json|search|tdigest|timeseries|topk|ts)\.[\w.]+(?:\|[\w-]+)?$/;

const names: ReadonlySet<string> = new Set([categories, ofRedis, ofValkey].flatMap(words));

/** `name` is a rule without its sign, in lower case. */
export function isLaterName(name: string): boolean {
  return names.has(name) || ofModules.test(name);
}
