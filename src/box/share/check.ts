/**
 * Parses and validates the file given to `atoll config apply`. It rejects anything that could prevent a node from
 * starting, or lock a box out of its nodes.
 */

import { listSlip, parseUserLine } from "../../acl/files.ts";
import { defaultUser } from "../../acl/user.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import { Configuration } from "../../config/configuration.ts";
import { findDirective } from "../../config/directives.ts";
import { configErrorText } from "../../config/errors.ts";
import { loadConfiguration } from "../../config/load.ts";
import { splitArguments, trimLine } from "../../config/quoting.ts";
import { configEnvironment } from "../../io/files/disk.ts";
import { NEEDS_LOG } from "../../keeper/durable.ts";
import { nodesUser } from "../../secret/derived.ts";
import { ignoredSettings } from "../ignored-settings.ts";
import { SITE_CONFIG } from "../paths.ts";
import { NO_PEER_CHECKS, PEER_CHECKS, problemAsNode, reservation } from "../settings.ts";
import { boxLineProblem, boxSettingsOf, isForBoxes } from "./box-settings.ts";
import { DELETED_USER, type ParsedSiteConfig, rulesOf } from "./config.ts";

/**
 * Directives that cannot be shared: they name files, ports or addresses, or decide whether a node finds and loads its
 * data.
 */
const OF_ONE_BOX = new RegExp(
  "^(?:include|loadmodule|(?:log|acl)file|(?:db|append)filename|append(?:dirname|only)|unixsocket.*|" +
    "tls-.*|(?:cluster|replica)-announce-.*|http-(?:port|bind|tls.*)|(?:cluster-)?databases|" +
    "cluster-preferred-endpoint-type)$",
);

/**
 * The lowest client limits that the shared configuration may set. Boxes and nodes connect as clients too, and need
 * enough buffer space to transfer the shared configuration and the list of users.
 */
const clientsMin = 200;
const smallMemoryBytes = 100 * 1024 * 1024;
const clientBytesMin = 4 * 1024 * 1024;

/** Returns the parsed configuration, with its passwords replaced by hashes, or an error text if it is invalid. */
export function checkSiteConfig(
  saved: string,
  isDurable = false,
): (ParsedSiteConfig & { readonly warnings: readonly string[] }) | string {
  const lines = cleanText(saved).split("\n").map(trimLine);
  if (lines.every((line) => /^\0*$/.test(line)))
    return "the file is empty. To remove all users and settings, apply one with only a comment";
  const rows = lines.map((line) => (line.startsWith("#") ? [] : (splitArguments(line) ?? [])));
  for (const [index, row] of rows.entries()) {
    const problem = rowProblem(row, isDurable);
    if (problem !== undefined) return `line ${index + 1}: ${problem}`;
  }
  const isDeletion = (row: readonly string[] = []): boolean =>
    row[0]?.toLowerCase() === DELETED_USER;
  const ofBoxes = boxSettingsOf(rows.filter(([name]) => isForBoxes(name)));
  if (typeof ofBoxes === "string") return ofBoxes;
  const configuration = load(
    lines
      .map((line, at) => (isDeletion(rows[at]) || isForBoxes(rows[at]?.[0]) ? "" : line))
      .join("\n"),
  );
  if (typeof configuration === "string") return configuration;
  const names = rows.flatMap(([name = ""]) => findDirective(name)?.name ?? []);
  const problem = problemAsNode(configuration) ?? lockOut(configuration);
  if (problem !== undefined) return problem;
  const warnings = [
    ...configuration.loadWarnings,
    ...ignoredSettings(configuration, names, { isDurable }),
  ];
  const users = usersOf(configuration, warnings);
  if (typeof users === "string") return users;
  for (const [, name = ""] of rows.filter(isDeletion)) {
    if (users.get(name)) return `the user ${name} is both defined and deleted`;
    users.set(name, null);
  }
  const settings = names
    .filter((name) => name !== "requirepass")
    .map((name) => [name, configuration.text(name)] as const);
  return { settings: new Map([...settings, ...ofBoxes]), users, warnings };
}

function rowProblem(
  [word = "", ...values]: readonly string[],
  isDurable: boolean,
): string | undefined {
  const [first, ...rest] = values;
  const entry = findDirective(word);
  const name = entry?.name ?? word.toLowerCase();
  if (isForBoxes(name)) return boxLineProblem(name, values);
  const reserved = reservation(name);
  if (reserved !== undefined) return `${name} cannot be set: ${reserved}`;
  if (/key-\w+-delay$/.test(name))
    return `${name} is for tests, and could keep the nodes from starting`;
  if (PEER_CHECKS.test(name))
    return (
      `${name} cannot be set: ${NO_PEER_CHECKS}. ` +
      `For the HTTP port, put it into each ${SITE_CONFIG} with http-tls yes`
    );
  if (name === "appendonly" && isDurable) return `${name} cannot be set: ${NEEDS_LOG}`;
  if (OF_ONE_BOX.test(name))
    return `${name} depends on the files or addresses of a box; put it into each ${SITE_CONFIG}`;
  if (entry?.directive.flags.sensitive && name !== "requirepass")
    return `${name} cannot be stored as a hash, so this secret cannot be shared; put it into each ${SITE_CONFIG}`;
  if ((name === "user" || name === DELETED_USER) && first === nodesUser)
    return `the boxes log in as ${nodesUser}, so that user cannot change`;
  const isBadDeletion =
    name === DELETED_USER && (first === undefined || first === "default" || rest.length > 0);
  return isBadDeletion ? `${DELETED_USER} takes one name other than default` : undefined;
}

/** Loads the lines as a node of a site would. */
function load(text: string): Configuration | string {
  const environment = {
    ...configEnvironment(() => true),
    readFile: () => ({ ok: true, value: text }) as const,
  };
  const configuration = new Configuration({ directory: "/" }, { environment });
  // A box may set its own HTTP port. Pretend that there is one, so that HTTP settings cause no warning.
  const failure = loadConfiguration(configuration, { path: "the file", options: "http-port 1" });
  if (failure === undefined) return configuration;
  if (failure.code === "unreadable") return failure.reason;
  const place = failure.code === "line" ? `line ${failure.lineNumber}: ` : "";
  return [place + configErrorText(failure.error), ...(failure.advice ?? [])].join("\n");
}

function lockOut(configuration: Configuration): string | undefined {
  const isSmall = (bytes: number): boolean => bytes > 0 && bytes < clientBytesMin;
  const all = configuration.get("maxmemory-clients");
  // If the shared configuration does not set maxmemory, a percentage in `maxmemory-clients` refers to each box's own
  // limit, so assume a small limit.
  const memoryBytes = configuration.get("maxmemory") || smallMemoryBytes;
  const outputs = [
    ...configuration.text("client-output-buffer-limit").matchAll(/(?:normal|slave) (\d+) (\d+)/g),
  ];
  const [limit] = [
    configuration.get("maxclients") < clientsMin && `maxclients below ${clientsMin}`,
    isSmall("bytes" in all ? all.bytes : (all.percent * memoryBytes) / 100) &&
      "maxmemory-clients that may be below 4mb",
    outputs.some((found) => found.slice(1).map(Number).some(isSmall)) &&
      "a client-output-buffer-limit below 4mb for normal clients or replicas",
    isSmall(configuration.get("cluster-link-sendbuf-limit")) &&
      "cluster-link-sendbuf-limit below 4mb",
  ].filter(Boolean);
  return limit
    ? `${limit} could lock the boxes out of their nodes, or break the connections between nodes`
    : undefined;
}

function usersOf(
  configuration: Configuration,
  warnings: string[],
): ParsedSiteConfig["users"] | string {
  const users: ParsedSiteConfig["users"] = new Map();
  for (const words of configuration.fileOnly.users) {
    const [name = "", ...rules] = words;
    const user = parseUserLine(words, configuration.get("acl-pubsub-default"));
    if (!user.ok) return `the user ${name} has an invalid rule: ${user.error.reason}`;
    users.set(name, rulesOf(name, user.value));
    const slip = listSlip(rules);
    if (slip !== undefined) warnings.push(`WARNING: the user ${name} ${slip}`);
  }
  const password = configuration.get("requirepass");
  if (password === "") return users;
  if (users.has("default"))
    return "requirepass and the user default both set the default password; remove one of them";
  return users.set("default", rulesOf("default", defaultUser(password)));
}
