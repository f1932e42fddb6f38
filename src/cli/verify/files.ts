/** The part of `atoll verify` that tells a node to check and repair its data files, and prints the result. */

import { messageOf } from "../../base/attempt.ts";
import type { Address } from "../../base/net/address.ts";
import { poll } from "../../remote/poll.ts";
import { type FileCheckStatus, readFileCheck } from "../../resp/file-check-info.ts";
import { type Nodes, nameOf, type Outcome, POLL_MS, say, WORK_MS_MAX } from "./nodes.ts";

export async function checkFiles(nodes: Nodes, node: Address): Promise<Outcome> {
  const name = nameOf(node);
  let status: FileCheckStatus | undefined;
  let failure: string | undefined;
  const refresh = async (): Promise<FileCheckStatus> => {
    status = readFileCheck(await nodes.info(node));
    if (status === undefined) throw new Error("this server does not check its files");
    return status;
  };
  try {
    const before = await refresh();
    await nodes.call(node, "CLUSTER", "VERIFY", "FILES");
    await poll(async () => !(await refresh()).isRunning, WORK_MS_MAX, POLL_MS);
    const after = await refresh();
    if (before.damagedFiles > 0 || after.damageCount > before.damageCount) {
      say(`Damage was found on ${name}: ${after.lastDamage ?? before.lastDamage}.`);
      if (after.damagedFiles === 0 && after.damageCount > 0) say("It was repaired from memory.");
    }
    // A node that has restarted meanwhile has no time of a last check.
    const hasEnded = !after.isRunning && after.lastMs !== undefined;
    failure = after.failure ?? (hasEnded ? undefined : "the check has not finished");
  } catch (error) {
    failure = messageOf(error);
  }
  if (failure !== undefined) say(`The files of ${name} are not fully checked: ${failure}.`);
  if (status?.damagedFiles) say(`The files of ${name} are still damaged; see its log.`);
  else if (failure === undefined) say(`The files of ${name} are intact.`);
  if (status?.isDiskBad) say(`The disk of ${name} keeps damaging files; replace it.`);
  if (status?.damagedFiles || status?.isDiskBad) return "bad";
  return failure === undefined ? "good" : "incomplete";
}
