/** Extracts the part of the shared configuration that a box passes to its nodes. */

import { findDirective } from "../../config/directives.ts";
import { type SharedConfig, versionName } from "../../keeper/shared-state.ts";
import type { NodeShare } from "../../resp/site-instructions.ts";
import { isForBoxes } from "./box-settings.ts";
import { parseSiteConfig } from "./config.ts";

/**
 * Returns the shared settings and users for this box's nodes. `defaults` holds the default lines that the box gives
 * each node. `own` holds the box's local settings, which override shared ones.
 */
export function nodeShareOf(
  shared: SharedConfig,
  defaults: readonly string[],
  own: Readonly<Record<string, string>>,
): NodeShare {
  const { settings, users } = parseSiteConfig(shared.text);
  const usual = parseSiteConfig(
    defaults.filter((line) => !line.startsWith("#")).join("\n"),
  ).settings;
  const isPlain = (name: string): boolean =>
    findDirective(name)?.directive.flags.sensitive !== true;
  return {
    version: versionName(shared.version),
    settings: Object.fromEntries(
      [...settings].filter(([name]) => own[name] === undefined && !isForBoxes(name)),
    ),
    fallbacks: Object.fromEntries(
      [...usual, ...Object.entries(own)].filter(([name]) => isPlain(name)),
    ),
    users: [...users].flatMap(([name, rules]) => (rules === null ? [] : [[name, ...rules]])),
    deletedUsers: [...users.keys()].filter((name) => users.get(name) === null),
  };
}
