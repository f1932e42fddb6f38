/** Sets up the recording of a node's metrics and events, which the HISTORY command returns to the dashboard. */
import type { UplinkStatus } from "../../health/uplink.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import type { DataNode } from "../data-node.ts";
import { ClusterEvents } from "./cluster-events.ts";
import { EventLog } from "./event-log.ts";
import { gaugesOf } from "./gauges.ts";
import { KeeperNews } from "./keeper-news.ts";
import { Recorder } from "./recorder.ts";
import { ReplicationEvents } from "./replication-events.ts";

/** The last UPLINK REPORT of one uplink. */
interface UplinkNews {
  readonly status: UplinkStatus;
  /** By the steady clock. */
  readonly toldMs: number;
  readonly wasReplica: boolean;
}

/** What a node remembers of its past, for HISTORY. Every node keeps it, because any other may serve the dashboard. */
export interface History {
  readonly recorder: Recorder;
  readonly events: EventLog;
  readonly keeper: KeeperNews;
  /** By name, the one that has reported last at the end. */
  readonly uplinks: Map<string, UplinkNews>;
}

export function startHistory(node: DataNode, cluster: ClusterRuntime | undefined): History {
  const recorder = new Recorder(node.clock, gaugesOf(node));
  node.cron.add(recorder);
  const events = new EventLog(node.clock);
  const ofReplication = new ReplicationEvents(events, node);
  node.replication.performing.add((effect) => ofReplication.onEffect(effect));
  const keeper = new KeeperNews(node.clock, events);
  if (cluster !== undefined) {
    const ofCluster = new ClusterEvents(events, cluster.core.queries);
    cluster.configChanged.add(() => ofCluster.onChanged());
    node.cron.add(ofCluster);
    node.cron.add(keeper);
    cluster.site.heartbeat?.confirmed.add((atMs) => keeper.confirm(atMs));
  }
  return { recorder, events, keeper, uplinks: new Map() };
}
