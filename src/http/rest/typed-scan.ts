/**
 * Implements Upstash's `SCAN ... WITHTYPE`, whose reply gives the type after each key. It runs as SCAN followed by
 * TYPE, because every node that may own the keys supports those commands.
 */
import { errorIn, type RawReply, ReplyCursor } from "./raw-reply.ts";
import { RestRefusal } from "./refusal.ts";
import { type Answer, afterRefusal } from "./request-link.ts";
import type { Words } from "./words.ts";

type Run = (commands: readonly Words[]) => Answer | Promise<Answer>;

const keysPerRound = 1000;

/** Returns -1 without the option. Each other option has one value, which may be the same word. */
function optionIndex(words: Words): number {
  if (words.length < 3 || !/^scan$/i.test(words[0] as string)) return -1;
  return words.findIndex((word, at) => at % 2 === 0 && /^withtype$/i.test(word));
}

export function isTypedScan(words: Words): boolean {
  return optionIndex(words) >= 0;
}

/** The commands after such a scan wait for its types, because they may change the keys. */
export async function runWithTypedScans(commands: readonly Words[], run: Run): Promise<Answer> {
  const done: RawReply[] = [];
  while (done.length < commands.length) {
    const start = done.length;
    let end = start;
    while (end < commands.length && !isTypedScan(commands[end] as Words)) end++;
    const answer = await (end > start
      ? run(commands.slice(start, end))
      : scan(commands[start] as Words, run));
    if (answer instanceof RestRefusal) return afterRefusal(done, answer, commands.length);
    for (const reply of answer) done.push(reply);
  }
  return done;
}

async function scan(words: Words, run: Run): Promise<Answer> {
  const page = await run([words.toSpliced(optionIndex(words), 1)]);
  if (page instanceof RestRefusal || errorIn(page[0]) !== undefined) return page;
  const cursor = new ReplyCursor(page[0] as RawReply);
  cursor.next();
  const position = cursor.take();
  cursor.next();
  let elements = "";
  let count = 0;
  for (let left = cursor.count; left > 0; left -= keysPerRound) {
    const keys = Array.from({ length: Math.min(left, keysPerRound) }, () => {
      cursor.next();
      return cursor.text;
    });
    const types = await run(keys.map((key) => ["TYPE", key]));
    if (types instanceof RestRefusal) return types;
    // SCAN also lists keys that the user may not read, and a key may be gone by now.
    const error = types.find((type) => /^-(?!NOPERM .*\bkeys?\b)/.test(type));
    if (error !== undefined) return [error];
    const pairs = keys.flatMap((key, at) =>
      /^(?:-|\+none\r)/.test(types[at] as RawReply)
        ? []
        : `$${key.length}\r\n${key}\r\n${types[at]}`,
    );
    elements += pairs.join("");
    count += 2 * pairs.length;
  }
  return [`*2\r\n${position}*${count}\r\n${elements}`];
}
