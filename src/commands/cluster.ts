/** The command table's entries for commands that deal with cluster membership, slots and redirection. */
import { key } from "./key-specs.ts";
import { family, helpRow } from "./row.ts";

export const clusterCommands = family({ group: "cluster", categories: "", host: true }, [
  {
    name: "asking",
    arity: 1,
    flags: "fast",
    categories: "connection",
    host: false,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Lets the next command use a slot that is being imported",
  },
  {
    name: "trimslots",
    arity: -5,
    flags: "write",
    categories: "keyspace dangerous",
    since: "8.4.0",
    complexity: "O(N) where N is the number of keys in these slots",
    summary: "Deletes the keys of slots that this node does not serve",
    syntax: "RANGES ranges(numranges:integer slots(startslot:integer endslot:integer)...)",
  },
  {
    name: "clusterscan",
    arity: -2,
    flags: "readonly",
    categories: "keyspace",
    host: false,
    keys: [key(1, "not_key")],
    tips: "nondeterministic_output request_policy:special response_policy:special",
    since: "9.1.0",
    complexity: "O(1) per call, O(N) for a whole walk over N keys",
    summary: "Iterates over the keys of all nodes in small steps",
    syntax: "cursor [MATCH pattern:pattern] [COUNT count:integer] [TYPE type] [SLOT slot:integer]",
  },
  {
    name: "cluster",
    arity: -2,
    since: "3.0.0",
    complexity: "Depends on subcommand.",
    summary: "Inspects the cluster and changes it",
    subcommands: [
      {
        name: "addslots",
        arity: -3,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(N) where N is the total number of hash slot arguments",
        summary: "Gives free slots to this node",
        syntax: "slot:integer...",
      },
      {
        name: "addslotsrange",
        arity: -4,
        flags: "admin stale no_async_loading",
        since: "7.0.0",
        complexity: "O(N) where N is the number of slots in the ranges",
        summary: "Gives ranges of free slots to this node",
        syntax: "start-slot_end-slot(start-slot:integer end-slot:integer)...",
      },
      {
        name: "bumpepoch",
        arity: -2,
        flags: "admin stale no_async_loading",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Raises the configuration epoch of this node",
        syntax: "[OUTRANK]",
      },
      {
        name: "count-failure-reports",
        arity: 3,
        flags: "admin stale",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(N) where N is the number of failure reports",
        summary: "Counts the valid reports that a node has failed",
        syntax: "node-id",
      },
      {
        name: "countkeysinslot",
        arity: 3,
        flags: "stale",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Counts the keys of a slot that this node holds",
        syntax: "slot:integer",
      },
      {
        name: "delslots",
        arity: -3,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(N) where N is the total number of hash slot arguments",
        summary: "Makes this node see slots as free",
        syntax: "slot:integer...",
      },
      {
        name: "delslotsrange",
        arity: -4,
        flags: "admin stale no_async_loading",
        since: "7.0.0",
        complexity: "O(N) where N is the number of slots in the ranges",
        summary: "Makes this node see ranges of slots as free",
        syntax: "start-slot_end-slot(start-slot:integer end-slot:integer)...",
      },
      {
        name: "failover",
        arity: -2,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Makes this replica take its master's place",
        syntax: "[options(FORCE | TAKEOVER)]",
      },
      {
        name: "flushslot",
        arity: -3,
        flags: "write admin no_async_loading",
        categories: "keyspace",
        since: "9.0.0",
        complexity: "O(N) where N is the number of keys in the slot",
        summary: "Deletes the keys of a slot in all databases",
        syntax: "slot:integer [flush-type(ASYNC | SYNC)]",
      },
      {
        name: "flushslots",
        arity: 2,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Gives up all slots of this node",
      },
      {
        name: "forget",
        arity: 3,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Removes a node from the node table",
        syntax: "node-id",
      },
      {
        name: "getkeysinslot",
        arity: 4,
        flags: "stale",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(log(N)) where N is the number of requested keys",
        summary: "Lists keys of a slot that this node holds",
        syntax: "slot:integer count:integer",
      },
      {
        name: "info",
        arity: 2,
        flags: "stale",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Returns the state of the cluster as this node sees it",
      },
      {
        name: "keeper",
        arity: -4,
        flags: "admin noscript loading stale skip_slowlog",
        since: "255.255.255",
        complexity: "O(1)",
        summary: "Internal command by which a box tells its node the keeper's next step",
        syntax:
          "state(FORMING | WORKING | WAITING | PAUSED | HEALTHY | IDLE) text [terms(name value)...]",
      },
      {
        name: "keyslot",
        arity: 3,
        flags: "stale",
        since: "3.0.0",
        complexity: "O(N) where N is the number of bytes in the key",
        summary: "Returns the slot of a key",
        syntax: "key",
      },
      {
        name: "links",
        arity: 2,
        flags: "stale",
        tips: "nondeterministic_output",
        since: "7.0.0",
        complexity: "O(N) where N is the total number of Cluster nodes",
        summary: "Lists the bus connections to and from peers",
      },
      {
        name: "meet",
        arity: -4,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Invites another node into the cluster",
        history: ["4.0.0: A bus port."],
        syntax: "ip port:integer [cluster_bus_port:integer@4.0.0]",
      },
      {
        name: "myid",
        arity: 2,
        flags: "stale",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Returns the ID of this node",
      },
      {
        name: "migration",
        arity: -3,
        flags: "admin stale no_async_loading",
        since: "8.4.0",
        complexity: "O(N) where N is the number of slots",
        summary: "Moves slots with their keys to this node, all at once",
        syntax:
          "subcommand(import(IMPORT range(start-slot:integer end-slot:integer)...) | " +
          "cancel(CANCEL task(ID task-id | ALL)) | status(STATUS [task(ID task-id | ALL)]))",
      },
      {
        name: "myshardid",
        arity: 2,
        flags: "stale",
        since: "7.2.0",
        complexity: "O(1)",
        summary: "Returns the ID that all nodes of this shard share",
      },
      {
        name: "slot-stats",
        arity: -4,
        flags: "stale",
        tips: "nondeterministic_output request_policy:all_shards",
        since: "8.0.0",
        complexity: "O(N) where N is the number of slots, and O(N*log(N)) with ORDERBY",
        summary: "Returns the keys, processor time and traffic of each slot of this shard",
        syntax:
          "filter(range(SLOTSRANGE start-slot:integer end-slot:integer) | " +
          "order(ORDERBY metric [LIMIT limit:integer] [direction(ASC | DESC)]))",
      },
      {
        name: "migrateslots",
        arity: -4,
        flags: "admin no_async_loading",
        since: "9.0.0",
        complexity: "O(N) where N is the number of keys in the slots",
        summary: "Moves slots with their keys to another primary, all at once",
        syntax: "move(SLOTSRANGE range(start-slot:integer end-slot:integer)... NODE node-id)...",
      },
      {
        name: "getslotmigrations",
        arity: 2,
        flags: "admin",
        tips: "nondeterministic_output",
        since: "9.0.0",
        complexity: "O(N) where N is the number of remembered migrations",
        summary: "Lists the migrations of slots from and to this node",
      },
      {
        name: "cancelslotmigrations",
        arity: 2,
        flags: "admin",
        since: "9.0.0",
        complexity: "O(N) where N is the number of running migrations",
        summary: "Cancels the migrations of slots from this node",
      },
      {
        name: "syncslots",
        arity: -3,
        flags: "admin no_async_loading noscript",
        since: "9.0.0",
        complexity: "O(N) where N is the number of slots",
        summary: "Internal command that the source of a slot migration sends",
        syntax: "subcommand [argument...]",
      },
      {
        name: "nodes",
        arity: 2,
        flags: "stale",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(N) where N is the total number of Cluster nodes",
        summary: "Returns the node table as this node sees it",
      },
      {
        name: "replicas",
        arity: 3,
        flags: "admin stale",
        tips: "nondeterministic_output",
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the replicas of a master",
        syntax: "node-id",
      },
      {
        name: "replicate",
        arity: -3,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Makes this node a replica of a master, or an empty master",
        history: ["9.0.0: `NO ONE`."],
        syntax: "master(node-id | no-one(NO ONE)@9.0.0)",
      },
      {
        name: "reset",
        arity: -2,
        flags: "admin noscript stale",
        since: "3.0.0",
        complexity: "O(N) where N is the number of known nodes, and FLUSHALL of a replica",
        summary: "Makes the node forget its cluster",
        syntax: "[hard_soft(HARD | SOFT)]",
      },
      {
        name: "saveconfig",
        arity: 2,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Saves the cluster's state to disk",
      },
      {
        name: "set-config-epoch",
        arity: 3,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Sets the configuration epoch of a fresh node",
        syntax: "config-epoch:integer",
      },
      {
        name: "setslot",
        arity: -4,
        flags: "admin stale no_async_loading",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Changes who owns a slot, or where it is moving",
        history: ["8.0.0: `TIMEOUT`."],
        syntax: `slot:integer subcommand(IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE)
          [TIMEOUT milliseconds:integer@8.0.0]`,
      },
      {
        name: "shards",
        arity: 2,
        flags: "stale",
        tips: "nondeterministic_output",
        since: "7.0.0",
        complexity: "O(N) where N is the total number of cluster nodes",
        summary: "Lists the shards with their slots and nodes",
      },
      {
        name: "slaves",
        arity: 3,
        flags: "admin stale",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(1)",
        summary: "Lists the replicas of a master",
        deprecated: ["5.0.0", "`CLUSTER REPLICAS`"],
        syntax: "node-id",
      },
      {
        name: "slots",
        arity: 2,
        flags: "stale",
        tips: "nondeterministic_output",
        since: "3.0.0",
        complexity: "O(N) where N is the total number of Cluster nodes",
        summary: "Lists the ranges of slots with the nodes that serve them",
        deprecated: ["7.0.0", "`CLUSTER SHARDS`"],
        history: ["4.0.0: Node IDs.", "7.0.0: Further addresses of each node."],
      },
      {
        name: "verify",
        arity: -3,
        flags: "admin noscript stale no_multi",
        since: "255.255.255",
        complexity: "O(1)",
        summary: "Runs a step of atoll verify",
        syntax: "step(DATA | KEYS | FILES | COPY) [master-id]",
      },
      helpRow("5.0.0"),
    ],
    help: `
ADDSLOTS <slot> [<slot> ...]
    Assign slots to current node.
ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]
    Assign slots which are between <start-slot> and <end-slot> to current node.
BUMPEPOCH
    Advance the cluster config epoch.
BUMPEPOCH OUTRANK
    Advance it so far that no lost node can take this node's slots when it returns.
COUNT-FAILURE-REPORTS <node-id>
    Return number of failure reports for <node-id>.
COUNTKEYSINSLOT <slot>
    Return the number of keys in <slot>.
DELSLOTS <slot> [<slot> ...]
    Delete slots information from current node.
DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]
    Delete slots information which are between <start-slot> and <end-slot> from current node.
FAILOVER [FORCE|TAKEOVER]
    Promote current replica node to being a master.
FAILOVER LOSE-DATA
    Let a durable shard continue with this node's data after the loss of two copies.
FORGET <node-id>
    Remove a node from the cluster.
GETKEYSINSLOT <slot> <count>
    Return key names stored by current node in a slot.
FLUSHSLOTS
    Delete current node own slots information.
INFO
    Return information about the cluster.
KEYSLOT <key>
    Return the hash slot for <key>.
MEET <ip> <port> [<bus-port>]
    Connect nodes into a working cluster.
MIGRATESLOTS SLOTSRANGE <start> <end> [<start> <end> ...] NODE <node-id> [SLOTSRANGE ...]
    Move slots with their keys to another primary, all at once.
GETSLOTMIGRATIONS
    List the migrations of slots from and to this node.
CANCELSLOTMIGRATIONS
    Cancel the migrations of slots from this node.
SYNCSLOTS <subcommand> [<arg> ...]
    Internal command that the source of a slot migration sends.
MIGRATION IMPORT <start slot> <end slot> [<start slot> <end slot> ...]
    Move slots with their keys to this node, all at once. Returns the id of the task.
MIGRATION (STATUS [ID <task-id>|ALL]|CANCEL (ID <task-id>|ALL))
    Show or cancel such tasks.
FLUSHSLOT <slot> [ASYNC|SYNC]
    Delete the keys of the slot.
REPLICATE NO ONE
    Turn this replica into a master without slots and keys.
MYSHARDID
    Return the id that all nodes of this shard share.
SETSLOT <slot> <action> [<node-id>] TIMEOUT <milliseconds>
    Set slot state, and reply when the replicas know who owns the slot.
SLOT-STATS (SLOTSRANGE <start> <end>|ORDERBY KEY-COUNT [LIMIT <limit>] [ASC|DESC])
    Return the number of keys in each slot.
KEEPER (FORMING|WORKING|WAITING|PAUSED|HEALTHY|IDLE) <text> [<name> <value> ...]
    Internal command by which a box tells its node the keeper's next step. INFO shows it.
VERIFY (DATA|KEYS|FILES|COPY <master-id>)
    Begin to compare the data with the replicas, return some keys that differed,
    begin to check this node's files, or make this replica fetch all data again.
    INFO VERIFICATION shows the result.
MYID
    Return the node id.
NODES
    Return cluster configuration seen by node. Output format:
    <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...
REPLICATE <node-id>
    Configure current node as replica to <node-id>.
RESET [HARD|SOFT]
    Reset current node (default: soft).
SET-CONFIG-EPOCH <epoch>
    Set config epoch of current node.
SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)
    Set slot state.
REPLICAS <node-id>
    Return <node-id> replicas.
SAVECONFIG
    Force saving cluster configuration on disk.
SLOTS
    Return information about slots range mappings. Each range is made of:
    start, end, master and replicas IP addresses, ports and ids
SHARDS
    Return information about slot range mappings and the nodes associated with them.
LINKS
    Return information about all network links between this node and its peers.
    Output format is an array where each array element is a map containing attributes of a link
`,
  },
  {
    name: "readonly",
    arity: 1,
    flags: "loading stale fast",
    categories: "connection",
    host: false,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Lets this connection read from a replica",
  },
  {
    name: "readwrite",
    arity: 1,
    flags: "loading stale fast",
    categories: "connection",
    host: false,
    since: "3.0.0",
    complexity: "O(1)",
    summary: "Ends the READONLY mode of this connection",
  },
]);
