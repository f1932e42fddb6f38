/** Defines the directives of a cluster node. The comment on each one is its description in the manual. */
import { HOST_NAME_LENGTH_MAX, isAddressText, isAnnouncedName } from "../../base/net/address.ts";
import { isIpv4, isIpv6 } from "../../base/net/ip.ts";
import { parseNetworks } from "../../base/net/networks.ts";
import {
  enumeration,
  integer,
  memory,
  natural,
  natural64,
  optionalText,
  permissions,
  portNumber,
  positive,
  text,
  textWhere,
  unsigned64,
  yesOrNo,
} from "../kinds.ts";
import { slotMeasures } from "../slot-statistics.ts";

export const clusterDirectives = {
  /** Runs the server as a node of a cluster. */
  "cluster-enabled": yesOrNo(false, { immutable: true }),
  /** The number of databases in a cluster, which must be the same on all nodes, so more than 1 excludes Redis nodes. */
  "cluster-databases": integer(1, positive, "count", { immutable: true }),
  /** The file in which the node stores its identity and its view of the cluster. */
  "cluster-config-file": text("nodes.conf", { immutable: true }),
  /** How long a node may fail to answer before the others suspect that it has failed. */
  "cluster-node-timeout": integer(15000, natural64, "milliseconds"),
  /** The port of the cluster bus, or 0 for the client port plus 10000. */
  "cluster-port": integer(0, portNumber, "port", { immutable: true }),
  /** A port, on the addresses of `bind`, where the whole cluster looks like a single server; 0 opens none. */
  "cluster-plain-port": integer(0, portNumber, "port"),
  /** A port like `cluster-plain-port` that uses the server's TLS settings, even if `tls-port` is 0. */
  "cluster-plain-tls-port": integer(0, portNumber, "port"),
  /** The path of a Unix socket on which the whole cluster looks like a single server. */
  "cluster-plain-socket": optionalText({ immutable: true }),
  /** The permissions of the `cluster-plain-socket` file, which must let its owner read and write. */
  "cluster-plain-socket-permissions": permissions(0o660, { immutable: true }),
  /**
   * The group that owns the `cluster-plain-socket` file, by name or number; unless Atoll runs as root, it must be a
   * member.
   */
  "cluster-plain-socket-group": optionalText({ immutable: true }),
  /** Logs clients of `cluster-plain-socket` in as this ACL user, without a password. */
  "cluster-plain-socket-user": optionalText({ immutable: true }),
  /** Logs clients that reach a plain port over a loopback address in as this ACL user, without a password. */
  "cluster-plain-loopback-user": optionalText({ immutable: true }),
  /**
   * A port on which a node of a site answers like a sentinel, for clients that find their server that way; 0 opens
   * none.
   */
  "cluster-sentinel-port": integer(0, portNumber, "port", { immutable: true }),
  /** The name of the primary that clients ask for on `cluster-sentinel-port`. */
  "cluster-sentinel-name": text("mymaster", { immutable: true }),
  /**
   * Refuses to run a cluster node unless its bus is protected, by `tls-cluster yes` or by a secret with
   * `cluster-bus-accept-open no`.
   */
  "cluster-bus-port-protected-mode": yesOrNo(false),
  /** The file with the shared secret that a node must know to be admitted to the cluster bus. */
  "cluster-bus-secret-file": optionalText(),
  /**
   * Also makes and accepts bus links without the secret, which leaves the bus unprotected while you introduce a secret.
   */
  "cluster-bus-accept-open": yesOrNo(false),
  /** A name for the cluster; nodes with different names refuse each other even if they share the secret. */
  "cluster-bus-site": optionalText({ immutable: true }),
  /** Derives the passwords of the user `default` and of the nodes' own user from the bus secret. */
  "cluster-secret-users": yesOrNo(false),
  /**
   * Offers TLS on the usual ports with certificates derived from the bus secret; `accept` uses it with nodes that
   * support it, and `yes` requires it between nodes.
   */
  "cluster-secret-tls": enumeration("no", ["no", "accept", "yes"]),
  /** Refuses connections without TLS from other machines, and needs `cluster-secret-tls yes`. */
  "cluster-require-tls": yesOrNo(false),
  /** Additional host names and addresses for the certificate of `cluster-secret-tls`, separated by spaces. */
  "cluster-tls-names": optionalText(),
  /**
   * Makes `ACL SETUSER` and `ACL DELUSER` change the users on all nodes of a site; a newly created site turns it on.
   */
  "cluster-shared-users": yesOrNo(false),
  /**
   * Keeps a replica from taking over automatically if it has been out of contact with its primary for about this many
   * node timeouts; 0 lets it take over however old its data is.
   */
  "cluster-replica-validity-factor": integer(10, natural, "count", {
    alias: "cluster-slave-validity-factor",
  }),
  /** The number of working replicas that must remain with a primary when one moves to a primary without replicas. */
  "cluster-migration-barrier": integer(1, natural, "count"),
  /** Lets a spare replica move automatically to a primary that has no replicas. */
  "cluster-allow-replica-migration": yesOrNo(true),
  /** Treats the whole cluster as down while any slot has no working primary. */
  "cluster-require-full-coverage": yesOrNo(true),
  /** Makes the node a witness, which votes in failovers but holds no data. */
  "cluster-witness": yesOrNo(false, { immutable: true }),
  /** Stops a site's keeper from moving nodes and slots while it is set on any node; failovers still work. */
  "cluster-keeper-paused": yesOrNo(false),
  /** Regularly compares the data of replicas with that of their primary, in a site or a durable shard. */
  "cluster-compare-data": yesOrNo(true),
  /**
   * Confirms a write only when a majority of the shard's copies has it on disk; `nodes.conf` records the mode, so
   * removing the directive does not end it.
   */
  "cluster-durable": yesOrNo(false),
  /**
   * How a durable primary makes sure that a read is fresh: by a round trip to a `quorum`, which relies on no clock, or,
   * only in a site, under a `lease`, which `auto` chooses if the site is durable by default.
   */
  "cluster-durable-reads": enumeration("auto", ["auto", "quorum", "lease"]),
  /** Lets a durable primary answer reads while it is cut off from the majority, so they may return old data. */
  "cluster-durable-stale-reads": yesOrNo(false),
  /**
   * Lets replicas vote in a cluster of one shard, so that it can fail over; `auto` does so if a node has a plain port.
   */
  "cluster-replicas-vote": enumeration("auto", ["auto", "yes", "no"]),
  /** Lets a replica take over before `SIGTERM` stops its primary, like `shutdown-on-sigterm failover`. */
  "cluster-failover-on-shutdown": yesOrNo(false),
  /** Keeps this replica from taking over automatically when its primary fails. */
  "cluster-replica-no-failover": yesOrNo(false, { alias: "cluster-slave-no-failover" }),
  /** Lets a node answer reads for its own slots while the cluster is down. */
  "cluster-allow-reads-when-down": yesOrNo(false),
  /** Lets a node serve the shard channels of its own slots while the cluster is down. */
  "cluster-allow-pubsubshard-when-down": yesOrNo(true),
  /**
   * Measures processor time and traffic per slot for `CLUSTER SLOT-STATS`; each of `yes`, `cpu` and `net` turns on
   * both.
   */
  "cluster-slot-stats-enabled": slotMeasures(),
  /** The amount of unsent data at which a link of the cluster bus is closed; 0 disables this limit. */
  "cluster-link-sendbuf-limit": memory(0, unsigned64),
  /**
   * A host name for this node, which clients can be given, and by which nodes find each other again when all addresses
   * have changed.
   */
  "cluster-announce-hostname": optionalText({
    schema: textWhere(
      [(name) => name.length <= HOST_NAME_LENGTH_MAX, "hostname-length"],
      [isAnnouncedName, "hostname-characters"],
    ),
  }),
  /** Whether redirections and `CLUSTER SLOTS` identify nodes by address, by host name, or only by port. */
  "cluster-preferred-endpoint-type": enumeration("ip", ["ip", "hostname", "unknown-endpoint"]),
  /**
   * The address at which other nodes and clients reach this node, behind NAT or on a machine with several addresses.
   */
  "cluster-announce-ip": optionalText({
    schema: textWhere([isAddressText, "announced-address"]),
  }),
  /** The address of this node that outside IPv4 clients get in redirections and `CLUSTER` replies. */
  "cluster-announce-client-ipv4": optionalText({
    schema: textWhere([(address) => address === "" || isIpv4(address), "ipv4-address"]),
  }),
  /** The address of this node that outside IPv6 clients get in redirections and `CLUSTER` replies. */
  "cluster-announce-client-ipv6": optionalText({
    schema: textWhere([(address) => address === "" || isIpv6(address), "ipv6-address"]),
  }),
  /** The port of this node that outside clients get in redirections and `CLUSTER` replies. */
  "cluster-announce-client-port": integer(0, portNumber, "port"),
  /** The TLS port of this node that outside clients get in redirections and `CLUSTER` replies. */
  "cluster-announce-client-tls-port": integer(0, portNumber, "port"),
  /**
   * The networks whose clients get the nodes' own addresses instead of those for outside clients, such as
   * `"172.18.0.0/16 !172.18.0.1"`.
   */
  "cluster-internal-networks": optionalText({
    schema: textWhere([(list) => parseNetworks(list) !== null, "networks"]),
  }),
  /** The client port that this node announces behind NAT, or 0 for the port on which it listens. */
  "cluster-announce-port": integer(0, portNumber, "port"),
  /** The TLS port that this node announces behind NAT, or 0 for the port on which it listens. */
  "cluster-announce-tls-port": integer(0, portNumber, "port"),
  /** The bus port that this node announces behind NAT, or 0 for the port on which it listens. */
  "cluster-announce-bus-port": integer(0, portNumber, "port"),
};
