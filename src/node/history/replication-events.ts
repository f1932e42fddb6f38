import { addressText } from "../../base/net/address.ts";
import type { ReplicationEffect } from "../../replication/events.ts";
import { ownName } from "../../resp/history.ts";
import type { Client } from "../clients/client.ts";
import type { DataNode } from "../data-node.ts";
import type { EventLog } from "./event-log.ts";

/**
 * Records history events by watching the effects that the replication core emits: full synchronizations and, outside of
 * a cluster, role changes.
 */
export class ReplicationEvents {
  /** Replicas that are getting a snapshot. */
  private readonly loading = new WeakSet<Client>();
  private primary: string | null;

  constructor(
    private readonly log: EventLog,
    private readonly node: DataNode,
  ) {
    this.primary = this.currentPrimary();
  }

  onEffect(effect: ReplicationEffect): void {
    if (effect.kind === "startSnapshot") for (const id of effect.clientIds) this.onSnapshot(id);
    else if (effect.kind === "sendSpool") this.onSnapshot(effect.clientId);
    else if (effect.kind === "streamReady") this.onStream(effect.clientId);
    else if (effect.kind === "roleChanged" || effect.kind === "connectPrimary") this.checkRole();
    else if (effect.kind === "streamBegin" && !effect.resumed)
      this.log.add("full-sync", ownName, this.currentPrimary());
  }

  private onSnapshot(clientId: number): void {
    const client = this.node.clients.get(clientId);
    if (client !== undefined) this.loading.add(client);
  }

  private onStream(clientId: number): void {
    const client = this.node.clients.get(clientId);
    if (client === undefined || !this.loading.delete(client)) return;
    const address = this.node.replication.core.replicaAddress(clientId);
    if (address !== null) this.log.add("full-sync", address, ownName);
  }

  private checkRole(): void {
    const former = this.primary;
    this.primary = this.currentPrimary();
    if (this.primary === former || this.node.configuration.get("cluster-enabled")) return;
    if (this.primary === null) this.log.add("failover", ownName, former);
    else this.log.add("join", ownName, this.primary);
  }

  private currentPrimary(): string | null {
    const address = this.node.replication.core.primaryAddress;
    return address === null ? null : addressText(address.host, address.port);
  }
}
