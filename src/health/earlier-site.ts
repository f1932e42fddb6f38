/**
 * Finds the causes in the sentences of boxes and nodes before release 0.5.0, which report nothing else. No other code
 * may read a site's sentences. Each pattern matches from the start of a clause, and the names of boxes contain no
 * spaces, so no name can change the result.
 */

import { absenceCause, mismatches, silences } from "./box-phrases.ts";
import { type Cause, type CauseCode, cause, rowOf } from "./cause.ts";
import { type Remedy, remedy } from "./remedy.ts";
import type { Health } from "./site.ts";
import { causeRows, remedyTemplates } from "./table.ts";
import { namesIn } from "./template.ts";
import { checkedCauses } from "./wire.ts";

const SLOTS = String.raw`(?:the slots [\d\[\], -]+|\d+ slots|some slots)`;

/** The beginning of each clause, with `@` in place of its subject. The first match counts. */
const beginnings: Partial<Record<CauseCode, string>> = {
  founding: "the site is being created",
  "box-searching": "this box is looking",
  "box-minority": "this box takes no writes",
  "box-unchecked": "this box has not been able",
  "box-unwritable": "this box cannot write",
  "own-box-silent": "the box of this node is silent",
  "slots-moving": `${SLOTS} are moving`,
  "slots-unattended": `${SLOTS} still seem`,
  "not-elected": `${SLOTS} have no primary, and @ was`,
  electing: `${SLOTS} have no primary; @ will`,
  "durable-headless": `${SLOTS} have no primary`,
  "script-stuck": "a node is stuck",
  "no-copy": "no answering node",
  "primary-not-ok": "@ takes no writes until",
  "durable-disk": "the primary cannot write",
  "refuses-disk": "@ cannot write its files",
  "refuses-memory": "@ is full",
  "refuses-replicas": "@ has fewer replicas",
  "refuses-majority": "@ holds writes back,",
  "refuses-pause": "@ holds writes back for",
  "refuses-time": "@ waits for the boxes",
  "writes-stalled": "@ confirms no writes",
  "durable-joining": "the primary waits for two replicas",
  "durable-minority": String.raw`\d+ of \d+ .*LOSE-DATA on @`,
  "durable-late": "the last writes are not",
  "durable-loading": "a node of the shard has not",
  "durable-barred": "@ has the last writes",
  "durable-unloaded": "@ has the newest data",
  "durable-unwritten": "the primary has failed before",
  "durable-electing": "the nodes are electing",
  "box-awaited": "@ has not joined",
  "box-twins": String.raw`\S+ and \S+ run copies`,
  "box-slow": "@ is slow",
  "disk-full": "@ has a full disk",
  "disk-failing": "@ (?:has a (?:read-only |failing )?disk|cannot write the files)",
  "clock-wrong": "@ has a clock",
  "link-broken": "the link between @",
  "bus-broken": "the nodes of @ do not",
  "copies-needed": "without @, too few copies",
  "votes-needed": "without @, too few votes",
  "backup-unknown": "no backup is known",
  "backup-overdue": "the backup is overdue",
  "backup-untried": "@ has not yet checked",
  "backup-unreadable": "@ cannot open the newest",
  "node-starting": "node @ is starting",
  "node-loading": "node @ is loading",
  "node-down": "node @ is down",
  "node-damaged": "node @ has damaged",
  "node-not-ok": "the cluster is not ok for @",
  "node-not-durable": "@ is not running in durable",
  "clients-full": "@ has reached maxclients",
  "no-rewrite-room": "@ has no room",
  "files-incomplete": "@ has started with files",
  "secret-unreadable": "@ cannot read the secret",
  "restore-unfinished": "@ is in an unfinished",
  certificate: "@ has a certificate",
  "local-user-missing": "@ cannot log local",
  "copies-differ": "@ and its replicas do not",
  "copy-replaced": "@ has sent a new copy",
  "comparison-overdue": "@ could not compare",
  "file-damaged": "@ has a damaged file",
  "file-check-overdue": "@ could not check",
  "no-replicas-wanted": "the site was created with",
  "replica-behind": "@ holds no current copy",
  "replica-missing": "@ lacks a replica",
  "failover-barred": "cluster-replica-no-failover forbids the replicas of @",
  "replicas-tight": "after the loss of a box, min-replicas-to-write would stop the shard of @",
  "replica-too-small": "@ has too little memory to",
  "config-behind": "@ lacks the latest",
  "settings-differ": "@ differs from",
};

/** The advice to run `atoll recover` becomes a remedy, so that a tool can withhold it while the lost nodes may run. */
const recoveries: readonly (readonly [RegExp, (node: string) => Remedy])[] = [
  [/\. If that is not possible, run atoll recover$/, () => remedy("recover-majority")],
  [/; atoll recover promotes .*/, () => remedy("recover-promote")],
  [/, or give that data up with atoll recover$/, () => remedy("recover-give-up")],
  [/; (?:if the missing [^;]*)?atoll recover brings .*/, () => remedy("recover-empty")],
  [
    /\. If the others [^;]*LOSE-DATA on ([^)]+)\)[^;]*/,
    (node) => remedy("recover-durable", { node }),
  ],
];

/**
 * Returns a verdict with its causes. If its sender has named none that are known here, they are read from the reason.
 */
export function withCauses(
  health: Omit<Health, "causes"> & { readonly causes?: readonly Cause[] | undefined },
): Health {
  const known = checkedCauses(health.causes) ?? [];
  const causes = known.length > 0 ? known : causesIn(health.reason);
  return { ...health, causes, notes: checkedCauses(health.notes) };
}

/** Each cause quotes its clause, and the clauses after it that begin no other cause, because those are its advice. */
export function causesIn(sentence: string): Cause[] {
  const clauses =
    sentence === "" ? [] : sentence.split(/; (?:\S+ reports: )?|(?<= confirms no writes): /);
  const found: { cause: Cause; quote: string }[] = [];
  for (const [at, quote] of clauses.entries()) {
    const begun = absenceIn(quote) ?? causeAtStart(clauses.slice(at, at + 2).join("; "));
    const last = found.at(-1);
    if (begun === undefined && last !== undefined) last.quote += `; ${quote}`;
    else found.push({ cause: begun ?? cause("unknown-cause", { quote }), quote });
  }
  return found.map(({ cause, quote }) => quoting(cause, quote));
}

function absenceIn(clause: string): Cause | undefined {
  const [subject = ""] = clause.split(" ", 1);
  const phrases = Object.values({ ...silences, ...mismatches });
  const silence = phrases.find((phrase) => clause === `${subject} ${phrase}`);
  return silence && absenceCause(subject, silence);
}

function causeAtStart(text: string): Cause | undefined {
  for (const [code, beginning] of Object.entries(beginnings)) {
    const match = new RegExp(`^${beginning.replace("@", "([^ ;)]+)")}`).exec(text);
    if (match)
      return {
        code: code as CauseCode,
        subject: match[1] ?? "",
        values: {},
        remedies: missingAdvice(code as CauseCode),
      };
  }
  return undefined;
}

/**
 * Returns the remedies that the sentence leaves out. If one needs a value, there are none, because it may be the
 * safest.
 */
function missingAdvice(code: CauseCode): Remedy[] {
  const codes: readonly Remedy["code"][] = causeRows[code].remedies;
  const needsValue = codes.some((each) => namesIn(remedyTemplates[each]).length > 0);
  if (needsValue || !rowOf({ code }).isAdviceApart) return [];
  return codes.map((each) => ({ code: each, values: {} }));
}

function quoting(found: Cause, quote: string): Cause {
  for (const [pattern, remedyFor] of recoveries) {
    const match = pattern.exec(quote);
    if (match === null) continue;
    const values = { quote: quote.replace(pattern, "") };
    return { ...found, values, remedies: [remedyFor(match[1] ?? "")] };
  }
  return { ...found, values: { quote } };
}

/** Returns the error of the last backup from the note about the backups. */
export function failureIn(note: string): string | undefined {
  return /(?:^|; )\S+ has failed: (.*)/.exec(note)?.[1];
}
