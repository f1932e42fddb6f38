/** Starts the special mode of `atoll cli` that an option such as `--scan` selects. */

import type { Conversation } from "../conversation.ts";
import type { Mode } from "../options.ts";

type Run = (conversation: Conversation) => Promise<number>;

const modes: Readonly<Record<Mode, () => Promise<Run>>> = {
  bigkeys: async () => (await import("./big-keys.ts")).findBigKeys,
  "functions-rdb": async () => (await import("./rdb.ts")).fetchRdb,
  hotkeys: async () => (await import("./hot-keys.ts")).findHotKeys,
  "intrinsic-latency": async () => (await import("./intrinsic.ts")).measureIntrinsicLatency,
  keystats: async () => (await import("./key-statistics.ts")).showKeyStatistics,
  latency: async () => (await import("./latency.ts")).measureLatency,
  "latency-dist": async () => (await import("./latency-spectrum.ts")).showLatencySpectrum,
  "lru-test": async () => (await import("./lru-test.ts")).testLru,
  memkeys: async () => (await import("./big-keys.ts")).findBigKeys,
  pipe: async () => (await import("./pipe.ts")).pipeInput,
  rdb: async () => (await import("./rdb.ts")).fetchRdb,
  replica: async () => (await import("./replica.ts")).followAsReplica,
  scan: async () => (await import("./scan.ts")).listKeys,
  stat: async () => (await import("./stat.ts")).showStatistics,
};

/** Returns the exit code. */
export async function runMode(conversation: Conversation, mode: Mode): Promise<number> {
  const run = await modes[mode]();
  if (mode !== "intrinsic-latency" && !(await conversation.connect())) return 1;
  return run(conversation);
}
