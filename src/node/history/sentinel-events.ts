import { joinsQuietMs, sentinelDiscoveryMs } from "../../base/limits.ts";
import { addressText } from "../../base/net/address.ts";
import type { HistoryEvent } from "../../resp/history.ts";
import type { Clock } from "../clock.ts";
import { EventLog } from "./event-log.ts";

/** Derives history events about the monitored primaries and replicas from the messages that a sentinel publishes. */
export class SentinelEvents {
  readonly log: EventLog;
  /** A sentinel announces all that it finds after its start, and all replicas again after a failover. */
  private quietUntilMs: number;

  constructor(private readonly clock: Pick<Clock, "steadyMs" | "wallOffsetMs">) {
    this.log = new EventLog(clock);
    this.quietUntilMs = clock.steadyMs() + sentinelDiscoveryMs;
  }

  onPublished(channel: string, text: string): void {
    const { log } = this;
    const words = text.split(" ");
    const addressAt = (at: number): string => addressText(words[at] ?? "", Number(words[at + 1]));
    const nowMs = this.clock.steadyMs();
    if (channel === "+switch-master") {
      // <group> <old host> <old port> <new host> <new port>
      log.add("failover", addressAt(3), addressAt(1));
      this.quietUntilMs = Math.max(this.quietUntilMs, nowMs + joinsQuietMs);
      return;
    }
    // <role> <name> <host> <port> ...
    const node = addressAt(2);
    if (channel === "+sdown") this.addOnce("failure", "return", node);
    else if (channel === "-sdown") this.addOnce("return", "failure", node);
    else if (channel === "+reboot") log.add("start", node);
    else if (channel === "-monitor") log.add("leave", node);
    else if (["+monitor", "+slave", "+sentinel"].includes(channel) && nowMs >= this.quietUntilMs)
      this.addOnce("join", "leave", node);
  }

  /** Another sentinel is announced for each group, and a failed primary again as a replica. */
  private addOnce(kind: HistoryEvent["kind"], opposite: HistoryEvent["kind"], node: string): void {
    if (this.log.lastKind(node, [kind, opposite]) !== kind) this.log.add(kind, node);
  }
}
