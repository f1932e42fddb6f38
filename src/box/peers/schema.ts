/**
 * Schemas that validate the reports of other boxes and this box's stored record. Unknown fields are dropped rather than
 * rejected, because a later release may have added them.
 */

import * as z from "zod/mini";
import { toByteText } from "../../base/bytes/bytes.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import type { Death } from "../../base/redis/deaths.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { printableUnicode } from "../../base/text/printable.ts";
import { healthLevels } from "../../health/site.ts";
import { type UplinkStatus, uplinkStates } from "../../health/uplink.ts";
import { checkedCauses } from "../../health/wire.ts";
import { sharedConfigBytesMax } from "../../keeper/limits.ts";
import type {
  AbsentNode,
  Applicant,
  BackupReport,
  BoxReport,
  DurableReport,
  KillReport,
  MemoryReport,
  NodeReport,
  OwnSetting,
  ProofReport,
  UplinkReport,
} from "../../keeper/report.ts";
import type { ConfigVersion, SharedConfig, SharedReport } from "../../keeper/shared-state.ts";
import {
  type IntendedSize,
  type Member,
  type Recovery,
  type Reshaping,
  reshapeStages,
  type Seat,
  type Shape,
  type Site,
  type Smallness,
} from "../../keeper/site.ts";
import type { ComparisonReport } from "../../resp/comparison-info.ts";
import { durableStates } from "../../resp/durable-info.ts";
import { refusals, type SiteFacts } from "../../resp/site-instructions.ts";
import { boxListLengthMax, boxTextLengthMax } from "./limits.ts";

/**
 * Builds an object schema that must list every field of `Type`, including the optional ones. Otherwise a forgotten
 * field would compile, and parsing would silently drop it.
 */
function fields<Type>(
  shape: { [Key in keyof Required<Type>]: z.ZodMiniType<Type[Key]> },
): z.ZodMiniType<Type> {
  return z.object(shape as z.core.$ZodShape) as z.ZodMiniType<Type>;
}

function listOf<Type>(item: z.ZodMiniType<Type>, most = boxListLengthMax): z.ZodMiniType<Type[]> {
  return z.array(item).check(z.maxLength(most));
}

const count = z.int().check(z.gte(0));
const port = count.check(z.lte(PORT_MAX));
const slot = count.check(z.lt(SLOT_COUNT));
const bytes = z.custom<number>((value) => typeof value === "number" && !Number.isNaN(value));
const flag = z.boolean();

/** Names and IDs are compared between boxes, so an invalid one is refused instead of being cleaned up. */
const word = z.string().check(z.maxLength(boxTextLengthMax), z.regex(/^[^\p{C}\p{Z}]*$/u));
/**
 * A sentence is only displayed, and may quote any error. So it is shortened and made printable instead of being
 * refused.
 */
const sentence = z.pipe(
  z.string(),
  z.transform((text) => printableUnicode(toByteText(text.slice(0, boxTextLengthMax)))),
);

const causes = z.pipe(
  z.optional(z.unknown()),
  z.transform((value) => checkedCauses(value) ?? []),
);

const ranges = listOf(
  z.object({ first: slot, last: slot }).check(z.refine(({ first, last }) => first <= last)),
  SLOT_COUNT,
);

const shape = fields<Shape>({ shards: z.optional(count), replicas: z.optional(count) });

const member = fields<Member>({
  id: word,
  name: word,
  joinedAs: word,
  generation: count,
  isWitness: flag,
  version: count,
  state: z.enum(["member", "leaving", "gone"]),
  voterId: z.optional(word),
  memoryBytes: z.optional(count),
  isEmpty: z.optional(flag),
  heldSlots: z.optional(listOf(slot)),
});

const reshaping = fields<Reshaping>({
  version: count,
  boxId: word,
  stage: z.enum(reshapeStages),
  target: shape,
  formerShards: z.optional(count),
  replicasMin: count,
  voterlessIds: listOf(word),
});

export const siteSchema: z.ZodMiniType<Site> = fields<Site>({
  id: word,
  shape,
  reshaping: z.optional(reshaping),
  voterlessIds: z.optional(listOf(word)),
  databases: z.optional(count),
  // A site that release 0.1.0 has stored lacks this field, and is encrypted from its next start on.
  isEncrypted: z.catch(z.literal(true), true),
  isDurable: z.optional(flag),
  modeVersion: z.optional(count),
  isDurableByDefault: z.optional(flag),
  sharesUsers: z.optional(flag),
  backsUpConfiguration: z.optional(flag),
  preallocates: z.optional(flag),
  hasShortDoubles: z.optional(flag),
  seats: listOf(fields<Seat>({ name: word, isWitness: flag })),
  members: listOf(member),
  wasWhole: flag,
  abandoned: listOf(word),
  small: z.optional(
    fields<Smallness>({
      boxId: word,
      shards: count.check(z.gte(1)),
      hasGrown: z.optional(flag),
      intended: z.optional(fields<IntendedSize>({ version: count, boxCount: count })),
    }),
  ),
  recovery: z.optional(
    fields<Recovery>({ rank: count, presentIds: listOf(word), admittedIds: listOf(word) }),
  ),
});

const version = fields<ConfigVersion>({ number: count, runId: word });
const content = {
  text: z.string().check(z.maxLength(sharedConfigBytesMax)),
  editIds: listOf(word),
};
export const sharedSchema: z.ZodMiniType<SharedConfig> = fields<SharedConfig>({
  promised: version,
  version,
  ...content,
});
const sharedReport = fields<SharedReport>({
  promised: version,
  version,
  content: z.optional(z.object(content)),
  isUnsaved: z.optional(flag),
  ownDirectives: z.optional(listOf(sentence)),
  ownUsers: z.optional(listOf(z.string())),
  ticket: z.optional(count),
  isProposing: z.optional(flag),
});

const siteFacts = fields<SiteFacts>({
  hasVote: flag,
  voterCount: count,
  keepsVoters: flag,
  currentIds: listOf(word),
  unansweredIds: z.optional(listOf(word)),
  forcedCount: z.optional(count),
  configVersion: z.optional(word),
  oddSettings: z.optional(listOf(word)),
  plainPort: z.optional(port),
  sentinelPort: z.optional(port),
  databases: z.optional(count),
  configuredBytes: z.optional(bytes),
  limitingBoxes: z.optional(listOf(word)),
  isAsynchronous: z.optional(flag),
  replicasMin: z.optional(count),
  refusal: z.catch(z.optional(z.enum(refusals)), undefined),
});

const durable = fields<DurableReport>({
  state: z.catch(z.enum(durableStates), "waiting"),
  memberIds: listOf(word),
  currentIds: listOf(word),
  causes,
  trouble: sentence,
  waitUs: z.number(),
  hasFreshReads: flag,
});

const node = fields<NodeReport>({
  id: word,
  port,
  isOk: flag,
  isSynchronized: flag,
  hasKeys: flag,
  isMoving: flag,
  usedBytes: bytes,
  limitBytes: bytes,
  evicts: flag,
  isPaused: flag,
  primaryId: z.optional(word),
  slots: ranges,
  hasOpenSlots: flag,
  unowned: ranges,
  layout: z.number(),
  offset: z.optional(bytes),
  isTransferring: z.optional(flag),
  causes: z.optional(causes),
  warning: z.optional(sentence),
  comparison: z.optional(
    fields<ComparisonReport>({
      isOn: flag,
      lastMs: z.optional(count),
      nodeCount: count,
      differs: flag,
    }),
  ),
  hiddenSamples: z.optional(sentence),
  isBarred: z.optional(flag),
  site: siteFacts,
  durable: z.optional(durable),
  dailyWrittenBytes: z.optional(bytes),
  lacksLog: z.optional(flag),
  digests: z.optional(z.record(sentence, word)),
});

const absentNode = fields<AbsentNode>({
  port,
  reason: z.catch(z.enum(["starting", "loading", "down"]), "down"),
  problem: z.optional(sentence),
  isBusy: z.optional(flag),
  damage: z.optional(z.object({ reason: sentence, command: sentence })),
  isStarved: z.optional(flag),
  death: z.optional(fields<Death>({ nodeId: word, historyTag: count, offset: count })),
});

const memory = fields<MemoryReport>({
  totalBytes: count,
  swapBytes: count,
  kill: z.optional(fields<KillReport>({ port, isRepeated: flag })),
});

const backup = fields<BackupReport>({
  planId: word,
  savedMs: z.optional(count),
  number: z.optional(count),
  madeMs: z.optional(count),
  proof: z.optional(
    fields<ProofReport>({
      isUntried: z.optional(flag),
      obstacle: z.optional(sentence),
      isUnsure: z.optional(flag),
    }),
  ),
  doing: z.optional(sentence),
  isReading: z.optional(flag),
  hasUpload: z.optional(flag),
  failures: count,
  problem: z.optional(sentence),
});

export const statusSchema: z.ZodMiniType<UplinkStatus> = fields<UplinkStatus>({
  state: z.catch(z.enum(uplinkStates), "failing"),
  reason: sentence,
  causes,
  state_seconds: count,
  lag_seconds: count,
  keys: count,
  failing_keys: count,
  waiting: count,
  lost: count,
  sent: count,
  sent_bytes: count,
  warnings: count,
});

// Invalid uplink statistics are dropped. Rejecting the whole report would make its box count as unreachable, which is
// far worse than missing statistics.
const uplink = fields<UplinkReport>({
  term: z.optional(count),
  standing: z.catch(z.optional(statusSchema), undefined),
});

const ownSetting = fields<OwnSetting>({
  name: sentence,
  value: z.optional(z.string().check(z.maxLength(boxTextLengthMax))),
  isOption: flag,
});

/** What is read first of a report, to decide whether its sender's release may run beside ours. */
export const senderSchema = z.object({
  release: z.string(),
  nodes: listOf(z.object({ id: word })),
});

export const reportSchema: z.ZodMiniType<BoxReport> = fields<BoxReport>({
  id: word,
  runId: word,
  name: z.optional(word),
  port,
  isWitness: flag,
  list: listOf(word),
  shape,
  hasPlainClients: z.optional(flag),
  databases: count,
  wantsDurable: flag,
  lacksLog: z.optional(flag),
  proposal: z.optional(word),
  site: z.optional(siteSchema),
  appliesTo: z.optional(word),
  applicants: listOf(fields<Applicant>({ id: word, name: word, isWitness: flag })),
  shared: sharedReport,
  nodes: listOf(node),
  absent: listOf(absentNode),
  freeBytes: bytes,
  memory: z.optional(memory),
  diskFreeBytes: z.optional(bytes),
  nodeCountMax: count,
  ownerIds: z.optional(listOf(word)),
  reachedIds: z.optional(listOf(word)),
  suspectedIds: z.optional(listOf(word)),
  silentIds: z.optional(listOf(word)),
  doubtedIds: z.optional(listOf(word)),
  diskTrouble: z.optional(sentence),
  clockTrouble: z.optional(sentence),
  asideFolder: z.optional(sentence),
  confirmedAside: z.optional(sentence),
  clock: z.optional(z.object({ wallMs: z.number(), siteMs: z.optional(z.number()) })),
  isStale: z.optional(flag),
  level: z.catch(z.enum(healthLevels), "at-risk"),
  release: sentence,
  bootId: z.optional(word),
  nodeTimeoutMs: count,
  hasOwnPassword: flag,
  ownSettings: listOf(ownSetting),
  sentinelName: sentence,
  backup: z.optional(backup),
  uplink: z.optional(uplink),
  hasHeartbeats: flag,
  wantsRestart: flag,
  wantsTurn: flag,
  backs: z.optional(word),
  doing: z.optional(sentence),
  problem: z.optional(sentence),
});
