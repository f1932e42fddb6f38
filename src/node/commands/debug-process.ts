/** The DEBUG subcommands that end the process. */
import { AssertionError } from "../../base/assert.ts";
import { error, integer, type ReplyValue } from "../../base/redis/reply.ts";
import { rewriteFile } from "./config.ts";
import { type HostCall, notAnInteger } from "./host-call.ts";

/** DEBUG SEGFAULT: makes the engine read beyond the end of its memory. */
export function debugSegfault({ node }: HostCall): ReplyValue {
  return integer(node.engine.consumed(0xffff_ffff));
}

/** DEBUG PANIC, ASSERT and OOM. */
export function debugPanic(call: HostCall): never {
  throw new AssertionError(`DEBUG ${call.word(1).toUpperCase()} was called`);
}

/**
 * DEBUG RESTART and CRASH-AND-RECOVER [milliseconds]: runs the program again in the same process. Only RESTART saves
 * configuration and data first.
 */
export function debugRestart(call: HostCall): ReplyValue {
  const { shutdown, system } = call.node;
  const delayMs = call.count > 2 ? call.integer(2) : 0;
  if (delayMs === undefined) return notAnInteger;
  const restart = (): void => {
    system.sleepSync(Math.max(0, delayMs));
    system.restart();
  };
  if (call.word(1) !== "restart") restart();
  else if (system.configFile === "" || rewriteFile(call).kind !== "error") {
    shutdown.begin({ save: "default", now: true, force: false, failover: false, restart });
  }
  return error("ERR failed to restart the server. Check server logs.");
}
