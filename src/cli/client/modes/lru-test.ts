/**
 * `--lru-test`: simulates a cache workload in which some keys are much more popular than others, and prints the hit
 * rate.
 */
import type { Conversation } from "../conversation.ts";
import { callAll } from "./big-keys.ts";
import { fixed } from "./numbers.ts";

const CYCLE_MS = 1000;
const BATCH = 250;
/** With this exponent, a fifth of the keys gets four fifths of the requests. */
const EXPONENT = 6.2;
const VALUE_LENGTH = 5;

export async function testLru(conversation: Conversation): Promise<number> {
  const keyCount = Number.parseInt(conversation.options.modeValue, 10) || 0;
  const { output } = conversation;
  for (;;) {
    const startedAt = Date.now();
    let hits = 0;
    let misses = 0;
    while (Date.now() - startedAt < CYCLE_MS) {
      const batch = Array.from({ length: BATCH }, () => `lru:${randomNumber(keyCount)}`);
      await callAll(
        conversation,
        batch.map((key) => ["SET", key, randomValue()]),
      );
      const reads = batch.map(() => ["GET", `lru:${randomNumber(keyCount)}`]);
      for (const { type, text } of await callAll(conversation, reads)) {
        if (type === "error") output.printError(`${text}\n`);
        else if (type === "nil") misses++;
        else hits++;
      }
    }
    const all = hits + misses;
    const share = (part: number): string => `${part} (${fixed((part / all) * 100)}%)`;
    output.print(`${all} Gets/sec | Hits: ${share(hits)} | Misses: ${share(misses)}\n`);
    output.flush();
  }
}

/** Returns a number from 1 to `max`; high numbers are rare. */
function randomNumber(max: number): number {
  const power = EXPONENT + 1;
  const highest = (max + 1) ** power;
  const value = ((highest - 1) * Math.random() + 1) ** (1 / power);
  return max - Math.floor(value) + 1;
}

function randomValue(): string {
  const letter = (): string => String.fromCharCode(65 + Math.floor(Math.random() * 57));
  return Array.from({ length: VALUE_LENGTH }, letter).join("");
}
