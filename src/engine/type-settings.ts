import { Setting } from "../../assembly/settings.ts";

/** The directives that decide how values are stored. */
export const typeSettings = [
  ["hash-max-listpack-entries", Setting.HashMaxListpackEntries],
  ["hash-max-listpack-value", Setting.HashMaxListpackValue],
  ["list-max-listpack-size", Setting.ListMaxListpackSize],
  ["set-max-intset-entries", Setting.SetMaxIntsetEntries],
  ["zset-max-listpack-entries", Setting.ZsetMaxListpackEntries],
  ["zset-max-listpack-value", Setting.ZsetMaxListpackValue],
  ["stream-node-max-bytes", Setting.StreamNodeMaxBytes],
  ["stream-node-max-entries", Setting.StreamNodeMaxEntries],
  ["stream-idmp-duration", Setting.StreamIdmpDuration],
  ["stream-idmp-maxsize", Setting.StreamIdmpMaxSize],
  ["hll-sparse-max-bytes", Setting.HllSparseMaxBytes],
] as const;
