/** `atoll status` for the directory of a cluster or Sentinel setup that `atoll up` has made. */

import { bytesText } from "../../base/text/format.ts";
import { judgeFailover } from "../../deployment/findings/single-shard.ts";
import { keyCountOf } from "../../deployment/fleet.ts";
import { type Watch, watchOf } from "../../deployment/roster.ts";
import { uplinkAmong, uplinkText } from "../../health/uplink.ts";
import type { CallFailure, KnownErrorReply } from "../../remote/call-failure.ts";
import { comparisonReport, comparisonText, readComparison } from "../../resp/comparison-info.ts";
import { hiddenSamplesText } from "../../resp/hidden-info.ts";
import { addressLines, servedPorts } from "../../supervisor/dashboard.ts";
import { NodeProcess } from "../../supervisor/node.ts";
import { suspension } from "../../supervisor/processes.ts";
import { suggest } from "../../supervisor/texts.ts";
import { oneLine } from "../../terminal/visible.ts";
import { type FoundCluster, passwordFor } from "../up/control.ts";
import { placesOf } from "../up/layout.ts";
import { SENTINEL_SETUP } from "../up/options.ts";
import { type NodeReading, StatusProbe } from "../up/probe.ts";
import { isLagging, summarize } from "../up/summary.ts";
import { durableText } from "./durable.ts";
import { type DirectoryStatus, findingLines, type Report, verdictLine } from "./report.ts";

const PROBE_TIMEOUT_MS = 2_000;

/** The status is good when every node responds and reports that the cluster is ok, and the verdict is not down. */
export async function localStatus(
  found: FoundCluster,
  report: Report,
  isStrict: boolean,
): Promise<DirectoryStatus> {
  const lines: string[] = [];
  const password = passwordFor(found);
  const nodes = await Promise.all(
    placesOf(found.directory, found.layout).map(async (place) => {
      const probe = new StatusProbe(place, PROBE_TIMEOUT_MS, password);
      const reading = await probe.read();
      probe.close();
      return { place, reading, running: NodeProcess.find(place), failure: probe.failure };
    }),
  );
  for (const { place, reading, running, failure } of nodes) {
    const plain = place.plainPort === undefined ? "" : ` | plain port ${place.plainPort}`;
    const isBehind = reading !== undefined && isLagging(reading, place.port, report);
    const text = describeNode(reading, running?.pid, failure, isBehind);
    lines.push(`${place.host}:${place.port}  ${text}${plain}`);
  }
  const failover = judgeFailover(nodes.flatMap(({ reading }) => reading?.cluster ?? []));
  if (failover?.isOff === false) lines.push(failover.text);
  const durable = durableText(nodes.map(({ reading }) => reading?.facts.durable));
  if (durable !== undefined) lines.push(`Durable writes: ${durable}.`);
  const comparisons = nodes.flatMap(
    ({ reading }) => (reading?.facts.role === "primary" && readComparison(reading.info)) || [],
  );
  if (comparisons.length > 0)
    lines.push(`Copies: ${comparisonText(comparisons.map(comparisonReport), nodes.length)}.`);
  const uplink = uplinkAmong(nodes.map(({ reading }) => reading?.facts.uplink));
  if (uplink !== undefined) lines.push(`Uplink: ${uplinkText(uplink)}.`);
  for (const { place, reading } of nodes) {
    for (const clause of [reading?.facts.damage, reading && hiddenSamplesText(reading.info)])
      if (clause) lines.push(`The node on port ${place.port} ${clause}`);
  }
  const answering = nodes.flatMap(({ reading, running }) => (reading && running) ?? []);
  lines.push(...addressLines(servedPorts(answering), 0));
  const { health, load, isOk } = summarize(
    found.layout,
    nodes.map(({ reading }) => reading),
    report,
  );
  const problem = nodes.map(({ failure }) => passwordProblem(failure)).find(Boolean);
  lines.push(problem ? `state unknown: a node ${problem}` : `${health} | ${load}`);
  if (nodes.some(({ running }) => running === undefined)) {
    const options = found.layout.sentinel ? ["--sentinel"] : [];
    lines.push(`${suggest("up", found.directory, ...options)} starts the nodes that are down.`);
  } else {
    // While nodes are stopped, the command above is the advice, because it lets replicas take over first.
    const troubles = report.findings.filter(({ severity }) => severity !== "remark");
    if (!problem) lines.push(...troubles.flatMap(findingLines).map(oneLine));
  }
  const isAccepted = isStrict ? report.verdict === "healthy" : report.verdict !== "down";
  return { lines: [...lines, verdictLine(report)], isGood: isOk && isAccepted };
}

/**
 * Returns a node's line of `atoll status`. `pid` is undefined when its process was not found. `failure`: see
 * `StatusProbe`.
 */
export function describeNode(
  node: NodeReading | undefined,
  pid: number | undefined,
  failure?: CallFailure,
  isBehind = false,
): string {
  if (node === undefined)
    return pid === undefined
      ? (passwordProblem(failure) ?? "down")
      : `process ${pid} ${suspension(pid) ?? describeFailure(failure)}`;
  const lag = isBehind ? " (not in sync)" : "";
  const process = pid === undefined ? "" : ` | process ${pid}`;
  const { role, memoryBytes } = node.facts;
  if (role === "sentinel")
    return `sentinel | ${describeWatch(watchOf(node, SENTINEL_SETUP.name))}${process}`;
  return `${role}${lag} | ${keyCountOf(node)} keys | ${bytesText(memoryBytes)}${process}`;
}

function describeWatch(watch: Watch | undefined): string {
  if (watch === undefined) return `does not monitor ${SENTINEL_SETUP.name}`;
  return `primary ${watch.address}${watch.state === "ok" ? "" : ` (${watch.state})`}`;
}

const REFUSAL_TEXTS: Readonly<Record<KnownErrorReply, string>> = {
  "needs-password": "needs a password; set REDISCLI_AUTH",
  "wrong-password": "refuses the password of REDISCLI_AUTH",
  "has-no-password": "has no password; unset REDISCLI_AUTH",
  loading: "is loading its data",
};

/** A node that refuses the login runs, but does not tell its state. */
function passwordProblem(failure: CallFailure | undefined): string | undefined {
  const refusal = failure?.refusal;
  return refusal === undefined || refusal === "loading" ? undefined : REFUSAL_TEXTS[refusal];
}

function describeFailure(failure: CallFailure | undefined): string {
  if (failure === undefined) return "does not reply";
  const { refusal, message } = failure;
  return refusal === undefined ? `does not reply (${message})` : REFUSAL_TEXTS[refusal];
}
