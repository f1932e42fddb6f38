/**
 * The configuration of a box's nodes. A node's `redis.conf` has the defaults, then includes the operator's `site.conf`,
 * and ends with what follows from the box's options. That end is written anew before each start.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt } from "../base/attempt.ts";
import { toByteText } from "../base/bytes.ts";
import { quote } from "../config/quoting.ts";
import { runNow, syncName } from "../io/files/disk-steps.ts";
import type { Site } from "../keeper/site.ts";
import { directoryLine, readConfig, writeConfig } from "../supervisor/config-file.ts";
import type { NodePlace } from "../supervisor/node.ts";
import type { BoxOptions } from "./options.ts";
import { SITE_CONFIG } from "./paths.ts";
import { directiveOf, givenDirectives, isReserved } from "./settings.ts";

const INCLUDE = `include ../${SITE_CONFIG}`;
const OWN_MARK = "# atoll up writes the following lines anew before each start.";
const GIVEN_MARK = "# Set for the whole box:";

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

/** Creates the node's private directory if necessary. Lines that CONFIG REWRITE or the operator has added are kept. */
export function writeNodeConfig(place: NodePlace, options: BoxOptions, site: Site): void {
  const { bind, isWitness, nodeTimeoutMs, secretFile } = options;
  if (mkdirSync(place.directory, { recursive: true, mode: 0o700 }))
    runNow(syncName(toByteText(place.directory)));
  ensureSiteConfig(join(place.directory, ".."));
  const old = attempt(() => readConfig(place));
  const lines = [
    ...keptLines(old ?? DEFAULTS),
    OWN_MARK,
    [GIVEN_MARK, ...givenDirectives(join(place.directory, ".."), options)].join(" "),
    directoryLine(place),
    INCLUDE,
    `port ${place.port}`,
    ...(place.plainPort === undefined ? [] : [`cluster-plain-port ${place.plainPort}`]),
    ...(bind === undefined ? [] : [`bind ${bind}`, `bind-source-addr ${bind}`]),
    "pidfile atoll.pid",
    "cluster-enabled yes",
    `cluster-node-timeout ${nodeTimeoutMs}`,
    "cluster-allow-replica-migration no",
    ...(site.shape.shards === 1 ? ["cluster-replicas-vote yes"] : []),
    ...(isWitness ? ["cluster-witness yes"] : []),
    `cluster-bus-secret-file ${quote(toByteText(resolve(secretFile)))}`,
    `cluster-bus-site ${site.id}`,
    "cluster-secret-users yes",
  ];
  if (lines.join("\n") !== old?.join("\n")) writeConfig(place, lines);
}

/**
 * CONFIG REWRITE also stores what the operator's settings gave at the last start. Such lines are dropped, or a password
 * would stay valid after it was removed from `site.conf`.
 */
function keptLines(old: readonly string[]): string[] {
  const note = old.find((line) => line.startsWith(GIVEN_MARK));
  const given = note?.slice(GIVEN_MARK.length).split(" ").slice(1) ?? [];
  return old.flatMap((line) => {
    if ([INCLUDE, OWN_MARK, note].includes(line) || isReserved(line)) return [];
    const name = directiveOf(line);
    return given.includes(name) ? DEFAULTS.filter((each) => directiveOf(each) === name) : line;
  });
}
