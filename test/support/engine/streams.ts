/** What the tests of streams share. */
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, Session } from "./harness.ts";
import { NOW } from "./rdb.ts";

export function open(instance: Instance, entriesMax = 100): Session {
  instance.engine.setSetting(Setting.StreamNodeMaxBytes, 4096);
  instance.engine.setSetting(Setting.StreamNodeMaxEntries, entriesMax);
  instance.engine.setSetting(Setting.RdbCompression, 1);
  instance.engine.setSetting(Setting.Journal, 1);
  const session = new Session(instance, { nowMs: NOW });
  session.call("FLUSHALL");
  session.journalText();
  return session;
}

/** Returns the commands in the journal, one text each. */
export function effects(session: Session): string[] {
  const words = session.journalText().split("\r\n");
  const made: string[] = [];
  for (let at = 0; at < words.length - 1; ) {
    const count = Number(words[at]!.slice(1));
    made.push(Array.from({ length: count }, (_, i) => words[at + 2 + 2 * i]).join(" "));
    at += 1 + 2 * count;
  }
  return made.filter((line) => !line.startsWith("SELECT"));
}
