/**
 * Finds the trouble that concerns only one node in that node's INFO. The keeper adds the node's name as the subject.
 */
import { type Cause, cause, usualCause } from "../health/cause.ts";
import { type ComparisonStatus, comparisonCause } from "../resp/comparison-info.ts";
import { fileCheckCause, readFileCheck } from "../resp/file-check-info.ts";
import { infoNumber, infoText } from "../resp/info-fields.ts";
import { UNFINISHED_KEY } from "../resp/site-instructions.ts";
import type { CertificateState } from "../tls/certificate-life.ts";

const subject = "";

export function nodeCauses(info: string, comparison: ComparisonStatus | undefined): Cause[] {
  const number = (field: string): number => infoNumber(info, field) ?? 0;
  const clients =
    number("connected_clients") + number("connected_slaves") + number("cluster_connections");
  const isCrowded = clients >= (infoNumber(info, "maxclients") ?? Infinity);
  const lacksRoom =
    number("cluster_durable_missing_disk_bytes") + number("aof_rewrite_missing_bytes") > 0;
  const isPrimary = infoText(info, "role") === "master";
  const mayLackWrites = isPrimary && number("files_may_lack_writes") === 1;
  const isRefusing = number("files_are_refused") === 1;
  const lacksSecret = infoText(info, "cluster_bus_secret_file_status") === "err";
  const isRestoring = isPrimary && number("restore_is_unfinished") === 1;
  const users = infoText(info, "cluster_plain_unusable_users")?.replace(" ", " or ");
  return [
    comparisonCause(comparison),
    isCrowded && usualCause("clients-full", { subject, name: "maxclients" }),
    number("aof_is_missing") === 1 && usualCause("file-missing", { subject }),
    lacksRoom && usualCause("no-rewrite-room", { subject }),
    isRefusing && usualCause("files-refused", { subject }),
    mayLackWrites && !isRefusing && usualCause("files-incomplete", { subject }),
    lacksSecret && usualCause("secret-unreadable", { subject }),
    isRestoring && usualCause("restore-unfinished", { subject, key: UNFINISHED_KEY }),
    certificateCause(info),
    fileCheckCause(readFileCheck(info)),
    users && usualCause("local-user-missing", { subject, users }),
  ].filter((found) => typeof found === "object");
}

function certificateCause(info: string): Cause | undefined {
  const state = infoText(info, "cluster_certificate_state") as CertificateState | undefined;
  if (state === undefined || state === "ok") return undefined;
  const endMs = (infoNumber(info, "cluster_certificate_end") ?? 0) * 1000;
  const day = new Date(endMs).toISOString().slice(0, 10);
  const problems: Record<typeof state, string> = {
    expiring: `expires on ${day}`,
    expired: `has expired on ${day}`,
    unreadable: "can no longer be loaded, so the node would fail to restart",
    early: "is not valid yet according to the node's clock",
    "not-for-servers": "is not issued for server authentication, so clients refuse it",
  };
  const problem = problems[state];
  if (problem === undefined) return undefined;
  return state === "expiring" || state === "expired"
    ? usualCause("certificate", { subject, problem })
    : cause("certificate", { subject, problem });
}
