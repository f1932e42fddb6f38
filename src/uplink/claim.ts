/**
 * Tells whether a status record belongs to this site. The site stores no ID for that, because a clone would copy it.
 * Instead, the record quotes a few of the site's checkpoints (see `watermarks.ts`). They survive restarts and failovers
 * with the data, and those of two clones differ as soon as one of them sends something.
 *
 * A claim is the name of the process that made it, followed by these quotes. Each has the form `origin/branch/count`,
 * where `origin` identifies the key without naming it.
 *
 * A site can lose the quoted checkpoints, for example in a power cut. So the name ends with `@` and the site's "place"
 * if the machine can be identified. A claim from the same place is the site's own, whatever it quotes.
 */
import { sha1Hex } from "../base/hashes/sha1.ts";
import { type Checkpoint, checkpointsMax, numberOf, oldestOf } from "./watermarks.ts";

/** The checkpoints of each key of a site. */
export type Checkpoints = readonly (readonly Checkpoint[])[];

/** A claim quotes this many keys, so that it outlasts the deletion of some. */
export const quotesMax = 3;
/** The user sets the record's `owner` to this word to let every site write it. */
export const anyOwner = "any";
const originLength = 8;
/** A longer digest would let a reader of the record find the machine's addresses by trying them all. */
const placeLength = 4;

/** Returns a digest of the hardware and of `site`, which tells the sites of one machine apart. */
export function placeOf(
  hardware: string | undefined,
  site: readonly (string | number)[],
): string | undefined {
  return hardware && sha1Hex([hardware, ...site].join(" ")).slice(0, placeLength);
}

export function isFromPlace(claim: string, place: string | undefined): boolean {
  return place !== undefined && claimantOf(claim).endsWith(`@${place}`);
}

/** Quotes the newest of a key's checkpoints. The oldest one is never deleted, and so serves as the origin. */
export function quoteOf(checkpoints: readonly Checkpoint[]): string {
  const origin = oldestOf(checkpoints.map(({ branch }) => branch)).slice(-originLength);
  const newest = checkpoints.reduce((one, other) =>
    numberOf(other.branch) > numberOf(one.branch) ? other : one,
  );
  return `${origin}/${newest.branch}/${newest.watermark.count}`;
}

export function claimantOf(claim: string): string {
  return claim.split(" ", 1).join();
}

export function quotesOf(claim: string): string[] {
  return claim.split(" ", 1 + quotesMax).slice(1);
}

/**
 * Whether the claim is this site's: it has at least one of the quoted keys, and none of them lacks the quoted progress.
 * A key with many newer checkpoints may have dropped the quoted one. That excuse does not count if the record
 * `isContested`, because a clone would get it too in the end.
 */
export function isOwnClaim(claim: string, site: Checkpoints, isContested: boolean): boolean {
  const verdicts = quotesOf(claim).flatMap((quote) => {
    const [origin = "", branch = "", count] = quote.split("/");
    const checkpoints = site.find((each) =>
      each.some((checkpoint) => checkpoint.branch.endsWith(origin)),
    );
    if (checkpoints === undefined) return [];
    const quoted = checkpoints.find((checkpoint) => checkpoint.branch === branch);
    if (quoted !== undefined) return quoted.watermark.count >= Number(count);
    const leads = checkpoints.map((checkpoint) => numberOf(checkpoint.branch) - numberOf(branch));
    return (
      !isContested &&
      checkpoints.length >= checkpointsMax &&
      !leads.includes(0) &&
      Math.max(...leads) > 0
    );
  });
  return verdicts.length > 0 && verdicts.every(Boolean);
}
