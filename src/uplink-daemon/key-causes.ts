/** Derives the causes that concern one key, with their remedies, from what the forwarder knows about that key. */
import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { promptWord, shellWord } from "../uplink/command-words.ts";
import type { CentreCopy } from "../uplink/copy.ts";
import { entryRemedies } from "../uplink/large-entry.ts";
import { outboxPart, spareKeyOf } from "../uplink/names.ts";
import { withoutScriptPlace } from "../uplink/refusals.ts";
import type { Key } from "./key.ts";

/** A key is reported as failing after this many consecutive failures. */
const failuresMin = 2;

export type KeyRule = (key: Key, nowMs: number) => Cause | undefined;

export const failing: KeyRule = ({ track, failure, rival }, nowMs) => {
  const { outbox, source } = track;
  if (failure !== undefined && failure.count >= failuresMin) return failure.cause;
  if (rival?.isLive && nowMs < rival.untilMs)
    return cause("prefix-contested", { subject: source.key }, remedy("own-prefix"));
  return outbox?.problem ?? (track.evicted > 0 ? missing(track, "evicted") : undefined);
};

export function outranked({ track }: Key): Cause {
  return cause("prefix-outranked", { subject: track.source.key }, remedy("own-prefix"));
}

export function keepsVanishing({ track }: Key): Cause {
  return cause("key-keeps-vanishing", { subject: track.source.key }, remedy("examine-centre"));
}

export function lacksRoom({ track: { source, largeId } }: Key): Cause {
  const ofEntry = largeId === undefined ? [] : entryRemedies(source.key, largeId);
  return cause("entry-without-room", { subject: source.key }, remedy("enlarge-centre"), ...ofEntry);
}

const shrinking: KeyRule = ({ track: { isShrinking, source } }) => {
  if (!isShrinking) return undefined;
  const correction = remedy(source.type === "stream" ? "correct-maxlen" : "correct-retention");
  return cause("shrinking", { subject: source.key }, correction);
};

const unread: KeyRule = ({ track: { copy, source } }) => {
  if (copy.unmetLimit !== "unread") return undefined;
  const key = promptWord(copy.key);
  return cause(
    "unread",
    { subject: source.key },
    remedy("start-workers"),
    remedy("give-up-pending", { key }),
    remedy("delete-centre-group", { key }),
  );
};

const retentionUnmet: KeyRule = ({ track: { copy, source } }) => {
  const facts = { subject: source.key };
  if (copy.unmetLimit === "denied")
    return cause("retention-denied", facts, remedy("grant-retention"));
  if (copy.unmetLimit === "no-clock")
    return cause("retention-lacks-clock", facts, remedy("grant-clock"));
  if (copy.unmetLimit !== "ahead") return undefined;
  const deletion = remedy("delete-future-samples", { key: promptWord(copy.key) });
  return cause("retention-ahead", facts, deletion, remedy("grant-retention"));
};

const vanished: KeyRule = ({ track }) =>
  track.hasVanished ? missing(track, "vanished") : undefined;

const formerRival: KeyRule = ({ track, rival }, nowMs) => {
  if (rival === undefined || rival.isLive || nowMs >= rival.untilMs) return undefined;
  return cause("shared-prefix", { subject: track.source.key }, remedy("own-prefix"));
};

const unsaved: KeyRule = ({ track: { checkpoints, source } }) => {
  if (checkpoints.refusal === undefined) return undefined;
  return cause("site-read-only", {
    subject: source.key,
    error: withoutScriptPlace(checkpoints.refusal),
  });
};

const renumbered: KeyRule = ({ track: { copy, source } }) => {
  const time = copy.renumberedTo?.split("-")[0];
  if (time === undefined) return undefined;
  const resending = remedy("resend-renumbered", namesForResending(copy, time));
  return cause("renumbered", { subject: source.key, time }, resending);
};

const erased: KeyRule = ({ track, erasures }, nowMs) => {
  if (erasures === undefined || erasures.count < 2 || nowMs >= erasures.untilMs) return undefined;
  const isPast = erasures.cause.code === "entry-without-room" && track.largeId === undefined;
  return isPast ? undefined : erasures.cause;
};

/** The warnings about a key's data, most important first. */
export const dataWarnings = [
  shrinking,
  unread,
  retentionUnmet,
  vanished,
  formerRival,
  unsaved,
  renumbered,
  erased,
];

/** Lowering `--outbox-groups` is no remedy, because the outbox would then empty every stream that has no workers. */
export const lacksGroups: KeyRule = ({ track: { outbox, source } }) => {
  if (!outbox?.lacksGroups) return undefined;
  return cause(
    "outbox-lacks-groups",
    { subject: source.key },
    remedy("start-workers"),
    remedy("choose-outbox-keys"),
  );
};

export const heldBack: KeyRule = ({ track: { outbox, source } }) => {
  if (outbox?.heldBy === undefined) return undefined;
  const { name: group, centre } = outbox.heldBy;
  if (centre !== undefined) {
    const removal = remedy("remove-former-centre", { centre: shellWord(centre) });
    return cause("outbox-other-centre", { subject: source.key, centre }, removal);
  }
  const prefix = group.slice(outboxPart.length).replace(/\(.*/, "");
  return cause(
    "outbox-held",
    { subject: source.key, group },
    remedy("remove-former-uplink", { prefix: shellWord(prefix) }),
    remedy("delete-former-outbox", { key: promptWord(source.key), group: promptWord(group) }),
  );
};

export const visibleGroup: KeyRule = ({ track: { source } }) => {
  if (source.place !== "denied") return undefined;
  return cause("visible-group", { subject: source.key }, remedy("grant-checkpoints"));
};

function missing({ copy, outbox, source }: Key["track"], field: "evicted" | "vanished"): Cause {
  const names = namesForResending(copy, `${copy.lostAt(field)?.through}`);
  return cause(
    outbox?.needsConfirmation ? "outbox-key-missing" : (`key-${field}` as const),
    { subject: source.key },
    remedy("resend-evicted", names),
    remedy("accept-centre-loss", { hash: names.hash }),
  );
}

function namesForResending(
  { key, stateKey }: CentreCopy,
  occasion: string,
): Record<"key" | "spare" | "hash", string> {
  return {
    key: promptWord(key),
    spare: promptWord(spareKeyOf(key, occasion)),
    hash: promptWord(stateKey),
  };
}
