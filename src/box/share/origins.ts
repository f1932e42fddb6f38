/**
 * Works out, for `atoll config get`, where each value on a box's nodes comes from: a default, the shared configuration,
 * the box's local settings or CONFIG SET.
 */
import { defaultText, findDirective } from "../../config/directives.ts";
import { asArgument } from "../../config/quoting.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import type { OwnSetting } from "../../keeper/report.ts";
import { nodesUser } from "../../secret/derived.ts";
import { SITE_CONFIG } from "../paths.ts";
import { reservation } from "../settings.ts";
import { parseSiteConfig } from "./config.ts";
import { DEFAULT_USER, holdsCredentials, isSensitive, type SiteOverview } from "./overview.ts";

export interface Explained {
  readonly value: string;
  readonly origin: string;
}

interface Layer {
  readonly name: string;
  /** The value that this configuration layer sets. Undefined if it cannot be compared with the node's actual value. */
  readonly value?: string | undefined;
}

const SHARED = "shared configuration";
const HIDDEN = "(hidden)";
const NOT_SET = "(not set)";

/**
 * Returns a directive's value for display, and where it comes from. `actual` is the value in effect on a node of the
 * box.
 */
export function explainDirective(
  site: SiteOverview,
  box: BoxLine,
  name: string,
  actual: string,
): Explained {
  const layer = layerOf(site, box, name);
  let origin = layer.name;
  if (layer.value !== undefined && layer.value !== actual) {
    const wanted = `${shown(name, layer.value)} (${layer.name})`;
    if (isBehind(site, box)) origin = `unknown; should be ${wanted}`;
    else if (findDirective(name)?.directive.flags.immutable)
      origin = `an earlier setting; needs atoll restart to get ${wanted}`;
    else origin = `CONFIG SET, instead of ${wanted}`;
  }
  if (name === "maxmemory" && actual === "0") origin += "; the box chooses the limit";
  return { value: shown(name, actual), origin: withRemarks(origin, site, box, name) };
}

/**
 * Returns a user's ACL rules for display, and where they come from. `rules` is what a node of the box lists for the
 * user, or undefined if the user does not exist there.
 */
export function explainUser(
  site: SiteOverview,
  box: BoxLine,
  user: string,
  rules: string | undefined,
): Explained {
  const value = rules?.replace(/(?<=^| )#[0-9a-f]{64}/g, `#${HIDDEN}`) ?? "(no such user)";
  const origin = userLayer(site, box, user) ?? (rules === undefined ? "default" : "ACL SETUSER");
  return {
    value: holdsCredentials(value) ? HIDDEN : value,
    origin: withRemarks(origin, site, box, `user ${user}`),
  };
}

/**
 * Returns the value and origin of a backup or uplink setting. The boxes apply these themselves, so no node has a value
 * for them.
 */
export function explainBoxSetting(site: SiteOverview, box: BoxLine, name: string): Explained {
  if (isBehind(site, box))
    return { value: "(unknown)", origin: "the box has another version of the configuration" };
  const layer = layerOf(site, box, name);
  const value = layer.value === undefined ? NOT_SET : shown(name, layer.value);
  return { value, origin: layer.name };
}

/**
 * Returns the configuration layer that determines a directive on this box. Layers are tried from the highest precedence
 * to the lowest, matching `writeNodeConfig`.
 */
function layerOf(site: SiteOverview, box: BoxLine, name: string): Layer {
  if (reservation(name) !== undefined) return { name: "atoll up" };
  const own = settingIn(box.ownSettings, name);
  // The box gives its nodes consecutive HTTP ports starting at this one, so the value cannot be compared with a node's.
  if (own !== undefined && name === "http-port") return { name: ownLayer(own) };
  if (own !== undefined) return { name: ownLayer(own), value: own.value };
  if (name === "cluster-databases") return { name: "atoll up" };
  const shared = parseSiteConfig(site.text).settings.get(name);
  if (shared !== undefined) return { name: SHARED, value: shared };
  const usual = parseSiteConfig(site.defaults).settings.get(name);
  if (usual !== undefined) return { name: "site default", value: usual };
  const entry = findDirective(name);
  return { name: "default", value: entry && defaultText(entry.name) };
}

/**
 * Returns where a user is defined. For users, unlike for settings, the shared configuration overrides a box's local
 * files.
 */
function userLayer(site: SiteOverview, box: BoxLine, user: string): string | undefined {
  if (parseSiteConfig(site.text).users.has(user)) return SHARED;
  const own = user === "default" ? settingIn(box.ownSettings, DEFAULT_USER) : undefined;
  if (own !== undefined) return ownLayer(own);
  if (user === "default" || user === nodesUser) return "the site's secret";
  return box.ownUsers?.includes(user) === false ? undefined : "the files of the box";
}

function withRemarks(origin: string, site: SiteOverview, box: BoxLine, name: string): string {
  const remarks = [origin];
  if (isBehind(site, box)) remarks.push("the box has another version of the configuration");
  const started = settingIn(box.ownSettings, name);
  if (box.isOwn && !Bun.deepEquals(started, settingIn(site.nextSettings, name)))
    remarks.push(`${SITE_CONFIG} has changed, which needs atoll restart`);
  return remarks.join("; ");
}

function settingIn(all: readonly OwnSetting[] | undefined, name: string): OwnSetting | undefined {
  return all?.find((setting) => setting.name === name);
}

function ownLayer({ isOption }: OwnSetting): string {
  return isOption ? "command line" : SITE_CONFIG;
}

function isBehind({ version }: SiteOverview, { nodes }: BoxLine): boolean {
  return nodes.some(({ site }) => site.configVersion !== version);
}

export function releaseOf({ release = "" }: BoxLine): string {
  return `release ${release.split(",")[0]}`;
}

function shown(name: string, value: string): string {
  if (isSensitive(name)) return value === "" ? NOT_SET : HIDDEN;
  return holdsCredentials(value) ? HIDDEN : asArgument(value);
}
