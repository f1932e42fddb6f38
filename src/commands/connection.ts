/** The command table's entries for commands that deal with a connection's identity, protocol and database. */
import { family, helpRow } from "./row.ts";

const defaults = { group: "connection", categories: "connection", host: true };

const clientTypes = "NORMAL | MASTER | PRIMARY | REPLICA | PUBSUB";

/** The filters that CLIENT LIST and CLIENT KILL have both got from Valkey 9.0. */
const laterFilters =
  `NAME name, IDLE seconds:integer, FLAGS flags, LIB-NAME lib-name, LIB-VER lib-ver,
  DB db:integer, CAPA capa, IP ip, NOT-ID not-id:integer..., NOT-TYPE not-type(${clientTypes}),
  NOT-USER not-user, NOT-ADDR ip:port, NOT-LADDR ip:port, NOT-NAME not-name, NOT-FLAGS not-flags,
  NOT-LIB-NAME not-lib-name, NOT-LIB-VER not-lib-ver, NOT-DB not-db:integer, NOT-CAPA not-capa,
  NOT-IP not-ip`
    .split(",")
    .map((filter) => `[${filter}@9.0.0]`);

export const connectionCommands = family(defaults, [
  {
    name: "auth",
    arity: -2,
    flags: "noscript loading stale fast no_auth allow_busy",
    since: "1.0.0",
    complexity: "O(N) where N is the number of passwords defined for the user",
    summary: "Proves the connection's identity with a password",
    history: ["6.0.0: A user name before the password."],
    syntax: "[username@6.0.0] password",
  },
  {
    name: "client",
    arity: -2,
    categories: "",
    since: "2.4.0",
    complexity: "Depends on subcommand.",
    summary: "Inspects and controls connections",
    subcommands: [
      {
        name: "caching",
        arity: 3,
        flags: "noscript loading stale",
        since: "6.0.0",
        complexity: "O(1)",
        summary: "Says whether the keys of the next command are tracked",
        syntax: "mode(YES | NO)",
      },
      {
        name: "capa",
        arity: -3,
        flags: "noscript loading stale allow_busy",
        since: "8.0.0",
        complexity: "O(1)",
        summary: "Tells the server what this client understands",
        syntax: "capability...",
      },
      {
        name: "getname",
        arity: 2,
        flags: "noscript loading stale",
        since: "2.6.9",
        complexity: "O(1)",
        summary: "Returns the name of this connection",
      },
      {
        name: "getredir",
        arity: 2,
        flags: "noscript loading stale",
        since: "6.0.0",
        complexity: "O(1)",
        summary: "Returns the ID of the connection that gets this one's invalidations",
      },
      {
        name: "id",
        arity: 2,
        flags: "noscript loading stale",
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Returns the ID of this connection",
      },
      {
        name: "import-source",
        arity: 3,
        flags: "noscript loading stale",
        since: "8.1.0",
        complexity: "O(1)",
        summary: "Lets this connection see expired keys while import-mode is on",
        syntax: "enabled(ON | OFF)",
      },
      {
        name: "info",
        arity: 2,
        flags: "noscript loading stale",
        tips: "nondeterministic_output",
        since: "6.2.0",
        complexity: "O(1)",
        summary: "Describes this connection",
      },
      {
        name: "kill",
        arity: -3,
        flags: "admin noscript loading stale",
        since: "2.4.0",
        complexity: "O(N) where N is the number of client connections",
        summary: "Closes connections",
        history: [
          "2.8.12: Filters as pairs of option and value.",
          "2.8.12: `ID`.",
          "3.2.0: `TYPE` takes `master`.",
          "5.0.0: `TYPE` takes `replica`, and `slave` as before.",
          "6.2.0: `LADDR`.",
          "7.4.0: `MAXAGE`.",
          "9.0.0: Several IDs, and the other filters of `CLIENT LIST`.",
        ],
        syntax: `filter(ip:port@..2.8.12 |
          new-format(
            [ID client-id:integer...@2.8.12] |
            [TYPE normal_master_slave_pubsub(
              NORMAL | MASTER@3.2.0 | PRIMARY@8.0.0 | SLAVE | REPLICA@5.0.0 | PUBSUB)@2.8.12] |
            [USER username] | [ADDR ip:port] | [LADDR ip:port@6.2.0] | [SKIPME skipme(YES | NO)] |
            [MAXAGE maxage:integer@7.4.0] | ${laterFilters.join(" | ")})...)`,
      },
      {
        name: "list",
        arity: -2,
        flags: "admin noscript loading stale",
        tips: "nondeterministic_output",
        since: "2.4.0",
        complexity: "O(N) where N is the number of client connections",
        summary: "Lists the open connections",
        history: [
          "2.8.12: Field `id`.",
          "5.0.0: Filter `TYPE`.",
          "6.0.0: Field `user`.",
          "6.2.0: Fields `argv-mem`, `tot-mem`, `laddr` and `redir`; filter `ID`.",
          "7.0.0: Fields `resp`, `multi-mem`, `rbs` and `rbp`.",
          "7.0.3: Field `ssub`.",
          "7.4.0: Field `watch`.",
          "8.1.0: Filters `USER`, `ADDR`, `LADDR`, `SKIPME` and `MAXAGE`.",
          "9.0.0: More filters, and their forms with `NOT-`.",
        ],
        syntax: `[TYPE normal_master_replica_pubsub(${clientTypes})@5.0.0]
          [ID id(client-id:integer...)@6.2.0] [USER username@8.1.0] [ADDR ip:port@8.1.0]
          [LADDR ip:port@8.1.0] [SKIPME skipme(YES | NO)@8.1.0] [MAXAGE maxage:integer@8.1.0]
          ${laterFilters.join(" ")}`,
      },
      {
        name: "no-evict",
        arity: 3,
        flags: "admin noscript loading stale",
        since: "7.0.0",
        complexity: "O(1)",
        summary: "Protects this connection from client eviction",
        syntax: "enabled(ON | OFF)",
      },
      {
        name: "no-touch",
        arity: 3,
        flags: "noscript loading stale",
        since: "7.2.0",
        complexity: "O(1)",
        summary: "Stops this connection from updating the access times of keys",
        syntax: "enabled(ON | OFF)",
      },
      {
        name: "pause",
        arity: -3,
        flags: "admin noscript loading stale",
        since: "2.9.50",
        complexity: "O(1)",
        summary: "Holds back clients' commands for a time",
        history: ["6.2.0: A mode; `WRITE` holds back writes only."],
        syntax: "timeout:integer [mode(WRITE | ALL)@6.2.0]",
      },
      {
        name: "reply",
        arity: 3,
        flags: "noscript loading stale",
        since: "3.2.0",
        complexity: "O(1)",
        summary: "Turns replies to this connection on or off",
        syntax: "on_off_skip(ON | OFF | SKIP)",
      },
      {
        name: "restoring",
        arity: -3,
        flags: "admin noscript loading stale",
        since: "255.255.255",
        complexity: "O(1)",
        summary:
          "Internal command by which atoll restore suspends eviction and may exceed maxmemory",
        syntax: "enabled(ON | OFF) [reserved-bytes:integer]",
      },
      {
        name: "setinfo",
        arity: 4,
        flags: "noscript loading stale",
        tips: "request_policy:all_nodes response_policy:all_succeeded",
        since: "7.2.0",
        complexity: "O(1)",
        summary: "Tells the server which library uses this connection",
        syntax: "attr(LIB-NAME libname | LIB-VER libver)",
      },
      {
        name: "setname",
        arity: 3,
        flags: "noscript loading stale",
        since: "2.6.9",
        complexity: "O(1)",
        summary: "Names this connection",
        syntax: "connection-name",
      },
      {
        name: "tracking",
        arity: -3,
        flags: "noscript loading stale",
        since: "6.0.0",
        complexity: "O(1) without prefixes",
        summary: "Turns invalidations for the client's cache on or off",
        syntax:
          "status(ON | OFF) [REDIRECT client-id:integer] [PREFIX prefix....] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
      },
      {
        name: "trackinginfo",
        arity: 2,
        flags: "noscript loading stale",
        since: "6.2.0",
        complexity: "O(1)",
        summary: "Describes how this connection tracks keys",
      },
      {
        name: "unblock",
        arity: -3,
        flags: "admin noscript loading stale",
        since: "5.0.0",
        complexity: "O(log N) where N is the number of client connections",
        summary: "Unblocks a client that waits in a blocking command",
        syntax: "client-id:integer [timeout_error(TIMEOUT | ERROR)]",
      },
      {
        name: "unpause",
        arity: 2,
        flags: "admin noscript loading stale",
        since: "6.2.0",
        complexity: "O(N) Where N is the number of paused clients",
        summary: "Ends a pause of clients",
      },
      helpRow("5.0.0"),
    ],
    help: `
CACHING (YES|NO)
    Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.
GETREDIR
    Return the client ID we are redirecting to when tracking is enabled.
GETNAME
    Return the name of the current connection.
ID
    Return the ID of the current connection.
INFO
    Return information about the current client connection.
KILL <ip:port>
    Kill connection made from <ip:port>.
KILL <option> <value> [<option> <value> [...]]
    Kill connections. Options are:
    * ADDR (<ip:port>|<unixsocket>:0)
      Kill connections made from the specified address
    * LADDR (<ip:port>|<unixsocket>:0)
      Kill connections made to specified local address
    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)
      Kill connections by type.
    * USER <username>
      Kill connections authenticated by <username>.
    * SKIPME (YES|NO)
      Skip killing current connection (default: yes).
LIST [options ...]
    Return information about client connections. Options:
    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)
      Return clients of specified type.
UNPAUSE
    Stop the current client pause, resuming traffic.
PAUSE <timeout> [WRITE|ALL]
    Suspend all, or just write, clients for <timeout> milliseconds.
REPLY (ON|OFF|SKIP)
    Control the replies sent to the current connection.
SETNAME <name>
    Assign the name <name> to the current connection.
UNBLOCK <clientid> [TIMEOUT|ERROR]
    Unblock the specified blocked client.
TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]
         [OPTIN] [OPTOUT] [NOLOOP]
    Control server assisted client side caching.
TRACKINGINFO
    Report tracking status for the current connection.
NO-EVICT (ON|OFF)
    Protect current client connection from eviction.
NO-TOUCH (ON|OFF)
    Do not update the access times of keys that the current connection reads.
SETINFO <option> <value>
    Set client meta attr. Options are:
    * LIB-NAME: the client lib name.
    * LIB-VER: the client lib version.
CAPA <capability> [<capability> ...]
    Declare what the client understands. With REDIRECT, a replica sends it to its master.
IMPORT-SOURCE (ON|OFF)
    While import-mode is on, let this connection see expired keys.
RESTORING (ON|OFF) [<reserved-bytes>]
    Used by atoll restore: suspend eviction, and let this connection exceed maxmemory.
(KILL|LIST) <filter> <value> [<filter> <value> ...]
    Both take the options of KILL, and these:
    * ID <id> [<id> ...], NAME <name>, IP <ip>, DB <index>
    * FLAGS <letters>, CAPA <letters>, LIB-NAME <name>, LIB-VER <version>
    * MAXAGE <seconds>, IDLE <seconds>: connected, or idle, for at least this long.
    NOT- before a filter selects the other clients, except for MAXAGE, IDLE and SKIPME.
`,
  },
  {
    name: "echo",
    host: false,
    arity: 2,
    flags: "loading stale fast",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns its argument",
    syntax: "message",
  },
  {
    name: "hello",
    arity: -1,
    flags: "noscript loading stale fast no_auth allow_busy",
    since: "6.0.0",
    complexity: "O(1)",
    summary: "Chooses the protocol, and may authenticate and name the connection",
    history: ["6.2.0: Without arguments it describes the connection."],
    syntax: `[arguments(protover:integer
        [AUTH username_password(username password)] [SETNAME clientname])]`,
  },
  {
    name: "ping",
    host: false,
    arity: -1,
    flags: "fast subscriber",
    tips: "request_policy:all_shards response_policy:all_succeeded",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns PONG, or its argument",
    syntax: "[message]",
  },
  {
    name: "quit",
    arity: -1,
    flags: "noscript loading stale fast no_auth allow_busy not_queued subscriber",
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Closes the connection",
  },
  {
    name: "reset",
    arity: 1,
    flags: "noscript loading stale fast no_auth allow_busy not_queued subscriber",
    since: "6.2.0",
    complexity: "O(1)",
    summary: "Resets the connection to its initial state",
  },
  {
    name: "select",
    arity: 2,
    flags: "loading stale fast",
    host: false,
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Changes the connection's database",
    syntax: "index:integer",
  },
]);
