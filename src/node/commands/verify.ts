/**
 * CLUSTER VERIFY, whose subcommands perform the individual steps of `atoll verify`. The results appear in INFO
 * verification.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import { array, bulk, error, integer, type ReplyValue, simple } from "../../base/redis/reply.ts";
import { maySeeKeys } from "../access/key-names.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import { type HostCall, subcommandSyntaxError } from "./host-call.ts";

export function verify(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  const action = call.word(2);
  if (call.count !== (action === "copy" ? 4 : 3)) return subcommandSyntaxError(call);
  if (cluster.comparison.status === undefined)
    return error("ERR only nodes of a site and nodes in the durable mode verify their data");
  if (action === "data") return compare(cluster);
  if (action === "files") return checkFiles(cluster);
  if (action === "keys") return differingKeys(cluster, call);
  if (action === "copy") return copy(cluster, call.text(3));
  return subcommandSyntaxError(call);
}

function compare({ comparison, core }: ClusterRuntime): ReplyValue {
  if (!comparison.isOn) return error("ERR the comparison is turned off by cluster-compare-data");
  if (!core.queries.isPrimary) return error("ERR only a master can begin a comparison");
  comparison.handle({ kind: "request" });
  return simple("OK");
}

function checkFiles({ fileCheck }: ClusterRuntime): ReplyValue {
  fileCheck.handle({ kind: "request" });
  return simple("OK");
}

function differingKeys({ comparison }: ClusterRuntime, call: HostCall): ReplyValue {
  if (!maySeeKeys(call.node.access, call.client, "scan"))
    return error(
      "NOPERM CLUSTER VERIFY KEYS needs the permission to run SCAN and to read all keys",
    );
  return array(
    comparison.core.keys.map(({ database, name }) =>
      array([integer(database), bulk(latin1(name))]),
    ),
  );
}

/** The caller names the primary, so that a failover in the meantime cannot make the wrong version win. */
function copy({ comparison, core, node }: ClusterRuntime, primaryId: string): ReplyValue {
  if (core.queries.primaryId !== primaryId || !node.replication.linkUp)
    return error("ERR this node is not a connected replica of that master");
  comparison.takeCopy();
  return simple("OK");
}
