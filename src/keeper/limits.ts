/** The keeper's timeouts and size limits. Constants whose names end in `Timeouts` are multiples of the node timeout. */

/**
 * After a box or node has appeared or disappeared, the keeper gives the cluster this many node timeouts to settle by
 * itself.
 */
export const steadyTimeouts = 2;
/**
 * How many node timeouts an automatic failover may take. This allows for detecting the failure, and for an election
 * that has to be repeated.
 */
export const electionTimeouts = 7;
/**
 * The replicas of a missing box are recreated elsewhere only after this many node timeouts, because the box may just be
 * restarting.
 */
export const absenceTimeouts = 12;
/**
 * How many node timeouts a replica may spend receiving or loading its data before it counts as stuck. A replica that is
 * doing neither gets only `absenceTimeouts`.
 */
export const transferTimeouts = 120;
/**
 * If no replica has been elected this many node timeouts after a primary was lost, the status tells the operator which
 * command resolves the outage.
 */
export const takeoverTimeouts = 3;
/**
 * If the site never becomes stable, a step that remains the planned one is performed anyway after this multiple of its
 * normal delay.
 */
export const unsteadyWaitsMax = 3;
/**
 * If a box fails again within this many node timeouts of its return, it counts as flapping, and must wait longer to get
 * its primary back.
 */
export const doubtTimeouts = 120;
/** The delay before a failed step is retried starts at `steadyTimeouts`, and doubles at most this many times. */
export const retryDoublingsMax = 5;

/**
 * A box holds the turn (the site-wide lock for steps) for this many node timeouts after its last call, but at least for
 * `turnMsMin`.
 */
export const turnTimeouts = 2;
export const turnMsMin = 3000;

/**
 * The pauses between the keeper's rounds, by urgency. Once the box belongs to a site, each is capped at one fifth of
 * the node timeout.
 */
export const urgentPauseMs = 50;
export const busyPauseMs = 200;
export const idlePauseMs = 1000;

/**
 * A box's information counts as stale if its last round ended longer ago than this. The box is then being held up by a
 * node or by its disk.
 */
export const staleMs = 2000;

/**
 * A box switches from full rounds to heartbeats once nothing has changed for this long. That is longer than it caches
 * the digests of its nodes' settings, and long enough to have resent its instructions to them.
 */
export const restAfterMs = 3000;
/**
 * The longest time for which a box exchanges only heartbeats, without a full round. It is shorter than the minute after
 * which idle links, call-back addresses and the uplink's reports expire.
 */
export const restMsMax = 45_000;
/** A box resumes full rounds when a heartbeat is overdue by this much. */
export const heartbeatLateMs = 400;
/** The box checks often enough to notice a missing heartbeat before it is overdue by this time. */
export const heartbeatNoticedMs = 900;
/**
 * A heartbeat keeps the "healthy" status valid for this much longer than a round does, because it waits in its socket
 * before it is read. Together with `staleMs`, that status expires 2.5 seconds after the oldest heartbeat was sent.
 */
export const heartbeatCreditMs = 500;
/** A clock jump larger than this makes a box switch from heartbeats back to full rounds. */
export const clockJumpMs = 250;

/**
 * Two clocks count as agreeing if they differ by at most this much. Up to one second of that may be the network delay
 * of the answer.
 */
export const clockToleranceMs = 2000;

/** A box that has called from an unknown address is called back there for this long. */
export const callBackMs = 60_000;
/** This box's nodes stop announcing a local address once no member has called the box on it for this long. */
export const calledMs = 10_000;

/**
 * A box founds a site alone only after it has listened this long for calls from an existing one. That covers a dial
 * that times out, the longest pause before the next, and a round.
 */
export const listeningMs = 8000;

export const boxesMin = 3;
export const boxesMax = 32;
/** How many of the boxes that recoveries have admitted stay in the record of the site. */
export const admittedMax = 2 * boxesMax;
/**
 * A recovery raises the rank by at least this, which exceeds the changes of the configuration that it may have missed.
 */
export const recoveryRankStep = 1000;
/**
 * The maximum number of member entries in a site's record. That includes removed boxes, which are remembered so that
 * they cannot come back.
 */
export const membersMax = 1024;
export const nodesPerBoxMax = 64;

/** One slot migration moves at most about this much data, so that more urgent steps need not wait long. */
export const moveBytesMax = 256 * 2 ** 20;
/**
 * How far a primary's slot count may deviate from its fair share before slots are rebalanced, in percent of that share.
 */
export const slotTolerance = 1;

/**
 * While the site is healthy, changes in a node's memory use below this size are not reported. `atoll status` only shows
 * tenths of a megabyte.
 */
export const usedBytesTolerance = 48 * 1024;

/**
 * A box receives data only if its free memory is at least the data's size times `memoryFactor`, plus
 * `memoryReserveBytes`.
 */
export const memoryFactor = 1.2;
export const memoryReserveBytes = 32 * 2 ** 20;
/**
 * Replaces `memoryFactor` on a box whose nodes the kernel has killed repeatedly, where that factor has proved too low.
 */
export const memoryFactorAfterKills = 2;
/**
 * A box takes an extra replica only if that fills at most the first part of its capacity, and gives it up beyond the
 * second. The gap keeps data of changing size from being copied again and again.
 */
export const extraCopyStartPart = 0.85;
export const extraCopyEndPart = 0.95;
/**
 * An extra replica also gives way if its box has less free memory than this, as when other programs or fragmentation
 * use what the plan counts on. A box takes one only if it has this much to spare.
 */
export const extraCopyFreeBytesMin = 48 * 2 ** 20;
/** A change of shape fills a box only up to this part, so that clients can still write, and it can be taken back. */
export const reshapeFullPart = 0.9;
/** It leaves this much of each disk free. */
export const reshapeDiskReserveBytes = 32 * 2 ** 20;
/** It is refused if a shard would at any step be fuller than this. */
export const rehearsedFullPart = 0.95;
/** The rehearsal of a change blocks its box, so its work is limited (`reshape/rehearsal.ts`). */
export const rehearsedWorkMax = 1_500_000;
/** A shard up to this size counts as empty. During a change of shape, no shard has a lower limit. */
export const emptyShardBytes = 8 * 2 ** 20;
/** The data that one engine can hold, however large its box is: its `dataMax`, rounded down. */
export const shardBytesMax = 3570 * 2 ** 20;
/** A box counts as larger than another if it has at least this multiple of its memory. */
export const largerBoxFactor = 1.1;
/**
 * The site's record keeps a box's size to within this part of it, so that small changes cause no write to the disks.
 */
export const recordedMemoryTolerance = 0.01;
/**
 * A kill for lack of memory counts as recent for this many node timeouts. Each further kill doubles that time, at most
 * `killDoublingsMax` times.
 */
export const killTimeouts = 60;
export const killDoublingsMax = 4;
/** A node that is kept down for lack of memory is tried again after this part of that time. */
export const killRetryPart = 0.25;

/**
 * Limits for the shared configuration: its size, the number of changes queued at one box, and the number of recent
 * change IDs that are remembered so that no change is applied twice.
 */
export const sharedConfigBytesMax = 256 * 1024;
export const sharedEditsMax = 48;
export const sharedEditIdsMax = 256;
/**
 * A change of the shared configuration waits up to `sharedEditMsMax` for a majority of the boxes. Once confirmed, it
 * waits up to `sharedSpreadMsMax` for the reachable nodes to apply it.
 */
export const sharedEditMsMax = 8000;
export const sharedSpreadMsMax = 1500;
/**
 * How long a majority of the boxes may take to store a new shared configuration, after giving their Paxos promises. A
 * large configuration keeps slow boxes busy.
 */
export const sharedStoreMsMax = 18_000;
/** The maximum total length of the names of locally defined users that a box includes in its report. */
export const ownUsersBytesMax = 8192;

/**
 * The allowed number of replicas in durable mode. The minimum applies only outside a site. A durable shard has at most
 * 15 members: one is the primary, and one place is kept free for relocating a replica.
 */
export const durableReplicasMin = 2;
export const durableReplicasMax = 13;

/**
 * The minimum grace period before a late backup counts as overdue. The grace period is normally half the backup
 * interval.
 */
export const backupGraceMsMin = 10_000;
/**
 * The delay after a failed backup doubles from this minimum up to the maximum, but never exceeds the backup interval.
 */
export const backupRetryMsMin = 5000;
export const backupRetryMsMax = 1_800_000;
/** The longest delay before a box that could not open the newest backup tries again. */
export const backupCheckMsMax = 300_000;
/** After a box has opened the newest backup successfully, it repeats the check at this interval. */
export const backupProofMs = 3_600_000;

/** If no reachable box claims to run the uplink for this long, one of them takes it over. */
export const uplinkVacancyMs = 5000;
/** When the uplink has been offline for this long, the other boxes test whether they can reach the centre. */
export const uplinkOfflineMs = 60_000;
/** While the uplink is offline, the other boxes repeat their connection test to the centre at this interval. */
export const uplinkCheckEveryMs = 300_000;
/**
 * Once a standby box has reached the centre, the box that runs the uplink has this long to reconnect before the standby
 * takes over.
 */
export const uplinkGraceMs = 45_000;
/** The delay before a dead uplink process is restarted doubles from this minimum up to the maximum. */
export const uplinkRetryMsMin = 1000;
export const uplinkRetryMsMax = 60_000;

/**
 * For this long after a box starts, DNS may still return outdated addresses. The DNS server of Kubernetes caches them
 * for 30 seconds.
 */
export const staleNamesMs = 60_000;
