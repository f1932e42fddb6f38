/**
 * The command table's entries for commands that deal with databases, configuration, persistence and information about
 * the server.
 */
import { key } from "./key-specs.ts";
import { family, helpRow } from "./row.ts";

export const serverCommands = family({ group: "server", categories: "", host: true }, [
  {
    name: "bgrewriteaof",
    arity: 1,
    flags: "admin noscript no_async_loading",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Replaces the append-only file with a shorter one",
  },
  {
    name: "bgsave",
    arity: -1,
    flags: "admin noscript no_async_loading",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Saves the data to disk in the background",
    history: ["3.2.2: `SCHEDULE`.", "8.1.0: `CANCEL`."],
    syntax: "[operation(SCHEDULE@3.2.2 | CANCEL@8.1.0)]",
  },
  {
    name: "command",
    arity: -1,
    flags: "loading stale",
    categories: "connection",
    tips: "nondeterministic_output_order",
    since: "2.8.13",
    complexity: "O(N) where N is the total number of Redis commands",
    summary: "Returns the properties of all commands",
    subcommands: [
      {
        name: "count",
        arity: 2,
        flags: "loading stale",
        categories: "connection",
        since: "2.8.13",
        complexity: "O(1)",
        summary: "Counts the commands",
      },
      {
        name: "docs",
        arity: -2,
        flags: "loading stale",
        categories: "connection",
        tips: "nondeterministic_output_order",
        since: "7.0.0",
        complexity: "O(N) where N is the number of commands to look up",
        summary: "Returns the documentation of the named commands, or of all",
        syntax: "[command-name...]",
      },
      {
        name: "getkeys",
        arity: -4,
        flags: "loading stale",
        categories: "connection",
        since: "2.8.13",
        complexity: "O(N) where N is the number of arguments to the command",
        summary: "Picks the keys out of a full command line",
      },
      {
        name: "getkeysandflags",
        arity: -4,
        flags: "loading stale",
        categories: "connection",
        since: "7.0.0",
        complexity: "O(N) where N is the number of arguments to the command",
        summary: "Picks the keys out of a full command line, with what is done to each",
      },
      {
        name: "info",
        arity: -2,
        flags: "loading stale",
        categories: "connection",
        tips: "nondeterministic_output_order",
        since: "2.8.13",
        complexity: "O(N) where N is the number of commands to look up",
        summary: "Returns the properties of the named commands, or of all",
        history: ["7.0.0: All commands when no name is given."],
        syntax: "[command-name...]",
      },
      {
        name: "list",
        arity: -2,
        flags: "loading stale",
        categories: "connection",
        tips: "nondeterministic_output_order",
        since: "7.0.0",
        complexity: "O(N) where N is the total number of Redis commands",
        summary: "Lists the names of commands",
        syntax:
          "[FILTERBY filterby(MODULE module-name | ACLCAT category | PATTERN pattern:pattern)]",
      },
      helpRow("5.0.0", "connection"),
    ],
    help: `
(no subcommand)
    Return details about all Redis commands.
COUNT
    Return the total number of commands in this Redis server.
LIST
    Return a list of all commands in this Redis server.
INFO [<command-name> ...]
    Return details about multiple Redis commands.
    If no command names are given, documentation details for all
    commands are returned.
DOCS [<command-name> ...]
    Return documentation details about multiple Redis commands.
    If no command names are given, documentation details for all
    commands are returned.
GETKEYS <full-command>
    Return the keys from a full Redis command.
GETKEYSANDFLAGS <full-command>
    Return the keys and the access flags from a full Redis command.
`,
  },
  {
    name: "config",
    arity: -2,
    since: "2.0.0",
    complexity: "Depends on subcommand.",
    summary: "Reads and changes the server's configuration",
    subcommands: [
      {
        name: "get",
        arity: -3,
        flags: "admin noscript loading stale",
        since: "2.0.0",
        complexity: "O(N) when N is the number of configuration parameters provided",
        summary: "Returns the directives that match the patterns",
        history: ["7.0.0: Several patterns in one call."],
        syntax: "parameter(parameter)...",
      },
      {
        name: "resetstat",
        arity: 2,
        flags: "admin noscript loading stale",
        since: "2.0.0",
        complexity: "O(1)",
        summary: "Sets the counters that INFO shows back to zero",
      },
      {
        name: "rewrite",
        arity: 2,
        flags: "admin noscript loading stale",
        since: "2.8.0",
        complexity: "O(1)",
        summary: "Writes the running configuration to the configuration file",
      },
      {
        name: "set",
        arity: -4,
        flags: "admin noscript loading stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "2.0.0",
        complexity: "O(N) when N is the number of configuration parameters provided",
        summary: "Changes directives of the running server",
        history: ["7.0.0: Several directives in one call."],
        syntax: "parameter_value(parameter value)...",
      },
      helpRow("5.0.0"),
    ],
    help: `
GET <pattern>
    Return parameters matching the glob-like <pattern> and their values.
SET <directive> <value>
    Set the configuration <directive> to <value>.
RESETSTAT
    Reset statistics reported by the INFO command.
REWRITE
    Rewrite the configuration file.
`,
  },
  {
    name: "dbsize",
    arity: 1,
    flags: "readonly fast",
    categories: "keyspace",
    tips: "request_policy:all_shards response_policy:agg_sum",
    host: false,
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Counts the keys of the current database",
  },
  {
    name: "debug",
    arity: -2,
    flags: "admin noscript loading stale protected",
    since: "1.0.0",
    complexity: "Depends on subcommand.",
    summary: "Inspects and disturbs the server, for tests",
    system: true,
    help: `
AOF-FLUSH-SLEEP <microseconds>
    Sleep before each write to the append-only file.
ASSERT | OOM | PANIC
    Crash the server by an exception.
CHANGE-REPL-ID
    Change the replication IDs of the instance.
    Dangerous: should be used only for testing the replication subsystem.
CLIENT-EVICTION
    List the clients in the order in which maxmemory-clients would close them.
CLUSTERLINK KILL <to|from|all> <node-id>
    Kills the link based on the direction to/from (both) with the provided node.
CONFIG-REWRITE-FORCE-ALL
    Rewrite the configuration file, including the default values.
CRASH-AND-RECOVER [<milliseconds>]
    Start the server again after this time, without saving anything.
DIGEST
    Output a hex signature representing the current DB content.
DIGEST-VALUE <key> [<key> ...]
    Output a hex signature of the values of all the specified keys.
DROP-CLUSTER-PACKET-FILTER <packet-type>
    Drop all packets that match the filtered type. Set to -1 allow all packets.
ERROR <text>
    Reply with this error.
HTSTATS <database> | HTSTATS-KEY <key>
    Describe the hash tables of a database or of a value.
LISTPACK <key>
    Show low level info about the listpack encoding of <key>.
LOADAOF
    Replace the data with that of the append-only file.
LOG <text>
    Write the text to the log.
OBJECT <key>
    Show low level info about \`key\` and associated value.
PAUSE-CRON <0|1>
    Stop or continue the periodic work.
POPULATE <count> [<prefix>] [<size>]
    Create <count> string keys named key:<num>. If <prefix> is specified then
    it is used instead of the 'key' prefix. These are not propagated to
    replicas. Cluster slots are not respected so keys not belonging to the
    current node can be created in cluster mode.
PROTOCOL <type>
    Reply with an example of this RESP3 type.
QUICKLIST <key> [<0|1>]
    Show low level info about the quicklist encoding of <key>.
    The optional argument (0 by default) sets the level of detail
RELOAD [option ...]
    Save the RDB on disk and reload it back to memory. Valid <option> values:
    * MERGE: conflicting keys will be loaded from RDB.
    * NOFLUSH: the existing database will not be removed before load, but
      conflicting keys will generate an exception.
    * NOSAVE: the database will be loaded from an existing RDB file.
    Examples:
    * DEBUG RELOAD: verify that the server is able to persist, flush and reload
      the database.
    * DEBUG RELOAD NOSAVE: replace the current database with the contents of an
      existing RDB file.
    * DEBUG RELOAD NOSAVE NOFLUSH MERGE: add the contents of an existing RDB
      file to the database.
QUICKLIST-PACKED-THRESHOLD <size>
    Sets the threshold for elements to be inserted as plain vs packed nodes
    Default value is 1GB, allows values up to 4GB. Setting to 0 restores to default.
REPLICATE <string>
    Replicates the provided string to replicas, allowing data divergence.
REPLYBUFFER PEAK-RESET-TIME <NEVER||RESET|time>
    Sets the time (in milliseconds) to wait between client reply buffer peak resets.
    In case NEVER is provided the last observed peak will never be reset
    In case RESET is provided the peak reset time will be restored to the default value
REPLYBUFFER RESIZING <0|1>
    Enable or disable the reply buffer resize cron job
RESTART [<milliseconds>]
    Save configuration and data, and start the server again after this time.
SEGFAULT
    Crash the server by an invalid memory access.
SET-ACTIVE-EXPIRE <0|1>
    Setting it to 0 disables expiring keys in background when they are not
    accessed (otherwise the Redis behavior). Setting it to 1 reenables back the
    default.
SET-SKIP-CHECKSUM-VALIDATION <0|1>
    Enables or disables checksum checks for RDB files and RESTORE's payload.
SLEEP <seconds>
    Stop the server for <seconds>. Decimals allowed.
`,
  },
  {
    name: "flushall",
    arity: -1,
    flags: "write",
    categories: "keyspace dangerous",
    tips: "request_policy:all_shards response_policy:all_succeeded",
    host: false,
    since: "1.0.0",
    complexity: "O(N) where N is the total number of keys in all databases",
    summary: "Empties all databases",
    history: ["4.0.0: `ASYNC`.", "6.2.0: `SYNC`."],
    syntax: "[async(ASYNC@4.0.0 | SYNC@6.2.0)]",
  },
  {
    name: "flushdb",
    arity: -1,
    flags: "write",
    categories: "keyspace dangerous",
    tips: "request_policy:all_shards response_policy:all_succeeded",
    host: false,
    since: "1.0.0",
    complexity: "O(N) where N is the number of keys in the selected database",
    summary: "Empties the current database",
    history: ["4.0.0: `ASYNC`.", "6.2.0: `SYNC`."],
    syntax: "[async(ASYNC@4.0.0 | SYNC@6.2.0)]",
  },
  {
    name: "info",
    arity: -1,
    flags: "loading stale",
    categories: "dangerous",
    tips: "nondeterministic_output request_policy:all_shards response_policy:special",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns the server's state and counters",
    history: ["7.0.0: Several sections in one call."],
    syntax: "[section...]",
  },
  {
    name: "lastsave",
    arity: 1,
    flags: "loading stale fast",
    categories: "admin dangerous",
    tips: "nondeterministic_output",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns the Unix time of the last successful save",
  },
  {
    name: "lolwut",
    arity: -1,
    flags: "readonly fast",
    since: "5.0.0",
    summary: "Draws a picture and shows the version",
    syntax: "[VERSION version:integer]",
  },
  {
    name: "memory",
    arity: -2,
    since: "4.0.0",
    complexity: "Depends on subcommand.",
    summary: "Inspects the use of memory",
    subcommands: [
      {
        name: "usage",
        arity: -3,
        host: false,
        flags: "readonly",
        keys: [key(2, "RO")],
        since: "4.0.0",
        complexity: "O(N) where N is the number of samples.",
        summary: "Estimates the bytes that a key and its value take",
        syntax: "key#0 [SAMPLES count:integer]",
      },
      {
        name: "doctor",
        arity: 2,
        tips: "nondeterministic_output request_policy:all_shards response_policy:special",
        since: "4.0.0",
        complexity: "O(1)",
        summary: "Reports problems with memory usage",
      },
      {
        name: "malloc-stats",
        arity: 2,
        tips: "nondeterministic_output request_policy:all_shards response_policy:special",
        since: "4.0.0",
        complexity: "Depends on how much memory is allocated, could be slow",
        summary: "Shows the figures of the allocator",
      },
      {
        name: "purge",
        arity: 2,
        tips: "request_policy:all_shards response_policy:all_succeeded",
        since: "4.0.0",
        complexity: "Depends on how much memory is allocated, could be slow",
        summary: "Gives free memory back to the system",
      },
      {
        name: "stats",
        arity: 2,
        tips: "nondeterministic_output request_policy:all_shards response_policy:special",
        since: "4.0.0",
        complexity: "O(1)",
        summary: "Shows what memory is used for",
      },
      helpRow("4.0.0"),
    ],
    help: `
DOCTOR
    Return memory problems reports.
MALLOC-STATS
    Return internal statistics report from the memory allocator.
PURGE
    Attempt to purge dirty pages for reclamation by the allocator.
STATS
    Return information about the memory usage of the server.
USAGE <key> [SAMPLES <count>]
    Return memory in bytes used by <key> and its value. Nested values are
    sampled up to <count> times (default: 5, 0 means sample all).
`,
  },
  {
    name: "module",
    arity: -2,
    since: "4.0.0",
    complexity: "Depends on subcommand.",
    summary: "Answers questions about modules, which Atoll cannot load",
    subcommands: [
      {
        name: "list",
        arity: 2,
        flags: "admin noscript",
        tips: "nondeterministic_output_order",
        since: "4.0.0",
        complexity: "O(N) where N is the number of modules",
        summary: "Lists the built-in data types that Redis has as modules",
      },
      {
        name: "load",
        arity: -3,
        flags: "admin noscript no_async_loading protected",
        since: "4.0.0",
        complexity: "O(1)",
        summary: "Refuses to load a module",
        syntax: "path [arg...]",
      },
      {
        name: "loadex",
        arity: -3,
        flags: "admin noscript no_async_loading protected",
        since: "7.0.0",
        complexity: "O(1)",
        summary: "Refuses to load a module with settings",
        syntax: "path [CONFIG configs(name value)....] [ARGS args(arg)...]",
      },
      {
        name: "unload",
        arity: 3,
        flags: "admin noscript no_async_loading protected",
        since: "4.0.0",
        complexity: "O(1)",
        summary: "Refuses to unload a module",
        syntax: "name",
      },
      helpRow("5.0.0"),
    ],
    help: `
LIST
    Return what is built in. Atoll cannot load Redis modules.
LOAD <path> [<arg> ...]
LOADEX <path> [CONFIG <name> <value> ...] [ARGS <arg> ...]
UNLOAD <name>
    Return an error.
`,
  },
  {
    name: "monitor",
    arity: 1,
    flags: "admin noscript loading stale",
    since: "1.0.0",
    summary: "Shows all commands that the server runs, as they come",
  },
  {
    name: "role",
    arity: 1,
    flags: "noscript loading stale fast",
    categories: "admin dangerous",
    since: "2.8.12",
    complexity: "O(1)",
    summary: "Returns this server's role in replication",
  },
  {
    name: "save",
    arity: 1,
    flags: "admin noscript no_async_loading no_multi",
    since: "1.0.0",
    complexity: "O(N) where N is the total number of keys in all databases",
    summary: "Saves the data to disk and returns when it is there",
  },
  {
    name: "shutdown",
    arity: -1,
    flags: "admin noscript loading stale no_multi allow_busy",
    since: "1.0.0",
    complexity: "O(N) when saving, where N is the number of all keys, otherwise O(1)",
    summary: "Stops the server, and may save the data first",
    history: ["7.0.0: `NOW`, `FORCE` and `ABORT`.", "9.0.0: `SAFE` and `FAILOVER`."],
    syntax:
      "[nosave_save(NOSAVE | SAVE)] [NOW@7.0.0] [FORCE@7.0.0] [SAFE@9.0.0] [FAILOVER@9.0.0] [ABORT@7.0.0]",
  },
  {
    name: "swapdb",
    arity: 3,
    flags: "write fast",
    categories: "keyspace dangerous",
    host: false,
    since: "4.0.0",
    complexity: "O(N) where N is the number of clients that watch or wait for keys",
    summary: "Exchanges two databases",
    syntax: "index1:integer index2:integer",
  },
  {
    name: "time",
    host: false,
    arity: 1,
    flags: "loading stale fast",
    tips: "nondeterministic_output",
    since: "2.6.0",
    complexity: "O(1)",
    summary: "Returns the server's time",
  },
]);
