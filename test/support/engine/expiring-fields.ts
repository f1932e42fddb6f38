/** What the tests of expiring fields share. */
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, Session, startEngine } from "./harness.ts";
import { NOW } from "./rdb.ts";
import { buildNames, loadBuild } from "./unit-module.ts";

/** `start` returns a new engine of the build. */
export const builds = buildNames.map((name) => ({
  name,
  start: async (): Promise<Instance> => startEngine(await loadBuild(name)),
}));

export function open(instance: Instance, entries = 512, longest = 64): Session {
  instance.engine.setSetting(Setting.HashMaxListpackEntries, entries);
  instance.engine.setSetting(Setting.HashMaxListpackValue, longest);
  instance.engine.setSetting(Setting.Journal, 1);
  return new Session(instance, { nowMs: NOW });
}

/** Returns the commands that were added to the journal since the last call, one per line, without SELECT. */
export function journal(session: Session): string[] {
  const lines: string[] = [];
  for (const part of session
    .journalText()
    .split(/\*\d+\r\n/)
    .slice(1)) {
    const words = part.split(/\$\d+\r\n/).slice(1);
    const line = words.map((word) => word.replace(/\r\n$/, "")).join(" ");
    if (!line.startsWith("SELECT")) lines.push(line);
  }
  return lines;
}
