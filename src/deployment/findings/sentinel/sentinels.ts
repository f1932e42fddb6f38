/**
 * Determines which sentinels could win a leader election, and reports disagreements and connection problems among the
 * sentinels.
 */

import { addressText } from "../../../base/net/address.ts";
import { isLoopback } from "../../../base/net/ip.ts";
import { sentinelVotesNeeded } from "../../../base/redis/votes.ts";
import { remedy } from "../../../health/remedy.ts";
import { at, distinct, isSame, type Seen, type SentinelView } from "../../groups.ts";
import type { Finding } from "../finding.ts";
import { finding, type Located, labels, notAsked, sentinelsThat, type Watched } from "./watched.ts";

/** Two addresses are one server if it has the same run ID at both. */
function isSameServer(left: Seen, right: Seen): boolean {
  return isSame(left.place, right.place) || (left.id !== "" && left.id === right.id);
}

/** The majority is that of all sentinels that this one has ever seen, running or not. */
function votesNeeded({ quorum, peers }: SentinelView): number {
  return sentinelVotesNeeded(peers.length + 1, quorum);
}

/** Returns the peers that would vote. Those that could not be asked count, because this sentinel reaches them. */
function votersOf(watched: Watched, sentinel: SentinelView): Seen[] {
  return sentinel.peers.filter(({ contact, place }) => {
    const peer = at(watched.sentinels, place);
    if (contact !== "good" || at(watched.unaskedSentinels, place)?.code === "stranger")
      return false;
    return peer === undefined || isSameServer(peer.primary, sentinel.primary);
  });
}

/** Returns why this sentinel would win no election, or undefined. In TILT a sentinel votes, but calls nothing down. */
function obstacleOf(
  watched: Watched,
  sentinel: SentinelView,
): Pick<Finding<"no-quorum">, "text" | "remedies"> | undefined {
  const { quorum, peers } = sentinel;
  const known = peers.length + 1;
  const voters = votersOf(watched, sentinel);
  const isTilted = ({ place }: Located): boolean =>
    at(watched.answeringSentinels, place)?.facts.isTilted === true;
  const agreeing = [sentinel, ...voters].filter((each) => !isTilted(each)).length;
  if (known < quorum) {
    return {
      text: `the quorum is ${quorum}, but the number of known sentinels is ${known}`,
      remedies: [
        remedy("connect-sentinels"),
        // Sentinels that do not know each other would each elect themselves with a lower quorum.
        ...(known < 3
          ? []
          : [
              remedy("lower-quorum", { group: watched.name, count: sentinelVotesNeeded(known, 1) }),
            ]),
      ],
    };
  }
  if (voters.length + 1 < votesNeeded(sentinel)) {
    return {
      text: `only ${voters.length + 1} of ${known} sentinels would vote, and ${votesNeeded(sentinel)} are needed`,
      remedies: [remedy("restore-sentinels")],
    };
  }
  // Without the views of the others, this sentinel stands for any of them.
  if ((watched.isThorough && isTilted(sentinel)) || agreeing < quorum)
    return {
      text: `too few sentinels are out of TILT mode for the quorum of ${quorum}`,
      remedies: [],
    };
  return undefined;
}

export function electable(watched: Watched): SentinelView[] {
  return watched.sentinels.filter((sentinel) => obstacleOf(watched, sentinel) === undefined);
}

export function judgeSentinels(watched: Watched): Finding[] {
  return [
    ...judgeElection(watched),
    ...judgeAgreement(watched),
    ...judgeStates(watched),
    ...judgePeers(watched),
    ...judgeLoopback(watched),
    ...judgeMachines(watched),
  ];
}

function judgeElection(watched: Watched): Finding[] {
  if (electable(watched).length > 0) return [];
  const { text, remedies } = obstacleOf(watched, watched.sentinels[0]!)!;
  return [
    finding(
      "no-quorum",
      [watched.sentinels[0]!.primary],
      "prevented",
      `No sentinel can be elected: ${text}.`,
      ...remedies,
    ),
  ];
}

function judgeAgreement({ name, sentinels }: Watched): Finding[] {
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
        "primary-disputed",
        sentinels,
        "prevented",
        `The sentinels disagree about the primary. ${views.join(" ")}`,
        remedy("monitor-afresh", { group: name, quorum: sentinels[0]!.quorum }),
        remedy("set-auth-pass", { group: name }),
      ),
    );
  }
  const settings = { quorum: "quorum", downAfterMs: "down-after-milliseconds" } as const;
  for (const key of ["quorum", "downAfterMs"] as const) {
    if (sentinels.every((each) => each[key] === sentinels[0]![key])) continue;
    const values = sentinels.map((each) => `${each[key]} at ${addressText(each.place)}`).join(", ");
    findings.push(
      finding(
        "sentinel-settings",
        sentinels,
        "possible",
        `The sentinels differ in ${settings[key]}: ${values}.`,
        remedy("align-sentinels", { group: name, setting: settings[key] }),
      ),
    );
  }
  return findings;
}

function judgeStates({ sentinels, answeringSentinels }: Watched): Finding[] {
  const findings: Finding[] = [];
  const busy = sentinels.filter(({ isFailingOver }) => isFailingOver);
  if (busy.length > 0) {
    const text = `A failover is in progress at ${labels(busy)}.`;
    findings.push(finding("failing-over", busy, "prevented", text, remedy("await-end")));
  }
  const tilted = answeringSentinels.filter(({ facts }) => facts.isTilted);
  if (tilted.length > 0) {
    findings.push(
      finding(
        "tilt",
        tilted,
        "possible",
        `${sentinelsThat(tilted, "is", "are")} in TILT mode, and will not act.`,
        remedy("await-tilt-end"),
      ),
    );
  }
  for (const twins of Map.groupBy(sentinels, ({ id }) => id).values()) {
    if (twins.length === 1) continue;
    findings.push(
      finding(
        "sentinel-twins",
        twins,
        "possible",
        `Sentinels ${labels(twins)} have the same ID, so they count as one.`,
        remedy("renew-sentinel-id"),
      ),
    );
  }
  return findings;
}

function judgePeers(watched: Watched): Finding[] {
  const { name, sentinels, answeringSentinels, unaskedSentinels } = watched;
  const findings: Finding[] = [];
  const forget = remedy("reset-sentinels", { group: name });
  for (const { place } of distinct([...answeringSentinels, ...unaskedSentinels])) {
    const that = addressText(place);
    const unasked = at(unaskedSentinels, place);
    const seeing = (contact: Seen["contact"] | undefined): SentinelView[] =>
      sentinels.filter(
        (each) => !isSame(each.place, place) && at(each.peers, place)?.contact === contact,
      );
    const good = seeing("good");
    const silent = seeing("silent");
    const refused = seeing("refused");
    if (unasked?.code === "stranger") {
      const text = `${that} counts for the majority, but does not monitor '${name}'.`;
      findings.push(
        finding(
          "sentinel-stranger",
          [unasked],
          "possible",
          text,
          remedy("monitor-primary", { group: name }),
          remedy("set-auth-pass", { group: name }),
          forget,
        ),
      );
      continue;
    }
    if (unasked?.code === "silent" && good.length + refused.length === 0) {
      const text = `Sentinel ${that} does not reply, but still counts for the majority.`;
      findings.push(
        finding(
          "failed",
          [unasked],
          "possible",
          text,
          remedy("start-nodes", { nodes: "it" }),
          forget,
        ),
      );
      continue;
    }
    findings.push(...notAsked(watched, "Sentinel", unasked));
    if (silent.length > 0) {
      const text = `${sentinelsThat(silent, "gets", "get")} no reply from sentinel ${that}.`;
      findings.push(
        finding("no-contact", [{ place }], "possible", text, remedy("check-listening")),
      );
    }
    if (refused.length > 0) {
      findings.push(
        finding(
          "login-refused",
          [{ place }],
          "possible",
          `${sentinelsThat(refused, "cannot", "cannot")} log in to sentinel ${that}.`,
          remedy("set-sentinel-pass"),
        ),
      );
    }
    const unaware = seeing(undefined);
    if (unaware.length > 0 && unasked === undefined) {
      const text = `${sentinelsThat(unaware, "does", "do")} not know sentinel ${that}.`;
      findings.push(
        finding("no-contact", [{ place }], "possible", text, remedy("check-announcement")),
      );
    }
  }
  return findings;
}

function everyoneNamedBy({ primary, replicas, peers }: SentinelView): Seen[] {
  return [primary, ...replicas, ...peers];
}

function judgeLoopback({ name, sentinels, unaskedServers }: Watched): Finding[] {
  const named = sentinels.flatMap(everyoneNamedBy);
  const loopback = distinct(named.filter(({ place }) => isLoopback(place.ip)));
  const isSpread = new Set([...sentinels, ...named].map(({ place }) => place.machine)).size > 1;
  const isRemote = unaskedServers.some(({ code }) => code === "remote");
  if (loopback.length === 0 || !(isSpread || isRemote)) return [];
  return [
    finding(
      "loopback",
      loopback,
      isSpread ? "prevented" : "possible",
      `The sentinels announce ${labels(loopback)}. Other machines cannot use a loopback address.`,
      remedy("announce-addresses"),
      remedy("reset-sentinels", { group: name }),
    ),
  ];
}

function judgeMachines(watched: Watched): Finding[] {
  const leaders = electable(watched);
  const { machine } = watched.sentinels[0]!.primary.place;
  const survives = (leader: SentinelView): boolean =>
    (leader.place.machine !== machine || !watched.isThorough) &&
    [leader, ...votersOf(watched, leader)].filter(({ place }) => place.machine !== machine)
      .length >= votesNeeded(leader);
  if (leaders.length === 0 || leaders.some(survives)) return [];
  const all = [...watched.answeringSentinels, ...watched.unaskedSentinels];
  const beside = all.filter(({ place }) => place.machine === machine);
  const who =
    beside.length === all.length
      ? "All sentinels are"
      : `Too many sentinels (${labels(beside)}) are`;
  const text = `${who} on the primary's machine. If that machine fails, there is no failover.`;
  const spread = remedy("spread-sentinels");
  // Whoever runs everything on one machine does not expect to outlive it.
  const everyone = [...all, ...watched.sentinels.flatMap(everyoneNamedBy)];
  const isOneMachine = everyone.every(({ place }) => place.machine === machine);
  if (!isOneMachine) return [finding("crowded-votes", beside, "possible", text, spread)];
  return [{ ...finding("one-machine", beside, "possible", text, spread), severity: "remark" }];
}
