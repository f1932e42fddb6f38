/**
 * Writes the `redis.conf` of each node of a box. The file begins with the defaults and the site's shared settings, then
 * includes the operator's `site.conf`, and ends with the directives derived from the box's options. The box regenerates
 * its part before each start of the node.
 */

import { copyFileSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt } from "../base/attempt.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import { withJsonChecksum } from "../base/hashes/checksums.ts";
import { findDirective } from "../config/directives.ts";
import { quote, splitArguments } from "../config/quoting.ts";
import { runNow, syncName } from "../io/files/disk-steps.ts";
import type { Site } from "../keeper/site.ts";
import { type NodeShare, SHARE_FILE } from "../resp/site-instructions.ts";
import {
  directoryLine,
  readConfig,
  writeConfig,
  writeIfChanged,
} from "../supervisor/config-file.ts";
import { configName, type NodePlace } from "../supervisor/node.ts";
import { databaseCount, databasesWarning } from "./databases.ts";
import type { BoxOptions } from "./options.ts";
import { SITE_CONFIG } from "./paths.ts";
import { directiveOf, givenDirectives, isReserved, ownSettings } from "./settings.ts";
import { linesOf } from "./share/config.ts";

const INCLUDE = `include ../${SITE_CONFIG}`;
const OWN_MARK = "# atoll up writes the following lines anew before each start.";
const RAISED_MARK = "# The databases line of this box has raised cluster-databases from";
const GIVEN_MARK = "# Set for the whole box:";

/**
 * Without this, a replica with a full disk exits. Its copy in memory is still useful, and the keeper notices the disk
 * anyway.
 */
const KEEPS_REPLICA = "replica-ignore-disk-write-errors yes";

/** The last directive that the box writes. A file without it is truncated. */
const LAST_DIRECTIVE = "cluster-secret-users";
const DAMAGED_COPY = "redis.conf.damaged";

const DEFAULTS = [
  `# Created by atoll up. Nodes come and go: your settings belong in ../${SITE_CONFIG}.`,
  "appendonly yes",
  "# Snapshots beside that file would wear the disk, and hold up moves of slots.",
  'save ""',
  "# A replica takes over before its primary stops, so that no write is lost.",
  "shutdown-on-sigterm failover",
  "# Synchronize new replicas at once: until then they cannot take over.",
  "repl-diskless-sync-delay 0",
];

const SITE_TEMPLATE = `# Settings for all nodes of this box, as in redis.conf. Each box has its own file.
# Users, and settings for the whole site, belong in atoll config.
# Nodes read it when they start: atoll restart applies a change without a lost write.
#
# maxmemory 1gb
# maxmemory-policy allkeys-lru
`;

/**
 * Creates `site.conf` from the template if it is missing. Only its owner may read it, because the operator may put
 * passwords in it.
 */
export function ensureSiteConfig(directory: string): void {
  const path = join(directory, SITE_CONFIG);
  if (!existsSync(path)) writeFileSync(path, SITE_TEMPLATE, { mode: 0o600 });
}

/**
 * Writes the node's `redis.conf`, and creates its private directory if necessary. Lines added by CONFIG REWRITE or by
 * the operator are kept. Returns a warning for the log if the old file was damaged or lacks `appendonly`, or if the
 * `databases` setting cannot be applied.
 */
export function writeNodeConfig(
  place: NodePlace,
  options: BoxOptions,
  site: Site,
  share?: NodeShare,
  isRunning = false,
): string | undefined {
  const { bind, isWitness, nodeTimeoutMs, secretFile } = options;
  if (mkdirSync(place.directory, { recursive: true, mode: 0o700 }))
    runNow(syncName(toByteText(place.directory)));
  ensureSiteConfig(join(place.directory, ".."));
  const old = attempt(() => readConfig(place));
  const isDamaged = old !== undefined && (!hasEnd(old) || old.some(hasZeros));
  // Skip shared directives that this release does not know, which a box with a newer release may have set. The node
  // reports them as differing from the shared configuration.
  const settings = Object.entries(share?.settings ?? {}).filter(([name]) => findDirective(name));
  const shared = [...siteDefaults(site), ...linesOf(settings)];
  // A running node may still hold values from settings that have since been removed, and CONFIG REWRITE would store
  // them in its file. Keep those directives in the `GIVEN_MARK` list, so that such lines are dropped before the next
  // start.
  const earlier = isRunning ? givenIn(old ?? []) : [];
  const given = [
    ...new Set([
      ...givenDirectives(join(place.directory, ".."), options),
      ...shared.map(directiveOf),
      ...earlier,
    ]),
  ];
  const intact = isDamaged ? mended(old) : (old ?? DEFAULTS);
  const kept = keptLines(intact, shared.map(directiveOf)).filter((line) => !isDatabasesLine(line));
  const own = ownSettings(join(place.directory, ".."), options)?.values ?? {};
  const before = databasesBefore(intact, site);
  const databases = databaseCount(own, before);
  if (isRunning) kept.push(...intact.filter(isDatabasesLine));
  else if (databases > 1 || site.databases !== undefined) {
    if (databases > before && own["cluster-databases"] === undefined)
      kept.push(`${RAISED_MARK} ${before}`);
    kept.push(`cluster-databases ${databases}`);
  }
  const lines = [
    ...kept,
    OWN_MARK,
    [GIVEN_MARK, ...given].join(" "),
    directoryLine(place),
    KEEPS_REPLICA,
    ...shared,
    INCLUDE,
    `port ${place.port}`,
    ...(place.plainPort === undefined ? [] : [`cluster-plain-port ${place.plainPort}`]),
    ...(bind === undefined ? [] : [`bind ${bind}`, `bind-source-addr ${bind}`]),
    "pidfile atoll.pid",
    "cluster-enabled yes",
    `cluster-node-timeout ${nodeTimeoutMs}`,
    "cluster-allow-replica-migration no",
    ...(site.shape.shards === 1 || site.reshaping ? ["cluster-replicas-vote yes"] : []),
    ...(site.isDurable ? ["cluster-durable yes"] : []),
    ...(isWitness ? ["cluster-witness yes"] : []),
    `cluster-bus-secret-file ${quote(toByteText(resolve(secretFile)))}`,
    "cluster-secret-tls yes",
    ...(options.requiresTls ? ["cluster-require-tls yes"] : []),
    `cluster-bus-site ${site.id}`,
    `${LAST_DIRECTIVE} yes`,
  ];
  const path = join(place.directory, configName(place));
  const copy = join(place.directory, DAMAGED_COPY);
  if (isDamaged) attempt(() => copyFileSync(path, copy));
  if (share !== undefined) writeNodeShare(place, share);
  if (lines.join("\n") !== old?.join("\n")) writeConfig(place, lines);
  if (isDamaged)
    return `${path} was damaged and has been rewritten. Settings that you had added may be missing; see ${copy}`;
  if ([...given, ...lines.map(directiveOf)].includes("appendonly"))
    return databasesWarning(own, databases);
  // Only warn about the missing `appendonly yes`, and do not add it back. The node may have been running without it,
  // and would then load an outdated append-only file.
  return `${path} has lost "appendonly yes". Send CONFIG SET appendonly yes and CONFIG REWRITE to that node`;
}

/** Writes the file from which a node takes the shared users and settings at its start. */
export function writeNodeShare(place: NodePlace, share: NodeShare): void {
  const text = toByteText(JSON.stringify(withJsonChecksum(share)));
  writeIfChanged(join(place.directory, SHARE_FILE), text);
}

function isDatabasesLine(line: string): boolean {
  return directiveOf(line) === "cluster-databases" || line.startsWith(RAISED_MARK);
}

/**
 * Returns how many of a node's databases may hold keys, which is at least the site's number even if site.conf had
 * lowered it. An increase counts only once the whole site has it, because clients cannot use the new databases before
 * that. Until then, a mistyped number can still be corrected.
 */
function databasesBefore(old: readonly string[], { databases = 1 }: Site): number {
  const stored = Number(splitArguments(old.findLast(isDatabasesLine) ?? "")?.[1]) || 1;
  return Math.max(raisedFrom(old) ?? stored, databases);
}

function raisedFrom(lines: readonly string[]): number | undefined {
  const mark = lines.find((line) => line.startsWith(RAISED_MARK));
  return Number(mark?.slice(RAISED_MARK.length)) || undefined;
}

/**
 * If the box's `databases` setting has given this node more databases than the site had, returns how many of them
 * clients may use so far. Otherwise returns undefined.
 */
export function usableDatabases(place: NodePlace, site: Site): number | undefined {
  const lines = attempt(() => readConfig(place)) ?? [];
  return raisedFrom(lines) && databasesBefore(lines, site);
}

function siteDefaults({ sharesUsers, preallocates, hasShortDoubles }: Site): string[] {
  return [
    ...(sharesUsers ? ["cluster-shared-users yes"] : []),
    ...(preallocates ? ["aof-preallocate yes"] : []),
    ...(hasShortDoubles ? ["double-format shortest"] : []),
  ];
}

/**
 * Returns the default configuration lines of a node. They apply unless the shared configuration or the box's local
 * settings override them.
 */
export function defaultLines(site: Site): string[] {
  return [...DEFAULTS, KEEPS_REPLICA, ...siteDefaults(site)];
}

/** Returns the names of the users that CONFIG REWRITE has stored in the node's `redis.conf`. */
export function storedUserNames(place: NodePlace): string[] {
  const lines = attempt(() => readConfig(place))?.filter((line) => directiveOf(line) === "user");
  return lines?.flatMap((line) => splitArguments(line)?.[1] ?? []) ?? [];
}

function hasEnd(lines: readonly string[]): boolean {
  return lines.map(directiveOf).includes(LAST_DIRECTIVE);
}

/** After a power cut, a file system may show zeros in place of blocks that it had not written. */
function hasZeros(line: string): boolean {
  return line.includes("\0");
}

/** Returns the intact lines of a damaged file, preceded by the defaults that it has lost. */
function mended(old: readonly string[]): string[] {
  // A truncated file may stop in the middle of a line, so its last line is dropped.
  const whole = (hasEnd(old) ? old : old.slice(0, -1)).filter((line) => !hasZeros(line));
  const names = whole.map(directiveOf);
  const isLost = (line: string): boolean =>
    line.startsWith("#") ? !whole.includes(line) : !names.includes(directiveOf(line));
  return [...DEFAULTS.filter(isLost), ...whole];
}

/**
 * Returns the lines of the old `redis.conf` to preserve. CONFIG REWRITE also copies values from the operator's settings
 * into that file. Such lines are dropped, because otherwise a password would stay valid after it was removed from
 * `site.conf`.
 */
function keptLines(old: readonly string[], shared: readonly string[]): string[] {
  const given = [...givenIn(old), ...shared];
  const seen = new Set<string>();
  return old.flatMap((line) => {
    if (
      [INCLUDE, OWN_MARK, KEEPS_REPLICA].includes(line) ||
      line.startsWith(GIVEN_MARK) ||
      isReserved(line)
    )
      return [];
    const name = directiveOf(line);
    if (!given.includes(name)) return line;
    const defaults = seen.has(name) ? [] : DEFAULTS.filter((each) => directiveOf(each) === name);
    seen.add(name);
    return defaults;
  });
}

function givenIn(lines: readonly string[]): string[] {
  return (
    lines
      .find((line) => line.startsWith(GIVEN_MARK))
      ?.slice(GIVEN_MARK.length)
      .split(" ")
      .slice(1) ?? []
  );
}
