/** Chooses the keys, faults and centres for one seed of the uplink's model. */
import type { Prng } from "../../../src/base/prng.ts";
import { keyKinds } from "./application.ts";
import type { CentreSettings } from "./destination.ts";
import { faults } from "./faults.ts";

export interface Plan {
  readonly keys: readonly string[];
  readonly faults: readonly string[];
  /** The site's prefix at each centre. */
  readonly prefixes: readonly string[];
  readonly hasOutbox: boolean;
  readonly isSlow: boolean;
  /** Without this, each centre gets random settings. */
  readonly centre?: CentreSettings;
}

const centre = { storage: "everysec", hasAllRights: true, hasLimits: false } as const;
const simple = { prefixes: ["a:"], hasOutbox: true, isSlow: false, centre };

/** The plans of the first seeds. Each concentrates on a dangerous combination that a random plan seldom has. */
const firstPlans: readonly Plan[] = [
  { ...simple, keys: ["r:series"], faults: ["future-sample", "limits", "burst"] },
  { ...simple, keys: ["r:jobs"], faults: ["centre-after-deletion"] },
  { ...simple, keys: ["r:jobs"], faults: ["line"], prefixes: ["a:", "a:"] },
  { ...simple, keys: ["r:log"], faults: ["uplink"], isSlow: true },
  { ...simple, keys: ["r:capped"], faults: ["uplink", "line", "burst"] },
  { ...simple, keys: ["r:jobs", "r:log"], faults: ["new-queue"] },
  { ...simple, keys: ["r:jobs"], faults: ["centre"], centre: { ...centre, storage: "snapshots" } },
  {
    ...simple,
    keys: ["r:jobs"],
    faults: ["centre", "limits"],
    centre: { ...centre, storage: "no" },
  },
  { ...simple, keys: ["r:jobs", "r:log"], faults: ["unwatched-deletion"] },
  { ...simple, keys: ["r:jobs", "r:series"], faults: ["centre-after-key"] },
  { ...simple, keys: ["r:jobs", "r:log"], faults: ["centre-after-key"] },
];

/** A random plan has only some of the keys and faults, because a site with all of them would hardly ever be "ok". */
export function planOf(seed: number, random: Prng): Plan {
  const someOf = (all: string[], share: number) => [
    ...new Set([random.pick(all), ...all.filter(() => random.chance(share))]),
  ];
  return (
    firstPlans[seed - 1] ?? {
      keys: someOf(
        keyKinds.map(({ name }) => name),
        0.3,
      ),
      faults: someOf(Object.keys(faults), 0.4),
      prefixes: random.pick([["a:"], ["a:"], ["a:", "b:"], ["a:", "a:"]]),
      hasOutbox: random.chance(0.85),
      isSlow: random.chance(0.3),
    }
  );
}
