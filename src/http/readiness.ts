/** The readiness check behind a server's `/readyz`. */
import { Gate } from "../../assembly/settings.ts";
import { infoText } from "../resp/info-fields.ts";
import type { HttpModules } from "./context.ts";

/** Returns why clients should not be sent to this node; undefined if it is ready. */
export function whyNotReady({ node }: HttpModules): string | undefined {
  if (node.gates.has(Gate.Loading)) return "loading the data set";
  if (node.shutdown.isWaiting || node.plain.isStopping) return "shutting down";
  const { missingData } = node.replication;
  // Everybody may ask, so the name of a key is left to INFO and the log.
  if (missingData !== undefined) return `lacks data: ${missingData.replace(/key ".*", /, "")}`;
  if (node.cluster !== undefined && node.cluster.core.queries.state !== "ok")
    return "the cluster is down";
  const isLinkDown = infoText(node.replication.infoText(), "master_link_status") === "down";
  return isLinkDown ? "not in sync with the primary" : undefined;
}
