/**
 * The dashboard's failovers for a standalone primary with replicas, and for a Sentinel group. Each returns a sentence
 * that tells the user the result.
 */
import { toByteText } from "../../../base/bytes/bytes.ts";
import { jobCatchUpMsMax, jobSentinelMsMax } from "../../../base/limits.ts";
import { isAnswering } from "../../../dashboard/action-plans.ts";
import { endpointOf, isLocal, portOf } from "../../../deployment/collect/round.ts";
import { type FleetNode, nodeAt, replicasOf } from "../../../deployment/fleet.ts";
import { infoText } from "../../../resp/info-fields.ts";
import { JobFailure, type Work } from "./work.ts";

export async function failOverServers(
  work: Work,
  replica: FleetNode,
  isForced: boolean,
): Promise<string> {
  const primary = nodeAt(work.fleet, replica.primary)!;
  work.summary = `${replica.label} is taking over from ${primary.label}.`;
  if (isForced) await work.ask(replica, "REPLICAOF", "NO", "ONE");
  else await handOver(work, primary, replica);
  const behind: string[] = [];
  for (const other of replicasOf(work.fleet, primary)) {
    if (other !== replica && !(await redirect(work, other, replica))) behind.push(other.label);
  }
  const former = isForced
    ? `Make ${primary.label} its replica before clients can reach the old primary again.`
    : `${primary.label} is its replica.`;
  const rest =
    behind.length === 0
      ? ""
      : ` These replicas still follow ${primary.label}: ${behind.join(", ")}.`;
  return `${replica.label} is the primary now. ${former}${rest}`;
}

async function handOver(work: Work, primary: FleetNode, replica: FleetNode): Promise<void> {
  const info = async (): Promise<string> => (await work.ask(primary, "INFO", "replication")).text;
  // FAILOVER takes the address by which the primary knows the replica.
  const port = portOf(replica);
  const lines = (await info()).matchAll(new RegExp(`^slave\\d+:ip=([^,\\s]+),port=${port},`, "gm"));
  const hosts = Array.from(lines, ([, host]) => host!);
  const host = hosts.length === 1 ? hosts[0]! : replica.host;
  await work.ask(primary, "FAILOVER", "TO", host, port, "TIMEOUT", String(jobCatchUpMsMax));
  const hasEnded = async (): Promise<boolean> =>
    infoText(await info(), "master_failover_state") === "no-failover";
  try {
    await work.until(hasEnded, 2 * jobCatchUpMsMax);
  } finally {
    // TIMEOUT does not cover the last step, and writes are paused until its end.
    if (!(await hasEnded())) await work.tryAsk(primary.address, ["FAILOVER", "ABORT"]);
  }
  if (infoText(await info(), "role") === "slave") return;
  throw new JobFailure(
    `${primary.label} stays the primary: ${replica.label} did not catch up in time, ` +
      `or ${primary.label} cannot log in there (masterauth).`,
  );
}

/** Returns false if the replica keeps its primary. */
async function redirect(work: Work, replica: FleetNode, primary: FleetNode): Promise<boolean> {
  // On another machine, 127.0.0.1 would mean that machine.
  if (!isAnswering(replica) || (isLocal(primary.host) && !isLocal(replica.host))) return false;
  const reply = await work.tryAsk(replica.address, ["REPLICAOF", primary.host, portOf(primary)]);
  return reply?.type === "status";
}

export async function failOverGroup(work: Work, group: string): Promise<string> {
  const sentinel = { address: work.visitor.ownAddress, label: "The sentinel" };
  const name = toByteText(group);
  const poll = async (): Promise<{ address: string; isRunning: boolean }> => {
    const { items } = await work.ask(sentinel, "SENTINEL", "MASTER", name);
    const field = (wanted: string): string =>
      items[items.findIndex(({ text }, at) => at % 2 === 0 && text === wanted) + 1]?.text ?? "";
    const { address } = endpointOf(field("ip"), field("port"));
    return { address, isRunning: field("flags").includes("failover_in_progress") };
  };
  work.summary = `The sentinel is promoting a replica of ${group}.`;
  const before = await poll();
  await work.ask(sentinel, "SENTINEL", "FAILOVER", name);
  if (!(await work.until(async () => !(await poll()).isRunning, jobSentinelMsMax)))
    throw new JobFailure(`The failover of ${group} has not ended yet. The sentinel continues it.`);
  const { address } = await poll();
  if (address === before.address)
    throw new JobFailure(`The sentinel has given up: no replica of ${group} has taken over.`);
  return `${nodeAt(work.fleet, address)?.label ?? address} is now the primary of ${group}.`;
}
