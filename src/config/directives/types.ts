import { integer, memory, natural64, range, text, textWhere } from "../kinds.ts";
import { int32Max, int32Min } from "../numbers.ts";
import { eventClasses } from "../special.ts";

const isFraction = (value: string): boolean => Number(value) > 0 && Number(value) < 1;

/** Encodings of the data types, sorting, and keyspace notifications. */
export const typeDirectives = {
  "hash-max-listpack-entries": integer(512, natural64, "count", {
    alias: "hash-max-ziplist-entries",
  }),
  "hash-max-listpack-value": memory(64, natural64, { alias: "hash-max-ziplist-value" }),
  "list-max-listpack-size": integer(-2, range(int32Min, int32Max), "count", {
    alias: "list-max-ziplist-size",
  }),
  "set-max-intset-entries": integer(512, natural64, "count"),
  "zset-max-listpack-entries": integer(128, natural64, "count", {
    alias: "zset-max-ziplist-entries",
  }),
  "zset-max-listpack-value": memory(64, natural64, { alias: "zset-max-ziplist-value" }),
  "hll-sparse-max-bytes": memory(3000, natural64),
  "stream-node-max-bytes": memory(4096, natural64),
  "stream-node-max-entries": integer(100, natural64, "count"),
  "stream-idmp-duration": integer(100, range(1n, 86400n), "seconds"),
  "stream-idmp-maxsize": integer(100, range(1n, 10000n), "count"),
  "bf-error-rate": text("0.01", { schema: textWhere([isFraction, "not-a-fraction"]) }),
  "bf-initial-size": integer(100, range(1n, 1n << 30n), "count"),
  "bf-expansion-factor": integer(2, range(0n, 32768n), "count"),
  "locale-collate": text(""),
  "notify-keyspace-events": eventClasses(),
};
