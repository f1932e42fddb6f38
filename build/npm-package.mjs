/**
 * Helpers for npm's `prepare` script. The npm package contains the built executable and no sources, so installing it
 * runs no scripts, and running it does not need Node.js.
 */
import { lstatSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { join } from "node:path";

/** Returns false when npm runs `prepare` only because it has installed the checkout's own dependencies. */
export function isPackageWanted(root) {
  const { npm_command: command, npm_config_local_prefix: project } = process.env;
  if (command === "pack" || command === "publish" || command === "link" || isGlobal()) return true;
  return project === undefined || realpathSync(project) !== root;
}

/**
 * For `npm install -g <git URL>`, npm runs `npm install` in a temporary clone, and that inherits `-g`. So it puts a
 * link to the clone where the package belongs. npm would then unpack the package through the link, and delete it with
 * the clone (https://github.com/npm/cli/issues/6984). This puts the empty directory back.
 */
export function removeLinkToClone(root) {
  const { npm_config_global_prefix: prefix, _PACOTE_NO_PREPARE_: isInnerInstall } = process.env;
  if (!isGlobal() || isInnerInstall || !/\/_cacache\/tmp\/git-clone[^/]*$/.test(root)) return;
  const place = join(prefix, "lib", "node_modules", "atoll");
  if (!lstatSync(place, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  if (realpathSync(place) !== root) return;
  unlinkSync(place);
  mkdirSync(place);
}

function isGlobal() {
  return process.env.npm_config_global === "true" || process.env.npm_config_location === "global";
}
