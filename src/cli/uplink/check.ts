/** Implements `atoll uplink --check`, which tests whether the centre would accept the site's login and data. */

import { addressText } from "../../base/net/address.ts";
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import { printableUnicode } from "../../base/text/printable.ts";
import { cause, causeWithAdvice } from "../../health/cause.ts";
import { remedy } from "../../health/remedy.ts";
import { writeText } from "../../terminal/visible.ts";
import { rightsScript } from "../../uplink/centre.ts";
import { stateKeyOf } from "../../uplink/names.ts";
import { withoutScriptPlace } from "../../uplink/refusals.ts";
import {
  type Ask,
  abilityOf,
  abilityScript,
  waitForDisk,
  waitMsFor,
} from "../../uplink-daemon/centre-disk.ts";
import { openEnds } from "../../uplink-daemon/ends.ts";
import { policyWarnings } from "../../uplink-daemon/findings.ts";
import type { UplinkOptions } from "../../uplink-daemon/options.ts";
import type { Peer } from "../../uplink-daemon/peer.ts";
import type { Servers } from "../../uplink-daemon/servers.ts";
import { reportError } from "../shared/report-error.ts";

/**
 * The number of example key names to generate per pattern. It is enough to hit every node that owns a significant share
 * of the slots.
 */
const namesPerPattern = 1000;

const seriesWarnings: Readonly<Record<string, string>> = {
  absent: "the centre does not support time series, so only streams can be sent",
  denied: "the user may not run TS.ADD, so only streams can be sent",
};

/** Returns the exit code. */
export async function check(options: UplinkOptions): Promise<number> {
  const { centre } = openEnds(options, () => undefined);
  const warnings = new Set<string>();
  const written = new Map<Peer, string>();
  let problem = await centre.reach();
  for (const pattern of problem === undefined ? options.patterns : []) {
    for (const key of examplesOf(pattern, options.prefix, centre)) {
      problem ??= await tryKey(centre, options, key, warnings);
      written.set(centre.peerFor(keyHashSlot(options.prefix + key))!, options.prefix + key);
    }
  }
  if (problem !== undefined) return reportError("uplink", printableUnicode(problem));
  if (options.outbox?.trustsCentre === false) {
    const waits = [...written].map(([peer, key]) =>
      diskWarning(peer, key, options.centre.timeoutMs),
    );
    for (const warning of (await Promise.all(waits)).flat()) warnings.add(warning);
  }
  for (const warning of warnings) writeText(2, `Warning: ${printableUnicode(warning)}.\n`);
  writeText(1, "The centre accepts the login.\n");
  return 0;
}

/**
 * Generates key names that match the pattern, and returns one for each node of the centre that would receive such keys.
 */
function examplesOf(pattern: string, prefix: string, centre: Servers): Iterable<string> {
  const examples = new Map<Peer | undefined, string>();
  for (let number = namesPerPattern; number > 0; number--) {
    const key = pattern.replace(
      /\\(.)|\[([^^\]])[^\]]*\]|\[[^\]]*\]|[*?]/gs,
      (whole, escaped?: string, first?: string) =>
        escaped ?? first ?? (whole === "*" ? `${number}` : "_"),
    );
    examples.set(centre.peerFor(keyHashSlot(prefix + key)), key);
  }
  return examples.values();
}

/**
 * Tests whether the site's user could write this key at the centre. Returns an error message if not, and adds lesser
 * problems to `warnings`.
 */
async function tryKey(
  centre: Servers,
  { prefix, limits }: UplinkOptions,
  key: string,
  warnings: Set<string>,
): Promise<string | undefined> {
  const keys = [prefix + key, stateKeyOf(prefix, key)];
  const { peer, reply } = await centre.callFor(prefix + key, ["EVAL", rightsScript, "2", ...keys]);
  if (reply === undefined) return peer.problem;
  const node = addressText(peer.address);
  const [denied, series, policy, mayAlter, hasClock] = reply.items;
  if (!denied || !series || !policy)
    return `${node} refuses to write ${keys[0]}: ${withoutScriptPlace(reply.text)}`;
  if (denied.items.length > 0)
    return `${node}: the user may not run ${denied.items.map(({ text }) => text).join(", ")} for ${keys[0]}`;
  const ofSeries = seriesWarnings[series.text];
  if (ofSeries !== undefined) warnings.add(ofSeries);
  else if (limits.retentionMs && mayAlter?.text !== "1")
    warnings.add(
      causeWithAdvice(
        cause("retention-denied", { subject: `${prefix}*` }, remedy("grant-retention")),
      ),
    );
  if (limits.retentionMs && hasClock?.text !== "1")
    warnings.add(
      causeWithAdvice(
        cause("retention-lacks-clock", { subject: `${prefix}*` }, remedy("grant-clock")),
      ),
    );
  for (const each of policyWarnings([policy.text])) warnings.add(causeWithAdvice(each));
  return undefined;
}

/** Returns a warning if the node does not confirm that the test writes are safe. `key` is one of its keys. */
async function diskWarning(peer: Peer, key: string, timeoutMs: number): Promise<string[]> {
  const ask: Ask = async (command) => peer.connection?.call(command);
  const ability = await abilityOf(await ask(["EVAL", abilityScript, "1", key]), ask);
  const unconfirmed =
    ability.kind === "able"
      ? await waitForDisk(ask, ability.replicas, waitMsFor(timeoutMs))
      : ability;
  return unconfirmed === undefined ? [] : [causeWithAdvice(unconfirmed.cause)];
}
