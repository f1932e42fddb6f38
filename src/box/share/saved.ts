/** Decides which parts of a site's configuration go into a backup, and how a restore applies them to another site. */
import type { SavedConfiguration } from "../../backup/configuration.ts";
import { defaultText, findDirective } from "../../config/directives.ts";
import { keyChoiceNames, lacksKeyChoice } from "../../keeper/backup-plan.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import { nodesUser } from "../../secret/derived.ts";
import { SITE_CONFIG } from "../paths.ts";
import { isForBoxes } from "./box-settings.ts";
import { formatSiteConfig, linesOf, type ParsedSiteConfig, parseSiteConfig } from "./config.ts";
import { DEFAULT_USER, holdsCredentials, isSensitive, type SiteOverview } from "./overview.ts";

type LocalSetting = SavedConfiguration["local"][number];

/** Directives for which any non-default value admits more clients, or gives them more permissions. */
const OPENS_ACCESS = new RegExp(
  "^(?:enable-.*|acl-pubsub-default|http-(?:auth|bind|dashboard(?:-hosts)?|rest(?:-origins|-.*token)?)|" +
    "cluster-plain-(?:loopback|socket)-user)$",
);
/** Directives for which any non-default value restricts access. None of them is allowed in the shared configuration. */
const GUARDS_ACCESS = /^(?:cluster-require-tls|http-(?:token|tls|tls-auth-clients))$/;
const REPLICAS_MIN = "min-replicas-to-write";

/**
 * Returns the configuration to store in a backup. The shared configuration holds passwords only as hashes and has no
 * comments, so it can contain a credential only by mistake. Any line that does is left out.
 */
export function configurationToSave({ text, boxes }: SiteOverview): SavedConfiguration {
  const { settings, users } = parseSiteConfig(text);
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
    text: formatSiteConfig({ settings, users }),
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

/** Lists the names of a box's local settings and users. Values are included only for settings that control access. */
function localSettings({ ownSettings = [], ownUsers = [] }: BoxLine): LocalSetting[] {
  const settings = ownSettings.map(({ name, value }) =>
    OPENS_ACCESS.test(name) || GUARDS_ACCESS.test(name) ? { name, value } : { name },
  );
  // CONFIG REWRITE stores these two users even if the operator has not defined them.
  const users = ownUsers.filter((name) => name !== "default" && name !== nodesUser);
  return [...settings, ...users.map((name) => ({ name: userLabel(name) }))];
}

export interface RestorePlan {
  /**
   * The configuration to apply before the data is restored. It keeps the destination site's current backup and uplink
   * settings.
   */
  readonly text: ParsedSiteConfig;
  /** The backup and uplink settings of the site that was backed up. */
  readonly targets: ParsedSiteConfig["settings"];
  /** Notes for the operator about what is not restored, and what to do about it. */
  readonly notes: readonly string[];
  /** True if `text` lacks or changes a shared line of the saved site, other than those for backups and the uplink. */
  readonly skipsSettings: boolean;
}

/**
 * Plans how to restore a saved configuration into `site`. `replicaCount` is the lowest number of replicas that any
 * primary of that site has.
 */
export function planRestore(
  saved: SavedConfiguration,
  site: Pick<SiteOverview, "text" | "boxes">,
  replicaCount: number,
): RestorePlan {
  const text = parseSiteConfig(saved.text);
  const targets = targetsIn(text);
  const savedText = formatSiteConfig(text);
  const notes = [...keepRestrictions(text, saved, site.boxes), ...missingParts(saved, site.boxes)];
  if (Number(text.settings.get(REPLICAS_MIN)) > replicaCount) {
    notes.push(
      `${REPLICAS_MIN} ${text.settings.get(REPLICAS_MIN)} is left out, ` +
        "because a primary of this site has fewer replicas and would refuse all writes.",
    );
    text.settings.delete(REPLICAS_MIN);
  }
  // Only warn about local settings that make this site more open than the saved one. They may be intended, like the new
  // address of a replaced box, so the operator decides.
  const openings = site.boxes.filter(hasReported).flatMap((box) => openingsOf(box, saved, text));
  if (openings.length > 0)
    notes.push(
      `This site may allow more access than the one that was backed up: ${openings.join("; ")}. ` +
        `If that is not intended, change ${SITE_CONFIG} or the options of atoll up, and restart the box.`,
    );
  const present = targetsIn(parseSiteConfig(site.text));
  // A site of an earlier release may never have chosen. The choice that was made for this site then applies.
  if (lacksKeyChoice((name) => targets.get(name))) {
    for (const [name, value] of present)
      if (keyChoiceNames.includes(name)) targets.set(name, value);
  }
  return {
    text: withTargets(text, present),
    targets,
    notes,
    skipsSettings: saved.omitted.length > 0 || formatSiteConfig(text) !== savedText,
  };
}

function targetsIn({ settings }: ParsedSiteConfig): ParsedSiteConfig["settings"] {
  return new Map([...settings].filter(([name]) => isForBoxes(name)));
}

/** Returns the names of the backup and uplink settings that differ between two versions of the shared configuration. */
export function changedTargets(oldText: string, newText: string): string[] {
  const before = targetsIn(parseSiteConfig(oldText));
  const after = targetsIn(parseSiteConfig(newText));
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name));
}

/** Returns the configuration with its backup and uplink settings replaced by `targets`. */
export function withTargets(
  text: ParsedSiteConfig,
  targets: ParsedSiteConfig["settings"],
): ParsedSiteConfig {
  const others = [...text.settings].filter(([name]) => !isForBoxes(name));
  return { settings: new Map([...others, ...targets]), users: text.users };
}

/**
 * Tightens the configuration `text` wherever the backed-up site restricted access only through its boxes' local files,
 * which are not restored. Returns a note for each change.
 */
function keepRestrictions(
  text: ParsedSiteConfig,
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
      "The user default is turned off, because its password and rules are not in the backup. " +
        "Define it again with atoll config set user default RULE...",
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
      `The boxes of the saved site had the following settings in their ${SITE_CONFIG} or on their command line, ` +
        `which no backup holds. Set them again: ${missing.join(", ")}.`,
    );
  if (saved.omitted.length > 0)
    notes.push(
      `These lines were not saved, because they contained a credential. Set them again: ${saved.omitted.join(", ")}.`,
    );
  if (!saved.isLocalComplete)
    notes.push("Some boxes had not reported their own settings when the backup was made.");
  for (const { name } of boxes.filter((box) => !hasReported(box)))
    notes.push(`The local settings of ${name} were not checked, because it has not reported them.`);
  return notes;
}

function openingsOf(box: BoxLine, saved: SavedConfiguration, text: ParsedSiteConfig): string[] {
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

/**
 * Formats a setting as the operator would type it. The `cluster-` directives for access are shown as options of `atoll
 * up`, because that is the only way to set them in a site.
 */
function asTyped({ name, value }: LocalSetting): string {
  if (name === "cluster-require-tls") return "--require-tls";
  return `${name.replace("cluster-plain-", "--")} ${value ?? ""}`.trimEnd();
}

/**
 * Formats a saved configuration as a file for `atoll config apply`. The notes and the backup and uplink settings are
 * included as comments.
 */
export function savedAsFile(saved: SavedConfiguration): string {
  const { text, targets, notes } = planRestore(saved, { text: "", boxes: [] }, Infinity);
  const comments = ["The shared configuration of a backup.", ...notes];
  if (targets.size > 0)
    comments.push("Enable these lines only if the saved site is gone:", ...linesOf(targets));
  return `${comments.join("\n").replace(/^/gm, "# ")}\n${formatSiteConfig(text)}\n`;
}
