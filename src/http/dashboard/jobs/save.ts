/** The dashboard's save action: sends BGSAVE to nodes, and waits for the results. */

import { counted } from "../../../base/text/format.ts";
import { isAnswering } from "../../../dashboard/action-plans.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import { infoText } from "../../../resp/info-fields.ts";
import { failureOf, JobFailure, type Work } from "./work.ts";

/** A snapshot that began earlier lacks the latest changes, so we wait and begin another. */
const isBusy = /already in progress|Another child process|Background append only/i;

/** The nodes of a machine save one after the other, because they share its disk and its memory. */
export async function save(work: Work, nodes: readonly FleetNode[]): Promise<string> {
  const total = nodes.length;
  const what = total === 1 ? nodes[0]!.label : counted(total, "node");
  const failures: string[] = [];
  let done = 0;
  work.summary = `Saving ${what}.`;
  const saveInTurn = async (ofMachine: readonly FleetNode[]): Promise<void> => {
    for (const node of ofMachine) {
      if (work.stopReason !== undefined) return;
      if (total > 1) work.advance({ done, total, unit: "nodes" });
      try {
        await saveOne(work, node);
        work.note(`${node.label} has saved.`);
      } catch (reason) {
        if (!(reason instanceof JobFailure)) throw reason;
        failures.push(reason.message);
        work.note(reason.message);
      }
      done++;
    }
  };
  await Promise.all([...Map.groupBy(nodes, ({ host }) => host).values()].map(saveInTurn));
  if (done === total && failures.length === 0)
    return `${what} ${total === 1 ? "has saved its" : "have saved their"} data.`;
  const others = total === 1 ? "" : ` ${done - failures.length} of ${total} nodes have saved.`;
  throw new JobFailure(`${work.stopReason ?? failures[0]}${others}`);
}

async function saveOne(work: Work, node: FleetNode): Promise<void> {
  // The address of a node that the census could not ask may lead elsewhere.
  if (!isAnswering(node)) throw failureOf(node, "BGSAVE", undefined);
  const begin = async (): Promise<boolean> => {
    const reply = await work.tryAsk(node.address, ["BGSAVE"]);
    if (reply?.type === "status") return true;
    if (isBusy.test(reply?.text ?? "")) return false;
    // It says no more than that if it cannot create the file.
    throw reply?.text.trim() === "ERR" ? writeFailure(node) : failureOf(node, "BGSAVE", reply);
  };
  let info = "";
  const hasEnded = async (): Promise<boolean> => {
    info = (await work.ask(node, "INFO", "persistence")).text;
    return infoText(info, "rdb_bgsave_in_progress") === "0";
  };
  if (!(await work.until(begin)) || !(await work.until(hasEnded)))
    throw new JobFailure(`${node.label} is still saving.`);
  if (infoText(info, "rdb_last_bgsave_status") !== "ok") throw writeFailure(node);
}

function writeFailure({ label }: FleetNode): JobFailure {
  return new JobFailure(
    `${label} could not write its snapshot. Check its disk and its directory; its log names the cause.`,
  );
}
