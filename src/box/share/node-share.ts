/** Extracts the part of the shared configuration that a box passes to its nodes. */

import { findDirective } from "../../config/directives.ts";
import { type SharedText, versionName } from "../../keeper/shared-state.ts";
import type { NodeShare } from "../../resp/site-orders.ts";
import { isForBoxes } from "./box-settings.ts";
import { parseText } from "./text.ts";

/**
 * Returns the shared settings and users for this box's nodes. `defaults` holds the default lines that the box gives
 * each node. `own` holds the box's local settings, which override shared ones.
 */
export function nodeShareOf(
  shared: SharedText,
  defaults: readonly string[],
  own: Readonly<Record<string, string>>,
): NodeShare {
  const { settings, users } = parseText(shared.text);
  const usual = parseText(defaults.filter((line) => !line.startsWith("#")).join("\n")).settings;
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
