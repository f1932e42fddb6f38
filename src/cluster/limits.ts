/** Times and counts of the cluster bus that no directive sets. Source: cluster.h and cluster.c of Redis 7.0. */
import { VOTERS_MIN } from "../base/redis/votes.ts";

/** The period of the `tick` event. Redis's clusterCron also runs ten times a second. */
export const tickMs = 100;

/** In a healthy cluster, a tick may come late by the node timeout divided by this. */
export const tickSlackFraction = 16;

/** A node is settled when nothing has changed for a node timeout, and for at least this long. */
export const settleMsMin = 3000;
/** A pong that takes longer counts as a change. */
export const promptPongMsMax = 250;
/** Outside a site, a larger cluster never settles. Its gossip saves most pings, and short pings carry no gossip. */
export const settledNodesMax = 16;
/**
 * The longest time between two ticks of a settled node, and the same as a fraction of the node timeout. It is slightly
 * more than a second, so that the round for the node's other once-a-second work comes first and serves both.
 */
export const settledTickMsMax = 1020;
export const settledTickFraction = 4;
/** Most ticks of a settled node only send pings. It does the rest of a tick this often. */
export const fullTickPeriodMs = 5000;
/** Between short pings, a link gets a full one this often. */
export const fullPingPeriodMs = 30_000;

/**
 * A tick that is late by the node timeout divided by `lateTickFraction` shows overload. For `overloadNodeTimeouts` after
 * it, silent links are kept `overloadPatience` times as long.
 */
export const lateTickFraction = 8;
export const overloadNodeTimeouts = 2;
export const overloadPatience = 8;

/** How often a random peer is pinged, and the number of candidates: the one with the oldest pong is chosen. */
export const randomPingPeriodMs = 1000;
export const randomPingCandidates = 5;
/** In a settled cluster that ping is left out if the peer was heard within the node timeout divided by this. */
export const recentMessageFraction = 4;

/** A handshake times out after the node timeout, but not before this time. */
export const handshakeTimeoutMinMs = 1000;

/** A node that has been met and does not connect gets another MEET this often. */
export const meetRepeatPeriodMs = 1000;

/** A failure report is valid for this many node timeouts (CLUSTER_FAIL_REPORT_VALIDITY_MULT). */
export const failReportNodeTimeouts = 2;

/**
 * After this many node timeouts, a reachable primary that was not replaced loses its FAIL flag
 * (CLUSTER_FAIL_UNDO_TIME_MULT).
 */
export const failUndoNodeTimeouts = 2;

/** Within this many node timeouts, each voter reports a node that is silent. */
export const failureAgreedNodeTimeouts = 3;

/** A primary votes at most once in this many node timeouts for replicas of the same primary. */
export const votePauseNodeTimeouts = 2;

/**
 * Votes count for two node timeouts, but not less than `electionTimeoutMinMs`. The next attempt starts after twice that
 * time.
 */
export const electionTimeoutMinMs = 2000;
export const electionTimeoutNodeTimeouts = 2;

/** An election starts after a fixed delay, in which FAIL spreads, plus a random one, plus one per rank. */
export const electionDelayMs = 500;
export const electionDelayRandomMs = 500;
/** The delay if there is no other candidate. */
export const singleCandidateDelayMs = 100;
export const electionDelayPerRankMs = 1000;
/** Replicas of several shards that have split the votes ask again, so far apart. It doubles with each attempt. */
export const splitVoteDelayMs = 200;

/** Listed voters are at least a primary and two replicas. Replicas beyond the maximum do not vote, but may be elected. */
export const listedVotersMin = VOTERS_MIN;
export const listedVotersMax = 15;
/**
 * The delay per rank among listed voters, and before they ask again. They have exchanged their offsets with their reports
 * of the failure, and refuse a replica that has less data, so they need no random delay.
 */
export const listedElectionDelayMs = 400;
/**
 * After its vote, a listed voter supports no other replica for this long, not even itself. With a pause of node timeouts,
 * three replicas that have each voted for the next one would block each other for ever.
 */
export const listedVotePauseMs = 1000;

/**
 * The reason why no failover starts is logged again after `cannotFailoverRelogMs`. After a FAIL, nothing is logged for
 * the node timeout plus `cannotFailoverQuietMs`.
 */
export const cannotFailoverRelogMs = 300_000;
export const cannotFailoverQuietMs = 5000;

/** A manual failover times out after this. */
export const manualFailoverTimeoutMs = 5000;
/** After that, the primary waits at most so long for a silent replica that may have won. */
export const manualFailoverSilenceMsMax = 5000;

/** A replica takes over only if its primary stays paused for this long, so that the primary is notified in time. */
export const manualFailoverMarginMs = 500;

/**
 * A restarted primary that lacks writes of its replica reports itself as failed this often, and for this many node
 * timeouts: enough for two elections.
 */
export const handOverRepeatMs = 250;
export const handOverNodeTimeouts = 6;

/** How long a primary must be without working replicas before one migrates to it. */
export const migrationDelayMs = 5000;

/** How often a lost node is looked for by its hostname, and for how long: the name may lead to no node. */
export const nameLookupPeriodMs = 2000;
export const nameLookupTimeoutMs = 1000;

/** For this long after CLUSTER FORGET, gossip cannot add the node again (CLUSTER_BLACKLIST_TTL). */
export const blacklistMs = 60_000;

/** After a start, a primary keeps the cluster state fail for this long (CLUSTER_WRITABLE_DELAY). */
export const writableDelayMs = 2000;

/**
 * After a time in the minority, a primary waits for the node timeout, within these bounds, before the state becomes ok.
 */
export const rejoinDelayMinMs = 500;
export const rejoinDelayMaxMs = 5000;

/** Gossip entries per message: a tenth of the known nodes, but at least three. */
export const gossipEntriesMin = 3;
export const gossipNodesFraction = 10;

/** For this long after a handshake, gossip names all nodes, if there are at most so many. */
export const introductionMs = 1000;
export const introducedNodesMax = 64;

/** A pong time from another node may be ahead of our clock by this much. */
export const gossipClockToleranceMs = 500;

/**
 * Inbound links that belong to no known node: how many may be open, and for how long. Members send a message at once,
 * so the oldest link is closed first.
 */
export const unknownLinksMax = 128;
export const unknownLinkAgeMaxMs = 60_000;

/** The bus port is the client port plus this, unless another one is given (CLUSTER_PORT_INCR). */
export const busPortIncrement = 10_000;

/** New nodes in gossip are ignored when this many are known. Redis Cluster is designed for up to 1000. */
export const nodesMax = 4096;

/** Within one event, a decision may make the next one due at most this many times. */
export const dueWorkRoundsMax = 8;

/** A primary that has restarted waits at most so long for its replicas before it accepts writes (`hand-over.ts`). */
export const replicaWaitMsMax = 8000;
/** The same if its files are in doubt. The replica probably has the better copy, and small machines start slowly. */
export const replicaWaitAfterLossMsMax = 30_000;

/**
 * In a site, a primary confirms writes for this long after a ping that the majority has answered. It pings the voters this
 * often. Once they have agreed on short pings, `settledTickMsMax` is enough, so an interruption of 0.8 s can delay writes.
 */
export const leaseMs = 1800;
export const leasePingPeriodMs = 500;
/** A voter pings a primary itself when it has missed such a ping for this long. */
export const leaseSilenceMsMax = settledTickMsMax;

/** In a site, a replica that lacks writes of this age is not current. Offsets are noted this often. */
export const lagMsMax = 2000;
export const offsetSamplePeriodMs = 250;

/** A replica on an unfit box lets the others go first by this time. */
export const unfitElectionDelayMs = 2500;

/** In the durable mode, new writes wait while earlier ones have not been confirmed for this long. */
export const durableLagMsMax = 1000;

/** Large writes may take longer than the node timeout: as long as with a link or disk of this speed. */
export const durableBytesPerMs = 1000;

/** A replica that was told to leave its shard asks for this long not to be counted any more. */
export const durableLeaveMs = 10_000;

/** The scripts that a site keeps: those that programs use by their SHA-1, and those that were only sent with EVAL. */
export const namedScriptsBytesMax = 2 * 1024 * 1024;
export const evalScriptsBytesMax = 512 * 1024;
/** A longer script is not shared, because it would delay the pings on its link. */
export const sharedScriptBytesMax = 256 * 1024;
/** Each script counts as this much more than its text, which also limits the number of scripts. */
export const scriptOverheadBytes = 1024;
/** A node may send this much to each peer at once, and then at this rate. Each of its three kinds of news has such a budget. */
export const setupBurstBytes = 2 * 1024 * 1024;
export const setupBytesPerSecond = 1024;
/** After this wait for a script, a node asks the next peer. */
export const scriptRequestMsMax = 5000;
/** A peer that leaves a greeting unanswered for this long is taken for one of an earlier release. */
export const greetingReplyMsMax = 1000;
