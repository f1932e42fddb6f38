/** Decides what a backup holds of a site's configuration, and what a restore makes of that in another site. */
import type { SavedConfiguration } from "../../backup/configuration.ts";
import { defaultText, findDirective } from "../../config/directives.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { nodesUser } from "../../secret/derived.ts";
import { SITE_CONFIG } from "../paths.ts";
import { isForBoxes } from "./box-settings.ts";
import { DEFAULT_USER, holdsCredentials, isSensitive, type SiteOverview } from "./overview.ts";
import { formatText, linesOf, parseText, type SiteText } from "./text.ts";

type LocalSetting = SavedConfiguration["local"][number];

/** Any value of these other than the default lets more clients in, or lets them do more. */
const OPENS_ACCESS =
  /^(?:enable-.*|acl-pubsub-default|http-(?:auth|bind|dashboard(?:-hosts)?|rest(?:-origins|-.*token)?)|cluster-plain-(?:loopback|socket)-user)$/;
/** Any value of these other than the default keeps clients out. None of them can be shared. */
const GUARDS_ACCESS = /^(?:cluster-require-tls|http-(?:token|tls|tls-auth-clients))$/;
const REPLICAS_MIN = "min-replicas-to-write";

/** The shared text has only hashes and no comments. So a credential can be there only by mistake, and its line is left out. */
export function configurationToSave({ text, boxes }: SiteOverview): SavedConfiguration {
  const { settings, users } = parseText(text);
  const omitted: string[] = [];
  for (const [name, value] of settings) {
    if (!isSensitive(name) && !holdsCredentials(value)) continue;
    settings.delete(name);
    omitted.push(name);
  }
  for (const [name, rules] of users) {
    if (!holdsCredentials([name, ...(rules ?? [])].join(" "))) continue;
    users.delete(name);
    omitted.push(userLabel(name));
  }
  const local = new Map(boxes.flatMap(localSettings).map((each) => [JSON.stringify(each), each]));
  return {
    text: formatText({ settings, users }),
    omitted,
    local: [...local.values()],
    isLocalComplete: boxes.every(hasReported),
  };
}

function userLabel(name: string): string {
  return `user ${holdsCredentials(name) ? "(hidden)" : name}`;
}

function hasReported({ ownSettings, ownUsers }: BoxLine): boolean {
  return ownSettings !== undefined && ownUsers !== undefined;
}

/** Lists a box's own settings and users. Only the settings that decide about access keep their values. */
function localSettings({ ownSettings = [], ownUsers = [] }: BoxLine): LocalSetting[] {
  const settings = ownSettings.map(({ name, value }) =>
    OPENS_ACCESS.test(name) || GUARDS_ACCESS.test(name) ? { name, value } : { name },
  );
  // CONFIG REWRITE stores these two users even if the operator has not defined them.
  const users = ownUsers.filter((name) => name !== "default" && name !== nodesUser);
  return [...settings, ...users.map((name) => ({ name: userLabel(name) }))];
}

export interface RestorePlan {
  /** The configuration to apply before the data. It keeps the site's present backups and uplink. */
  readonly text: SiteText;
  /** The backup's settings for backups and the uplink. */
  readonly targets: SiteText["settings"];
  /** Sentences about what does not come back, and what to do about it. */
  readonly notes: readonly string[];
}

/** `replicaCount` is the lowest number of replicas that a primary of the site has. */
export function planRestore(
  saved: SavedConfiguration,
  site: Pick<SiteOverview, "text" | "boxes">,
  replicaCount: number,
): RestorePlan {
  const text = parseText(saved.text);
  const targets = targetsIn(text);
  const notes = [...keepRestrictions(text, saved, site.boxes), ...missingParts(saved, site.boxes)];
  if (Number(text.settings.get(REPLICAS_MIN)) > replicaCount) {
    notes.push(
      `${REPLICAS_MIN} ${text.settings.get(REPLICAS_MIN)} is left out, because a primary of this site has fewer replicas and would refuse all writes.`,
    );
    text.settings.delete(REPLICAS_MIN);
  }
  // These differences may be intended, as the new address of a replaced box is, so the operator decides.
  const openings = site.boxes.filter(hasReported).flatMap((box) => openingsOf(box, saved, text));
  if (openings.length > 0)
    notes.push(
      `This site may be more open than the saved one: ${openings.join("; ")}. If that is not intended, change ${SITE_CONFIG} or the options of atoll up, and restart the box.`,
    );
  return {
    text: withTargets(text, targetsIn(parseText(site.text))),
    targets,
    notes,
  };
}

function targetsIn({ settings }: SiteText): SiteText["settings"] {
  return new Map([...settings].filter(([name]) => isForBoxes(name)));
}

/** Names the settings for backups and the uplink that differ between two shared texts. */
export function changedTargets(oldText: string, newText: string): string[] {
  const before = targetsIn(parseText(oldText));
  const after = targetsIn(parseText(newText));
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name));
}

/** Returns the text with these settings for backups and the uplink in place of its own. */
export function withTargets(text: SiteText, targets: SiteText["settings"]): SiteText {
  const others = [...text.settings].filter(([name]) => !isForBoxes(name));
  return { settings: new Map([...others, ...targets]), users: text.users };
}

/** Closes in `text` what only the own files of the saved boxes had closed. Returns a note for each change. */
function keepRestrictions(
  text: SiteText,
  { local, omitted }: SavedConfiguration,
  boxes: readonly BoxLine[],
): string[] {
  const notes: string[] = [];
  for (const { name, value } of local) {
    if (!OPENS_ACCESS.test(name) || (text.settings.get(name) ?? value) === value) continue;
    text.settings.delete(name);
    notes.push(`${name} is left out, because a box of the saved site had overridden it.`);
  }
  const hadOwnDefault = local.some(({ name }) => name === DEFAULT_USER);
  const isUnprotected =
    hadOwnDefault && !text.users.has("default") && !allHave(boxes, DEFAULT_USER);
  if (isUnprotected || omitted.includes(DEFAULT_USER)) {
    text.users.set("default", ["off"]);
    notes.push(
      "The user default is turned off, because its password and rules are not in the backup. Define it again with atoll config set user default RULE...",
    );
  }
  return notes;
}

function allHave(boxes: readonly BoxLine[], name: string): boolean {
  const has = (box: BoxLine): boolean => localSettings(box).some((each) => each.name === name);
  return boxes.length > 0 && boxes.every(has);
}

function missingParts(saved: SavedConfiguration, boxes: readonly BoxLine[]): string[] {
  const notes: string[] = [];
  const names = new Set(saved.local.map(({ name }) => name));
  const missing = [...names].filter((name) => !allHave(boxes, name));
  if (missing.length > 0)
    notes.push(
      `The saved boxes had these in their ${SITE_CONFIG} or on their command line, which no backup holds. Set them again: ${missing.join(", ")}.`,
    );
  if (saved.omitted.length > 0)
    notes.push(
      `These lines were not saved, because they contained a credential. Set them again: ${saved.omitted.join(", ")}.`,
    );
  if (!saved.isLocalComplete)
    notes.push("Some boxes had not reported their own settings when the backup was made.");
  for (const { name } of boxes.filter((box) => !hasReported(box)))
    notes.push(
      `The own settings of ${name} were not checked, because it is silent or runs an earlier release.`,
    );
  return notes;
}

function openingsOf(box: BoxLine, saved: SavedConfiguration, text: SiteText): string[] {
  const own = localSettings(box);
  const isIn = (all: readonly LocalSetting[], { name, value }: LocalSetting): boolean =>
    all.some((each) => each.name === name && each.value === value);
  const opens = ({ name, value }: LocalSetting): boolean => {
    if (name.startsWith("user "))
      return name !== DEFAULT_USER && !text.users.has(name.slice("user ".length));
    return OPENS_ACCESS.test(name) && (value === undefined || text.settings.get(name) !== value);
  };
  const hasHttp = own.some(({ name }) => name === "http-port");
  const guards = ({ name }: LocalSetting): boolean =>
    GUARDS_ACCESS.test(name) && (hasHttp || !name.startsWith("http-"));
  const added = own.filter((each) => opens(each) && !isDefault(each) && !isIn(saved.local, each));
  const lost = saved.local.filter((each) => guards(each) && !isDefault(each) && !isIn(own, each));
  return [
    ...added.map((setting) => `${box.name} has ${asTyped(setting)}`),
    ...lost.map((setting) => `${box.name} lacks ${asTyped(setting)}`),
  ];
}

function isDefault({ name, value }: LocalSetting): boolean {
  const entry = findDirective(name);
  return entry !== undefined && value === defaultText(entry.name);
}

/** The operator knows the cluster's directives for access only as options of `atoll up`. */
function asTyped({ name, value }: LocalSetting): string {
  if (name === "cluster-require-tls") return "--require-tls";
  return `${name.replace("cluster-plain-", "--")} ${value ?? ""}`.trimEnd();
}

/** Returns a file for `atoll config apply`. The notes, and the settings for backups and the uplink, are comments in it. */
export function savedAsFile(saved: SavedConfiguration): string {
  const { text, targets, notes } = planRestore(saved, { text: "", boxes: [] }, Infinity);
  const comments = ["The shared configuration of a backup.", ...notes];
  if (targets.size > 0)
    comments.push("Enable these lines only if the saved site is gone:", ...linesOf(targets));
  return `${comments.join("\n").replace(/^/gm, "# ")}\n${formatText(text)}\n`;
}
