/**
 * What a box knows about the settings of its whole site, for `atoll config get` and for backups of the configuration.
 */
import { toByteText } from "../../base/bytes/bytes.ts";
import { containsSecret } from "../../base/text/secret-text.ts";
import { parseCommandLine } from "../../config/command-line.ts";
import { findDirective } from "../../config/directives.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import type { OwnSetting } from "../../keeper/report.ts";
import { accessDirectives } from "../access-directives.ts";
import type { BoxOptions } from "../options.ts";
import { boxTextLengthMax } from "../peers/limits.ts";
import { directiveOf, type OwnSettings } from "../settings.ts";

/** A box reports an `OwnSetting` with this name if its local settings define the user `default` or its password. */
export const DEFAULT_USER = "user default";

export interface SiteOverview {
  readonly siteId: string;
  /** The shared configuration, and its version as the nodes report it. */
  readonly text: string;
  readonly version: string;
  /** The site's defaults, in the same form as `text`. */
  readonly defaults: string;
  readonly boxes: readonly BoxLine[];
  /** The local settings that this box would have after a restart. */
  readonly nextSettings: readonly OwnSetting[];
  /**
   * The address of this box's nodes, and the path of the secret file with which a tool can log in to any node of the
   * site.
   */
  readonly ownHost: string;
  readonly secretFile: string;
}

/**
 * Returns true if the text contains an Atoll secret or a URL with credentials. Used on values that should contain
 * neither.
 */
export function holdsCredentials(text: string): boolean {
  return containsSecret(text) || /:\/\/[^\s/]*@|[?&](?:password|token|secret)=/i.test(text);
}

export function isSensitive(name: string): boolean {
  return findDirective(name)?.directive.flags.sensitive === true;
}

/** Returns a box's local settings in the form that it reports to the other boxes, with secret values left out. */
export function reportedSettings(own: OwnSettings | undefined, options: BoxOptions): OwnSetting[] {
  const { requirepass, ...values } = own?.values ?? {};
  const lines = parseCommandLine(options.serverArguments.map(toByteText)).options.split("\n");
  const optionNames = lines.map(directiveOf).map((name) => findDirective(name)?.name ?? name);
  const settings: OwnSetting[] = [];
  const add = (name: string, value: string, isOption: boolean): void => {
    const isHidden =
      isSensitive(name) || holdsCredentials(value) || value.length > boxTextLengthMax;
    settings.push({ name, value: isHidden ? undefined : value, isOption });
  };
  for (const [name, value] of Object.entries(values)) add(name, value, optionNames.includes(name));
  for (const [name, value] of Object.entries(accessDirectives(options, options.port)))
    if (value !== undefined) add(name, toByteText(value), true);
  if (requirepass || own?.userNames.includes("default"))
    settings.push({ name: DEFAULT_USER, isOption: optionNames.includes("requirepass") });
  return settings;
}
