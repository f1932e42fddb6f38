/**
 * Handles a `loadmodule` line. If the module is built in, the line's arguments set the directives that replaced them in
 * Redis 8. An unknown argument stops the start, because it might decide which data is kept.
 */
import { moduleOfLibrary } from "../base/redis/built-in-modules.ts";
import type { Configuration } from "./configuration.ts";
import { findDirective } from "./directives.ts";
import type { ConfigError } from "./errors.ts";

export function loadModule(
  configuration: Configuration,
  given: readonly string[],
): ConfigError | undefined {
  // In a Compose file, one item of a list may have the whole line.
  const parts = given.length === 1 ? (given[0] ?? "").split(/\s+/) : [];
  const [path = "", ...words] = moduleOfLibrary(parts[0] ?? "") === undefined ? given : parts;
  const module = moduleOfLibrary(path);
  const directives = module?.arguments;
  // CONFIG REWRITE writes the directives. An argument that stayed in the line could undo a later CONFIG SET.
  const kept = directives === undefined ? [path, ...words] : [path];
  for (let at = 0; directives !== undefined && at < words.length; at += 2) {
    const [word = "", value] = words.slice(at, at + 2);
    if (word.includes("="))
      return { code: "refused", reason: `write a space in place of the = in '${word}'` };
    if (value === undefined) return { code: "argument-count" };
    const name = module?.directives?.test(word) ? word : directives[word.toUpperCase()];
    if (name === null) {
      kept.push(word, value);
      continue;
    }
    const entry = name === undefined ? undefined : findDirective(name);
    if (entry === undefined)
      return { code: "refused", reason: `Atoll does not have the module's argument '${word}'` };
    const loaded = configuration.loadUnlessWritten(entry, value);
    if (!loaded.ok) return loaded.error;
  }
  configuration.fileOnly.modules.push(kept);
  return undefined;
}
