/** What a box finds out before its first round, and before it starts a node. */
import type { Keeper } from "../keeper/core.ts";
import type { Answer } from "../keeper/report.ts";
import { poll } from "../remote/poll.ts";
import type { Peers } from "./peers/peers.ts";
import { silences } from "./peers/settings.ts";

const DIALLED_WITHIN_MS = 1_000;
const POLL_MS = 25;

/**
 * Gives the first dials time to end, so that the first round does not miss a box that runs. Returns the address of a box
 * that runs with a copy of this one's folder. Nodes of both would have the same IDs, and each get some of the writes.
 */
export async function findTwin(
  peers: Pick<Peers, "call">,
  keeper: Pick<Keeper, "contacts" | "report">,
): Promise<string | undefined> {
  const own = keeper.report();
  const names = [...new Set([...keeper.contacts(), own.name ?? []].flat())];
  let answers: Answer[] = [];
  const isDialled = async (): Promise<boolean> => {
    answers = await peers.call(names, keeper.report());
    return !answers.some((answer) => "silence" in answer && answer.silence === silences.mute);
  };
  await poll(isDialled, DIALLED_WITHIN_MS, POLL_MS);
  return answers
    .filter((answer) => "report" in answer)
    .find(({ report }) => report.id === own.id && report.runId !== own.runId)?.ip;
}
