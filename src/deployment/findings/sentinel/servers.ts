/**
 * Finds problems that would prevent a server from being monitored by sentinels, from being promoted, or from
 * replicating a new primary.
 */
import { addressText } from "../../../base/net/address.ts";
import { remedy } from "../../../health/remedy.ts";
import {
  at,
  distinct,
  isSame,
  type Place,
  type Seen,
  type SentinelView,
  type ServerSettings,
  type ServerSetup,
  type UserFacts,
} from "../../groups.ts";
import { isProblem } from "../../problem.ts";
import type { Finding, RemedyFor } from "../finding.ts";
import {
  type Answering,
  allListed,
  finding,
  labels,
  notAsked,
  sentinelsThat,
  type Watched,
} from "./watched.ts";

/** An election and a promotion take a few seconds. */
const OVERDUE_MS = 15_000;

/** A server whose setup was read, as it is in a thorough fleet. */
type Audited = Answering & ServerSetup;

/** `candidates` are the replicas that may be promoted. */
export function judgeServers(watched: Watched, candidates: readonly Place[]): Finding[] {
  const named = distinct(
    watched.sentinels.flatMap(({ primary, replicas }) => [primary, ...replicas]),
  );
  const audited = watched.servers.flatMap((server) =>
    server.setup ? { ...server, ...server.setup } : [],
  );
  const isCandidate = ({ place }: Audited): boolean =>
    candidates.some((each) => isSame(each, place));
  return [
    ...judgePrimary(watched),
    ...named.flatMap(({ place }) => judgeContact(watched, place)),
    ...audited.flatMap((server) => [
      ...judgeCommands(watched, server, isCandidate(server)),
      ...judgeLogin(audited, server),
      ...judgeFile(server),
      ...(isCandidate(server) ? judgeWrites(watched, server) : []),
    ]),
  ];
}

function judgePrimary({ name, sentinels, servers }: Watched): Finding[] {
  return distinct(sentinels.map(({ primary }) => primary)).flatMap(({ place }) => {
    const facts = at(servers, place)?.facts;
    if (facts?.role !== "replica") return [];
    const source = facts.replication.source === null ? "" : ` of ${facts.replication.source}`;
    return finding(
      "no-primary",
      [{ place }],
      "prevented",
      `${addressText(place)} is monitored as the primary, but is a replica${source}.`,
      remedy("monitor-afresh", { group: name, quorum: sentinels[0]!.quorum }),
      remedy("set-auth-pass", { group: name }),
    );
  });
}

function judgeContact(watched: Watched, place: Place): Finding[] {
  const { name, sentinels, unaskedServers } = watched;
  const that = addressText(place);
  const seeing = (contact: Seen["contact"]) =>
    sentinels.filter(
      ({ primary, replicas }) => at([primary, ...replicas], place)?.contact === contact,
    );
  const good = seeing("good");
  const silent = seeing("silent");
  const refused = seeing("refused");
  const unasked = at(unaskedServers, place);
  const watching = sentinels.filter(({ primary }) => isSame(primary.place, place));
  if (unasked?.code === "silent" && good.length + refused.length === 0) {
    if (watching.length > 0) return [judgeOutage(name, watching)];
    const remedies = [
      remedy("start-nodes", { nodes: "it" }),
      remedy("reset-sentinels", { group: name }),
    ];
    return [finding("failed", [unasked], "possible", `Replica ${that} is down.`, ...remedies)];
  }
  const findings = notAsked(watched, "Server", unasked, watching.length > 0);
  // They would take a working primary for dead, and the next one as well.
  const isBlind = watching.length > 0 && good.length === 0;
  if (silent.length > 0) {
    findings.push(
      finding(
        isBlind && unasked !== undefined ? "primary-down" : "no-contact",
        [{ place }],
        isBlind && unasked === undefined ? "prevented" : "possible",
        `${sentinelsThat(silent, "gets", "get")} no reply from server ${that}.`,
        remedy("check-listening"),
      ),
    );
  }
  if (refused.length > 0) {
    findings.push(
      finding(
        "login-refused",
        [{ place }],
        isBlind ? "prevented" : "possible",
        `${sentinelsThat(refused, "cannot", "cannot")} log in to server ${that}.`,
        remedy("set-auth-pass", { group: name }),
      ),
    );
  }
  return findings;
}

function judgeOutage(name: string, watching: readonly SentinelView[]): Finding {
  const { primary } = watching[0]!;
  const that = `The primary ${addressText(primary.place)}`;
  const downMs = Math.min(...watching.map(({ primary }) => primary.downMs));
  if (downMs <= OVERDUE_MS)
    return finding("primary-down", [primary], "possible", `${that} is down.`);
  return finding(
    "primary-down",
    [primary],
    "prevented",
    `${that} has been down for ${Math.round(downMs / 1000)} s, and has not been replaced.`,
    remedy("force-sentinel-failover", { group: name }),
  );
}

/** Redis and Valkey send all commands of a promotion in one transaction, which fails if one is refused. */
function judgeCommands(watched: Watched, server: Audited, isCandidate: boolean): Finding[] {
  const { place, absent, forbidden } = server;
  const that = addressText(place);
  const usesTransactions = watched.answeringSentinels.some(
    ({ facts }) => facts.product !== "Atoll",
  );
  const report = (
    commands: readonly string[],
    how: string,
    ...remedies: RemedyFor<"missing-commands">[]
  ): Finding[] => {
    const needed = commands.filter((each) => usesTransactions || !/^(?:MULTI|EXEC)$/.test(each));
    if (needed.length === 0) return [];
    const isFatal = usesTransactions || needed.includes("SLAVEOF");
    const names = allListed(needed.map((each) => each.replace("SLAVEOF", "SLAVEOF (REPLICAOF)")));
    const effect = isFatal
      ? "cannot change its role"
      : "can change its role, but cannot complete the reconfiguration";
    const text = `Server ${that} ${how} ${names}, so the sentinels ${effect}.`;
    return [
      finding(
        "missing-commands",
        [server],
        isFatal && isCandidate ? "prevented" : "possible",
        text,
        ...remedies,
      ),
    ];
  };
  const sentinel = addressText(watched.sentinels[0]!.place);
  const rename = remedy("tell-renamed-commands", { group: watched.name, sentinel });
  const findings = isProblem(absent)
    ? [
        finding(
          "unchecked",
          [server],
          "unknown",
          `Whether ${that} has the commands that a failover needs: ${absent.text}.`,
        ),
      ]
    : report(absent, "does not have", remedy("restore-commands"), rename);
  if (isProblem(forbidden)) {
    const text = `Whether the sentinels may change the role of ${that}: ${forbidden.text}.`;
    return [...findings, finding("unchecked", [server], "unknown", text)];
  }
  for (const [user, entries] of Map.groupBy(forbidden, (entry) => entry.user)) {
    const commands = entries.map(({ command }) => command);
    const rules = commands.map((each) => `+${each.toLowerCase().replace(" ", "|")}`).join(" ");
    const allow = remedy("allow-failover-commands", { user, rules });
    findings.push(...report(commands, `forbids the user '${user}'`, allow));
  }
  return findings;
}

/** Every server may become the replica of any other, the primary when it returns. */
function judgeLogin(servers: readonly Audited[], server: Audited): Finding[] {
  const { settings, facts } = server;
  const that = addressText(server.place);
  const question = `Whether ${that} can log in to`;
  if (isProblem(settings))
    return [
      finding(
        "unchecked",
        [server],
        "unknown",
        `${question} a new primary (masterauth): ${settings.text}.`,
      ),
    ];
  const findings: Finding[] = [];
  const others = servers.filter((other) => other.facts.runId !== facts.runId);
  const failures = Map.groupBy(others, (other) => {
    const user = other.users.get(settings.user || "default")!;
    if (!isProblem(user)) return loginFailure(settings, user);
    findings.push(
      finding(
        "unchecked",
        [other],
        "unknown",
        `Which replicas ${addressText(other.place)} accepts: ${user.text}.`,
      ),
    );
    return undefined;
  });
  for (const [failure, targets] of failures) {
    if (failure === undefined) continue;
    const who =
      facts.role === "primary" ? `The primary ${that} could not return as` : `${that} cannot be`;
    findings.push(
      finding(
        "replica-login",
        [server],
        "possible",
        `${who} a replica of ${labels(targets)}: ${failure}.`,
        remedy("share-replica-user"),
        remedy("set-replica-login"),
        remedy("keep-setting"),
      ),
    );
  }
  return findings;
}

function loginFailure(
  { user, passwordHash }: ServerSettings,
  target: UserFacts,
): string | undefined {
  if (passwordHash === undefined && (target.needsPassword || !target.isOn))
    return "it has no masterauth, and a password is needed there";
  if (!target.isOn) return `the user '${user || "default"}' is missing or disabled there`;
  if (passwordHash !== undefined && !target.needsPassword && user === "")
    return "it has a masterauth, which is refused where no password is set";
  if (target.needsPassword && !target.passwordHashes.includes(passwordHash!))
    return "its masterauth is not the password there";
  if (target.mayReplicate === false)
    return `the user '${user || "default"}' is not allowed to run PSYNC there`;
  return undefined;
}

function judgeFile({ place, hasFile, hasFailedRewrite }: Audited): Finding[] {
  if (hasFile && !hasFailedRewrite) return [];
  const cause = hasFile
    ? "has failed to rewrite its configuration file"
    : "runs without a configuration file";
  return [
    finding(
      "no-config-file",
      [{ place }],
      "possible",
      `Server ${addressText(place)} ${cause}. After a failover, a restart would give it its old role.`,
      remedy("give-config-file"),
    ),
  ];
}

function judgeWrites({ sentinels }: Watched, { place, settings }: Audited): Finding[] {
  const working = sentinels.flatMap(({ replicas }) =>
    replicas.filter(({ contact }) => contact === "good"),
  );
  const left = distinct(working).length - 1;
  if (isProblem(settings) || settings.replicasToWrite <= left) return [];
  return [
    finding(
      "too-few-replicas",
      [{ place }],
      "possible",
      `As the primary, ${addressText(place)} would refuse writes: ` +
        `min-replicas-to-write is ${settings.replicasToWrite}, and the number of replicas left would be ${left}.`,
      remedy("start-or-add-replica"),
      remedy("require-fewer-replicas", { count: left }),
      remedy("keep-setting"),
    ),
  ];
}
