/**
 * Defines Atoll's own metrics. Both `/metrics` and the list in docs/reference/metrics.md take names, types, labels and
 * descriptions from here. The metrics of a centre are defined in `sites-metrics.ts`, which is loaded only on demand.
 */
import { backupStates, healthLevels, keeperStates } from "../../health/site.ts";
import { uplinkStates } from "../../health/uplink.ts";
import { diskUses } from "../../node/stats/disk-writes.ts";
import { durableStates } from "../../resp/durable-info.ts";
import { type AddDefinedSample, counter, type Exposition, gauge } from "./exposition.ts";

export const reasonLengthMax = 200;

function stateHelp(subject: string, states: readonly string[]): string {
  return `1 for the current ${subject}, and 0 for the others: ${states.join(", ")}.`;
}

export const ownMetrics = {
  atoll_build_info: gauge("Always 1. The label is the version of Atoll.", "version"),
  atoll_ready: gauge("1 if the node can serve clients, so that /readyz succeeds."),
  atoll_save_points: gauge(
    "The number of configured save points. With 0, the node writes no RDB file automatically.",
  ),
  atoll_disk_written_bytes_total: counter(
    `Bytes written to each kind of file: ${diskUses.join(", ")}.`,
    "file",
  ),
  atoll_tls_certificate_expiry_timestamp_seconds: gauge(
    "When the server certificate expires, and the client certificate if tls-client-cert-file is set.",
    "use",
  ),
  atoll_hidden_series: gauge(
    "Time series with samples that a wrong clock or a shorter retention has hidden.",
  ),
  atoll_hidden_series_freed_early_total: counter(
    "Time series that lost their hidden samples because memory was needed.",
  ),

  atoll_site_health: gauge(
    stateHelp("health of the site as this node's box sees it", healthLevels),
    "level",
  ),
  atoll_site_cause: gauge(
    "1 for each cause for which the site is at risk or down, with the box or node that it concerns.",
    "code",
    "subject",
  ),
  atoll_site_note: gauge(
    "1 for each note about the site, which does not affect its health. " +
      "The codes one-box and one-voter mean that it is small by choice.",
    "code",
    "subject",
  ),
  atoll_keeper_state: gauge(
    `${stateHelp("state of the site's keeper", keeperStates)} Idle means that it has no step to take although ` +
      "the site is not healthy, and absent that the box process is silent.",
    "state",
  ),
  atoll_keeper_paused: gauge("1 if cluster-keeper-paused is set on this node."),

  atoll_backup_state: gauge(stateHelp("state of the site's backups", backupStates), "state"),
  atoll_backup_age_seconds: gauge("The age of the last successful backup, if one is known."),
  atoll_backup_failure: gauge("1 if the last backup failed. The label says why.", "reason"),

  atoll_uplink_state: gauge(stateHelp("state of the uplink", uplinkStates), "state"),
  atoll_uplink_state_seconds: gauge("How long the uplink has been in its current state."),
  atoll_uplink_failure: gauge(
    "1 while the uplink is offline, failing or stopped. " +
      `The reason is cut to ${reasonLengthMax} bytes, and has N in place of long numbers.`,
    "reason",
  ),
  atoll_uplink_cause: gauge(
    "1 for the cause of the uplink's failure or, without a failure, of its first warning, " +
      "with the key or address that it concerns.",
    "code",
    "subject",
  ),
  atoll_uplink_lag_seconds: gauge("How long the centre has been missing data that the site has."),
  atoll_uplink_waiting: gauge("Stream entries and samples that have not reached the centre yet."),
  atoll_uplink_lost: gauge(
    "Stream entries and samples that were trimmed, deleted or expired before they were sent.",
  ),
  atoll_uplink_warnings: gauge(
    "Problems of the uplink that need attention, although they do not stop the data.",
  ),
  atoll_uplink_keys: gauge("Streams and time series that match the uplink's patterns."),
  atoll_uplink_failing_keys: gauge(
    "Keys that cannot be sent, because the centre or the site refuses them.",
  ),
  atoll_uplink_sent_total: counter("Stream entries and samples sent since the uplink started."),
  atoll_uplink_sent_bytes_total: counter("Bytes sent since the uplink started."),

  atoll_durable_state: gauge(
    `${stateHelp("handling of durable writes", durableStates)} None means that the node is not a primary.`,
    "state",
  ),
  atoll_durable_members: gauge("The number of nodes that are members of the durable shard."),
  atoll_durable_current: gauge("On a durable primary, the number of members that are up to date."),
  atoll_durable_waits_total: counter(
    "How often replies have waited for a majority of the durable shard.",
  ),
  atoll_durable_waited_seconds_total: counter(
    "How long replies have waited for a majority of the durable shard.",
  ),
  atoll_durable_held_bytes: gauge(
    "The size of the replies that are waiting for a majority of the durable shard.",
  ),
  atoll_durable_closed_clients_total: counter(
    "Clients that were disconnected while their replies were waiting for a majority.",
  ),
  atoll_durable_missing_disk_bytes: gauge(
    "The additional disk space that this node would need for a second copy of its data.",
  ),

  atoll_compare_differing_nodes: gauge(
    "In a site or a durable shard, the nodes whose data differs from their primary's.",
  ),
  atoll_compare_overdue: gauge(
    "1 if no comparison of the primary with its replicas has succeeded for two days.",
  ),
  atoll_compare_last_timestamp_seconds: gauge(
    "When the last comparison finished. Absent until the first one after a start.",
  ),
  atoll_file_check_damaged_files: gauge(
    "Damaged files that the file check has found and not yet repaired.",
  ),
  atoll_file_check_damage_found_total: counter(
    "Damaged files that the file check has found since the node started.",
  ),
  atoll_file_check_bad_disk: gauge(
    "1 if files were damaged repeatedly, which points to a failing disk.",
  ),
  atoll_file_check_overdue: gauge("1 if no file check has finished for two weeks."),
  atoll_file_check_last_timestamp_seconds: gauge(
    "When the last file check finished. Absent until the first one after a start.",
  ),

  atoll_bus_secrets: gauge("The number of secrets that this node accepts on the cluster bus."),
  atoll_bus_secret_file_status: gauge(
    "1 while the file with the bus secret is readable and valid.",
  ),
  atoll_bus_links_sealed: gauge("Links of the cluster bus that are authenticated with the secret."),
  atoll_bus_links_open: gauge(
    "Links of the cluster bus that are not authenticated with the secret.",
  ),
  atoll_bus_links_refused_total: counter(
    "Links of the cluster bus that were refused during authentication.",
  ),

  atoll_plain_port: gauge("The value of cluster-plain-port."),
  atoll_plain_tls_port: gauge("The value of cluster-plain-tls-port."),
  atoll_plain_socket_enabled: gauge("1 if this node serves cluster-plain-socket."),
  atoll_plain_way: gauge(
    "Always 1. The label says how a new client of the plain port is served: direct, tunnel, spread or waiting.",
    "way",
  ),
  atoll_plain_clients_direct: gauge(
    "Clients of the plain port that this node serves itself, as the only primary.",
  ),
  atoll_plain_clients_tunnel: gauge(
    "Clients of the plain port that are forwarded to the only primary.",
  ),
  atoll_plain_clients_spread: gauge(
    "Clients of the plain port whose commands are forwarded to several shards.",
  ),
  atoll_plain_clients_waiting: gauge("Clients of the plain port that are waiting for a primary."),
  atoll_plain_wait_timeouts_total: counter(
    "Clients of the plain port whose wait for a primary timed out.",
  ),
  atoll_plain_forwarded_commands_total: counter(
    "With several shards, the commands that the plain port has forwarded.",
  ),
  atoll_plain_unanswered_closes_total: counter(
    "With several shards, the clients that were disconnected because the result of a command was unknown.",
  ),
  atoll_plain_owner_links: gauge(
    "With several shards, the plain port's open connections to primaries.",
  ),
};

export type OwnMetricName = keyof typeof ownMetrics;

export function isOwnMetric(name: string): name is OwnMetricName {
  return Object.hasOwn(ownMetrics, name);
}

export function ownMetric(output: Exposition, name: OwnMetricName): AddDefinedSample {
  return output.defined(name, ownMetrics[name]);
}
