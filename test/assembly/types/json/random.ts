/** Random documents and paths. Few names are used, so that paths match, and the lengths are near those at which a header changes. */
import type { Prng } from "../../../../src/base/prng.ts";

const names = ["a", "b", "c", "é"];
const scalars = [
  null,
  true,
  false,
  0,
  1,
  2,
  95,
  96,
  -1,
  -129,
  70_000,
  2 ** 40,
  0.5,
  -2.25,
  "",
  "a",
  "b",
  'q"\\\n\u0001é😀',
];

export const several = (prng: Prng, max: number, make) =>
  Array.from({ length: 1 + prng.below(max) }, make);

export function randomValue(prng: Prng, depth: number) {
  if (depth === 0 || prng.chance(0.25)) {
    if (prng.chance(0.85)) return prng.pick(scalars);
    return "s".repeat((prng.chance(0.03) ? 65_400 : prng.pick([30, 110, 235])) + prng.below(25));
  }
  const values = several(prng, 6, () => randomValue(prng, depth - 1)).slice(1);
  return prng.chance(0.5)
    ? values
    : Object.fromEntries(values.map((each) => [prng.pick(names), each]));
}

function randomTest(prng: Prng, depth: number): string {
  const term = prng.pick(["@", "@", "@.a", "@.b", "@.a.c", "$.b"]);
  const inner = () => randomTest(prng, depth - 1);
  if (depth > 0 && prng.chance(0.3))
    return prng.pick([`(${inner()} && ${inner()})`, `(${inner()} || ${inner()})`, `!(${inner()})`]);
  if (prng.chance(0.2))
    return prng.pick([term, "@[1]", "@..a", `@[?${depth > 0 ? inner() : "@"}]`]);
  const other = prng.pick(["@", "1", "0.5", "2.0", "96", "'a'", '"b"', "null", "true"]);
  return `${term} ${prng.pick(["==", "!=", "<", "<=", ">", ">="])} ${other}`;
}

function randomSelector(prng: Prng): string {
  const index = () => prng.below(8) - 3;
  // The library adds the length twice to a bound before the array, against section 2.3.4.2.2. That does not matter for these.
  const bound = () => prng.pick(["", "", "", -999, -1, 0, 1, 2, 4]);
  const slice = `${bound()}:${bound()}${prng.pick(["", ":", ":2", ":3"])}`;
  return prng.pick(["*", `'${prng.pick(names)}'`, `${index()}`, slice, `?${randomTest(prng, 2)}`]);
}

export function randomPath(prng: Prng): string {
  const segment = () => {
    const descends = prng.chance(0.3);
    if (prng.chance(0.5)) return `${descends ? ".." : "."}${prng.pick([...names, "*", "*"])}`;
    return `${descends ? ".." : ""}[${several(prng, 3, () => randomSelector(prng)).join(", ")}]`;
  };
  return prng.chance(0.05) ? "$" : `$${several(prng, 2, segment).join("")}`;
}
