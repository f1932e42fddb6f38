/**
 * The calls that a starting box makes to the other boxes before its first round and before it starts any node. They
 * detect a clone of this box, and fetch the latest shared configuration.
 */
import { silences } from "../health/box-phrases.ts";
import type { Keeper } from "../keeper/core.ts";
import type { Answer } from "../keeper/report.ts";
import { poll } from "../remote/poll.ts";
import type { Peers } from "./peers/peers.ts";

const DIALLED_WITHIN_MS = 1_000;
const MAJORITY_WITHIN_MS = 10_000;
const POLL_MS = 25;

/**
 * Returns the address of another box that is running from a copy of this box's directory, if there is one. The nodes of
 * both boxes would have the same IDs, and each would receive some of the writes. This waits for the initial connection
 * attempts, which also lets the first round reach all running boxes.
 */
export async function findTwin(
  peers: Pick<Peers, "call">,
  keeper: Pick<Keeper, "contacts" | "report">,
): Promise<string | undefined> {
  const own = keeper.report();
  const names = new Set([...keeper.contacts(), own.name ?? []].flat());
  let answers: Answer[] = [];
  const isDialled = async (): Promise<boolean> => {
    answers = await peers.call([...names], keeper.report());
    const calledCount = names.size;
    // A twin that started first may have given the other boxes a new address for our identity.
    for (const answer of answers) {
      const members = "report" in answer ? answer.report.site?.members : undefined;
      const name = members?.find(({ id }) => id === own.id)?.name;
      if (name !== undefined) names.add(name);
    }
    return names.size === calledCount && !answers.some(isMute);
  };
  await poll(isDialled, DIALLED_WITHIN_MS, POLL_MS);
  return answers
    .filter((answer) => "report" in answer)
    .find(({ report }) => report.id === own.id && report.runId !== own.runId)?.ip;
}

/**
 * Collects reports from at least half of the members, counting this box, so that every confirmed change of the shared
 * configuration is known to one of them. With an outdated configuration, the nodes could let a deleted user log in.
 * This waits for slow boxes, but not for boxes that are known to be off.
 */
export async function hearMajority(
  peers: Pick<Peers, "call">,
  keeper: Pick<Keeper, "contacts" | "report">,
  isEnding: () => boolean,
): Promise<Answer[]> {
  const own = keeper.report();
  const members = own.site?.members.filter(({ state }) => state !== "gone") ?? [];
  const heard = new Map<string, Answer>();
  const isEnough = async (): Promise<boolean> => {
    const answers = await peers.call(keeper.contacts(), keeper.report());
    for (const answer of answers) if ("report" in answer) heard.set(answer.report.id, answer);
    const count = members.filter(({ id }) => id === own.id || heard.has(id)).length;
    return count * 2 >= members.length || !answers.some(isMute) || isEnding();
  };
  await poll(isEnough, MAJORITY_WITHIN_MS, POLL_MS);
  return [...heard.values()];
}

function isMute(answer: Answer): boolean {
  return "silence" in answer && answer.silence === silences.mute;
}
