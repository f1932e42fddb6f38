/**
 * The command table's entry for SENTINEL, and the list of ordinary commands that a sentinel also accepts. The
 * implementation is in `src/sentinel/commands/`.
 */
import { family, helpRow, type RowSource } from "./row.ts";

/** The commands of a data server that a sentinel has, too. */
export const namesSharedWithSentinel: readonly string[] = (
  "acl auth client command hello info ping psubscribe publish punsubscribe role shutdown " +
  "subscribe unsubscribe"
).split(" ");

function row(
  name: string,
  arity: number,
  since: string,
  syntax: string,
  summary: string,
): RowSource {
  return { name, arity, flags: "admin", since, summary, ...(syntax === "" ? {} : { syntax }) };
}

/** Valkey's spelling, with PRIMARY. */
function alias(name: string, arity: number, syntax: string, summary: string): RowSource {
  return { ...row(name, arity, "8.0.0", syntax, summary), isAlias: true };
}

const question = "ip port:integer current-epoch:integer runid";

export const sentinelCommands = family({ group: "sentinel", categories: "", host: true }, [
  {
    ...row("sentinel", -2, "2.8.4", "", "Inspects and controls a sentinel"),
    subcommands: [
      row(
        "ckquorum",
        3,
        "2.8.4",
        "name",
        "Checks that enough sentinels are reachable for a failover",
      ),
      row(
        "config",
        -3,
        "6.2.0",
        "action(SET set(parameter value)... | GET parameter...)",
        "Reads or changes the settings that all primaries share",
      ),
      row(
        "debug",
        -2,
        "7.0.0",
        "[data(parameter value)...]",
        "Reads or changes the sentinel's internal timing parameters",
      ),
      row(
        "failover",
        -3,
        "2.8.4",
        "name [COORDINATED]",
        "Replaces a primary by one of its replicas",
      ),
      row("flushconfig", 2, "2.8.4", "", "Writes the sentinel's state to its file"),
      row("get-master-addr-by-name", 3, "2.8.4", "name", "Returns the address of a primary"),
      alias("get-primary-addr-by-name", 3, "name", "Returns the address of a primary"),
      helpRow("6.2.0"),
      row(
        "info-cache",
        -3,
        "3.2.0",
        "name...",
        "Returns the last INFO of primaries and their replicas",
      ),
      row(
        "is-master-down-by-addr",
        6,
        "2.8.4",
        question,
        "Asks whether a primary is down, and for a vote",
      ),
      alias(
        "is-primary-down-by-addr",
        6,
        question,
        "Asks whether a primary is down, and for a vote",
      ),
      row("master", 3, "2.8.4", "name", "Returns the state of a primary"),
      row("masters", 2, "2.8.4", "", "Returns the state of all primaries"),
      row(
        "monitor",
        6,
        "2.8.4",
        "name ip port:integer quorum:integer",
        "Starts to watch a primary",
      ),
      row("myid", 2, "6.2.0", "", "Returns the ID of this sentinel"),
      row("pending-scripts", 2, "2.8.4", "", "Lists the scripts that run or wait"),
      alias("primaries", 2, "", "Returns the state of all primaries"),
      alias("primary", 3, "name", "Returns the state of a primary"),
      row("remove", 3, "2.8.4", "name", "Stops watching a primary"),
      row("replicas", 3, "5.0.0", "name", "Returns the state of a primary's replicas"),
      row(
        "reset",
        3,
        "2.8.4",
        "pattern:pattern",
        "Forgets the replicas and sentinels of primaries",
      ),
      row("sentinels", 3, "2.8.4", "name", "Returns the state of a primary's other sentinels"),
      row("set", -5, "2.8.4", "name data(option value)...", "Changes the settings of a primary"),
      row(
        "simulate-failure",
        -3,
        "3.2.0",
        "mode...",
        "Makes the sentinel crash during its next failover",
      ),
      {
        ...row("slaves", 3, "2.8.0", "name", "Returns the state of a primary's replicas"),
        deprecated: ["5.0.0", "`SENTINEL REPLICAS`"],
      },
    ],
    help: `
CKQUORUM <name>
    Checks that enough sentinels are reachable for the quorum and for an election.
CONFIG SET <parameter> <value> [<parameter> <value> ...]
    Changes settings that all primaries share.
CONFIG GET <pattern> [<pattern> ...]
    Returns such settings.
DEBUG [<parameter> <milliseconds> ...]
    Returns or changes the sentinel's internal timing parameters. For tests.
FAILOVER <name> [COORDINATED]
    Replaces the primary although it is not down. COORDINATED loses no write.
FLUSHCONFIG
    Writes the state to the configuration file.
GET-MASTER-ADDR-BY-NAME <name>
    Returns the host and port of the primary. Also GET-PRIMARY-ADDR-BY-NAME.
INFO-CACHE <name> [<name> ...]
    Returns the last INFO of these primaries and of their replicas.
IS-MASTER-DOWN-BY-ADDR <ip> <port> <epoch> <id>
    Says whether the primary is down. Unless <id> is *, it also asks for a vote.
    Sentinels send it to each other. Also IS-PRIMARY-DOWN-BY-ADDR.
MASTER <name>
    Returns the state of the primary. Also PRIMARY.
MASTERS
    Returns the state of all primaries. Also PRIMARIES.
MONITOR <name> <host> <port> <quorum>
    Starts to watch a primary.
MYID
    Returns the ID of this sentinel.
PENDING-SCRIPTS
    Lists the scripts that run or wait.
REMOVE <name>
    Stops watching the primary.
REPLICAS <name>
    Returns the state of the primary's replicas. Also SLAVES.
RESET <pattern>
    Forgets the replicas, sentinels and failovers of the primaries that match.
SENTINELS <name>
    Returns the state of the other sentinels that watch the primary.
SET <name> <option> <value> [<option> <value> ...]
    Changes settings of the primary.
SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]
    Ends the process at that step of its next failover. For tests.
`,
  },
]);
