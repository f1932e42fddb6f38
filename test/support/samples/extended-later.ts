import { words } from "../../../src/commands/flags.ts";

/** Commands of Redis 7.0 whose flags or options are those of later versions. Tests compare their rows with Valkey's. */
export const extendedLater: readonly string[] = [
  "blmove blpop brpop brpoplpush bzpopmax bzpopmin wait",
  "bgsave client|kill client|list cluster|replicate cluster|setslot shutdown",
].flatMap(words);
