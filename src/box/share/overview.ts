/** What a box knows about the settings of its whole site, for `atoll config get` and for backups of the configuration. */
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

/** The name of the `OwnSetting` which says that a box's own files define the user `default`, or its password. */
export const DEFAULT_USER = "user default";

export interface SiteOverview {
  readonly siteId: string;
  /** The shared configuration, and its version as the nodes report it. */
  readonly text: string;
  readonly version: string;
  /** The site's defaults, in the same form as `text`. */
  readonly defaults: string;
  readonly boxes: readonly BoxLine[];
  /** The own settings that this box would have after a restart. */
  readonly nextSettings: readonly OwnSetting[];
  /** The address of this box's nodes, and the secret with which a tool logs in to all nodes. */
  readonly ownHost: string;
  readonly secretFile: string;
}

/** Recognizes a secret of Atoll, and a URL with a login, in a text where neither belongs. */
export function holdsCredentials(text: string): boolean {
  return containsSecret(text) || /:\/\/[^\s/]*@|[?&](?:password|token|secret)=/i.test(text);
}

export function isSensitive(name: string): boolean {
  return findDirective(name)?.directive.flags.sensitive === true;
}

/** Returns a box's own settings in the form that the other boxes get, without any secret value. */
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
  for (const [name, value] of Object.entries(accessDirectives(options, options.port, true)))
    if (value !== undefined) add(name, toByteText(value), true);
  if (requirepass || own?.userNames.includes("default"))
    settings.push({ name: DEFAULT_USER, isOption: optionNames.includes("requirepass") });
  return settings;
}
