/** The command table's entries for diagnostic commands, such as SLOWLOG, LATENCY and HOTKEYS. */
import { family, helpRow, type RowSource } from "./row.ts";

function historyRow(name: string, summary: string): RowSource {
  return {
    name,
    arity: 2,
    flags: "noscript loading stale",
    categories: "dangerous",
    tips: "nondeterministic_output",
    since: "255.255.255",
    complexity: "O(1)",
    summary,
  };
}

export const monitoringCommands = family({ group: "server", categories: "", host: true }, [
  {
    name: "commandlog",
    arity: -2,
    since: "8.1.0",
    complexity: "Depends on subcommand.",
    summary: "Inspects the logs of slow and large commands",
    subcommands: [
      {
        name: "get",
        arity: 4,
        flags: "admin loading stale",
        tips: "request_policy:all_nodes nondeterministic_output",
        since: "8.1.0",
        complexity: "O(N) where N is the number of entries returned",
        summary: "Returns entries of a log",
        syntax: "count:integer type(SLOW | LARGE-REQUEST | LARGE-REPLY)",
      },
      {
        name: "len",
        arity: 3,
        flags: "admin loading stale",
        tips: "request_policy:all_nodes response_policy:agg_sum nondeterministic_output",
        since: "8.1.0",
        complexity: "O(1)",
        summary: "Counts the entries of a log",
        syntax: "type(SLOW | LARGE-REQUEST | LARGE-REPLY)",
      },
      {
        name: "reset",
        arity: 3,
        flags: "admin loading stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "8.1.0",
        complexity: "O(1)",
        summary: "Empties a log",
        syntax: "type(SLOW | LARGE-REQUEST | LARGE-REPLY)",
      },
      helpRow("8.1.0"),
    ],
    help: `
GET <count> (SLOW|LARGE-REQUEST|LARGE-REPLY)
    Return the latest <count> entries of the log (-1: all). Each has an ID, the
    time, microseconds or bytes, the arguments, the client's address and name.
LEN (SLOW|LARGE-REQUEST|LARGE-REPLY)
    Return the number of entries.
RESET (SLOW|LARGE-REQUEST|LARGE-REPLY)
    Remove all entries.
`,
  },
  {
    name: "history",
    arity: -2,
    since: "255.255.255",
    complexity: "Depends on subcommand.",
    summary: "Returns the node's recent statistics and events",
    subcommands: [
      historyRow("day", "Returns the node's statistics for the last day as MessagePack"),
      historyRow("events", "Returns the last failovers and other events as MessagePack"),
      helpRow("255.255.255"),
      historyRow("hour", "Returns the node's statistics for the last hour as MessagePack"),
    ],
    help: `
HOUR
    Return memory, commands and other figures of the last hour as MessagePack.
    All subcommands also need the right to run INFO.
DAY
    Return the same for the last day, in longer steps.
EVENTS
    Return the last starts, failures, failovers, full synchronizations and moves
    of slots. In a cluster this also needs the right to run CLUSTER NODES.
`,
  },
  {
    name: "hotkeys",
    arity: -2,
    since: "9.2.0",
    complexity: "Depends on subcommand.",
    summary: "Shows which keys are used most",
    subcommands: [
      {
        name: "get",
        arity: 2,
        flags: "admin loading stale",
        since: "9.2.0",
        complexity: "O(N log N) where N is hotkeys-top-k",
        summary: "Returns the most used keys with their uses per second",
      },
      {
        name: "reset",
        arity: 2,
        flags: "admin loading stale",
        since: "9.2.0",
        complexity: "O(1)",
        summary: "Forgets how often keys were used",
      },
      helpRow("9.2.0"),
    ],
    help: `
GET
    Return the most used keys with their databases and uses per second.
    Keys are counted only after CONFIG SET hotkeys-top-k <number>.
RESET
    Forget all counts.
`,
  },
  {
    name: "latency",
    arity: -2,
    since: "2.8.13",
    complexity: "Depends on subcommand.",
    summary: "Shows what has delayed clients",
    subcommands: [
      {
        name: "doctor",
        arity: 2,
        flags: "admin noscript loading stale",
        tips: "nondeterministic_output request_policy:all_nodes response_policy:special",
        since: "2.8.13",
        complexity: "O(1)",
        summary: "Explains what has delayed clients",
      },
      {
        name: "graph",
        arity: 3,
        flags: "admin noscript loading stale",
        tips: "nondeterministic_output request_policy:all_nodes response_policy:special",
        since: "2.8.13",
        complexity: "O(1)",
        summary: "Draws a graph of the delays that an event caused",
        syntax: "event",
      },
      {
        name: "histogram",
        arity: -2,
        flags: "admin noscript loading stale",
        tips: "nondeterministic_output request_policy:all_nodes response_policy:special",
        since: "7.0.0",
        complexity:
          "O(N) where N is the number of commands with latency information being retrieved.",
        summary: "Returns a histogram of the durations of commands",
        syntax: "[command...]",
      },
      {
        name: "history",
        arity: 3,
        flags: "admin noscript loading stale",
        tips: "nondeterministic_output request_policy:all_nodes response_policy:special",
        since: "2.8.13",
        complexity: "O(1)",
        summary: "Returns the recent delays that an event caused",
        syntax: "event",
      },
      {
        name: "latest",
        arity: 2,
        flags: "admin noscript loading stale",
        tips: "nondeterministic_output request_policy:all_nodes response_policy:special",
        since: "2.8.13",
        complexity: "O(1)",
        summary: "Returns the latest delay that each event caused",
      },
      {
        name: "reset",
        arity: -2,
        flags: "admin noscript loading stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "2.8.13",
        complexity: "O(1)",
        summary: "Clears the recorded delays of some events, or of all",
        syntax: "[event...]",
      },
      helpRow("2.8.13"),
    ],
    help: `
DOCTOR
    Return a human readable latency analysis report.
GRAPH <event>
    Return an ASCII latency graph for the <event> class.
HISTORY <event>
    Return time-latency samples for the <event> class.
LATEST
    Return the latest latency samples for all events.
RESET [<event> ...]
    Reset latency data of one or more <event> classes.
    (default: reset all data for all event classes)
HISTOGRAM [COMMAND ...]
    Return a cumulative distribution of latencies in the format of a histogram for the specified command names.
    If no commands are specified then all histograms are replied.
`,
  },
  {
    name: "slowlog",
    arity: -2,
    since: "2.2.12",
    complexity: "Depends on subcommand.",
    summary: "Inspects the log of slow commands",
    subcommands: [
      {
        name: "get",
        arity: -2,
        flags: "admin loading stale",
        tips: "request_policy:all_nodes nondeterministic_output",
        since: "2.2.12",
        complexity: "O(N) where N is the number of entries returned",
        summary: "Returns entries of the log of slow commands",
        history: ["4.0.0: Entries include the client's address and name."],
        syntax: "[count:integer]",
      },
      {
        name: "len",
        arity: 2,
        flags: "admin loading stale",
        tips: "request_policy:all_nodes response_policy:agg_sum nondeterministic_output",
        since: "2.2.12",
        complexity: "O(1)",
        summary: "Counts the entries in the log of slow commands",
      },
      {
        name: "reset",
        arity: 2,
        flags: "admin loading stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "2.2.12",
        complexity: "O(N) where N is the number of entries in the slowlog",
        summary: "Empties the log of slow commands",
      },
      helpRow("6.2.0"),
    ],
    help: `
GET [<count>]
    Return top <count> entries from the slowlog (default: 10, -1 mean all).
    Entries are made of:
    id, timestamp, time in microseconds, arguments array, client IP and port,
    client name
LEN
    Return the length of the slowlog.
RESET
    Reset the slowlog.
`,
  },
  {
    name: "uplink",
    arity: -2,
    since: "255.255.255",
    complexity: "Depends on subcommand.",
    summary: "Tells the node what to show about the uplink",
    subcommands: [
      {
        name: "forget",
        arity: 2,
        flags: "admin noscript loading stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "255.255.255",
        complexity: "O(1)",
        summary: "Removes the uplink from INFO and the metrics",
      },
      helpRow("255.255.255"),
      {
        name: "report",
        arity: -4,
        flags: "admin noscript loading stale",
        since: "255.255.255",
        complexity: "O(N) where N is the number of fields",
        summary: "Sets the uplink's state and statistics that INFO shows",
        syntax: "data(name value)...",
      },
      {
        name: "time",
        arity: 2,
        flags: "admin loading stale",
        tips: "nondeterministic_output",
        since: "255.255.255",
        complexity: "O(1)",
        summary: "Returns the time in milliseconds, for an uplink whose user may not run TIME",
      },
    ],
    help: `
REPORT <name> <value> [<name> <value> ...]
    Set what INFO shows about the uplink. atoll uplink and boxes send this.
FORGET
    Show nothing about an uplink until the next report.
TIME
    Return the Unix time in milliseconds.
`,
  },
]);
