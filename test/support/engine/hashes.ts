/** What the tests of hashes share. */
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, type Reply, Session } from "./harness.ts";
import { NOW } from "./rdb.ts";

export function open(instance: Instance, entries = 512, longest = 64): Session {
  instance.engine.setSetting(Setting.HashMaxListpackEntries, entries);
  instance.engine.setSetting(Setting.HashMaxListpackValue, longest);
  const session = new Session(instance, { nowMs: NOW });
  session.call("FLUSHALL");
  return session;
}

export function pairsOf(reply: Reply | undefined): Map<string, string> {
  const items = reply as string[];
  const pairs = new Map<string, string>();
  for (let at = 0; at < items.length; at += 2) pairs.set(items[at]!, items[at + 1]!);
  return pairs;
}
