/**
 * Properties with fast-check: `forAll` runs one with the seed of the tests. The generators here use the whole range
 * that they are given, while those of fast-check rarely make more than ten elements.
 */
import type { Arbitrary } from "fast-check";
import * as fc from "fast-check";
import { Prng } from "../../../src/base/prng.ts";
import { effort, orSoak } from "./effort.ts";
import { testSeed } from "./seed.ts";

/** A long input could be shrunk for hours. This limit applies only after a failure. */
const SHRINK_MS_MAX = 10_000;
const SHOWN_LENGTH_MAX = 2000;
const FULL_RUNS_MAX = 4000;

/**
 * Calls `check` with `runs` inputs: a quarter in the quick run, twice as many in the soak. The full run stops at
 * `FULL_RUNS_MAX` or that quarter, whichever is more. If `check` throws, the error has the seed and the smallest input that
 * was found. `check` must not change its input, and must not depend on earlier calls.
 */
export async function forAll<T>(
  runs: number,
  inputs: Arbitrary<T>,
  check: (input: T) => void,
): Promise<void> {
  // After a trap the engine may be damaged, and smaller inputs may fail for that reason. So the first error is kept.
  let first: { readonly error: unknown; readonly atMs: number } | undefined;
  const property = fc.property(inputs, (input) => {
    if (first !== undefined && performance.now() > first.atMs + SHRINK_MS_MAX) {
      throw new fc.PreconditionFailure(true);
    }
    try {
      check(input);
    } catch (error) {
      first ??= { error, atMs: performance.now() };
      throw error;
    }
  });
  const usualRuns = Math.ceil(runs / 4);
  const fullRuns = Math.max(usualRuns, Math.min(runs, FULL_RUNS_MAX));
  const { promise: details, resolve } = Promise.withResolvers<fc.RunDetails<[T]>>();
  await fc.assert(property, {
    seed: testSeed,
    numRuns: effort(usualRuns, orSoak(fullRuns, 2 * runs)),
    // The default plugin would throw its own report.
    noDefaultPlugins: true,
    plugins: [() => ({ onAllRunsComplete: resolve })],
  });
  const result = await details;
  if (!result.failed) return;
  const variable = result.numRuns > fullRuns ? "ATOLL_SOAK" : "ATOLL_FULL";
  const repeat = `${result.numRuns > usualRuns ? `${variable}=1 ` : ""}ATOLL_SEED=${testSeed}`;
  const input = fc.stringify(result.counterexample?.[0]).slice(0, SHOWN_LENGTH_MAX);
  throw new Error(`To repeat: ${repeat}\nInput: ${input}\n${result.errorInstance}`, {
    cause: first?.error,
  });
}

/** Exactly `count` steps for a model, so that every run reaches its size. A failing run shrinks to fewer. */
export function stepsOf<T>(step: Arbitrary<T>, count: number): Arbitrary<T[]> {
  const all = listOf(step, count, count);
  const fewer = listOf(step, count);
  return new (class extends fc.Arbitrary<T[]> {
    // Without a bias, which would crowd the numbers at the ends of their ranges.
    generate = (random: fc.Random) => all.generate(random, undefined);
    shrink = (steps: T[], context: unknown) => fewer.shrink(steps, context);
    canShrinkWithoutContext = (_steps: unknown): _steps is T[] => false;
  })();
}

type Choice = readonly [weight: number, arbitrary: Arbitrary<unknown>];
type ValueOf<A> = A extends Arbitrary<infer T> ? T : never;

export function weighted<const C extends readonly Choice[]>(
  ...choices: C
): Arbitrary<ValueOf<C[number][1]>> {
  const any = fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
  return any as Arbitrary<ValueOf<C[number][1]>>;
}

export function between(min: number, max: number): Arbitrary<number> {
  return fc.integer({ min, max });
}

/** Signed 64-bit integers. All widths are equally frequent. */
export const int64: Arbitrary<bigint> = fc
  .tuple(fc.integer(), fc.integer(), fc.nat(63))
  .map(([high, low, shift]) => ((BigInt(high) << 32n) | BigInt(low >>> 0)) >> BigInt(shift));

export function listOf<T>(item: Arbitrary<T>, maxLength: number, minLength = 0): Arbitrary<T[]> {
  return fc.array(item, { minLength, maxLength, size: "max" });
}

export function bytesOf(maxLength: number, byte = fc.nat(255)): Arbitrary<Uint8Array> {
  return listOf(byte, maxLength).map((bytes) => Uint8Array.from(bytes));
}

/** Much cheaper than `bytesOf`, but only the length shrinks. For bytes whose values do not matter. */
export function noise(maxLength: number, minLength = 0): Arbitrary<Uint8Array> {
  return fc
    .tuple(between(minLength, maxLength), fc.noShrink(fc.nat()))
    .map(([length, seed]) => new Prng(seed).bytes(length));
}

/** Texts of these characters. Without them: of any bytes, one per character. */
export function textOf(maxLength: number, characters?: string, minLength = 0): Arbitrary<string> {
  const character =
    characters === undefined
      ? fc.nat(255).map((byte) => String.fromCharCode(byte))
      : fc.constantFrom(...characters);
  return listOf(character, maxLength, minLength).map((text) => text.join(""));
}

/** One of these characters, up to `maxLength` times. */
export function repeated(characters: string, maxLength: number): Arbitrary<string> {
  return fc
    .tuple(fc.constantFrom(...characters), fc.nat(maxLength))
    .map(([character, length]) => character.repeat(length));
}

/** Ascending places at which to cut `length` bytes into pieces of up to `pieceMax`. The last piece has the rest. */
export function cutsOf(length: number, pieceMax: number): Arbitrary<number[]> {
  const count = Math.ceil((2 * length) / pieceMax) + 2;
  return stepsOf(between(1, pieceMax), count).map((pieces) => {
    let at = 0;
    const ends = pieces.map((piece) => {
      at += piece;
      return at;
    });
    return ends.filter((cut) => cut < length);
  });
}

type Word = string | number | Arbitrary<string | number | readonly (string | number)[]>;

/** A command of fixed and random words. A generator of lists adds several words. */
export function commandOf(...words: readonly Word[]): Arbitrary<string[]> {
  const parts = words.map((word) => (typeof word === "object" ? word : fc.constant(word)));
  return fc.tuple(...parts).map((command) => command.flat().map(String));
}

/** Seeded inputs for a test that is no property, such as a conversation with a server. */
export function sampleOf<T>(inputs: Arbitrary<T>, count: number): Promise<T[]> {
  return fc.sample(inputs, { seed: testSeed, numRuns: count, plugins: [fc.unbiased()] });
}
