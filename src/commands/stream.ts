/** The command table's entries for commands on streams. */
import { type KeySpec, key } from "./key-specs.ts";
import { family, helpRow } from "./row.ts";

/** The keys follow the word STREAMS and are the first half of the arguments after it. */
function streams(startFrom: number): KeySpec {
  return {
    begin: { type: "keyword", keyword: "STREAMS", startFrom },
    find: { type: "range", last: -1, step: 1, limit: 2 },
    flags: ["RO", "access"],
  };
}

const trimSyntax = `trim(strategy(MAXLEN | MINID@6.2.0) [operator(equal!= | approximately!~)]
  threshold [LIMIT count:integer@6.2.0])`;

const referencesSyntax = "[condition(KEEPREF | DELREF | ACKED)]";
const laterReferencesSyntax = "[condition(KEEPREF | DELREF | ACKED)@8.2.0]";
const idsSyntax = "IDS ids(numids:integer id...)";

const referencesHistory = "8.2.0: `KEEPREF`, `DELREF` and `ACKED`.";
const trimHistory = "6.2.0: `MINID` and `LIMIT`.";
const exclusiveHistory = ["6.2.0: Exclusive ranges."];

export const streamCommands = family({ group: "stream", categories: "stream", host: false }, [
  {
    name: "xack",
    arity: -4,
    flags: "write fast",
    keys: [key(1, "RW update")],
    since: "5.0.0",
    complexity: "O(1) per identifier",
    summary: "Acknowledges pending entries of a consumer group",
    syntax: "key#0 group id...",
  },
  {
    name: "xackdel",
    arity: -6,
    flags: "write fast",
    keys: [key(1, "RW update delete")],
    since: "8.2.0",
    complexity: "O(1) per identifier; with DELREF or ACKED, per identifier and group",
    summary: "Acknowledges pending entries and removes them from the stream",
    syntax: `key#0 group ${referencesSyntax} ${idsSyntax}`,
  },
  {
    name: "xadd",
    arity: -5,
    flags: "write denyoom fast",
    keys: [key(1, "RW update", "UPDATE and not INSERT because entries may be trimmed")],
    tips: "nondeterministic_output",
    since: "5.0.0",
    complexity: "O(1) for the new entry, O(N) for N entries that are trimmed",
    summary: "Adds an entry to the end of a stream, which is created if missing",
    history: [
      "6.2.0: `NOMKSTREAM`, `MINID` and `LIMIT`.",
      "7.0.0: Identifiers as `<ms>-*`.",
      referencesHistory,
      "8.6.0: `IDMP` and `IDMPAUTO`.",
    ],
    syntax: `key#0 [NOMKSTREAM@6.2.0] ${laterReferencesSyntax}
      [idmp(IDMPAUTO pid | IDMP idmp(pid iid))@8.6.0] [${trimSyntax}] id_or_auto(auto_id!* | id)
      field_value(field value)...`,
  },
  {
    name: "xautoclaim",
    arity: -6,
    flags: "write fast",
    keys: [key(1, "RW delete")],
    tips: "nondeterministic_output",
    since: "6.2.0",
    complexity: "O(1) for a small COUNT",
    summary: "Gives a consumer the entries that have been pending for too long",
    history: ["7.0.0: The reply lists entries that are gone and were taken off the list."],
    syntax: "key#0 group consumer min-idle-time start [COUNT count:integer] [JUSTID]",
  },
  {
    name: "xcfgset",
    arity: -2,
    flags: "write fast",
    keys: [key(1, "RW update")],
    since: "8.6.0",
    complexity: "O(N) where N is the number of messages that are forgotten",
    summary: "Sets how long and how many messages of idempotent producers a stream remembers",
    syntax: "key#0 [IDMP-DURATION idmp-duration:integer] [IDMP-MAXSIZE idmp-maxsize:integer]",
  },
  {
    name: "xclaim",
    arity: -6,
    flags: "write fast",
    keys: [key(1, "RW update")],
    tips: "nondeterministic_output",
    since: "5.0.0",
    complexity: "O(log N) where N is the number of entries on the group's list",
    summary: "Gives a consumer entries that were delivered to another one",
    syntax: `key#0 group consumer min-idle-time id... [IDLE ms:integer]
      [TIME unix-time-milliseconds:unix-time] [RETRYCOUNT count:integer] [FORCE] [JUSTID]
      [LASTID id]`,
  },
  {
    name: "xdel",
    arity: -3,
    flags: "write fast",
    keys: [key(1, "RW delete")],
    since: "5.0.0",
    complexity: "O(1) per identifier, whatever the stream's length",
    summary: "Removes entries from a stream",
    syntax: "key#0 id...",
  },
  {
    name: "xdelex",
    arity: -5,
    flags: "write fast",
    keys: [key(1, "RW delete")],
    since: "8.2.0",
    complexity: "O(1) per identifier; with DELREF or ACKED, per identifier and group",
    summary: "Removes entries from a stream, with regard to its consumer groups",
    syntax: `key#0 ${referencesSyntax} ${idsSyntax}`,
  },
  {
    name: "xgroup",
    arity: -2,
    categories: "",
    since: "5.0.0",
    complexity: "Depends on subcommand.",
    summary: "Manages consumer groups",
    subcommands: [
      {
        name: "create",
        arity: -5,
        flags: "write denyoom",
        categories: "stream",
        keys: [key(2, "RW insert")],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Creates a consumer group",
        history: ["7.0.0: `ENTRIESREAD`."],
        syntax: `key#0 groupname id(id | new_id!$) [MKSTREAM]
          [ENTRIESREAD entries_read:integer]`,
      },
      {
        name: "createconsumer",
        arity: 5,
        flags: "write denyoom",
        categories: "stream",
        keys: [key(2, "RW insert")],
        since: "6.2.0",
        complexity: "O(1)",
        summary: "Creates a consumer in a group",
        syntax: "key#0 groupname consumername",
      },
      {
        name: "delconsumer",
        arity: 5,
        flags: "write",
        categories: "stream",
        keys: [key(2, "RW delete")],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Removes a consumer and its pending entries",
        syntax: "key#0 groupname consumername",
      },
      {
        name: "destroy",
        arity: 4,
        flags: "write",
        categories: "stream",
        keys: [key(2, "RW delete")],
        since: "5.0.0",
        complexity: "O(N) where N is the number of entries on the group's list",
        summary: "Removes a consumer group",
        syntax: "key#0 groupname",
      },
      helpRow("5.0.0", "stream"),
      {
        name: "setid",
        arity: -5,
        flags: "write",
        categories: "stream",
        keys: [key(2, "RW update")],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Sets the ID of the last entry delivered to a group",
        history: ["7.0.0: `ENTRIESREAD`."],
        syntax: "key#0 groupname id(id | new_id!$) [ENTRIESREAD entries_read:integer]",
      },
    ],
    help: `
CREATE <key> <groupname> <id|$> [option]
    Create a new consumer group. Options are:
    * MKSTREAM
      Create the empty stream if it does not exist.
    * ENTRIESREAD entries_read
      Set the group's entries_read counter (internal use).
CREATECONSUMER <key> <groupname> <consumer>
    Create a new consumer in the specified group.
DELCONSUMER <key> <groupname> <consumer>
    Remove the specified consumer.
DESTROY <key> <groupname>
    Remove the specified group.
SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]
    Set the current group ID and entries_read counter.`,
  },
  {
    name: "xidmprecord",
    arity: 5,
    flags: "write denyoom fast",
    keys: [key(1, "RW update")],
    since: "8.6.2",
    complexity: "O(1)",
    summary: "Remembers an entry as the message of an idempotent producer, for replication",
    syntax: "key#0 pid iid stream-id",
  },
  {
    name: "xinfo",
    arity: -2,
    categories: "",
    since: "5.0.0",
    complexity: "Depends on subcommand.",
    summary: "Describes streams, groups and consumers",
    subcommands: [
      {
        name: "consumers",
        arity: 4,
        flags: "readonly",
        categories: "stream",
        keys: [key(2, "RO access")],
        tips: "nondeterministic_output",
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the consumers of a group",
        history: ["7.2.0: `inactive`."],
        syntax: "key#0 groupname",
      },
      {
        name: "groups",
        arity: 3,
        flags: "readonly",
        categories: "stream",
        keys: [key(2, "RO access")],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the consumer groups of a stream",
        history: ["7.0.0: `entries-read` and `lag`."],
        syntax: "key#0",
      },
      helpRow("5.0.0", "stream"),
      {
        name: "stream",
        arity: -3,
        flags: "readonly",
        categories: "stream",
        keys: [key(2, "RO access")],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Describes a stream",
        history: [
          "6.0.0: `FULL`.",
          "7.0.0: The counters of entries, the largest identifier removed, and the lag of groups.",
          "7.2.0: `active-time`.",
          "8.6.0: The settings and counters of idempotent producers, if the stream has any.",
          "8.8.0: `nacked-count`, if the group has released entries.",
        ],
        syntax: "key#0 [FULL full([COUNT count:integer])] [BRIEF@255.255.255]",
      },
    ],
    help: `
CONSUMERS <key> <groupname>
    Show consumers of <groupname>.
GROUPS <key>
    Show the stream consumer groups.
STREAM <key> [FULL [COUNT <count>]
    Show information about the stream.`,
  },
  {
    name: "xlen",
    arity: 2,
    flags: "readonly fast",
    keys: [key(1, "RO")],
    since: "5.0.0",
    complexity: "O(1)",
    summary: "Counts the entries of a stream",
    syntax: "key#0",
  },
  {
    name: "xnack",
    arity: -7,
    flags: "write fast",
    keys: [key(1, "RW update")],
    since: "8.8.0",
    complexity: "O(1) per identifier",
    summary: "Releases pending entries, so that any consumer can claim them at once",
    syntax: `key#0 group mode(SILENT | FAIL | FATAL) ${idsSyntax} [RETRYCOUNT count:integer] [FORCE]`,
  },
  {
    name: "xpending",
    arity: -3,
    flags: "readonly",
    keys: [key(1, "RO access")],
    tips: "nondeterministic_output",
    since: "5.0.0",
    complexity: "O(N) where N is the number of entries that are returned or, with IDLE, looked at",
    summary: "Lists the pending entries of a consumer group",
    history: ["6.2.0: `IDLE`, and exclusive ranges."],
    syntax: `key#0 group
      [filters([IDLE min-idle-time:integer@6.2.0] start end count:integer [consumer])]`,
  },
  {
    name: "xrange",
    arity: -4,
    flags: "readonly",
    keys: [key(1, "RO access")],
    since: "5.0.0",
    complexity: "O(N) where N is the number of entries that are returned",
    summary: "Returns the entries between two identifiers",
    history: exclusiveHistory,
    syntax: "key#0 start end [COUNT count:integer]",
  },
  {
    name: "xread",
    arity: -4,
    flags: "readonly blocking",
    keys: [streams(1)],
    since: "5.0.0",
    complexity: "O(N) per stream where N is the number of entries that are returned",
    summary: "Returns the entries of several streams after the given IDs, or waits for some",
    history: ["7.4.0: The identifier `+`."],
    syntax: "[COUNT count:integer] [BLOCK milliseconds:integer] STREAMS streams(key#0... id...)",
  },
  {
    name: "xreadgroup",
    arity: -7,
    flags: "write blocking",
    keys: [streams(4)],
    since: "5.0.0",
    complexity: "O(M) per stream where M is the number of entries that are returned",
    summary: "Delivers entries to a consumer of a group, or returns its pending entries",
    history: ["8.4.0: `CLAIM`."],
    syntax: `GROUP group_consumer(group consumer) [COUNT count:integer] [BLOCK milliseconds:integer]
      [CLAIM min-idle-time:integer@8.4.0] [NOACK] STREAMS streams(key#0... id...)`,
  },
  {
    name: "xrevrange",
    arity: -4,
    flags: "readonly",
    keys: [key(1, "RO access")],
    since: "5.0.0",
    complexity: "O(N) where N is the number of entries that are returned",
    summary: "Returns the entries between two identifiers, the latest first",
    history: exclusiveHistory,
    syntax: "key#0 end start [COUNT count:integer]",
  },
  {
    name: "xsetid",
    arity: -3,
    flags: "write denyoom fast",
    keys: [key(1, "RW update")],
    since: "5.0.0",
    complexity: "O(1)",
    summary: "Sets a stream's last identifier and its counters, for replication",
    history: ["7.0.0: `ENTRIESADDED` and `MAXDELETEDID`."],
    syntax: `key#0 last-id [ENTRIESADDED entries_added:integer@7.0.0]
      [MAXDELETEDID max_deleted_entry_id@7.0.0]`,
  },
  {
    name: "xtrim",
    arity: -4,
    flags: "write",
    keys: [key(1, "RW delete")],
    tips: "nondeterministic_output",
    since: "5.0.0",
    complexity: "O(N) where N is the number of entries that go; they go many at a time",
    summary: "Removes entries from the beginning of a stream",
    history: [trimHistory, referencesHistory],
    syntax: `key#0 ${trimSyntax} ${laterReferencesSyntax}`,
  },
]);
