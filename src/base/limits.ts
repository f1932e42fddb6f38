/**
 * Fixed limits and intervals of the host (the TypeScript side of Atoll), which no directive changes. A few folders have
 * a `limits.ts` of their own.
 */
import { Logged } from "../../assembly/abi.ts";

/** Arguments that a slow log entry keeps. */
export const slowlogArgumentsMax: number = Logged.Arguments;
/** Commands of one slow pipeline that get their own slow log entry. */
export const slowlogBatchMax = 128;

/** Invalidations are collected up to about this many bytes before they are sent. */
export const invalidationBatchBytes = 256 * 1024;
/** If more bytes of invalidations wait for the end of a client's own command, one for all keys replaces them. */
export const invalidationsHeldBytesMax = 16 * 1024 * 1024;

/** A line of MONITOR is sent in pieces of this many bytes. */
export const monitorPieceBytes = 64 * 1024;
/** Prefixes that one client may track, and their total length in bytes. */
export const trackingPrefixesMax = 10_000;
export const trackingPrefixBytesMax = 1024 * 1024;
/** Pairs of key and client that one slice of cleaning the tracking table examines, and the pause after it. */
export const trackingSliceItems = 4096;
export const trackingSweepPauseMs = 50;

/** An idle process may run the next cron call up to this many milliseconds late. */
export const cronSlackMs = 900;

/** Each cron call checks at least this many clients for timeouts (clientsCron). */
export const clientsCronMin = 5;

/** Samples kept for an instantaneous metric, and the time between two of them (STATS_METRIC_SAMPLES). */
export const metricSamples = 16;
export const metricPeriodMs = 100;

/** The curves of HISTORY. A step takes 4 bytes for each series: 36 KB in all. */
export const historyHour = { stepMs: 10_000, steps: 360 } as const;
export const historyDay = { stepMs: 300_000, steps: 288 } as const;
/** Events that a node keeps, and that the dashboard shows. */
export const historyEventsMax = 200;
/** Of these, at most so many are the keeper's, so that its steps do not push the failures out. */
export const keeperEventsMax = 40;
/** What the keeper has awaited for less than this is no event. */
export const keeperPassingMs = 5000;
/** The text of CLUSTER KEEPER and the reason of UPLINK REPORT are cut to this length. */
export const keeperTextBytesMax = 512;
/**
 * A box sends its instructions or a heartbeat every second. After the first time without either, the node no longer
 * calls the site healthy. After the second, it calls the keeper absent.
 */
export const siteHealthMsMax = 2500;
export const keeperAbsentMs = 15_000;
/** A site is at risk when a shard that cannot evict keys uses this share of its memory limit. */
export const nearlyFullShare = 0.99;
/** The default of `atoll up --node-timeout`. */
export const upNodeTimeoutMs = 5000;
/** With that timeout, a durable site replaces a primary whose whole box has been silent for this long. */
export const boxSilenceMs = 2500;
/** A script keeps a node of a site from answering the other nodes for at most this long. */
export const scriptSilenceMsMax = 250;
/** A primary of a site that cannot write its files leaves the keeper so many node timeouts to replace it. */
export const siteHandOverTimeouts = 2;
/** A replica of a site that misses writes connects again if its link is silent for so long. */
export const siteLinkSilenceMsMax = 4000;
/** A node of a cluster that is ok waits at most so long for its box to tell it the site's time. */
export const siteTimeWaitMsMax = 5000;
/** A clock that shows a time before 2026, the year of this release, is assumed never to have been set. */
export const earliestTimeMs = 1_767_225_600_000;
/** The pause before a node tries again to set aside the keys of lost slots. It doubles after each failure. */
export const lostKeysRetryMsMin = 2000;
export const lostKeysRetryMsMax = 600_000;
/** The pause before a durable node records again which of its writes are confirmed. It doubles within a term. */
export const confirmedSaveMsMin = 1000;
export const confirmedSaveMsMax = 300_000;
/** A smaller change of a site's time moves no expiry times. The clocks that agree on that time may be 2 s apart. */
export const siteStepMsMin = 5000;
/** After a longer gap in the wall clock, what has expired is hidden before it is deleted. A reboot takes less. */
export const expiryGapMsMin = 300_000;
/** For this much running time after a gap, `noeviction` keeps hidden keys. A time server has answered by then. */
export const expiryHoldFirmMs = 600_000;
/** A machine with more gaps at once is often switched off, and would refuse writes for much of its running time. */
export const expiryFirmGapsMax = 3;
/** Further gaps are merged with the latest one. */
export const expiryGapsMax = 16;
/** The pause between two saves of the running time doubles, so that even a short run counts at least by half. */
export const expiryHoldSaveMsMin = 10_000;
export const expiryHoldSaveMsMax = 600_000;
/** Slots that a node gets within this time of the last ones are the same event. */
export const slotEventsMergeMs = 60_000;
/** While a node gets to know its cluster, a node that it finds within this time of the last one is no event. */
export const joinsQuietMs = 5000;
/** Nor is what a sentinel finds in this time after its start: a little more than two periods of INFO. */
export const sentinelDiscoveryMs = 25_000;
/** What a node learns by gossip within this time after its start may have happened while it was down. */
export const catchUpMs = 30_000;
/** Two nodes note the same event at most this far apart. */
export const sameEventMs = 5000;
/** The dashboard asks this many nodes for events without a reason, waits this long, and so long after a refusal. */
export const eventNodesPerCall = 3;
export const eventsWaitMs = 300;
export const eventsRetryMs = 600_000;
/** It chooses these nodes by a census of at most this age. */
export const censusRecentMs = 3000;
/** Of another node's reply to HISTORY EVENTS. */
export const eventListBytesMax = 256 * 1024;

/** Longer process titles are cut to this many bytes. */
export const processTitleBytesMax = 4096;

/** Of the machine's memory, the runtime and the host's buffers get this much before the engine gets its budget. */
export const hostBytesKept = 32 * 1024 * 1024;
/** A client's name, and the name and version of its library. The slow log and the ACL log keep copies. */
export const clientNameBytesMax = 1024;
/** Each possible database takes this much of the engine's memory: an address and a bit. */
export const bytesPerDatabase = 4.125;
/** With more, the list of databases would take over half of the engine's addresses. */
export const databasesMax = 500_000_000;
/** A configuration with its included files, or an ACL file. Lines that define a user count only towards the last. */
export const settingsFileBytesMax = 16 * 1024 * 1024;
export const settingsLinesMax = 250_000;
export const settingsLineBytesMax = 2 * 1024 * 1024;
export const usersFileBytesMax = 512 * 1024 * 1024;
/** What clients may set is smaller, so that the file of CONFIG REWRITE can be read again. */
export const settingValueBytesMax = 256 * 1024;
/** What ACL SETUSER accepts for one user, and for all. */
export const userBytesMax = 1024 * 1024;
export const usersBytesMax = 12 * 1024 * 1024;
/** The part of a node's budget for the rules of all users, as text. In memory they take several times that. */
export const usersShare = 1 / 128;
/** The least memory with which the engine works. */
export const engineBytesMin = 16 * 1024 * 1024;
/** How long a primary of a site holds its writes back while it waits for an extra replica to give way. */
export const siteWriteHoldMsMax = 10_000;
/** The rest of a command that does not fit into memory is discarded until it pauses this long, for at most 30 s. */
export const lingerCheckMs = 500;
export const lingerChecksMax = 60;

/** Milliseconds of active expiry per turn of the event loop. Clients are served between two slices. */
export const expireSliceMs = 1;

/** Keys that one call into the engine examines during a slice of expiry or lazy freeing. */
export const expireSliceKeys = 64;
export const lazyFreeSliceKeys = 512;
/** Buckets of a table being resized that one call into the engine moves. */
export const moveSliceBuckets = 64;

/** Milliseconds per turn for deleting keys of slots that other nodes have taken over. */
export const slotDeletionMs = 2;

/** Milliseconds per turn for executing the input of clients that send a lot at once. */
export const inputSliceMs = 2;
/**
 * Even in a turn that is used up, a client's host commands run this long, so that a pipeline's replies leave together.
 */
export const hostCommandsMsMin = 0.2;

/**
 * The primary's replication stream is passed to the engine in pieces of `streamPieceBytes`. Reading from the primary
 * pauses while more than `streamAheadBytesMax` wait for a later turn.
 */
export const streamPieceBytes = 32 * 1024;
export const streamAheadBytesMax = 1024 * 1024;

/**
 * Bytes of unread replies at which a client's next commands have to wait. Its input is still read meanwhile, because
 * many clients send a whole long pipeline before they read the first reply.
 */
export const repliesAheadBytesMax = 16 * 1024 * 1024;
/** The same while memory for clients is short. A client that holds no more is never closed to make room. */
export const modestClientBytes = 64 * 1024;
/**
 * All clients together may hold what the data leaves of the node's budget, but at least this share of it, and these
 * bytes.
 */
export const clientsShareMin = 1 / 4;
export const clientsBytesMin = 16 * 1024 * 1024;
/** A reply that the host builds is held this many times, until it is sent. */
export const hostReplyCopies = 3;
/** The part of a node's budget that the texts of loaded scripts, of cached ones, and of libraries may each take. */
export const scriptTextShare = 1 / 64;
/** The least that each may take on a small machine, and the most that the cache of EVAL takes on a large one. */
export const scriptTextBytesMin = 2 * 1024 * 1024;
export const evalTextBytesMax = 32 * 1024 * 1024;
/** Memory that one instance of Lua may use. A script that needs more gets an error. */
export const luaBytesMax = 512 * 1024 * 1024;

/** Bytes that may still arrive after reading was paused. The connection is closed when there are more. */
export const heldInputBytesMax = 64 * 1024 * 1024;

/**
 * A client that waits for a key is still read from, so that its disconnection is noticed, until this many bytes of
 * further commands are held.
 */
export const readAheadBytesMax = 64 * 1024;

/**
 * A tunnel for plain clients takes no more of their data while `tunnelAheadBytesMax` are unsent. Its other frames are
 * small, and reach `tunnelUnsentBytesMax` only if the other node does not read. The tunnel ends then.
 */
export const tunnelAheadBytesMax = 256 * 1024;
export const tunnelUnsentBytesMax = 64 * 1024 * 1024;
/** Of one reply to the commands that open a tunnel. */
export const tunnelGreetingBytesMax = 4096;
/** Each end of a tunnel sends this many pings per node timeout. */
export const tunnelPingsMax = 4;
/**
 * The number of node timeouts for which an owner keeps the tunnel of a silent node. If that node was only stalled, and
 * returns within this time, its clients stay connected.
 */
export const ownerTunnelTimeoutsMax = 4;
/** The shortest time between two pings. During a long script a node shows this often that it is alive. */
export const tunnelScriptPongMs = 50;
/**
 * A plain client waits for a way to the data for the node timeout and this long. Of its input, about this much is read
 * meanwhile.
 */
export const plainWaitExtraMs = 5000;
export const plainWaitingBytesMax = 64 * 1024;
/** A waiting client that closes more than this long after its last request has given up. Its requests are dropped. */
export const plainGiveUpMs = 250;
/** A plain client whose input or whose way has ended has this long to get its last replies. */
export const plainEndingMsMax = 30_000;
/** A node that stops waits at most this long until its plain clients and REST requests have their last replies. */
export const drainMsMax = 3000;
export const drainPollMs = 10;
/** A former primary stops only when other nodes have forwarded no command to it for this long. */
export const drainQuietMs = 100;
/** When a node sends a plain client away, it discards that client's input for at most this long before it closes. */
export const plainLingerMs = 100;
/** The same for a client that has recently sent commands, if it can see the end of its connection meanwhile. */
export const plainBusyLingerMs = 500;
/** How long a plain client in a tunnel waits for the last replies of a former primary. */
export const plainFateWaitMs = 500;
/**
 * A cluster must have had a single shard for this long before its spread clients are made to reconnect. So they are not
 * closed between two attempts to move the first slots away.
 */
export const plainOneShardMs = 3000;
/** A node that is no longer the only primary keeps its tunnels this long for the last replies. */
export const tunnelRetireMsMax = 1000;
/** How much of a new client's input is kept until the primary admits it. Flow control usually stops it earlier. */
export const tunnelKeptBytesMax = 1024 * 1024;
/** A primary that has refused a tunnel is asked again after this long. */
export const tunnelRefusedMs = 1000;
/** Without new clients, that primary is asked this often, for the sake of those that are spread. */
export const tunnelProbeMs = 60_000;

// Forwarding to several shards.

/** Commands of one client that are on their way: at first, and at most. Large replies lower the number. */
export const forwardedCallsFirst = 64;
export const forwardedCallsMax = 1024;
/** A client's next command waits while this many bytes of its commands are on their way. */
export const forwardedInputBytesMax = 256 * 1024;
/** About this many bytes are expected in reply to the commands of one client that are on their way. */
export const forwardedWindowBytes = 4 * 1024 * 1024;
/** A client is closed when this many bytes of replies wait for it, and another comes that cannot be fetched again. */
export const forwardedBacklogBytesMax = 64 * 1024 * 1024;
/** Of the reply to KEYS, from all shards together. */
export const spannedKeysBytesMax = 64 * 1024 * 1024;
/** Replies to one client, and commands to one node, are collected up to this many bytes before they are sent. */
export const forwardedBatchBytes = 16 * 1024;
/** The first replies to a pipeline wait at most this long for those of other shards, to leave in one write. */
export const forwardedFlushMsMax = 2;
/** A command waits for its owner twice the node timeout and this long. */
export const forwardPatienceMsExtra = 3000;
/** The longest pause before a refused command is sent again. */
export const forwardRetryMsMax = 50;
/** Forwarded commands stop waiting for a replaced primary once it has left a ping unanswered for this long. */
export const replacedSilenceMs = 1000;
/** For this long after an election, plain clients are told of a replica even if none follows the winner yet. */
export const replicasRegroupMs = 5000;
/** A client is closed when so many links have ended with one of its reads: the read itself may be what ends them. */
export const forwardLossesMax = 3;
/** For this long after a client has waited for a node in vain, its next commands do not wait for that node. */
export const forwardGivenUpMs = 1000;
/** A blocking command that a node has kept for this long was served, so its next refusal begins a new wait. */
export const forwardServedMs = 1000;
/** An idle link shows that it is alive at least this often, because the `timeout` of the other node is not known. */
export const linkKeepAliveMs = 10_000;
/** The pause before a subscription is tried again on a node that has refused the login. */
export const feedRefusedMs = 1000;
/** A feed ends if its owner takes this long to answer. That closes all its clients, so a slow script must not do it. */
export const feedReplyMsMax = 60_000;
/** The tunnel to one of several owners is closed when it has had no client for this long. */
export const ownerTunnelIdleMs = 60_000;
/** An owner accepts this many channels in one tunnel for each of its `maxclients`. A client may also need a feed. */
export const ownerChannelsPerClient = 3;
/** To an owner that has no tunnels, each client needs a socket. This many of them are being opened at a time. */
export const ownerDialsMax = 4;
/**
 * A client that has left looks like one that has closed only its sending half. When more than this many of them await a
 * reply, those whose commands have not advanced since the last cron are closed.
 */
export const leavingClientsMax = 32;
/**
 * For this long after a sign that a slot moves key by key, no command can overtake another one that it may depend on.
 */
export const movingCautionMs = 10_000;
/** A link for commands beside those of clients, such as CLIENT UNBLOCK, takes new ones for this long. */
export const sideLinkLifeMs = 1000;
/** A forwarded reply up to this size is accepted even when other clients hold all memory for replies. */
export const forwardedSlackBytes = 1024 * 1024;
/** How often the deadlines of the sockets to owners are checked. */
export const ownerWatchMs = 500;
/** Subscriptions of one client that a cron compares with the owners of their slots, on average. */
export const feedNamesPerCron = 1000;
/** A new site, or a new cluster with a plain port, has as many databases as a single server. */
export const plainDatabases = 16;
/** A query by labels: how long a shard that the bus hears may work on its part, and the bytes of all parts. */
export const queryPartMsMax = 60_000;
export const queryPartsBytesMax = 512 * 1024 * 1024;
/** The longest pause before such a query asks again, and between two checks of the nodes that it waits for. */
export const queryRetryMsMax = 128;
/** Its links serve further queries for this long after their login. So many of them may wait for one. */
export const queryLinkLifeMs = 60_000;
export const queryLinksIdleMax = 256;
/** Ranges of slots that one call of SCAN visits. */
export const scanRangesMax = 64;
/** Steps that one call of SCAN takes to reach a cursor below 2^53. */
export const scanStepsMax = 1024;
/**
 * Keys that one call of SCAN examines despite a smaller COUNT, to reach the end of a slot and so a cursor below 2^31.
 */
export const scanSlotKeysMax = 512;

/** The dashboard's search for keys: COUNT of one SCAN, the nodes that are asked at once, and the pause after that. */
export const keySearchCountMax = 2000;
export const keySearchNodesMax = 8;
export const keySearchPauseMs = 5;
/** It stops after it has looked at so many keys, until the user asks for more. */
export const keySearchBudget = 1_000_000;
/** The names that it keeps, and their bytes. */
export const keyListCountMax = 10_000;
export const keyListBytesMax = 32 * 1024 * 1024;
/** A key with a longer name is listed without details; and the same for opening it, as its name is in the address. */
export const keyListedNameBytesMax = 1024;
export const keyOpenedNameBytesMax = 64 * 1024;
/**
 * The dashboard draws so many time series together, one for each of its colours; and of each so many samples or
 * buckets.
 */
export const seriesCurvesMax = 8;
export const seriesPointsMax = 500;
/** The dashboard loads and edits a value up to this size as a whole. A page of elements aims at the same size. */
export const wholeValueBytesMax = 1024 * 1024;
/** The same for editing with escapes, which make the text up to four times as long. */
export const escapedValueBytesMax = 128 * 1024;
/** Calls of HSCAN and the like for one page of elements, and their COUNT with a pattern. */
export const elementScansMax = 50;
export const elementScanCountMax = 1000;
/** Attempts at a transaction whose key others keep changing. */
export const editAttemptsMax = 10;

/** Bytes of published messages that wait to be sent; and the same bytes counted once per subscriber. */
export const outboxBytesMax = 256 * 1024;
export const outboxCopiedBytesMax = 8 * 1024 * 1024;

/** Channels whose matching patterns are cached, and the longest channel name that is cached, in bytes. */
export const routesMax = 1024;
export const routeNameBytesMax = 1024;

/** Distinct error codes counted for INFO errorstats. Redis stops at 128 too, because scripts can invent codes. */
export const errorCodesMax = 128;

/** One step of a snapshot encodes at most about this many bytes. A slice consists of several steps. */
export const snapshotStepBytesMax = 64 * 1024;
/**
 * Steps start with this many bytes. They double while a step takes less than `snapshotStepMs`, because code that has
 * not run yet is slow, and are halved when one takes longer than `snapshotSliceMs`, the time for snapshots per turn.
 */
export const snapshotStepBytesMin = 4 * 1024;
export const snapshotStepMs = 0.25;
export const snapshotSliceMs = 1;
/** The time per turn while a client waits for a value to be saved. */
export const snapshotUrgentSliceMs = 3;

/** A replica's connection gets no more snapshot data while it holds this many unsent bytes. */
export const snapshotAheadBytesMax = 1024 * 1024;

/** The same for all replicas together, because each connection keeps its own copy. */
export const snapshotAheadBytesTotal = 16 * 1024 * 1024;

/**
 * Bytes of the replication stream that are kept in memory for slow replicas. Older ones go to temporary files of
 * `streamFileBytes`, until these hold `streamFilesBytesMax` together.
 */
export const streamMemoryBytesMax = 32 * 1024 * 1024;
export const streamFileBytes = 64 * 1024 * 1024;
export const streamFilesBytesMax = 16 * 1024 * 1024 * 1024;

/** Files are read in chunks of this many bytes. */
export const loadChunkBytes = 256 * 1024;
/** A longer rollback is set aside without a check of whether it has only undone the deletion of expired keys. */
export const undoneDeletionsBytesMax = 1024 * 1024;
/**
 * Milliseconds of loading between two turns for clients. At the start of the process the slices are longer, because no
 * client has waited yet.
 */
export const loadSliceMs = 4;
export const startLoadSliceMs = 20;
/** A long load writes its progress to the log this often. */
export const loadLogPeriodMs = 2000;
/**
 * Bytes of the RDB file loaded between two checks of the clock: a few thousand keys, which take a millisecond or two.
 */
export const loadStepBytes = 64 * 1024;

/**
 * appendfsync everysec: milliseconds between two syncs; how long writes may wait for a running one; and how many bytes
 * may wait for it, or for a full disk.
 */
export const aofSyncPeriodMs = 1000;
export const aofDelayMsMax = 2000;
export const aofHeldBytesMax = 64 * 1024 * 1024;
/** With `aof-preallocate`, the current incremental file is at most this much longer than its log. */
export const aofReserveBytesMax = 128 * 1024;
/** A rewrite leaves so much of the disk free: a box takes a disk with less than 4 MB for full. */
export const rewriteSpareBytes = 5 * 1024 * 1024;
/** A rewrite for lack of room must free at least so much. */
export const rewriteGainBytesMin = 1024 * 1024;
/**
 * The free room is read again when the log has grown by a quarter of its headroom, within these bounds, or after this
 * time.
 */
export const roomPollBytesMin = 128 * 1024;
export const roomPollBytesMax = 16 * 1024 * 1024;
export const roomPollPeriodMs = 1000;
/**
 * A replica compares at most so much of its stream with its journal. It cannot serve the stream from before a longer
 * write.
 */
export const matchedBytesMax = 16 * 1024 * 1024;
/** The append-only file is passed to the engine in pieces of this many bytes. */
export const aofPieceBytes = 64 * 1024;
/**
 * After so many failed rewrites of the append-only file (AOF_REWRITE_LIMITE_THRESHOLD), the next one starts by itself
 * only after this time, which doubles up to the maximum.
 */
export const aofRewriteFailuresMax = 3;
export const aofRewriteRetryMs = 60_000;
export const aofRewriteRetryMsMax = 3_600_000;

/** Milliseconds until a failed BGSAVE is tried again (CONFIG_BGSAVE_RETRY_DELAY). */
export const saveRetryDelayMs = 5000;
/** How often a server that cannot write to `dir` checks whether it can now. */
export const saveCheckPeriodMs = 1000;

/** Milliseconds between two returns of free memory to the system, and the length of each. */
export const purgePeriodMs = 1000;
export const purgeSliceMs = 1;

/** Defragmentation in the background works for this many milliseconds, and then rests for that many. */
export const defragSliceMs = 1;
export const defragRestMs = 9;

/** The part of a node's budget that each of the host's buffers for writes may use, and its least size. */
export const bufferShare = 1 / 32;
export const bufferBytesMin = 1024 * 1024;

/** Writes wait at most this many milliseconds for a snapshot that makes no progress. Then the snapshot fails. */
export const snapshotStallMsMax = 2000;

/**
 * MIGRATE writes payloads for `migrationSliceMs` per turn, in steps of about `migrationStepBytes`, while the target has
 * not confirmed more than `migrationAheadBytes`. It keeps a connection for `migrationConnectionMs`
 * (MIGRATE_SOCKET_CACHE_TTL), and closes one whose reply is longer than `migrationReplyBytesMax`. When its client has
 * left, it waits only `migrationAbandonedMs` for the target.
 */
export const migrationSliceMs = 1;
export const migrationStepBytes = 64 * 1024;
export const migrationAheadBytes = 16 * 1024 * 1024;
/** How often `atoll cluster import` sends a key that clients keep changing. */
export const importAttemptsMax = 10;
export const migrationConnectionMs = 10_000;
export const migrationAbandonedMs = 1000;
export const migrationReplyBytesMax = 64 * 1024;

/**
 * Migration of slots: the snapshot stops while so many bytes wait for the target, and the job fails when writes of
 * `exportHeldBytesMax` wait. Slots are handed over when fewer than `exportLagBytes` were written while the target
 * caught up. Writes are then paused, for two steps of at most `exportPauseMsMax` each.
 */
export const exportAheadBytes = 4 * 1024 * 1024;
export const exportHeldBytesMax = 256 * 1024 * 1024;
export const exportLagBytes = 256 * 1024;
export const exportPauseMsMax = 10_000;
/** The target takes the slots only so long after its last reply. The source must learn of it within its pause. */
export const importTakeOverMsMax = exportPauseMsMax / 2;
/**
 * After this many node timeouts, a silent target counts as failed, other nodes reach it, or the source is in a
 * minority.
 */
export const exportSilenceNodeTimeouts = 3;
/** A migration waits so long for a cluster that is down: enough for a failover, or for a node that has just started. */
export const migrationDownNodeTimeouts = 3;
export const migrationDownMsMin = 10_000;
/**
 * Migration of slots key by key: keys of one MIGRATE (redis-server stops meanwhile, so it gets few), milliseconds that
 * a node may take for a reply, and for how long and how often a slot is tried again after an error.
 */
export const keyByKeyBatch = 1000;
export const keyByKeyRemoteBatch = 10;
export const keyByKeyReplyMsMax = 60_000;
export const keyByKeyPatienceMs = 10_000;
export const keyByKeyRetryMs = 200;
/** How long another node may take to reply to a command, such as CLUSTER FAILOVER. */
export const peerReplyMsMax = 1000;
/**
 * How long a replica may take to replace a primary that stops, also after the last replica has disconnected, and how
 * often the primary checks it.
 */
export const stepDownMsMax = 5000;
export const stepDownAloneMsMax = 1000;
export const stepDownPollMs = 5;
/**
 * A stopping node that the Sentinel ports have named forwards plain clients for at most this long after its hand-over.
 * That is enough for a library that asks for the primary once a second.
 */
export const lingerMsMax = 1500;
/** It stops earlier when no plain client has been connected for this long. */
export const lingerUnusedMs = 250;
/** How often CLUSTER SETSLOT checks what the replicas know. */
export const replicaViewPollMs = 2;
/** How often the target asks again for slots, until their migration begins. */
export const requestRepeatMs = 2000;
/** A snapshot for other purposes may be running; this is the time until the next attempt. */
export const exportRetryMs = 100;
/** When a node with keys of other nodes' slots asks their owner again, after it got no answer. */
export const leftoversRetryMs = 3000;
/** How often a primary tells its replicas which slots hold only copies, and how long they believe it. */
export const copiesRepeatMs = 1000;
export const copiesValidMs = 3 * copiesRepeatMs;
/** How many slot migrations of a Valkey primary a replica keeps track of. It does not hide the keys of further ones. */
export const followedMovesMax = 256;

/**
 * Unsent replies to a client that has not logged in. Anybody could fill the memory otherwise (CVE-2025-21605 of Redis).
 */
export const unauthenticatedOutputBytesMax = 1024;

/** The client looks at this much of its standard input, at most, to find the encoding and the line ends. */
export const inputHeadBytesMax = 1024 * 1024;

// Links to other servers.

/** One reply: as long as the runtime's longest string, and as deep as the replies of scripts can be. */
export const replyBytesMax = 2 ** 31 - 1;
export const replyDepthMax = 10_000;
/** More than any reply that `atoll up` and `atoll ping` ask for, and than the line before an RDB file. */
export const shortReplyLimits = { bytesMax: 64 * 1024 * 1024, depthMax: 32 };
/** What may wait in one link: requests for their replies, and bytes for the socket. */
export const linkRequestsMax = 100_000;
export const linkUnsentBytesMax = 256 * 1024 * 1024;

// The control socket of a box.

/** One request or reply. The longest lists the slots of all nodes. */
export const boxControlBytesMax = 16 * 1024 * 1024;
export const boxControlLinksMax = 64;

/** A box begins its log, or that of a node, anew beyond this size. */
export const boxLogBytesMax = 8 * 1024 * 1024;

// HTTP.

/** The URL and the headers of a request. */
export const httpHeadBytesMax = 16 * 1024;
/** Only REST and the calls of the dashboard get longer bodies, and only after a login. */
export const httpBodyBytesMax = 4096;
/** More of a body is read only when its route asks for it. So much must then arrive within each `http-timeout`. */
export const httpEagerBodyBytesMax = 16 * 1024;
/** While the bodies and the unsent responses of other connections take this much, long bodies are refused. */
export const httpHeldBytesMax = 128 * 1024 * 1024;
/**
 * The port may hold twice that in all, or less on a small machine. It counts on this much room, whatever other clients
 * hold.
 */
export const httpHeldBytesMin = 8 * 1024 * 1024;
/** Replies leave this much of the port's memory to garbage that the runtime has not freed yet. */
export const httpGarbageBytes = 40 * 1024 * 1024;
/** Input is parsed in slices of this length. It bounds the pipelined requests that wait as objects. */
export const httpParseBytesMax = 4096;
/** Connections above `http-max-connections` that are kept until their request is known. */
export const httpSpareConnectionsMax = 16;
/** For how long the rest of a refused request is read and dropped. */
export const httpLingerSeconds = 5;

// REST.

/** Arguments of all commands of one request. */
export const restArgumentsMax = 1024 * 1024;
/** All replies to one request, in RESP. */
export const restReplyBytesMax = 64 * 1024 * 1024;
/** Events that wait for the peer of one stream. */
export const restEventBytesMax = 8 * 1024 * 1024;
/** A request whose commands are not answered in this time fails. */
export const restWaitSecondsMax = 60;
/**
 * How often commands that have not run are sent again, and how long the nodes get to agree on a primary before that.
 */
export const restResendsMax = 6;
export const restResendMs = 100;
/** The first pause is short, because this node usually knows the new primary by then. */
export const restFirstResendMs = 10;
/** How long a tunnel to a former primary stays open, so that its requests learn whether they have run. */
export const restFateWaitMs = 2000;
/** Clients that are kept for later requests, each for two seconds at most. */
export const restIdleClientsMax = 512;
/** Checked credentials that are remembered. */
export const restCallersMax = 1024;
/** An event stream gets a comment after this time, so that proxies keep it open. */
export const restKeepAliveSeconds = 5;
/** An event stream in a cluster waits this long before it replaces a client that was closed. */
export const restResubscribeMs = 250;

// The dashboard's server.

/** Sessions of all users. */
export const dashboardSessionsMax = 256;
/** The nodes that one session can approve for its password. */
export const dashboardApprovalsMax = 1024;
/** A session ends this long after its last call, and this long after its login. */
export const dashboardSessionIdleMs = 60 * 60_000;
export const dashboardSessionMsMax = 12 * 60 * 60_000;
/** Wrong passwords: so many at once, and then one in each interval. For one address, and for all together. */
export const dashboardAttemptsOfOne = { count: 10, everyMs: 6000 } as const;
export const dashboardAttemptsOfAll = { count: 100, everyMs: 1000 } as const;
/** Batches of one call, and the elements of all lists and maps in its body. */
export const dashboardBatchesMax = 2048;
export const dashboardElementsMax = 256 * 1024;
/** A reply of another node that this node decodes itself, which can take many times its size. */
export const dashboardDecodedBytesMax = 1024 * 1024;
/** Replies to one batch, to one call, and to all calls that are not answered yet. */
export const dashboardBatchBytesMax = 16 * 1024 * 1024;
export const dashboardCallBytesMax = 32 * 1024 * 1024;
export const dashboardHeldBytesMax = 128 * 1024 * 1024;
/** Connections that the batches of one session share for one target. */
export const dashboardSharedMax = 3;
/** Open lines of one session, and those that are remembered as lost. */
export const dashboardLinesMax = 16;
export const dashboardLostLinesMax = 64;
/** A connection is closed after so much silence: until the login is done, while a batch waits, while a line waits. */
export const dashboardLoginMsMax = 2000;
export const dashboardReplyMsMax = 5000;
export const dashboardLineReplyMsMax = 60_000;
/** An unused connection, and an unused line, are closed after this time. */
export const dashboardIdleMsMax = 20_000;
export const dashboardLineIdleMsMax = 5 * 60_000;
/** A node that was silent, or has refused a login, is remembered for this time. */
export const dashboardFailureKeptMs = 5000;
/** A batch waits only this long for a node that was silent. */
export const dashboardRetryMsMax = 200;

// The dashboard's actions.

/** A job keeps so many lines of output, each cut to this length. */
export const jobLinesMax = 200;
export const jobLineLengthMax = 400;
/** The result of `atoll cluster`, which lists all nodes with their slots. */
export const jobResultBytesMax = 1024 * 1024;
/** A job that waits for a node asks this often. */
export const jobPollMs = 100;
/** A job without progress for this time is stopped. That is checked every `jobWatchMs`. */
export const jobStallMsMax = 30 * 60_000;
export const jobWatchMs = 5000;
/** In a failover without a cluster, writes pause this long at most while the replica catches up. */
export const jobCatchUpMsMax = 5000;
/** The wait for a sentinel's failover; longer than its usual `failover-timeout`. */
export const jobSentinelMsMax = 200_000;
/** After it was told to stop, `atoll cluster --progress` has this long to complete the slot that it is moving. */
export const toolStopMsMax = 60_000;
/** A shutdown waits only this long for that, because supervisors do not wait long either. */
export const jobShutdownMsMax = 5000;

// The dashboard's census of the nodes.

/** A census waits this long for other nodes; up to so many times, while their answers keep coming. */
export const censusWaitMs = 600;
export const censusWaitsMax = 5;
/** A request is given up after this time. Until then the node gets no other. */
export const censusReplyMsMax = 5000;
/** A node that has refused the user is not asked again for this long. */
export const censusDenialMs = 60_000;
/** For how long the nodes of a census may be addressed without a new one. */
export const censusKnownMs = 10_000;
/** A fleet with more nodes gets a census only every `censusRestMs`, while all of them are up. */
export const censusEagerNodesMax = 32;
export const censusRestMs = 5000;
/** Outside of a cluster, a replica that has gone is shown for this long. */
export const censusMissedMs = 10 * 60_000;
/** Servers that are found by following replication. */
export const censusServersMax = 128;

// The sites of a centre, in the dashboard and the metrics.

/** The pause between two searches of all keys is a multiple of a search's duration, within these bounds. */
export const sitesSearchRest = { factor: 100, msMin: 60_000, msMax: 3_600_000 } as const;
/** The pause after a search that has failed, and after slots have moved. */
export const sitesSearchRetry = { factor: 10, msMin: 2000, msMax: 300_000 } as const;
/** A request waits this long for a search, and a scrape this long for the search and the records together. */
export const sitesSearchWaitMs = 1000;
export const sitesScrapeMsMax = 4000;
/** The dashboard remembers the sites for this many users. */
export const sitesUsersMax = 16;

// TLS.

/** How much is read and decrypted at once. A command that arrives in one read is not collected in a buffer first. */
export const tlsReadBytesMax = 256 * 1024;
/** How much is encrypted at once. If the socket does not accept it, it is kept, and nothing more is encrypted. */
export const tlsWriteBytesMax = 64 * 1024;
/** Only a peer that provokes messages of TLS itself without reading them causes more unsent bytes. */
export const tlsUnsentBytesMax = 4 * tlsWriteBytesMax;
/** For links between servers, and for the tools. Clients have `timeout` and `maxclients` instead. */
export const tlsHandshakeSecondsMax = 15;

// Sentinel.

/** Replicas of one primary that a sentinel keeps, and as many other sentinels. Further ones are ignored. */
export const sentinelMembersMax = 1024;
/** Host names whose addresses a sentinel keeps. */
export const sentinelNamesMax = 16_384;
/** Warnings about one primary that a sentinel remembers, so as to log each once. */
export const sentinelWarningsMax = 4096;
/** With so many requests unanswered, a server gets no further pings and hellos. */
export const sentinelPendingMax = 100;
/** One reply to a sentinel. INFO is the largest. */
export const sentinelReplyBytesMax = 4 << 20;
/** Scripts that wait or run, and those that run at once. */
export const sentinelScriptsMax = 256;
export const sentinelRunningScriptsMax = 16;

/** `INFO hidden-series` lists this many time series, and shows this many bytes of their keys. */
export const hiddenSeriesListedMax = 1000;
export const hiddenListKeyBytesMax = 256 * 1024;
/** A longer key is left out of the sentence about hidden samples, which must fit into the report of a box. */
export const hiddenExampleKeyLengthMax = 200;
/** How often series with hidden samples are counted if there are many, and how often the log may mention them. */
export const hiddenCountPeriodMs = 5000;
export const hiddenLogPeriodMs = 60_000;

/** The session of a restore (CLIENT RESTORING) ends when its client has been silent for this long. */
export const restoreSilenceMsMax = 60_000;

/** The reply to ACL LIST or ACL USERS is kept for the next call, if its lines have at most this many bytes. */
export const keptUserListBytesMax = 1024 * 1024;
