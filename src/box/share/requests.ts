/**
 * Turns `atoll config`, ACL SETUSER and ACL DELUSER into changes of the site's shared configuration, and describes
 * those changes for the reply. Used by `desk.ts`.
 */

import { parseUserLine } from "../../acl/files.ts";
import { newUser, ruleFaultText, withRules } from "../../acl/user.ts";
import { bytesText } from "../../base/text/format.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import { findDirective } from "../../config/directives.ts";
import { asArgument } from "../../config/quoting.ts";
import { BACKS_UP_CONFIGURATION } from "../../keeper/backup-plan.ts";
import { sharedConfigBytesMax } from "../../keeper/limits.ts";
import type { ConfigChange } from "../../keeper/shared-config.ts";
import type { ShareReply, ShareRequest } from "../../resp/site-instructions.ts";
import { SITE_CONFIG } from "../paths.ts";
import { protectsDefault } from "../settings.ts";
import { keyChoiceProblem } from "./box-settings.ts";
import { checkSiteConfig } from "./check.ts";
import { formatSiteConfig, type ParsedSiteConfig, parseSiteConfig, rulesOf } from "./config.ts";
import { changesRotation, dangersOf } from "./dangers.ts";
import { lockOuts, lockOutsOfFile, setLine, unsetLines } from "./line-edits.ts";
import { changesMemory, type RunningBox } from "./node-dangers.ts";

export interface ShareHost {
  runningBoxes(): readonly RunningBox[];
  /** Resolves once `runningBoxes` reflects the writes that were made before this call. */
  refreshBoxes(): Promise<void>;
  /** This box's current copy of the shared configuration. */
  readonly text: string;
  /**
   * Returns, for each box, the users defined in its local files. An entry is undefined if that box's users are unknown.
   */
  usersOfBoxes(): readonly (readonly string[] | undefined)[];
  /** The directives that this box's local files set. */
  readonly ownDirectives: readonly string[];
  readonly isDurable: boolean;
  /**
   * Returns how many of the site's backups exist in the backup target that `settings` configure, or undefined if the
   * target does not answer.
   */
  countBackups(settings: ParsedSiteConfig["settings"]): Promise<number | undefined>;
  /**
   * Proposes a change of the shared configuration. Resolves with undefined once it is confirmed, or with the reason why
   * it was not.
   */
  edit(change: ConfigChange): Promise<string | undefined>;
}

/** Describes how one request changes the shared configuration. */
interface Edit {
  /**
   * Returns the new configuration, or the reason for refusing the change. It may modify `text`, which is a copy of
   * `before`.
   */
  next(text: ParsedSiteConfig, before: ParsedSiteConfig, stored: string): ParsedSiteConfig | string;
  /**
   * Returns the users to leave out when the reply lists the changes, although the new configuration has an entry for
   * them.
   */
  unlisted?(before: ParsedSiteConfig): readonly string[];
  readonly warnings?: readonly string[];
  readonly dangers?: readonly string[];
  readonly backupCount?: number | undefined;
  readonly isTrial?: boolean;
  readonly isConfirmed?: boolean | undefined;
}

const SHARES_USERS = "cluster-shared-users";

/**
 * The prefix of the first line of `atoll config show`, which is followed by a hash of the configuration. `atoll config
 * apply` checks that hash, so that an outdated file cannot undo newer changes.
 */
const BASE_MARK = "# based on ";

export function baseLine(text: string): string {
  return BASE_MARK + Bun.SHA256.hash(text, "hex").slice(0, 12);
}

export async function answerShare(request: ShareRequest, host: ShareHost): Promise<ShareReply> {
  switch (request.kind) {
    case "show":
      return { lines: [baseLine(host.text), ...(host.text.match(/.+/g) ?? [])], warnings: [] };
    case "apply":
      return carryOut(await applying(request, host), host);
    case "set":
    case "unset":
      return carryOut(await editingLines(request, host), host);
    case "setUser":
      return carryOut(settingUser(request, host), host);
    case "deleteUsers":
      return carryOut(deletingUsers(request, host), host);
  }
}

const PASSWORD_ENDS =
  "with this change, clients can no longer log in as the user default with a password that you have not given " +
  "it, such as the one derived from the secret";

async function carryOut(edit: Edit | string, host: ShareHost): Promise<ShareReply> {
  if (typeof edit === "string") return { refusal: edit, lines: [], warnings: [] };
  let lines: string[] = [];
  let dangers: string[] = [];
  let endsPassword = false;
  const change: ConfigChange = (stored) => {
    const before = parseSiteConfig(stored);
    const copy = { settings: new Map(before.settings), users: new Map(before.users) };
    const after = edit.next(copy, before, stored);
    if (typeof after === "string") return { refusal: after };
    const problem = keyChoiceProblem(before.settings, after.settings);
    if (problem !== undefined) return { refusal: problem };
    dangers = dangersOf(before.settings, after.settings, host.runningBoxes(), edit.backupCount);
    dangers.push(...(edit.dangers ?? []));
    if (dangers.length > 0 && !edit.isTrial && !edit.isConfirmed)
      return { refusal: `${dangers.join("; ")}. If you mean that, add --yes` };
    const text = formatSiteConfig(after);
    endsPassword = protectsDefault(text) && !protectsDefault(stored);
    for (const name of edit.unlisted?.(before) ?? []) after.users.delete(name);
    lines = [...settingChanges(before, after, host), ...userChanges(before, after, host)];
    return text.length <= sharedConfigBytesMax
      ? text
      : {
          refusal:
            `the site's users and settings may take up at most ${bytesText(sharedConfigBytesMax)}, ` +
            "including deleted-user lines",
        };
  };
  const refusal = edit.isTrial ? refusalOf(change(host.text)) : await host.edit(change);
  return {
    refusal,
    lines: refusal === undefined ? lines : [],
    warnings: [
      ...(edit.warnings ?? []),
      ...(endsPassword && refusal === undefined ? [PASSWORD_ENDS] : []),
    ],
    dangers,
  };
}

function refusalOf(result: ReturnType<ConfigChange>): string | undefined {
  return typeof result === "string" ? undefined : result.refusal;
}

/**
 * Keeps a tombstone for each deleted user that some box may still define in its local files. Without it, the user would
 * come back when that box next starts.
 */
function keepDeleted(
  before: ParsedSiteConfig,
  after: ParsedSiteConfig,
  host: ShareHost,
  isFile: boolean,
): void {
  const own = new Set(host.usersOfBoxes().flat());
  for (const name of before.users.keys()) {
    if (name === "default" || after.users.get(name)) continue;
    if (own.has(name) || own.has(undefined)) after.users.set(name, null);
    else if (!isFile) after.users.delete(name);
  }
}

async function applying(
  { text: file, isTrial, isConfirmed }: ShareRequest & { kind: "apply" },
  host: ShareHost,
): Promise<Edit | string> {
  const checked = checkSiteConfig(file, host.isDurable);
  if (typeof checked === "string") return checked;
  const base = new RegExp(`${BASE_MARK}[0-9a-f]{12}`).exec(cleanText(file))?.[0];
  const next: Edit["next"] = (_, before, stored) => {
    if (base !== undefined && base !== baseLine(stored) && formatSiteConfig(checked) !== stored)
      return (
        "the configuration has changed since atoll config show made this file. " +
        `Show it again, or remove the line "${base}" to overwrite those changes`
      );
    const text = { settings: new Map(checked.settings), users: new Map(checked.users) };
    keepDeleted(before, text, host, true);
    // Keep `cluster-shared-users yes` if the file does not mention it. A mere omission must not make ACL DELUSER affect
    // only one node again.
    if (before.settings.get(SHARES_USERS) === "yes" && !text.settings.has(SHARES_USERS))
      text.settings.set(SHARES_USERS, "yes");
    // Keep `backup-configuration` if the file does not mention it. A mere omission must not change whether backups
    // include password hashes.
    const backsUp = before.settings.get(BACKS_UP_CONFIGURATION);
    if (backsUp !== undefined && !text.settings.has(BACKS_UP_CONFIGURATION))
      text.settings.set(BACKS_UP_CONFIGURATION, backsUp);
    return text;
  };
  if (isTrial || !isConfirmed) await refreshMemory(checked, host);
  const backupCount = isConfirmed ? undefined : await endangeredBackups(checked, host);
  const dangers = lockOutsOfFile(
    parseSiteConfig(host.text),
    checked,
    file,
    host.usersOfBoxes().flat(),
  );
  return { next, warnings: checked.warnings, dangers, backupCount, isTrial, isConfirmed };
}

async function refreshMemory({ settings }: ParsedSiteConfig, host: ShareHost): Promise<void> {
  if (changesMemory(parseSiteConfig(host.text).settings, settings)) await host.refreshBoxes();
}

/** Counts the backups in the target, if the change may delete some of them. */
async function endangeredBackups(
  { settings }: ParsedSiteConfig,
  host: ShareHost,
): Promise<number | undefined> {
  const mayDelete = changesRotation(parseSiteConfig(host.text).settings, settings);
  return mayDelete ? host.countBackups(settings) : undefined;
}

/**
 * Prepares `atoll config set` or `unset`. The edit is applied to the latest configuration among a majority of the
 * boxes, so it preserves a concurrent change made on another box.
 */
async function editingLines(
  { kind, words, isTrial, isConfirmed }: ShareRequest & { kind: "set" | "unset" },
  host: ShareHost,
): Promise<Edit | string> {
  const edit = kind === "set" ? setLine : unsetLines;
  const preview = edit(parseSiteConfig(host.text), words, host.isDurable);
  if (preview.kind === "refused") return preview.reason;
  const next: Edit["next"] = (text, before) => {
    const result = edit(text, words, host.isDurable);
    if (result.kind === "refused") return result.reason;
    const setsPassword = kind === "set" && words[0]?.toLowerCase() === "requirepass";
    const problem = setsPassword ? passwordProblem(before, host) : undefined;
    if (problem !== undefined) return problem;
    keepDeleted(before, result.text, host, true);
    return result.text;
  };
  if (isTrial || !isConfirmed) await refreshMemory(preview.text, host);
  const backupCount = isConfirmed ? undefined : await endangeredBackups(preview.text, host);
  const dangers = kind === "set" ? lockOuts(preview.text, words) : [];
  return { next, warnings: preview.warnings, dangers, backupCount, isTrial, isConfirmed };
}

/**
 * Returns why setting `requirepass` is unsafe. If the shared configuration has no user `default`, it would create one
 * with all permissions, overriding any restrictions in the boxes' local files.
 */
function passwordProblem({ users }: ParsedSiteConfig, host: ShareHost): string | undefined {
  if (users.get("default")) return undefined;
  const ownUsers = host.usersOfBoxes().flat();
  const advice = "Give its password and all its rules with atoll config set user default RULE...";
  if (ownUsers.includes("default"))
    return `the files of a box define the user default, and requirepass would give that user all rights. ${advice}`;
  if (ownUsers.includes(undefined))
    return (
      "a box has not reported whether it restricts the user default, " +
      `and requirepass would give that user all rights. ${advice}`
    );
  return undefined;
}

function settingUser(
  { name, rules, base, channelDefault }: ShareRequest & { kind: "setUser" },
  host: ShareHost,
): Edit {
  const next: Edit["next"] = (text, before) => {
    const known = text.users.get(name);
    const user =
      known === null
        ? ({ ok: true, value: newUser(channelDefault) } as const)
        : parseUserLine([name, ...(known ?? base)], "resetchannels");
    const after = user.ok ? withRules(user.value, rules, channelDefault) : user;
    if (!after.ok) return ruleFaultText(after.error);
    const words = rulesOf(name, after.value);
    // Rules that cannot be parsed again would keep the nodes from starting.
    if (!parseUserLine([name, ...words], "resetchannels").ok)
      return "these rules cannot be written as a line of redis.conf";
    text.users.set(name, words);
    keepDeleted(before, text, host, false);
    return text;
  };
  return { next };
}

function deletingUsers(
  { names, own }: ShareRequest & { kind: "deleteUsers" },
  host: ShareHost,
): Edit {
  const next: Edit["next"] = (text, before) => {
    for (const name of names) {
      if ([own, ...host.usersOfBoxes()].some((list) => list?.includes(name) ?? true))
        text.users.set(name, null);
      else if (text.users.get(name)) text.users.delete(name);
    }
    keepDeleted(before, text, host, false);
    return text;
  };
  // ACL DELUSER returns the number of lines in our reply. Leave out users that are not known to exist, and got a
  // tombstone only because an unreachable box might define them.
  const unlisted = (before: ParsedSiteConfig): string[] => {
    const known = new Set([...own, ...host.usersOfBoxes().flat(), ...before.users.keys()]);
    return names.filter((name) => !known.has(name));
  };
  return { next, unlisted };
}

function settingChanges(
  before: ParsedSiteConfig,
  after: ParsedSiteConfig,
  { ownDirectives }: ShareHost,
): string[] {
  const shown = (value: string | undefined): string =>
    value === undefined ? "(not set)" : asArgument(value);
  return [...new Set([...after.settings.keys(), ...before.settings.keys()])].flatMap((name) => {
    const from = before.settings.get(name);
    const to = after.settings.get(name);
    const restart = findDirective(name)?.directive.flags.immutable
      ? "; takes effect after atoll restart on each box"
      : "";
    const own = ownDirectives.includes(name)
      ? `; this box keeps the value of its ${SITE_CONFIG}`
      : "";
    return from === to ? [] : `${name}: ${shown(from)} -> ${shown(to)}${restart}${own}`;
  });
}

function userChanges(before: ParsedSiteConfig, after: ParsedSiteConfig, host: ShareHost): string[] {
  const ownUsers = new Set(host.usersOfBoxes().flat());
  return [...new Set([...after.users.keys(), ...before.users.keys()])].flatMap((name) => {
    const from = before.users.get(name);
    const to = after.users.get(name);
    if (from === to || String(from) === String(to) || (from === null && !to)) return [];
    const added = ownUsers.has(name) ? "replaces the user defined in a box's local files" : "added";
    const removed = name === "default" ? "reverts to each box's local definition" : "deleted";
    return `user ${asArgument(name)}: ${to ? (from ? "changed" : added) : removed}`;
  });
}
