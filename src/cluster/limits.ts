/** Timeouts and limits of the cluster bus that no directive sets. Source: cluster.h and cluster.c of Redis 7.0. */
import { VOTERS_MIN } from "../base/redis/votes.ts";

/** The period of the `tick` event. Redis's clusterCron also runs ten times a second. */
export const tickMs = 100;

/** In a healthy cluster, a tick may come late by the node timeout divided by this. */
export const tickSlackFraction = 16;

/**
 * A node becomes settled, and then ticks less often, when nothing has changed for a node timeout. This is the minimum
 * for that quiet period.
 */
export const settleMsMin = 3000;
/** A pong that takes longer than this is a sign of trouble, and ends the node's settled state. */
export const promptPongMsMax = 250;
/**
 * Outside a site, a cluster with more nodes than this never settles, so it never uses short pings. In a large cluster,
 * gossip makes most pings unnecessary, and short pings carry no gossip.
 */
export const settledNodesMax = 16;
/**
 * The longest interval between two ticks of a settled node. It is also limited to the node timeout divided by
 * `settledTickFraction`. It is slightly over a second, so that the node's other once-a-second work is due first, and
 * one wake-up serves both.
 */
export const settledTickMsMax = 1020;
export const settledTickFraction = 4;
/** How often a settled node runs a full tick. Its other ticks only send pings. */
export const fullTickPeriodMs = 5000;
/** How often a full ping is sent on a link that otherwise uses short pings. */
export const fullPingPeriodMs = 30_000;
/** A node of a site pings each peer on its own link at least once in this many node timeouts. */
export const siteOwnPingTimeouts = 2;
/**
 * A site is at risk while a ping between two of its nodes has gone unanswered for this long, or for the node timeout.
 */
export const sitePongMsMax = 2000;

/**
 * A node counts as overloaded when a tick is late by the node timeout divided by `lateTickFraction`. For the next
 * `overloadNodeTimeouts` node timeouts, it waits `overloadPatience` times as long before it closes a silent link.
 */
export const lateTickFraction = 8;
export const overloadNodeTimeouts = 2;
export const overloadPatience = 8;

/** How often a random peer is pinged, and the number of candidates: the one with the oldest pong is chosen. */
export const randomPingPeriodMs = 1000;
export const randomPingCandidates = 5;
/**
 * In a cluster without recent changes, the random ping is skipped if the peer sent a message within the node timeout
 * divided by this.
 */
export const recentMessageFraction = 4;

/** A handshake times out after the node timeout, but not before this time. */
export const handshakeTimeoutMinMs = 1000;

/** How often MEET is repeated to a node that has answered our handshake but has not connected back to us. */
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
/** The delay before an election starts if the replica is the only candidate. */
export const singleCandidateDelayMs = 100;
export const electionDelayPerRankMs = 1000;
/**
 * The spacing between the retries of replicas from different shards that have split the votes. It doubles with each
 * attempt.
 */
export const splitVoteDelayMs = 200;

/**
 * The votes of an early election (`death.ts`) count for this long, which is no longer than a restarted primary waits
 * before it accepts writes.
 */
export const earlyElectionTimeoutMs = 2000;
/** How many node timeouts a site waits for a dead primary that has writes which all its replicas lack. */
export const restartNodeTimeouts = 3;
/**
 * A silent box shortens the node timeout up to `quickFailureBurst` times in a row (`silence.ts`). Each failure of a
 * primary's box counts against that for one period, and all together for at most `quickFailureDebtMsMax`.
 */
export const quickFailureBurst = 2;
export const quickFailurePeriodMs = 600_000;
export const quickFailureDebtMsMax = 3_600_000;

/**
 * The size limits of a voter list. The minimum is a primary and two replicas. Replicas beyond the maximum do not vote,
 * but may be elected.
 */
export const listedVotersMin = VOTERS_MIN;
export const listedVotersMax = 15;
/**
 * The election delay per rank in a shard with a voter list, also used for retries. No random delay is needed there: the
 * voters have exchanged their offsets along with their failure reports, and refuse a replica that has less data.
 */
export const listedElectionDelayMs = 400;
/**
 * After voting, a node on a voter list votes for no other replica for this long, not even for itself. With the usual
 * pause of two node timeouts, three replicas that had each voted for the next would block each other forever.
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
/**
 * After a manual failover times out, the primary keeps writes paused for at most this long while the replica is silent
 * and may have won.
 */
export const manualFailoverSilenceMsMax = 5000;

/**
 * In a manual failover, the replica takes over only if at least this much of its primary's pause remains, so that the
 * primary is notified before it resumes writes.
 */
export const manualFailoverMarginMs = 500;

/**
 * A restarted primary that lacks writes of its replica reports itself as failed this often, and for this many node
 * timeouts: enough for two elections.
 */
export const handOverRepeatMs = 250;
export const handOverNodeTimeouts = 6;

/** How long a primary must be without working replicas before one migrates to it. */
export const migrationDelayMs = 5000;

/**
 * How often we try to connect to an unreachable node by its hostname, and the timeout of each attempt. The name may no
 * longer lead to any node.
 */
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

/**
 * For this long after a handshake, gossip lists all known nodes, provided that there are at most `introducedNodesMax`.
 */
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

/** The maximum number of rounds of follow-up work within one event, where one step of a failover triggers the next. */
export const dueWorkRoundsMax = 8;

/** The longest time that a restarted primary waits for its replicas before it accepts writes (`hand-over.ts`). */
export const replicaWaitMsMax = 8000;
/**
 * The longest time that a restarted primary waits for its replicas if its own files may be incomplete. A replica
 * probably has the better copy then, and small machines start slowly.
 */
export const replicaWaitAfterLossMsMax = 30_000;
/**
 * The most bytes of writes that a power failure is assumed to take from the first box of a small site: two seconds at
 * the speed of a slow SD card. If a replica is further ahead, the disk has probably lost data that it had synced.
 */
export const crashLossBytesMax = 8 * 1024 * 1024;

/**
 * In a site, a primary confirms writes for `leaseMs` after sending pings that a majority has answered. It pings the
 * voters every `leasePingPeriodMs`. With short pings, the interval grows to `settledTickMsMax`, so an interruption of
 * 0.8 s can already delay writes.
 */
export const leaseMs = 1800;
export const leasePingPeriodMs = 500;
/**
 * If a voter has heard nothing for this long from a primary that should send it lease pings, it pings that primary
 * itself.
 */
export const leaseSilenceMsMax = settledTickMsMax;

/**
 * A durable leader answers reads for `readLeaseMs` after a round trip began, and a member supports no successor for
 * `readPromiseMs` after its acknowledgement (`durable/read-lease.ts`). The difference allows for a suspend that stays
 * below `readLeaseClockErrorMsMax`, and for clocks whose rates differ by up to 4%. A promise is over long before a
 * silent primary is suspected.
 */
export const readLeaseMs = 1000;
export const readPromiseMs = 1100;
export const readLeaseClockErrorMsMax = 50;

/**
 * In a site, a replica no longer counts as current if it lacks writes older than `lagMsMax`. To measure that, each
 * primary's offset is sampled every `offsetSamplePeriodMs`.
 */
export const lagMsMax = 2000;
export const offsetSamplePeriodMs = 250;
/**
 * A voter pings a replica that has not reported the offset which its primary had this long ago. That offset may be due
 * at the primary's next ping.
 */
export const lagProbeAgeMs = 750;
/** A node removes its saved record of a replica's lag up to `lagRemovalBurst` times in a row, then once per period. */
export const lagRemovalBurst = 5;
export const lagRemovalPeriodMs = 60_000;

/** Extra election delay for a replica whose box has disk or clock trouble, so that other replicas go first. */
export const unfitElectionDelayMs = 2500;
/** The same in an early election (`death.ts`). */
export const unfitEarlyDelayMs = 600;

/**
 * How many durable shards a site can number. It has at most one for each box, and reuses the numbers of dissolved ones.
 */
export const durableShardsMax = 128;

/**
 * For this long after a migration has called, a primary without slots or replicas tries to lead a new durable shard.
 */
export const durableCallMs = 5000;

/** In durable mode, new writes are held back once an earlier write has been waiting this long for its commit. */
export const durableLagMsMax = 1000;

/** A follower becomes a member of a durable shard only if it is at most about this far behind the commit. */
export const newcomerLagMsMax = 500;

/**
 * The link or disk speed that durable mode assumes for its timeout. A large write may exceed the node timeout by the
 * time that its transfer takes at this speed.
 */
export const durableBytesPerMs = 1000;

/**
 * For this long after CLUSTER REPLICATE NO ONE, a durable replica asks the leader to remove it from the member list.
 */
export const durableLeaveMs = 10_000;

/**
 * Limits on the total size of the Lua scripts that a site shares: one for scripts that clients use by their SHA-1, and
 * one for scripts that were only sent with EVAL.
 */
export const namedScriptsBytesMax = 2 * 1024 * 1024;
export const evalScriptsBytesMax = 512 * 1024;
/**
 * The largest script that is shared with the other nodes of a site. A larger one would delay the pings on the bus link.
 */
export const sharedScriptBytesMax = 256 * 1024;
/**
 * Added to each shared script's length when it is counted against the size limits, so that they also bound the number
 * of scripts.
 */
export const scriptOverheadBytes = 1024;
/**
 * Burst size and refill rate of the token buckets that limit how much shared setup a node sends to each peer. There are
 * three buckets: for scripts used by SHA-1, for EVAL scripts, and for flushes and keyspace event settings.
 */
export const setupBurstBytes = 2 * 1024 * 1024;
export const setupBytesPerSecond = 1024;
/** How long a node waits for a script that it has requested from a peer, before it asks the next peer. */
export const scriptRequestMsMax = 5000;
