/** Decides which sentinels could win an election, and finds what is wrong between them. */

import { addressText } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import { sentinelVotesNeeded } from "../../base/redis/votes.ts";
import {
  at,
  distinct,
  type Facts,
  type Finding,
  finding,
  isSame,
  labels,
  type Seen,
  type SentinelFacts,
  sentinelsThat,
} from "./facts.ts";

/** Two addresses are one server if it has the same run ID at both. */
export function isSameServer(left: Seen, right: Seen): boolean {
  return isSame(left.place, right.place) || (left.id !== "" && left.id === right.id);
}

/** The majority is that of all sentinels that this one has ever seen, running or not. */
function votesNeeded({ quorum, peers }: SentinelFacts): number {
  return sentinelVotesNeeded(peers.length + 1, quorum);
}

/** Returns the peers that would vote. Those that could not be asked count, because this sentinel reaches them. */
function votersOf(facts: Facts, sentinel: SentinelFacts): Seen[] {
  return sentinel.peers.filter(({ contact, place }) => {
    const peer = at(facts.sentinels, place);
    if (contact !== "good" || at(facts.unaskedSentinels, place)?.cause === "stranger") return false;
    return peer === undefined || isSameServer(peer.primary, sentinel.primary);
  });
}

/** Returns why this sentinel would win no election, or undefined. In TILT a sentinel votes, but calls nothing down. */
function obstacleOf(facts: Facts, sentinel: SentinelFacts): Omit<Finding, "level"> | undefined {
  const { quorum, peers, isTilted } = sentinel;
  const known = peers.length + 1;
  const voters = votersOf(facts, sentinel);
  const agreeing = 1 + voters.filter(({ place }) => !at(facts.sentinels, place)?.isTilted).length;
  if (known < quorum) {
    return {
      text: `the quorum is ${quorum}, but the number of known sentinels is ${known}`,
      advice:
        `Start more sentinels, or lower the quorum: SENTINEL SET ${facts.name} quorum N. Sentinels find each ` +
        "other through the primary, if they use the same name and may use its channel __sentinel__:hello.",
    };
  }
  if (voters.length + 1 < votesNeeded(sentinel)) {
    return {
      text: `only ${voters.length + 1} of ${known} sentinels would vote, and ${votesNeeded(sentinel)} are needed`,
      advice: "A leader needs the quorum, and the majority of all sentinels that it has ever seen.",
    };
  }
  if (isTilted || agreeing < quorum)
    return {
      text: `too few sentinels are out of TILT mode for the quorum of ${quorum}`,
      advice: "",
    };
  return undefined;
}

export function electable(facts: Facts): SentinelFacts[] {
  return facts.sentinels.filter((sentinel) => obstacleOf(facts, sentinel) === undefined);
}

export function judgeSentinels(facts: Facts): Finding[] {
  return [
    ...judgeElection(facts),
    ...judgeAgreement(facts),
    ...judgeStates(facts),
    ...judgePeers(facts),
    ...judgeLoopback(facts),
    ...judgeMachines(facts),
  ];
}

function judgeElection(facts: Facts): Finding[] {
  if (electable(facts).length > 0) return [];
  const { text, advice } = obstacleOf(facts, facts.sentinels[0]!)!;
  return [finding("problem", `No sentinel can be elected: ${text}.`, advice)];
}

function judgeAgreement({ name, sentinels }: Facts): Finding[] {
  const camps = Map.groupBy(sentinels, ({ primary }) =>
    sentinels.find((each) => isSameServer(each.primary, primary)),
  );
  const findings: Finding[] = [];
  if (camps.size > 1) {
    const views = [...camps.values()].map((camp) => {
      const { primary, epoch } = camp[0]!;
      return `${sentinelsThat(camp, "names", "name")} ${addressText(primary.place)} (epoch ${epoch}).`;
    });
    findings.push(
      finding(
        "problem",
        `The sentinels disagree about the primary. ${views.join(" ")}`,
        `If this lasts, run SENTINEL REMOVE ${name} and SENTINEL MONITOR with the right address on those that are wrong.`,
      ),
    );
  }
  const settings = { quorum: "quorum", downAfterMs: "down-after-milliseconds" } as const;
  for (const key of ["quorum", "downAfterMs"] as const) {
    if (sentinels.every((each) => each[key] === sentinels[0]![key])) continue;
    const values = sentinels.map((each) => `${each[key]} at ${addressText(each.place)}`).join(", ");
    findings.push(
      finding(
        "warning",
        `The sentinels differ in ${settings[key]}: ${values}.`,
        `Give each the same value: SENTINEL SET ${name} ${settings[key]} N.`,
      ),
    );
  }
  return findings;
}

function judgeStates({ sentinels }: Facts): Finding[] {
  const findings: Finding[] = [];
  const busy = sentinels.filter(({ isFailingOver }) => isFailingOver);
  if (busy.length > 0) {
    const text = `A failover is in progress at ${labels(busy)}.`;
    findings.push(finding("problem", text, "Check again when it has ended."));
  }
  const tilted = sentinels.filter(({ isTilted }) => isTilted);
  if (tilted.length > 0) {
    findings.push(
      finding(
        "warning",
        `${sentinelsThat(tilted, "is", "are")} in TILT mode, and will not act.`,
        "It ends 30 s after the last jump of the clock or pause of the process. If it returns, look at the machine's load.",
      ),
    );
  }
  for (const twins of Map.groupBy(sentinels, ({ id }) => id).values()) {
    if (twins.length === 1) continue;
    findings.push(
      finding(
        "warning",
        `Sentinels ${labels(twins)} have the same ID, so they count as one.`,
        "If a file was copied: stop that sentinel, delete the line 'sentinel myid', and start it.",
      ),
    );
  }
  return findings;
}

function judgePeers({ name, sentinels, unaskedSentinels }: Facts): Finding[] {
  const findings: Finding[] = [];
  const forget = `run SENTINEL RESET ${name} on each other sentinel, 30 s apart.`;
  const add = (...parts: Parameters<typeof finding>): void => void findings.push(finding(...parts));
  for (const { place } of distinct([...sentinels, ...unaskedSentinels])) {
    const that = addressText(place);
    const unasked = at(unaskedSentinels, place);
    const seeing = (contact: Seen["contact"] | undefined): SentinelFacts[] =>
      sentinels.filter(
        (each) => !isSame(each.place, place) && at(each.peers, place)?.contact === contact,
      );
    const [good, silent, refused] = [seeing("good"), seeing("silent"), seeing("refused")];
    if (unasked?.cause === "stranger") {
      const text = `${that} counts for the majority, but does not monitor '${name}'.`;
      add("warning", text, `Let it monitor the primary, or ${forget}`);
      continue;
    }
    if (unasked?.cause === "silent" && good.length + refused.length === 0) {
      const text = `Sentinel ${that} does not reply, but still counts for the majority.`;
      add("warning", text, `Start it. If it is gone for good, ${forget}`);
      continue;
    }
    if (unasked !== undefined) add("unchecked", `Sentinel ${that}: ${unasked.text}.`);
    if (silent.length > 0) {
      const text = `${sentinelsThat(silent, "gets", "get")} no reply from sentinel ${that}.`;
      add("warning", text, "Look at firewalls, and at its bind, protected-mode and TLS settings.");
    }
    if (refused.length > 0) {
      add(
        "warning",
        `${sentinelsThat(refused, "cannot", "cannot")} log in to sentinel ${that}.`,
        "Give all sentinels the same requirepass, or set sentinel-user and sentinel-pass. Without a password, look at protected-mode.",
      );
    }
    const unaware = seeing(undefined);
    if (unaware.length > 0 && unasked === undefined) {
      const text = `${sentinelsThat(unaware, "does", "do")} not know sentinel ${that}.`;
      add(
        "warning",
        text,
        "If this lasts, look at its announce-ip, and at its access to the primary.",
      );
    }
  }
  return findings;
}

function everyoneNamedBy({ primary, replicas, peers }: SentinelFacts): Seen[] {
  return [primary, ...replicas, ...peers];
}

function judgeLoopback({ sentinels, unaskedServers }: Facts): Finding[] {
  const named = sentinels.flatMap(everyoneNamedBy);
  const loopback = distinct(named.filter(({ place }) => isLoopback(place.ip)));
  const isSpread = new Set([...sentinels, ...named].map(({ place }) => place.machine)).size > 1;
  const isRemote = unaskedServers.some(({ cause }) => cause === "remote");
  if (loopback.length === 0 || !(isSpread || isRemote)) return [];
  return [
    finding(
      isSpread ? "problem" : "warning",
      `The sentinels announce ${labels(loopback)}. Other machines cannot use a loopback address.`,
      "Use addresses that all machines reach in 'sentinel monitor', 'replicaof', 'replica-announce-ip' and 'sentinel announce-ip'.",
    ),
  ];
}

function judgeMachines(facts: Facts): Finding[] {
  const leaders = electable(facts);
  const { machine } = facts.sentinels[0]!.primary.place;
  const survives = (leader: SentinelFacts): boolean =>
    leader.place.machine !== machine &&
    1 + votersOf(facts, leader).filter(({ place }) => place.machine !== machine).length >=
      votesNeeded(leader);
  if (leaders.length === 0 || leaders.some(survives)) return [];
  const all = [...facts.sentinels, ...facts.unaskedSentinels];
  const beside = all.filter(({ place }) => place.machine === machine);
  const who =
    beside.length === all.length
      ? "All sentinels are"
      : `Too many sentinels (${labels(beside)}) are`;
  return [
    finding(
      "warning",
      `${who} on the primary's machine. If that fails as a whole, there is no failover.`,
      "Run three sentinels on three machines.",
    ),
  ];
}
