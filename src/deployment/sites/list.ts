/**
 * Finds the sites that send to a centre, and reads their status records. `findSites` scans all keys, so a caller that
 * polls should cache its result and repeat only `readSites`. Both use read-only Lua scripts, so that the server never
 * returns an oversized key name or value.
 */
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import { countText } from "../../base/text/format.ts";
import { logText } from "../../base/text/printable.ts";
import { isPrefixList, prefixesIn, prefixProblem, sitesMax } from "../../config/site-prefixes.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import { namePart } from "../../uplink/names.ts";
import { statusKeyOf } from "../../uplink/status.ts";
import { firstReply, refusalOf, silence, type Words } from "../collect/source.ts";
import { allSlotCount, ownersOf, slotSumOf } from "../findings/finding.ts";
import type { Fleet, FleetNode } from "../fleet.ts";
import { isProblem, type Problem } from "../problem.ts";
import { fairShare } from "./fair-share.ts";
import { parseRecord, type RecordFields, recordBytesMax, recordFields } from "./record.ts";
import { unrenewable, writeRefusalOf } from "./renewal.ts";
import { judgeSite, type SiteRow, unknownSite, worstFirst } from "./row.ts";

const keysPerScan = 2000;
const recordsPerRequest = 250;

/** Sends commands to a node of the centre, and returns one reply for each. */
export type AskNode = (address: string, commands: readonly Words[]) => Promise<Reply[] | Problem>;

export interface FoundSites {
  readonly prefixes: readonly string[];
  /** Those of the prefixes that the operator has named. */
  readonly expected?: ReadonlySet<string>;
  /** Those of the expected prefixes that the search has not found. */
  readonly absent?: ReadonlySet<string>;
  /** Sentences that say why sites may be missing. */
  readonly gaps: readonly string[];
}

export interface SiteList {
  /** The worst come first. */
  readonly sites: readonly SiteRow[];
  /** Empty only if the list is complete. */
  readonly gaps: readonly string[];
}

/**
 * The hashes beside the data also count, because they reveal a site that has no record. A prefix may itself contain
 * `namePart`, so each occurrence is compared with the forms that `stateKeyOf` builds.
 */
const scanScript = `local page, prefixes, seen = redis.call('SCAN', ARGV[1], 'MATCH', '*${namePart}[s:{#]*', 'COUNT', \
${keysPerScan}), {}, {}
local part = '${namePart.replace("-", "%-")}'
local function prefixOf(name)
  for from, to in name:gmatch('()' .. part .. '()') do
    local prefix, rest = name:sub(1, from - 1), name:sub(to)
    if from > 1 and (rest:find('{' .. \
prefix, 1, true) == 1 or rest:find('^#{') or rest:find('^:')) then return prefix end
  end
end
for _, name in ipairs(page[2]) do
  name = name:sub(1, 150)
  local prefix = name:match('^(.+)' .. part .. 'status$') or prefixOf(name)
  if prefix and not seen[prefix] then
    seen[prefix] = true
    prefixes[#prefixes + 1] = prefix
  end
end
return {page[1], prefixes}`;

/** Replies the time and the fields, or only their size if that is too large. */
const readScript = `local bytes = 0
for _, field in ipairs(ARGV) do bytes = bytes + redis.call('HSTRLEN', KEYS[1], field) end
if bytes > ${recordBytesMax} then return bytes end
return {redis.call('TIME'), redis.call('HMGET', KEYS[1], unpack(ARGV))}`;

export async function findSites(ask: AskNode, fleet: Fleet): Promise<FoundSites> {
  const gaps = new Set(gapsOf(fleet));
  let prefixes = new Set<string>();
  const limit = (): void => {
    prefixes = new Set(fairShare([...prefixes], sitesMax));
    gaps.add(
      `There are more than ${countText(sitesMax)} sites. ` +
        "Some are not listed; they were omitted from the largest groups of similar prefixes.",
    );
  };
  const scan = async (node: FleetNode): Promise<void> => {
    let cursor = "0";
    do {
      const replies = await askOwner(ask, node, [["EVAL_RO", scanScript, "0", cursor]]);
      const reply = firstReply("EVAL_RO", replies);
      if (isProblem(reply)) return void gaps.add(gapAt(node, reply));
      for (const { text } of reply.items[1]?.items ?? [])
        if (prefixProblem(text) === undefined) prefixes.add(text);
      if (prefixes.size > 2 * sitesMax) limit();
      cursor = reply.items[0]?.text ?? "0";
    } while (cursor !== "0");
  };
  await Promise.all(ownersOf(fleet).map(scan));
  if (prefixes.size > sitesMax) limit();
  return { prefixes: [...prefixes], gaps: [...gaps] };
}

/** Adds the expected sites, which are listed even if the centre has no trace of them. */
export function expecting(found: FoundSites, expected: readonly string[]): FoundSites {
  return {
    ...found,
    prefixes: [...new Set([...found.prefixes, ...expected])],
    expected: new Set(expected),
    absent: new Set(expected).difference(new Set(found.prefixes)),
  };
}

/** Adds the `named` sites, and those in the directive `expected-sites` of any primary. */
export async function withExpected(
  ask: AskNode,
  fleet: Fleet,
  found: FoundSites,
  named: readonly string[] = [],
): Promise<FoundSites> {
  const gaps = new Set(found.gaps);
  const read = async (node: FleetNode): Promise<string[]> => {
    const reply = firstReply("INFO", await askOwner(ask, node, [["INFO", "expected-sites"]]));
    if (isProblem(reply)) {
      gaps.add(gapAt(node, reply));
      return [];
    }
    const list = /^expected_sites:(.*)/m.exec(reply.text)?.[1] ?? "";
    return isPrefixList(list) ? prefixesIn(list) : [];
  };
  const lists = await Promise.all(ownersOf(fleet).map(read));
  return expecting({ ...found, gaps: [...gaps] }, [...named, ...lists.flat()]);
}

export async function readSites(ask: AskNode, fleet: Fleet, found: FoundSites): Promise<SiteList> {
  const gaps = new Set([...found.gaps, ...gapsOf(fleet)]);
  const owners = ownersOf(fleet);
  const byOwner = Map.groupBy(found.prefixes, (prefix) => {
    if (fleet.kind !== "cluster") return owners[0];
    const slot = keyHashSlot(statusKeyOf(prefix));
    return owners.find(({ slots }) => slots.some(([first, last]) => first <= slot && slot <= last));
  });
  const lists = await Promise.all(
    owners.map((node) => listAt(ask, node, byOwner.get(node) ?? [], found)),
  );
  for (const gap of lists.flatMap((list) => list.gaps)) gaps.add(gap);
  return { sites: worstFirst(lists.flatMap(({ sites }) => sites)), gaps: [...gaps] };
}

async function listAt(
  ask: AskNode,
  node: FleetNode,
  prefixes: readonly string[],
  found: FoundSites,
): Promise<SiteList> {
  const list = await readAt(ask, node, prefixes, found);
  const reason = await writeRefusalOf(node, () => askOwner(ask, node, [["PING"]]));
  if (reason === undefined) return list;
  return withRefusal(list, `The centre refuses writes on ${node.address}, because ${reason}.`);
}

/** Corrects the list of a node that refuses writes. It is incomplete, because a new site could not appear in it. */
export function withRefusal({ sites, gaps }: SiteList, gap: string): SiteList {
  return { sites: sites.map(unrenewable), gaps: [...gaps, logText(gap)] };
}

async function readAt(
  ask: AskNode,
  node: FleetNode,
  prefixes: readonly string[],
  found: FoundSites,
): Promise<SiteList> {
  const sites: SiteRow[] = [];
  let refusal: Problem | undefined;
  for (let start = 0; start < prefixes.length; start += recordsPerRequest) {
    const batch = prefixes.slice(start, start + recordsPerRequest);
    const commands = batch.map((prefix) => [
      "EVAL_RO",
      readScript,
      "1",
      statusKeyOf(prefix),
      ...recordFields,
    ]);
    const replies = await askOwner(ask, node, commands);
    if (isProblem(replies)) return { sites, gaps: [gapAt(node, replies)] };
    for (const [at, reply] of replies.entries()) {
      if (reply.type !== "error" || isError(reply, /^WRONGTYPE/))
        sites.push(...rowsOf(batch[at]!, reply, found));
      else refusal ??= refusalOf("EVAL_RO", reply);
    }
  }
  return { sites, gaps: refusal === undefined ? [] : [gapAt(node, refusal)] };
}

/** Returns no row for a retired site, unless it is expected. */
function rowsOf(prefix: string, reply: Reply, { expected, absent }: FoundSites): SiteRow[] {
  if (reply.type === "error")
    return [unknownSite(prefix, "unreadable", "its record is not a hash")];
  const [time, values] = reply.items;
  if (time === undefined || values === undefined)
    return [unknownSite(prefix, "unreadable", "its record is too large")];
  const fields: RecordFields = {};
  for (const [at, name] of recordFields.entries()) {
    const value = values.items[at];
    if (value?.type === "string") fields[name] = value.text;
  }
  const isEmpty = Object.keys(fields).length === 0;
  if (isEmpty ? absent?.has(prefix) : fields.retired !== undefined && expected?.has(prefix)) {
    const lack = fields.retired === undefined ? "has no status record" : "was retired";
    return [unknownSite(prefix, "silent", `it is expected, but ${lack}`)];
  }
  if (fields.retired !== undefined) return [];
  if (isEmpty)
    return [
      unknownSite(
        prefix,
        "no-record",
        "it has no status record: its uplink cannot write to the node for that record",
      ),
    ];
  const record = parseRecord(fields);
  if (record === undefined) return [unknownSite(prefix, "unreadable", "its record is malformed")];
  const [seconds = 0, microseconds = 0] = time.items.map(({ text }) => Number(text));
  return [judgeSite(prefix, record, seconds * 1000 + microseconds / 1000)];
}

/** An address that may lead to another server must not get the user's password. */
async function askOwner(
  ask: AskNode,
  node: FleetNode,
  commands: readonly Words[],
): Promise<Reply[] | Problem> {
  if (!node.isUnverified && node.problem?.code !== "remote") return ask(node.address, commands);
  return (
    node.problem ??
    silence("its address may lead to a different server, so the password was not sent there")
  );
}

function gapsOf(fleet: Fleet): string[] {
  const owners = ownersOf(fleet);
  if (fleet.missingRight !== null)
    return [
      `The user may not run ${fleet.missingRight}, which is needed to find the centre's nodes.`,
    ];
  if (fleet.kind !== "cluster")
    return owners.length === 1
      ? []
      : [`Found ${owners.length} primaries instead of one. Ask the centre's primary.`];
  if (slotSumOf(owners) < allSlotCount) return ["Some slots of the centre have no primary."];
  return owners.some(({ migrating }) => migrating.length > 0)
    ? ["Slots of the centre are being moved."]
    : [];
}

export function gapAt(
  { address }: Pick<FleetNode, "address">,
  { text, shortText }: Problem,
): string {
  return logText(`Cannot read the sites on ${address}: ${(shortText ?? text).replace(/\.$/, "")}.`);
}
