import type { Directive } from "../directive.ts";
import {
  enumeration,
  integer,
  memory,
  natural,
  natural64,
  optionalText,
  portNumber,
  positive,
  positive64,
  yesOrNo,
} from "../kinds.ts";
import { primaryAddress } from "../special.ts";

/** A smaller backlog given to CONFIG SET is enlarged to this, as in Redis. */
const backlogBytesMin = 16n * 1024n;

type DisklessLoad = "disabled" | "on-empty-db" | "swapdb";

/**
 * `flushdb` (Redis) and `flush-before-load` (Valkey) ask for a load without the disk. A replica must not delete its data
 * before it has the new, so both work as `swapdb`. They are stored as given, for CONFIG REWRITE.
 */
const disklessLoad: Directive<DisklessLoad | "flushdb" | "flush-before-load", DisklessLoad> = {
  ...enumeration(
    "disabled",
    ["disabled", "on-empty-db", "swapdb", "flushdb", "flush-before-load"],
    { denyLoading: true },
  ),
  read: (value) => (value === "flushdb" || value === "flush-before-load" ? "swapdb" : value),
};

export const replicationDirectives = {
  replicaof: primaryAddress({ alias: "slaveof", immutable: true }),
  masterauth: optionalText({ sensitive: true, binary: true, alias: "primaryauth" }),
  masteruser: optionalText({ sensitive: true, alias: "primaryuser" }),
  "replica-serve-stale-data": yesOrNo(true, { alias: "slave-serve-stale-data" }),
  "replica-read-only": yesOrNo(true, { alias: "slave-read-only" }),
  "replica-lazy-flush": yesOrNo(false, { alias: "slave-lazy-flush" }),
  "replica-ignore-maxmemory": yesOrNo(true, { alias: "slave-ignore-maxmemory" }),
  "replica-ignore-disk-write-errors": yesOrNo(false),
  "replica-priority": integer(100, natural, "count", { alias: "slave-priority" }),
  "replica-announced": yesOrNo(true),
  "replica-announce-ip": optionalText({ alias: "slave-announce-ip" }),
  "replica-announce-port": integer(0, portNumber, "port", { alias: "slave-announce-port" }),
  "repl-diskless-sync": yesOrNo(true),
  "repl-diskless-sync-delay": integer(5, natural, "seconds"),
  "repl-diskless-sync-max-replicas": integer(0, natural, "count"),
  "repl-diskless-load": disklessLoad,
  "repl-ping-replica-period": integer(10, positive, "seconds", {
    alias: "repl-ping-slave-period",
  }),
  "repl-timeout": integer(60, positive, "seconds"),
  "repl-backlog-size": memory(1024 * 1024, positive64, {
    settle: (bytes) => (bytes < backlogBytesMin ? backlogBytesMin : bytes),
  }),
  "repl-backlog-ttl": integer(3600, natural64, "seconds"),
  "min-replicas-to-write": integer(0, natural, "count", { alias: "min-slaves-to-write" }),
  "min-replicas-max-lag": integer(10, natural, "seconds", { alias: "min-slaves-max-lag" }),
};
