/** What the tests of streams share. */
import { expect, test } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, type Reply, Session, sound, startEngines } from "./harness.ts";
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
  for (let at = 0; at < words.length - 1;) {
    const count = Number(words[at]!.slice(1));
    made.push(Array.from({ length: count }, (_, i) => words[at + 2 + 2 * i]).join(" "));
    at += 1 + 2 * count;
  }
  return made.filter((line) => !line.startsWith("SELECT"));
}

/** Runs commands whose words are separated by single spaces, and returns the last reply. */
export function run(session: Session, ...commands: string[]): Reply | undefined {
  return commands.map((command) => session.call(...command.split(" "))).at(-1);
}

/**
 * Runs `body` in each build with a stream `s`: entries 1-0 to 9-0 in nodes of three, and a group `g` whose consumer
 * `a` has read the first six. The journal is on and empty.
 */
export function testStream(name: string, body: (session: Session) => void | Promise<void>): void {
  test(name, async () => {
    for (const instance of await startEngines()) {
      const session = open(instance, 3);
      for (let i = 1; i <= 9; i++) run(session, `XADD s ${i} f ${i}`);
      run(session, "XGROUP CREATE s g 0", "XREADGROUP GROUP g a COUNT 6 STREAMS s >");
      session.journalText();
      await body(session);
      expect(sound(instance)).toBe(true);
    }
  });
}

/** Returns the milliseconds of the identifiers in a reply of XRANGE or XPENDING. */
export function numbersIn(reply: Reply | undefined): number[] {
  return (reply as string[][]).map(([id]) => Number.parseInt(id!, 10));
}

export function fieldsOf(reply: Reply | undefined): Record<string, Reply> {
  const items = reply as Reply[];
  return Object.fromEntries(items.flatMap((item, at) => (at % 2 ? [] : [[item, items[at + 1]]])));
}

/** Lets consumer `b` read with these options. Returns the identifier, idle time and deliveries of each entry. */
export function claimed(session: Session, options: string, key = "s"): string[] {
  const reply = run(session, `XREADGROUP GROUP g b ${options} STREAMS ${key} >`);
  const entries = (reply as Reply[][][][] | null)?.[0]?.[1] ?? [];
  return entries.map(([id, , idle, deliveries]) => `${id} ${idle} ${deliveries}`);
}
