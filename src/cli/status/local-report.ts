/**
 * Judges the nodes that `atoll up` runs on this machine, for `atoll status --dir` and the status line of `atoll up`.
 */
import { addressText } from "../../base/net/address.ts";
import { collectFromAny } from "../../deployment/collect/entry.ts";
import { silence } from "../../deployment/collect/source.ts";
import { isProblem } from "../../deployment/problem.ts";
import { RemoteSource } from "../../remote/deployment.ts";
import type { NodePlace } from "../../supervisor/node.ts";
import { type Report, reportOf } from "./report.ts";

const REPLY_TIMEOUT_MS = 2_000;

/** A sentinel knows more than a server, so the collection begins at one if possible. */
export async function localReport(
  places: readonly NodePlace[],
  password: string | undefined,
): Promise<Report> {
  const addresses = places
    .toSorted((left, right) => Number(right.kind === "sentinel") - Number(left.kind === "sentinel"))
    .map((place) => addressText(place));
  await using source = new RemoteSource({
    password,
    passwordOrigin: "REDISCLI_AUTH",
    tls: places[0]?.tls,
    timeoutMs: REPLY_TIMEOUT_MS,
    reachesAllNodes: true,
  });
  const state = await collectFromAny(source, addresses);
  const lacksSentinels = !isProblem(state) && state.kind === "servers";
  const gap = lacksSentinels && { sentinelProblem: silence("none of them answers") };
  return reportOf(addresses[0] ?? "any node", { ...state, ...gap });
}
