/** The command table's entries for commands that deal with Lua scripts and functions. */
import { countedKeys } from "./key-specs.ts";
import { family, helpRow, type RowSource } from "./row.ts";

const defaults = { group: "scripting", categories: "scripting", host: true };
const callFlags = "noscript skip_monitor may_replicate no_mandatory_keys stale";
const readFlags = "noscript skip_monitor no_mandatory_keys stale readonly";
const allShards = "request_policy:all_shards";

const writtenKeys = countedKeys(2, "RW access update");
const readKeys = countedKeys(2, "RO access");
const worstCase = "We cannot tell how the keys will be used so we assume the worst,";

/** A command that runs a script or function. `what` is its first argument. */
function callRow(name: string, what: string, since: string, summary: string): RowSource {
  const reads = name.endsWith("_ro");
  const keys = reads ? readKeys : writtenKeys;
  const hasNotes = !name.startsWith("evalsha");
  const notes = `${worstCase} ${reads ? "RO and ACCESS" : "RW and UPDATE"}`;
  return {
    name,
    arity: -3,
    flags: reads ? readFlags : callFlags,
    keys: [hasNotes ? { ...keys, notes } : keys],
    since,
    complexity: `Depends on the ${what === "function" ? "function" : "script"} that is executed.`,
    summary,
    syntax: `${what} numkeys:integer [key#0...] [arg...]`,
  };
}

export const scriptingCommands = family(defaults, [
  callRow("eval", "script", "2.6.0", "Runs a Lua script"),
  callRow("eval_ro", "script", "7.0.0", "Runs a Lua script that does not write"),
  callRow("evalsha", "sha1", "2.6.0", "Runs a Lua script that the server knows, by its SHA-1"),
  callRow("evalsha_ro", "sha1", "7.0.0", "Runs a known Lua script that does not write"),
  callRow("fcall", "function", "7.0.0", "Calls a function"),
  callRow("fcall_ro", "function", "7.0.0", "Calls a function that does not write"),
  {
    name: "function",
    arity: -2,
    categories: "",
    since: "7.0.0",
    complexity: "Depends on subcommand.",
    summary: "Manages function libraries",
    help: `
LOAD [REPLACE] <FUNCTION CODE>
    Create a new library with the given library name and code.
DELETE <LIBRARY NAME>
    Delete the given library.
LIST [LIBRARYNAME PATTERN] [WITHCODE]
    Return general information on all the libraries:
    * Library name
    * The engine used to run the Library
    * Library description
    * Functions list
    * Library code (if WITHCODE is given)
    It also possible to get only function that matches a pattern using LIBRARYNAME argument.
STATS
    Return information about the current function running:
    * Function name
    * Command used to run the function
    * Duration in MS that the function is running
    If no function is running, return nil
    In addition, returns a list of available engines.
KILL
    Kill the current running function.
FLUSH [ASYNC|SYNC]
    Delete all the libraries.
    When called without the optional mode argument, the behavior is determined by the
    lazyfree-lazy-user-flush configuration directive. Valid modes are:
    * ASYNC: Asynchronously flush the libraries.
    * SYNC: Synchronously flush the libraries.
DUMP
    Return a serialized payload representing the current libraries, can be restored using FUNCTION RESTORE command
RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]
    Restore the libraries represented by the given payload, it is possible to give a restore policy to
    control how to handle existing libraries (default APPEND):
    * FLUSH: delete all existing libraries.
    * APPEND: appends the restored libraries to the existing libraries. On collision, abort.
    * REPLACE: appends the restored libraries to the existing libraries, On collision, replace the old
      libraries with the new libraries (notice that even on this option there is a chance of failure
      in case of functions name collision with another library).`,
    subcommands: [
      {
        name: "delete",
        arity: 3,
        flags: "noscript write",
        tips: `${allShards} response_policy:all_succeeded`,
        since: "7.0.0",
        complexity: "O(1)",
        summary: "Deletes a library",
        syntax: "library-name",
      },
      {
        name: "dump",
        arity: 2,
        flags: "noscript",
        since: "7.0.0",
        complexity: "O(N) where N is the number of functions",
        summary: "Returns all libraries in one payload",
      },
      {
        name: "flush",
        arity: -2,
        flags: "noscript write",
        tips: `${allShards} response_policy:all_succeeded`,
        since: "7.0.0",
        complexity: "O(N) where N is the number of functions deleted",
        summary: "Deletes all libraries",
        syntax: "[async(ASYNC | SYNC)]",
      },
      helpRow("7.0.0"),
      {
        name: "kill",
        arity: 2,
        flags: "noscript allow_busy",
        tips: `${allShards} response_policy:one_succeeded`,
        since: "7.0.0",
        complexity: "O(1)",
        summary: "Ends the running function",
      },
      {
        name: "list",
        arity: -2,
        flags: "noscript",
        tips: "nondeterministic_output_order",
        since: "7.0.0",
        complexity: "O(N) where N is the number of functions",
        summary: "Lists the libraries and their functions",
        syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]",
      },
      {
        name: "load",
        arity: -3,
        flags: "noscript write denyoom",
        tips: `${allShards} response_policy:all_succeeded`,
        since: "7.0.0",
        complexity: "O(1) (considering compilation time is redundant)",
        summary: "Adds a library",
        syntax: "[REPLACE] function-code",
      },
      {
        name: "restore",
        arity: -3,
        flags: "noscript write denyoom",
        tips: `${allShards} response_policy:all_succeeded`,
        since: "7.0.0",
        complexity: "O(N) where N is the number of functions on the payload",
        summary: "Adds the libraries of a payload",
        syntax: "serialized-value [policy(FLUSH | APPEND | REPLACE)]",
      },
      {
        name: "stats",
        arity: 2,
        flags: "noscript allow_busy",
        tips: `nondeterministic_output ${allShards} response_policy:special`,
        since: "7.0.0",
        complexity: "O(1)",
        summary: "Reports which function is running",
      },
    ],
  },
  {
    name: "script",
    arity: -2,
    categories: "",
    since: "2.6.0",
    complexity: "Depends on subcommand.",
    summary: "Manages Lua scripts",
    help: `
DEBUG (YES|SYNC|NO)
    Set the debug mode for subsequent scripts executed.
EXISTS <sha1> [<sha1> ...]
    Return information about the existence of the scripts in the script cache.
FLUSH [ASYNC|SYNC]
    Flush the Lua scripts cache. Very dangerous on replicas.
    When called without the optional mode argument, the behavior is determined by the
    lazyfree-lazy-user-flush configuration directive. Valid modes are:
    * ASYNC: Asynchronously flush the scripts cache.
    * SYNC: Synchronously flush the scripts cache.
KILL
    Kill the currently executing Lua script.
LOAD <script>
    Load a script into the scripts cache without executing it.
SHOW <sha1>
    Return the text of a script in the scripts cache.`,
    subcommands: [
      {
        name: "debug",
        arity: 3,
        flags: "noscript",
        since: "3.2.0",
        complexity: "O(1)",
        summary: "Sets the debug mode for scripts",
        syntax: "mode(YES | SYNC | NO)",
      },
      {
        name: "exists",
        arity: -3,
        flags: "noscript",
        tips: `${allShards} response_policy:agg_logical_and`,
        since: "2.6.0",
        complexity: "O(N) with N being the number of scripts to check",
        summary: "Reports which scripts the server knows",
        syntax: "sha1...",
      },
      {
        name: "flush",
        arity: -2,
        flags: "noscript",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "2.6.0",
        complexity: "O(N) with N being the number of scripts in cache",
        summary: "Forgets all scripts",
        history: ["6.2.0: Added the `ASYNC` and `SYNC` flushing mode modifiers."],
        syntax: "[async(ASYNC | SYNC)@6.2.0]",
      },
      helpRow("5.0.0"),
      {
        name: "kill",
        arity: 2,
        flags: "noscript allow_busy",
        tips: `${allShards} response_policy:one_succeeded`,
        since: "2.6.0",
        complexity: "O(1)",
        summary: "Ends the running script",
      },
      {
        name: "load",
        arity: 3,
        flags: "noscript stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "2.6.0",
        complexity: "O(N) with N being the length in bytes of the script body.",
        summary: "Keeps a script for EVALSHA",
        syntax: "script",
      },
      {
        name: "show",
        arity: 3,
        flags: "noscript",
        since: "8.0.0",
        complexity: "O(1)",
        summary: "Returns the text of a script",
        syntax: "sha1",
      },
    ],
  },
]);
