/**
 * The configuration of a box's nodes. A node's `redis.conf` has the defaults and the site's settings, then includes the
 * operator's `site.conf`, and ends with what follows from the box's options. That end is written anew before each start.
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
import { type NodeShare, SHARE_FILE } from "../resp/site-orders.ts";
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
import { linesOf } from "./share/text.ts";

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

/** Only the owner may read it, because passwords belong there. */
export function ensureSiteConfig(directory: string): void {
  const path = join(directory, SITE_CONFIG);
  if (!existsSync(path)) writeFileSync(path, SITE_TEMPLATE, { mode: 0o600 });
}

/**
 * Creates the node's private directory if necessary. Lines that CONFIG REWRITE or the operator has added are kept.
 * Returns a warning for the log if the old file was not as it should be, or if `databases` cannot be followed.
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
  // A later release may have shared a directive that this one lacks. The node reports it as differing.
  const settings = Object.entries(share?.settings ?? {}).filter(([name]) => findDirective(name));
  const shared = [...siteDefaults(site), ...linesOf(settings)];
  // A running node may still have values that were given earlier, and CONFIG REWRITE would store them. So their directives
  // stay listed.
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
  // These go among the kept lines, so that an earlier release keeps them when it rewrites the file.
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
    ...(site.shape.shards === 1 ? ["cluster-replicas-vote yes"] : []),
    ...(site.isDurable ? ["cluster-durable yes"] : []),
    ...(isWitness ? ["cluster-witness yes"] : []),
    `cluster-bus-secret-file ${quote(toByteText(resolve(secretFile)))}`,
    ...(site.isEncrypted ? ["cluster-secret-tls yes"] : []),
    ...(site.isEncrypted && options.requiresTls ? ["cluster-require-tls yes"] : []),
    `cluster-bus-site ${site.id}`,
    `${LAST_DIRECTIVE} yes`,
  ];
  const [path, copy] = [
    join(place.directory, configName(place)),
    join(place.directory, DAMAGED_COPY),
  ];
  if (isDamaged) attempt(() => copyFileSync(path, copy));
  if (share !== undefined)
    writeIfChanged(
      join(place.directory, SHARE_FILE),
      toByteText(JSON.stringify(withJsonChecksum(share))),
    );
  if (lines.join("\n") !== old?.join("\n")) writeConfig(place, lines);
  if (isDamaged)
    return `${path} was damaged, and is written again. Settings that you had added may be missing; see ${copy}`;
  if ([...given, ...lines.map(directiveOf)].includes("appendonly"))
    return databasesWarning(own, databases);
  // The box only warns, and does not add the line. The node may have run without it, and would then load an outdated
  // append-only file.
  return `${path} has lost "appendonly yes". Send CONFIG SET appendonly yes and CONFIG REWRITE to that node`;
}

function isDatabasesLine(line: string): boolean {
  return directiveOf(line) === "cluster-databases" || line.startsWith(RAISED_MARK);
}

/**
 * Returns the number of a node's databases that may have keys. If site.conf had lowered it, the site's number applies again.
 * A raise counts only once the whole site has it, because clients cannot use it earlier. So a typing error can be undone.
 */
function databasesBefore(old: readonly string[], { databases = 1 }: Site): number {
  const stored = Number(splitArguments(old.findLast(isDatabasesLine) ?? "")?.[1]) || 1;
  return Math.max(raisedFrom(old) ?? stored, databases);
}

function raisedFrom(lines: readonly string[]): number | undefined {
  const mark = lines.find((line) => line.startsWith(RAISED_MARK));
  return Number(mark?.slice(RAISED_MARK.length)) || undefined;
}

/** Returns how many databases clients may use, if `databases` has given this node more than the site had. */
export function usableDatabases(place: NodePlace, site: Site): number | undefined {
  const lines = attempt(() => readConfig(place)) ?? [];
  return raisedFrom(lines) && databasesBefore(lines, site);
}

function siteDefaults({ sharesUsers }: Site): string[] {
  return sharesUsers ? ["cluster-shared-users yes"] : [];
}

/** Returns the lines that apply if neither the site nor the box has another. */
export function defaultLines(site: Site): string[] {
  return [...DEFAULTS, KEEPS_REPLICA, ...siteDefaults(site)];
}

/** Returns the users that CONFIG REWRITE has stored. */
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
  // A file that has lost its end may stop in the middle of a line.
  const whole = (hasEnd(old) ? old : old.slice(0, -1)).filter((line) => !hasZeros(line));
  const names = whole.map(directiveOf);
  const isLost = (line: string): boolean =>
    line.startsWith("#") ? !whole.includes(line) : !names.includes(directiveOf(line));
  return [...DEFAULTS.filter(isLost), ...whole];
}

/**
 * CONFIG REWRITE also stores what the operator's settings gave at the last start. Such lines are dropped, or a password
 * would stay valid after it was removed from `site.conf`.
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
