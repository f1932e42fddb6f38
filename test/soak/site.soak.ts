/**
 * Random accidents of real boxes: see `test/servers/site/accidents.ts`. Each test starts with a new site.
 *
 *   SOAK_SITES      number of sites, default 6
 *   SOAK_ROUNDS     accidents of each, default 12
 *   SOAK_ONLY       a regular expression for the names of the accidents
 *   ATOLL_SEED      the first one's seed; each later one has the next number
 */
import { Prng } from "../../src/base/prng.ts";
import { runSiteAccidents, siteAccidents } from "../servers/site/accidents.ts";
import { testWithNetwork } from "../support/faults/network.ts";
import { deckOf } from "../support/run/deck.ts";
import { soakSeed } from "../support/run/seed.ts";

const sites = Number(process.env["SOAK_SITES"] ?? 6);
const rounds = Number(process.env["SOAK_ROUNDS"] ?? 12);
const only = new RegExp(process.env["SOAK_ONLY"] ?? "");
const all = Object.keys(siteAccidents).filter((name) => only.test(name));

for (let seed = soakSeed; seed < soakSeed + sites; seed++) {
  const random = new Prng(seed);
  const names = Array.from({ length: rounds }, deckOf(all, random));
  const args = seed % 3 === 0 ? ["--shards", "1"] : [];
  testWithNetwork(
    `${rounds} accidents of a site with seed ${seed}`,
    () => runSiteAccidents({ seed, names, args }),
    rounds * 240_000,
  );
}
