import { settle } from "../servers/barriers.ts";
import { until } from "../servers/server.ts";
import type { ClusterMember } from "./cluster.ts";

/** A manual failover gives up after five seconds. Asking earlier would start it anew. */
const repeatMs = 6000;
const pongType = 1;

/** Lets a replica take over by CLUSTER FAILOVER. Returns when its former primary follows it. */
export async function takeOver(replica: ClusterMember, primary: ClusterMember): Promise<void> {
  const isFollowing = async (member: ClusterMember): Promise<boolean> =>
    (await member.fields("replication")).get("master_link_status") === "up";
  const logs = (): string => `the failover:\n${replica.log}\n--- primary\n${primary.log}`;
  await until(() => isFollowing(replica), 20_000, logs);
  // Redis 8.8 hangs if it reads a pong from before the promotion after the news of it, which comes on the other link.
  const dropsPongs = primary.kind === "redis8";
  if (dropsPongs) await primary.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", pongType);
  let askedMs = 0;
  await until(
    async () => {
      if ((await replica.fields("replication")).get("role") === "master") return true;
      if (Date.now() - askedMs > repeatMs && (await replica.call("CLUSTER", "FAILOVER")) === "OK") {
        askedMs = Date.now();
      }
      return false;
    },
    40_000,
    logs,
  );
  if (dropsPongs) {
    // The news is a pong, too. A primary that has not got it when its pause ends confirms writes that are lost. So it
    // gets pongs again as soon as the old ones are gone.
    await settle(primary);
    await primary.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
  }
  await until(() => isFollowing(primary), 40_000, logs);
}
