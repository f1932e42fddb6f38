/** Limits of the replication core, with their units and their names in Redis 7.0. */

/** The smallest replication backlog, in bytes (CONFIG_REPL_BACKLOG_MIN_SIZE in server.h). */
export const BACKLOG_BYTES_MIN = 16 * 1024;

/** A backlog segment is a sixteenth of the backlog, but within these bounds, in bytes. */
export const SEGMENT_BYTES_MIN = 16 * 1024;
export const SEGMENT_BYTES_MAX = 1024 * 1024;

/** The number of hexadecimal digits of a replication ID and of an EOF mark (CONFIG_RUN_ID_SIZE). */
export const REPLID_LENGTH = 40;

/** The longest line of the handshake and of the bulk header, in bytes (readSyncBulkPayload reads at most 1024). */
export const HANDSHAKE_LINE_BYTES_MAX = 1024;

/** The longest `REPLCONF ip-address`, in bytes (NET_HOST_STR_LEN - 1 in server.h). */
export const ANNOUNCED_IP_BYTES_MAX = 255;

/** While the RDB file is being loaded, reading from the primary stops when more stream bytes than this are held. */
export const HELD_STREAM_BYTES_MAX = 4 * 1024 * 1024;

/**
 * The greatest offset in bytes at which a stream may begin. The same number of bytes can follow before numbers become
 * inexact: 2^52 bytes are 4 PiB, which takes 50 days at 1 GB/s.
 */
export const OFFSET_START_MAX = 2 ** 52;

/** The period of replicationCron, in milliseconds. */
export const CRON_PERIOD_MS = 1000;

/**
 * When ticks are infrequent, the replication cron may run this many milliseconds early, which saves an extra wake-up.
 */
export const CRON_EARLY_MS_MAX = 120;

/**
 * The backoff after consecutive failed synchronizations, in milliseconds: a replica waits 2, 4, 8 ... times
 * `RETRY_MS_MIN`, up to `RETRY_MS_MAX`.
 */
export const RETRY_MS_MIN = 1000;
export const RETRY_MS_MAX = 60_000;

/** The maximum length, in bytes, of the message that explains why a replica is missing data. */
export const MISSING_DATA_TEXT_MAX = 1024;

/**
 * In a site, a replica waits this long after a client has written to it before it requests a full sync, so that one
 * sync covers a burst of such writes.
 */
export const CLIENT_WRITE_DELAY_MS = 5 * 60_000;
