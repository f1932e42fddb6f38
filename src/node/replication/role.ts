/** Applies the replication role, primary or replica, to the node, and formats the reply to ROLE. */
import { ClientFlag } from "../../../assembly/abi.ts";
import { Gate, Setting } from "../../../assembly/settings.ts";
import { array, bulk, error, integer, type ReplyValue } from "../../base/redis/reply.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { RoleReply } from "../../replication/info.ts";
import type { BareNode } from "../bare-node.ts";
import { primaryRedirect } from "../clients/redirect.ts";

/** Redis sends this to blocked clients when their server becomes a replica (disconnectAllBlockedClients). */
const unblocked = error(
  "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)",
);

/** Applies the core's current role to the node. Called whenever the role may have changed. */
export function applyRole(node: BareNode, core: ReplicationCore): void {
  const replica = core.isReplica;
  node.log.role = replica ? "S" : "M";
  node.engine.setSetting(Setting.Replica, replica ? 1 : 0);
  const isAlone = !node.configuration.get("cluster-enabled");
  // The value that CONFIG GET replicaof shows and CONFIG REWRITE writes.
  if (isAlone) node.configuration.overwrite("replicaof", core.primaryAddress ?? undefined);
  if (!replica) return;
  node.clients.waits.endAll(unblocked);
  for (const { client } of [...node.clients.blocked]) {
    if (isAlone && (node.engine.clientFlags(client.handle) & ClientFlag.Redirects) !== 0) {
      node.execution.unblock(client, error(primaryRedirect(node.configuration)));
    } else {
      client.closeAfterReply = true;
      node.execution.unblock(client, unblocked);
    }
  }
}

/**
 * Updates the gates that reject commands because of the replication state: too few replicas, a lost link to the
 * primary, or a read-only replica.
 */
export function applyGates(node: BareNode, core: ReplicationCore, goodReplicas: number): void {
  const { configuration } = node;
  const least = configuration.get("min-replicas-to-write");
  const guarded = !core.isReplica && least > 0 && configuration.get("min-replicas-max-lag") > 0;
  node.gates.set(Gate.NoReplicas, guarded && goodReplicas < least);
  const down = core.isReplica && !core.linkUp;
  node.gates.set(Gate.MasterDown, down && !configuration.get("replica-serve-stale-data"));
  const isReadOnly = configuration.get("replica-read-only") || configuration.get("cluster-durable");
  node.gates.set(Gate.ReadOnlyReplica, core.isReplica && isReadOnly);
}

/** Returns the reply to ROLE. */
export function roleReply(role: RoleReply): ReplyValue {
  if (role.role === "slave") {
    const { host, port, state, offset } = role;
    return array([bulk("slave"), bulk(host), integer(port), bulk(state), integer(offset)]);
  }
  const replicas = role.replicas.map(({ ip, port, offset }) =>
    array([bulk(ip), bulk(String(port)), bulk(String(offset))]),
  );
  return array([bulk("master"), integer(role.offset), array(replicas)]);
}
