/**
 * Reads and validates the operator's local settings for the nodes of a box: `site.conf`, and the options after "--".
 * The box validates them up front, because a new box starts its nodes only when all boxes are present, and because a
 * restart must not stop nodes that could not start again.
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseAclFile } from "../acl/files.ts";
import { attempt } from "../base/attempt.ts";
import { fromByteText, toByteText } from "../base/bytes/bytes.ts";
import { cleanText } from "../base/text/saved-text.ts";
import { parseCommandLine } from "../config/command-line.ts";
import { Configuration } from "../config/configuration.ts";
import { type ConfigEnvironment, success } from "../config/directive.ts";
import { findDirective } from "../config/directives.ts";
import { loadFailureText } from "../config/errors.ts";
import { loadConfiguration } from "../config/load.ts";
import { splitArguments } from "../config/quoting.ts";
import { startProblems } from "../config/unsupported-settings.ts";
import { configEnvironment } from "../io/files/disk.ts";
import { fileDirectives, ServerTls } from "../io/net/server-tls.ts";
import { NEEDS_LOG } from "../keeper/durable.ts";
import type { BoxRecord, Site } from "../keeper/site.ts";
import { lineThatExplains } from "../supervisor/node.ts";
import { accessArguments } from "./access-directives.ts";
import { ignoredSettings } from "./ignored-settings.ts";
import { plainSocketProblem } from "./local-access.ts";
import { boxRows } from "./option-table.ts";
import type { BoxOptions } from "./options.ts";
import { SITE_CONFIG } from "./paths.ts";
import { reservedPortsProblem } from "./port-clashes.ts";
import { parseSiteConfig } from "./share/config.ts";

const ITS_OWN = "the box sets it automatically";
const FROM_SECRET = "it is derived from --secret-file";
const SAME_FOR_ALL = "all nodes of the box would get the same port";
const OWN_TLS = "a site has TLS on its usual ports, with certificates derived from --secret-file";
/** Directives that verify peers' certificates. In a site they have no effect, except on the HTTP port. */
export const PEER_CHECKS = /^tls-(?:auth-clients|ca-cert|client-|expected-peer)/;
export const NO_PEER_CHECKS =
  "the clients of a site log in by password, and its nodes trust only --secret-file";

/**
 * Directives that the operator may not set because they would break the site. Each maps to the reason, or to what to
 * use instead.
 */
const RESERVED: ReadonlyMap<string, string> = new Map([
  ...boxRows.flatMap(([option, { directive }]) =>
    directive ? reserve(directive.advice ?? `use --${option} of atoll up`, directive.name) : [],
  ),
  ["bind-source-addr", "use --bind of atoll up"],
  ...reserve(FROM_SECRET, "cluster-bus-secret-file cluster-secret-users"),
  ...reserve(FROM_SECRET, "masterauth masteruser primaryauth primaryuser"),
  ...reserve(SAME_FOR_ALL, "cluster-port cluster-announce-port cluster-announce-bus-port"),
  ...reserve(SAME_FOR_ALL, "cluster-announce-client-port"),
  ...reserve(
    OWN_TLS,
    "cluster-secret-tls tls-port tls-cluster tls-replication cluster-plain-tls-port",
  ),
  ...reserve(OWN_TLS, "cluster-announce-tls-port cluster-announce-client-tls-port"),
  ["cluster-bus-accept-open", "the cluster bus of a site always requires the secret"],
  [
    "rename-command",
    "boxes and replicas need the standard command names; to forbid a command, use an ACL rule such as -flushall",
  ],
  ...reserve(ITS_OWN, "cluster-enabled cluster-config-file cluster-bus-site cluster-replicas-vote"),
  ...reserve(ITS_OWN, "cluster-allow-replica-migration pidfile supervised"),
  ...reserve("in a site, the keeper decides which nodes are replicas", "replicaof slaveof"),
  ...reserve(
    "a box runs no sentinel, but --sentinel-port of atoll up serves Sentinel clients",
    "sentinel",
  ),
]);

function reserve(reason: string, names: string): [string, string][] {
  return names.split(" ").map((name) => [name, reason]);
}

export function directiveOf(line: string): string {
  return splitArguments(line.trim())?.[0]?.toLowerCase() ?? "";
}

/** If the directive is reserved for the box, returns the explanation for the operator. Otherwise returns undefined. */
export function reservation(name: string): string | undefined {
  return RESERVED.get(name);
}

export function isReserved(line: string): boolean {
  return RESERVED.has(directiveOf(line));
}

export function siteConfigLines(directory: string): string[] {
  return cleanText(attempt(() => readFileSync(join(directory, SITE_CONFIG), "latin1")) ?? "").split(
    "\n",
  );
}

interface Settings {
  readonly settings: Configuration;
  /** The directives that the operator has set. */
  readonly names: readonly string[];
}

/** Returns the settings as the first node would read them, or what is wrong with them. */
function readSettings(directory: string, options: BoxOptions): Settings | string {
  const line = parseCommandLine(options.serverArguments.map(toByteText));
  if (line.path !== undefined || line.readsStandardInput) {
    return (
      `only options such as --maxmemory 1gb may follow "--"; ` +
      `put the lines of a configuration file into ${join(directory, SITE_CONFIG)}`
    );
  }
  const texts = new Map([['the options after "--"', line.options]]);
  const real = configEnvironment(() => true);
  const nodeDirectory = toByteText(resolve(directory, String(options.port)));
  const environment: ConfigEnvironment = {
    ...real,
    changeDirectory: success,
    // Accept a log file in the box's or the node's directory without checking it, because those directories may not
    // exist yet.
    logFileFault: (path) => {
      const file = resolve(nodeDirectory, path);
      const isOwn = [nodeDirectory, dirname(nodeDirectory)].includes(dirname(file));
      return isOwn ? undefined : real.logFileFault(file);
    },
    expandPattern: (pattern) => real.expandPattern(resolve(nodeDirectory, pattern)),
    readFile: (path) => {
      const file = real.readFile(resolve(nodeDirectory, path));
      if (file.ok) texts.set(fromByteText(resolve(nodeDirectory, path)), cleanText(file.value));
      return file;
    },
  };
  const path = resolve(directory, SITE_CONFIG);
  const settings = new Configuration(
    { directory: nodeDirectory, isSentinel: false },
    { environment },
  );
  const failure = loadConfiguration(settings, {
    path: existsSync(path) ? toByteText(path) : undefined,
    options: line.options,
  });
  const lines = [...texts].flatMap(([source, text]) =>
    text.split("\n").map((each) => ({ source, name: directiveOf(each) })),
  );
  for (const { source, name } of lines) {
    const isIdle = PEER_CHECKS.test(name) && !settings.get("http-tls");
    const reason = reservation(name) ?? (isIdle ? NO_PEER_CHECKS : undefined);
    if (reason !== undefined) return `${name} cannot be set in ${source}: ${reason}`;
  }
  const problem = failure
    ? lineThatExplains(loadFailureText(failure).text)
    : (socketProblem(settings, nodeDirectory) ??
      usersProblem(settings, nodeDirectory) ??
      certificateProblem(settings) ??
      problemAsNode(settings));
  if (problem !== undefined) return `the nodes would not start: ${fromByteText(problem)}`;
  const names = lines.map(({ name }) => name).filter((name) => findDirective(name) !== undefined);
  return storageProblem(settings, names) ?? { settings, names: [...new Set(names)] };
}

function storageProblem(settings: Configuration, names: readonly string[]): string | undefined {
  if (names.includes("appendonly") && !settings.get("appendonly") && !names.includes("save")) {
    return (
      "with appendonly no the nodes would store nothing; also set save, such as save 60 1, " +
      'or save "" if you mean that'
    );
  }
  return undefined;
}

/** Adds the directives that the box sets, and returns why a node would refuse to start with the result. */
export function problemAsNode(settings: Configuration): string | undefined {
  const options =
    "cluster-enabled yes\ncluster-bus-secret-file secret\ncluster-bus-site site\ncluster-secret-tls yes";
  loadConfiguration(settings, { options });
  return startProblems(settings)[0];
}

function socketProblem(settings: Configuration, nodeDirectory: string): string | undefined {
  const path = settings.get("unixsocket");
  return path === "" ||
    (dirname(resolve(nodeDirectory, path)) === nodeDirectory && !path.startsWith("/"))
    ? undefined
    : "they cannot share one unixsocket; use a file name without a directory to give each node its own socket, " +
        "or --plain-socket of atoll up to give applications one socket for the box";
}

function usersProblem(settings: Configuration, nodeDirectory: string): string | undefined {
  const path = settings.get("aclfile");
  if (path === "") return undefined;
  const { users, includedUsers } = settings.fileOnly;
  if (users.length + includedUsers.length > 0) return "there are both user lines and an aclfile";
  if (dirname(resolve(nodeDirectory, path)) === nodeDirectory) {
    return (
      "the aclfile must be outside the nodes' directories, which the box creates and deletes; " +
      "use for example ../users.acl"
    );
  }
  const file = settings.environment.readFile(path);
  if (!file.ok) return `cannot read the aclfile ${resolve(nodeDirectory, path)}: ${file.error}`;
  const parsed = parseAclFile(
    path,
    file.value,
    settings.get("acl-pubsub-default"),
    () => undefined,
  );
  return parsed.ok ? undefined : parsed.error;
}

function certificateProblem(settings: Configuration): string | undefined {
  if (settings.get("tls-cert-file") + settings.get("tls-key-file") === "") return undefined;
  const name = (["tls-cert-file", "tls-key-file"] as const).find(
    (each) => !settings.environment.readFile(settings.get(each)).ok,
  );
  return name && `a certificate of your own needs a ${name} that can be read`;
}

export function settingsProblem(
  directory: string,
  options: BoxOptions,
  site?: Site,
): string | undefined {
  const wantsDurable = site === undefined ? options.wantsDurable : site.isDurable;
  const read = readSettings(directory, options);
  if (typeof read === "string") return read;
  if (wantsDurable && read.names.includes("appendonly") && !read.settings.get("appendonly")) {
    const path = join(directory, SITE_CONFIG);
    return `${NEEDS_LOG}; remove appendonly no from ${path}, or from the options after "--"`;
  }
  return (
    reservedPortsProblem(options, read.settings.get("http-port")) ??
    plainSocketProblem(options.plainSocket) ??
    tlsProblem(read, resolve(directory, String(options.port)))
  );
}

/** Loads the TLS certificates and algorithms as a node would, and returns an error text if that fails. */
function tlsProblem({ settings, names }: Settings, nodeDirectory: string): string | undefined {
  if (!names.some((name) => name.includes("tls-"))) return undefined;
  for (const name of fileDirectives)
    if (settings.get(name) !== "")
      settings.overwrite(name, resolve(toByteText(nodeDirectory), settings.get(name)));
  const lines: string[] = [];
  const tls = new ServerTls(settings, {
    warning: (line) => lines.push(line),
    notice: () => undefined,
  });
  return tls.load() ? undefined : `the nodes would not start: ${fromByteText(lines.join(" "))}`;
}

/**
 * Returns the command-line arguments for the node on this port. Throws if the local settings have become invalid since
 * the box started.
 */
export function argumentsOf(directory: string, options: BoxOptions, port: number): string[] {
  const read = readSettings(directory, options);
  if (typeof read === "string") throw new Error(read);
  const first = read.settings.get("http-port");
  const own = first === 0 ? [] : ["--http-port", String(first + port - options.port)];
  return [...options.serverArguments, ...own, ...accessArguments(options, port)];
}

/**
 * Returns true if the box's local settings give the user `default` a password, or disable it, instead of using the
 * password derived from the site's secret.
 */
export function hasOwnPassword(options: BoxOptions): boolean {
  const read = readSettings(options.directory, options);
  if (typeof read === "string") return false;
  const { settings } = read;
  return settings.get("requirepass") !== "" || protectsDefault(userText(settings));
}

export function protectsDefault(userLines: string): boolean {
  return /^\s*user\s+default\s(?:.*\s)?(?:[>#]|off\b)/m.test(userLines);
}

function userText(settings: Configuration): string {
  const { users, includedUsers } = settings.fileOnly;
  const file = settings.environment.readFile(settings.get("aclfile"));
  const lines = [...users, ...includedUsers].map((words) => `user ${words.join(" ")}`);
  return [...lines, file.ok ? cleanText(file.value) : ""].join("\n");
}

export interface OwnSettings {
  /** The keys are the directives' main names, not their aliases. */
  readonly values: Readonly<Record<string, string>>;
  readonly userNames: readonly string[];
}

/**
 * Returns the directives and users in the box's local settings, or undefined if those have become invalid since the box
 * started.
 */
export function ownSettings(directory: string, options: BoxOptions): OwnSettings | undefined {
  const read = readSettings(directory, options);
  if (typeof read === "string") return undefined;
  const names = read.names.flatMap((name) => findDirective(name)?.name ?? []);
  return {
    values: Object.fromEntries(names.map((name) => [name, read.settings.text(name)])),
    userNames: [...userText(read.settings).matchAll(/^\s*user[ \t]+([^ \t\n]+)/gm)].map(
      ([, name = ""]) => name,
    ),
  };
}

export function givenDirectives(directory: string, options: BoxOptions): readonly string[] {
  const read = readSettings(directory, options);
  return typeof read === "string" ? [] : read.names;
}

/**
 * Returns a warning for each of the box's local settings that has no effect. `record` is undefined for a box that has
 * not joined a site yet.
 */
export function settingsWarnings(
  directory: string,
  options: BoxOptions,
  record?: BoxRecord,
): string[] {
  const read = readSettings(directory, options);
  if (typeof read === "string") return [];
  return ignoredSettings(read.settings, read.names, {
    isDurable: (record === undefined ? options.wantsDurable : record.site.isDurable) === true,
    sharedUsers: [...parseSiteConfig(record?.shared?.text ?? "").users.keys()],
  });
}
