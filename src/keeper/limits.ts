/** The keeper's times and sizes. Times without a unit are in node timeouts. */

/** After a box or a node has come or gone, the cluster gets this long to settle by itself. */
export const steadyTimeouts = 2;
/** Enough for the nodes to notice a failure, and for an election that has to be repeated. */
export const electionTimeouts = 7;
/** A missing box may only be restarting. Its replicas are made again elsewhere after this time. */
export const absenceTimeouts = 12;
/** A replica may receive or load its data for so long. One that does neither is awaited as long as a missing box. */
export const transferTimeouts = 120;
/** If no replica is elected by then, the status names the command that ends the wait. */
export const takeoverTimeouts = 3;
/** A step that stays the next one is taken after so many times its wait, even if the site never becomes steady. */
export const unsteadyWaitsMax = 3;
/** A box that fails again within this time after its return gets its primary back later. */
export const doubtTimeouts = 120;
/** The wait after a failed step begins at `steadyTimeouts`, and doubles so many times. */
export const retryDoublingsMax = 5;

/** A box that has the turn keeps it for this long after its last call. */
export const turnTimeouts = 2;
export const turnMsMin = 3000;

/** The pauses between rounds. The last is shorter if the node timeout is less than five times as long. */
export const urgentPauseMs = 50;
export const busyPauseMs = 200;
export const idlePauseMs = 1000;

/** A box whose last round has ended this long ago is held up, by a node or by its disk. */
export const staleMs = 2000;

/**
 * A box rests when nothing has changed for this long. That is longer than it keeps the digests of its nodes, and long enough
 * to have repeated its orders.
 */
export const restAfterMs = 3000;
/** The longest rest. It is shorter than the minute after which idle links, callers and the uplink's reports expire. */
export const restMsMax = 45_000;
/** A heartbeat that is overdue by this time ends the rest. */
export const heartbeatLateMs = 400;
/** The box checks often enough to notice a missing heartbeat before it is overdue by this time. */
export const heartbeatNoticedMs = 900;
/**
 * A heartbeat waits in its socket before it is read, so it keeps the verdict "healthy" this much longer than a round does.
 * With `staleMs`, that verdict ends 2.5 seconds after the oldest heartbeat was sent.
 */
export const heartbeatCreditMs = 500;
/** A clock that has moved by more than this ends the rest. */
export const clockJumpMs = 250;

/** Clocks agree within this time, of which an answer may take one second on its way. */
export const clockToleranceMs = 2000;
/** A clock before 2026, the year of this release, was never set. */
export const earliestTimeMs = 1_767_225_600_000;

/** A box that has called from an unknown address is called back there for this long. */
export const callBackMs = 60_000;
/** An address of this box at which no member has called for this long is no longer announced. */
export const calledMs = 10_000;

export const boxesMin = 3;
export const boxesMax = 32;
/** With those that are gone, which are remembered so that they stay away. */
export const membersMax = 1024;
export const nodesPerBoxMax = 64;

/** One step moves about so much data, so that more urgent steps need not wait long. */
export const moveBytesMax = 256 * 2 ** 20;
/** In percent of a primary's share. */
export const slotTolerance = 1;

/** A healthy site reports no smaller change of a node's memory. `atoll status` shows tenths of a megabyte. */
export const usedBytesTolerance = 48 * 1024;

/** A box takes data only if it has this factor of their size free, and the reserve. */
export const memoryFactor = 1.2;
export const memoryReserveBytes = 32 * 2 ** 20;

/** The shared text; the changes that wait at one box; and the latest ones, which the text remembers so that none runs twice. */
export const sharedTextBytesMax = 256 * 1024;
export const sharedEditsMax = 48;
export const sharedEditIdsMax = 256;
/** A change waits so long for the majority, and then so long for the nodes of the boxes that answer. */
export const sharedEditMsMax = 8000;
export const sharedSpreadMsMax = 1500;
/** Once the majority has promised, it gets so long to store the text. A large one keeps slow boxes busy. */
export const sharedStoreMsMax = 18_000;
/** The names of a box's own users in its report. */
export const ownUsersBytesMax = 8192;

/** A durable shard has at most 15 members. One is the primary, and one place stays free for a copy that moves. */
export const durableReplicasMin = 2;
export const durableReplicasMax = 13;

/** A backup is overdue after half an interval more, and at least this. */
export const backupGraceMsMin = 10_000;
/** The pause after a failed backup doubles from the first to the second, and is at most the interval. */
export const backupRetryMsMin = 5000;
export const backupRetryMsMax = 1_800_000;
/** A box that cannot open the newest backup tries again at least so often. */
export const backupCheckMsMax = 300_000;
/** One that can, so often. */
export const backupProofMs = 3_600_000;

/** If no box claims the uplink for this long, another takes it. */
export const uplinkVacancyMs = 5000;
/** When the uplink has been offline for this long, the other boxes try the centre. */
export const uplinkOfflineMs = 60_000;
/** They repeat that so often. */
export const uplinkCheckEveryMs = 300_000;
/** After another box has reached the centre, the runner has so long to do the same. */
export const uplinkGraceMs = 45_000;
/** The pause before a tool that has died starts again doubles from the first to the second. */
export const uplinkRetryMsMin = 1000;
export const uplinkRetryMsMax = 60_000;

/** For so long after a box's start, name servers may still give old addresses. That of Kubernetes keeps them for 30 seconds. */
export const staleNamesMs = 60_000;
