/** Defines the directives that tune the data types. The comment on each one is its description in the manual. */
import { integer, memory, natural64, range, text, textWhere } from "../kinds.ts";
import { int32Max, int32Min } from "../numbers.ts";
import { eventClasses } from "../special.ts";

const isFraction = (value: string): boolean => Number(value) > 0 && Number(value) < 1;

/** Encodings of the data types, sorting, and keyspace notifications. */
export const typeDirectives = {
  /** The maximum number of fields of a hash in the compact encoding. */
  "hash-max-listpack-entries": integer(512, natural64, "count", {
    alias: "hash-max-ziplist-entries",
  }),
  /** The maximum length of a field's name or value in a hash in the compact encoding. */
  "hash-max-listpack-value": memory(64, natural64, { alias: "hash-max-ziplist-value" }),
  /** The size of the blocks in which a list is stored: a number of elements, or -1 to -5 for 4, 8, 16, 32 or 64 KB. */
  "list-max-listpack-size": integer(-2, range(int32Min, int32Max), "count", {
    alias: "list-max-ziplist-size",
  }),
  /** The maximum number of members of a set of integers in the compact encoding. */
  "set-max-intset-entries": integer(512, natural64, "count"),
  /** The maximum number of members of a sorted set in the compact encoding. */
  "zset-max-listpack-entries": integer(128, natural64, "count", {
    alias: "zset-max-ziplist-entries",
  }),
  /** The maximum length of a member of a sorted set in the compact encoding. */
  "zset-max-listpack-value": memory(64, natural64, { alias: "zset-max-ziplist-value" }),
  /** The size beyond which a HyperLogLog changes from the sparse to the dense encoding. */
  "hll-sparse-max-bytes": memory(3000, natural64),
  /** The maximum size of the blocks in which a stream is stored. */
  "stream-node-max-bytes": memory(4096, natural64),
  /** The maximum number of entries in each block of a stream. */
  "stream-node-max-entries": integer(100, natural64, "count"),
  /**
   * How long a stream remembers a message of an idempotent `XADD` to detect duplicates, unless `XCFGSET` overrides it.
   */
  "stream-idmp-duration": integer(100, range(1n, 86400n), "seconds"),
  /** How many messages of each idempotent producer a stream remembers, unless `XCFGSET` overrides it. */
  "stream-idmp-maxsize": integer(100, range(1n, 10000n), "count"),
  /**
   * The default rate of false positives for a new Bloom filter, above 0 and below 1; more than 0.25 is treated as 0.25.
   */
  "bf-error-rate": text("0.01", { schema: textWhere([isFraction, "not-a-fraction"]) }),
  /** The default number of items that the first layer of a new Bloom filter holds. */
  "bf-initial-size": integer(100, range(1n, 1n << 30n), "count"),
  /**
   * The default factor by which each further layer of a Bloom filter is larger; with 0, a full filter refuses new
   * items.
   */
  "bf-expansion-factor": integer(2, range(0n, 32768n), "count"),
  /** The locale for sorting strings; Atoll always compares bytes, and warns about a locale that sorts differently. */
  "locale-collate": text(""),
  /** The classes of key events that the server publishes to subscribers, such as `Ex` for expirations. */
  "notify-keyspace-events": eventClasses(),
};
