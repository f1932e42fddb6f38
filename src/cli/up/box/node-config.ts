/**
 * The configuration of a box's nodes. A node's `redis.conf` has the defaults, then includes the operator's `site.conf`,
 * and ends with what follows from the box's options. That end is written anew before each start.
 */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt } from "../../../base/attempt.ts";
import { fromByteText, toByteText } from "../../../base/bytes.ts";
import { cleanText } from "../../../base/saved-text.ts";
import { parseCommandLine } from "../../../config/command-line.ts";
import { Configuration } from "../../../config/configuration.ts";
import { type ConfigEnvironment, success } from "../../../config/directive.ts";
import { loadFailureText } from "../../../config/errors.ts";
import { loadConfiguration } from "../../../config/load.ts";
import { quote, splitArguments } from "../../../config/quoting.ts";
import { configEnvironment } from "../../../io/files/disk.ts";
import { runNow, syncName } from "../../../io/files/disk-steps.ts";
import type { Site } from "../../../keeper/site.ts";
import { directoryLine, readConfig, writeAtomically, writeConfig } from "../config-file.ts";
import { lineThatExplains, type NodePlace } from "../node.ts";
import type { BoxOptions } from "./options.ts";
import { SITE_CONFIG } from "./paths.ts";

const INCLUDE = `include ../${SITE_CONFIG}`;
const OWN_MARK = "# atoll up writes the following lines anew before each start.";

const DEFAULTS = [
  `# Created by atoll up. Nodes come and go: your settings belong in ../${SITE_CONFIG}.`,
  "appendonly yes",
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

const ITS_OWN = "the box sets it";
const FROM_SECRET = "it follows from --secret-file";
const SAME_FOR_ALL = "all nodes of the box would get the same port";

/** Directives that would break the site, each with what to do instead. */
const RESERVED: ReadonlyMap<string, string> = new Map([
  ...["port", "dir", "bind"].map((name) => [name, `use --${name} of atoll up`] as const),
  ["bind-source-addr", "use --bind of atoll up"],
  ["cluster-plain-port", "use --plain-port of atoll up"],
  ["cluster-node-timeout", "use --node-timeout of atoll up"],
  ["cluster-witness", "use --witness of atoll up"],
  ["daemonize", "use --detach of atoll up"],
  ...reserve(FROM_SECRET, "cluster-bus-secret-file cluster-secret-users"),
  ...reserve(FROM_SECRET, "masterauth masteruser primaryauth primaryuser"),
  ...reserve(SAME_FOR_ALL, "cluster-port cluster-announce-port cluster-announce-bus-port"),
  ...reserve(ITS_OWN, "cluster-enabled cluster-config-file cluster-bus-site cluster-replicas-vote"),
  ...reserve(ITS_OWN, "cluster-allow-replica-migration pidfile supervised"),
  ...reserve("the boxes choose the replicas", "replicaof slaveof"),
  ...reserve("a box runs no sentinel", "sentinel"),
]);

function reserve(reason: string, names: string): [string, string][] {
  return names.split(" ").map((name) => [name, reason]);
}

function directiveOf(line: string): string {
  return splitArguments(line.trim())?.[0]?.toLowerCase() ?? "";
}

export function siteConfigLines(directory: string): string[] {
  return cleanText(attempt(() => readFileSync(join(directory, SITE_CONFIG), "latin1")) ?? "").split(
    "\n",
  );
}

/** Returns true if the password of `default` does not follow from the secret. */
export function hasOwnPassword({ directory, serverArguments }: BoxOptions): boolean {
  const lines = [...siteConfigLines(directory), parseCommandLine(serverArguments).options];
  return /^\s*(?:requirepass\s|user\s+"?default\b.*\s"?[>#])/im.test(lines.join("\n"));
}

export function ensureSiteConfig(directory: string): void {
  const path = join(directory, SITE_CONFIG);
  if (!existsSync(path)) writeAtomically(path, SITE_TEMPLATE);
}

/** Creates the node's directory if necessary. Lines that CONFIG REWRITE or the operator has added are kept. */
export function writeNodeConfig(place: NodePlace, options: BoxOptions, site: Site): void {
  const { bind, isWitness, nodeTimeoutMs, secretFile } = options;
  if (mkdirSync(place.directory, { recursive: true }))
    runNow(syncName(toByteText(place.directory)));
  ensureSiteConfig(join(place.directory, ".."));
  const old = attempt(() => readConfig(place));
  const kept = (old ?? DEFAULTS).filter(
    (line) => line !== INCLUDE && line !== OWN_MARK && !RESERVED.has(directiveOf(line)),
  );
  const lines = [
    ...kept,
    OWN_MARK,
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
 * Returns what is wrong with `site.conf` or the servers' options. A new box starts its nodes only when all boxes are
 * there, and a restart must not stop nodes that cannot return.
 */
export function settingsProblem(directory: string, options: BoxOptions): string | undefined {
  const line = parseCommandLine(options.serverArguments.map(toByteText));
  if (line.path !== undefined || line.readsStandardInput) {
    return `only options such as --maxmemory 1gb may follow "--"; a file's lines belong in ${join(directory, SITE_CONFIG)}`;
  }
  const texts = new Map([['the options after "--"', line.options]]);
  const real = configEnvironment(() => true);
  const nodeDirectory = toByteText(join(directory, String(options.port)));
  const environment: ConfigEnvironment = {
    ...real,
    changeDirectory: success,
    logFileFault: () => undefined,
    expandPattern: (pattern) => real.expandPattern(resolve(nodeDirectory, pattern)),
    readFile: (path) => {
      const file = real.readFile(resolve(nodeDirectory, path));
      if (file.ok) texts.set(fromByteText(resolve(nodeDirectory, path)), cleanText(file.value));
      return file;
    },
  };
  const path = join(directory, SITE_CONFIG);
  const failure = loadConfiguration(
    new Configuration({ directory: nodeDirectory, isSentinel: false }, { environment }),
    { path: existsSync(path) ? toByteText(path) : undefined, options: line.options },
  );
  for (const [source, text] of texts) {
    const name = text
      .split("\n")
      .map(directiveOf)
      .find((each) => RESERVED.has(each));
    if (name !== undefined) return `${name} cannot be set in ${source}: ${RESERVED.get(name)}`;
  }
  // Whether the settings fit together shows only with those of the box.
  if (failure === undefined || failure.code === "whole") return undefined;
  return `the nodes would not start: ${lineThatExplains(fromByteText(loadFailureText(failure).text))}`;
}
