/**
 * The calls that a starting box makes to the other boxes before its first round and before it starts any node. They
 * detect a clone of this box, and fetch the latest shared configuration.
 */
import { silences } from "../health/box-phrases.ts";
import type { Keeper } from "../keeper/core.ts";
import type { Answer, BoxReport } from "../keeper/report.ts";
import { soleVoterOf } from "../keeper/site.ts";
import { poll } from "../remote/poll.ts";
import type { Peers } from "./peers/peers.ts";

const DIALLED_WITHIN_MS = 1_000;
/** The wait for this box's own addresses, where a twin is most likely. Usually the box itself answers there at once. */
const OWN_NAME_WITHIN_MS = 5_000;
const MAJORITY_WITHIN_MS = 10_000;
const POLL_MS = 25;

export interface Twin {
  readonly ip: string;
  /** False while the twin is making its own first calls, in which it may find this box and exit, too. */
  readonly isEstablished: boolean;
}

export function twinAmong(answers: readonly Answer[], own: BoxReport): Twin | undefined {
  const found = answers
    .filter((answer) => "report" in answer)
    .find(({ report }) => report.id === own.id && report.runId !== own.runId);
  if (found === undefined) return undefined;
  const { silentIds, nodes } = found.report;
  return { ip: found.ip, isEstablished: silentIds !== undefined || nodes.length > 0 };
}

/**
 * Returns another box that is running from a copy of this box's directory, if there is one. The nodes of
 * both boxes would have the same IDs, and each would receive some of the writes. This waits for the initial connection
 * attempts, which also lets the first round reach all running boxes.
 */
export async function findTwin(
  peers: Pick<Peers, "call">,
  keeper: Pick<Keeper, "contacts" | "report">,
): Promise<Twin | undefined> {
  const own = keeper.report();
  const ownNames = new Set([own.name ?? []].flat());
  const names = new Set([...keeper.contacts(), ...ownNames]);
  const dialledMs = performance.now() + DIALLED_WITHIN_MS;
  let answers: Answer[] = [];
  const isDialled = async (): Promise<boolean> => {
    answers = await peers.call([...names], keeper.report());
    if (twinAmong(answers, own) !== undefined) return true;
    const calledCount = names.size;
    // A twin that started first may have given the other boxes a new address for our identity.
    for (const answer of answers) {
      const members = "report" in answer ? answer.report.site?.members : undefined;
      const name = members?.find(({ id }) => id === own.id)?.name;
      if (name === undefined) continue;
      names.add(name);
      ownNames.add(name);
    }
    const isAwaited = ({ contact }: Answer): boolean =>
      ownNames.has(contact) || performance.now() < dialledMs;
    return names.size === calledCount && !answers.filter(isMute).some(isAwaited);
  };
  await poll(isDialled, OWN_NAME_WITHIN_MS, POLL_MS);
  return twinAmong(answers, own);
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
    for (const answer of answers) {
      // A twin has the same ID as this box, so storing our own answer would hide the twin's.
      if ("report" in answer && (answer.report.id !== own.id || answer.report.runId !== own.runId))
        heard.set(answer.report.id, answer);
    }
    const count = members.filter(({ id }) => id === own.id || heard.has(id)).length;
    const voter = own.site && soleVoterOf(own.site);
    const isInformed = voter
      ? voter.id === own.id || heard.has(voter.id)
      : count * 2 >= members.length;
    return isInformed || !answers.some(isMute) || isEnding();
  };
  await poll(isEnough, MAJORITY_WITHIN_MS, POLL_MS);
  return [...heard.values()];
}

function isMute(answer: Answer): boolean {
  return "silence" in answer && answer.silence === silences.mute;
}
