/** Types of the functions that create random commands. */
import type { Prng } from "../../../src/base/prng.ts";
import type { Values } from "./values.ts";

export interface Source {
  readonly prng: Prng;
  readonly values: Values;
}

export type Maker = (source: Source) => string[];
export type Weighted = readonly [weight: number, make: Maker];
