/** Reads the arguments of `atoll uplink`, and the files that they name. */

import { toByteText } from "../../base/bytes/bytes.ts";
import { type Address, isIpAddress } from "../../base/net/address.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import {
  type CommandTable,
  duration,
  flag,
  grouped,
  repeated,
  text,
  type ValuesOf,
  withDefault,
} from "../../base/tools/option-rows.ts";
import { prefixProblem } from "../../config/site-prefixes.ts";
import { hardwareId } from "../../io/process/hardware-id.ts";
import { authCommand, withOptionalPassword } from "../../remote/login.ts";
import { TlsOptions } from "../../remote/tls-options.ts";
import { readSmallFile } from "../../secret/secret-file.ts";
import type { CentreLimits } from "../../uplink/centre-limits.ts";
import { placeOf } from "../../uplink/claim.ts";
import type { OutboxOptions } from "../../uplink/outbox.ts";
import {
  type Centre,
  centreName,
  centreProblem,
  databaseProblem,
  groupsProblem,
  lengthProblem,
  parseCentre,
  parseRate,
  parseRetention,
  patternsProblem,
  rateProblem,
  retentionProblem,
  timeRange,
} from "../../uplink/settings.ts";
import type { Command } from "../../uplink/source.ts";
import type { UplinkOptions } from "../../uplink-daemon/options.ts";
import type { Access } from "../../uplink-daemon/peer.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { loginOf, loginOptions, tlsOf } from "../shared/login-options.ts";

/**
 * The uplink's name for CLIENT SETNAME. At the site, the prefix is appended, so that `atoll uplink remove` can tell
 * whether the uplink with that prefix is running.
 */
export const clientName = "atoll-uplink";
const passwordVariable = "ATOLL_UPLINK_PASSWORD";
/** Caps the timeout for the site's nodes, so that one frozen node cannot delay the keys on other nodes for long. */
const siteTimeoutMsMax = 10_000;
const reconnectMsMax = 30_000;
const reconnectRoundsMax = 6;

const jobNames = ["start-now", "skip", "remove"] as const;

export interface JobOptions {
  readonly name: (typeof jobNames)[number];
  readonly only: string | undefined;
  readonly id: string | undefined;
  /** The address of the centre whose outbox groups `remove` deletes, instead of all bookkeeping. */
  readonly formerCentre: string | undefined;
  readonly isDryRun: boolean;
  readonly isConfirmed: boolean;
}

const jobOptions = grouped("Jobs", {
  "dry-run": flag("only show what the job would skip or delete"),
  yes: flag("do not ask for confirmation"),
  only: text("KEY", "for start-now and skip: act on this key alone"),
  id: text(
    "ID",
    "for skip, with --only: the ID of the key's next entry, or the time of its next sample",
  ),
  "outbox-of": text(
    "ADDRESS",
    "for remove: only stop keeping entries for this former centre, while the uplink runs",
  ),
  dir: text("PATH", "the directory of the box, as for atoll status"),
});

export const uplinkTable = {
  name: "uplink",
  usage: [
    "HOST:PORT rediss://CENTRE[:PORT][/DB] --keys PATTERN --prefix PREFIX [options]",
    "start-now|skip|remove [the same arguments] [--dry-run] [--yes]",
  ],
  about: `Sends the streams and time series of a server or a cluster to a centre. Each entry
arrives once and in order, even after the network or either end has failed. The
uplink runs until it is stopped. The centre can be Redis, Valkey or Atoll,
standalone or a cluster. A redis:// URL connects without TLS.

Three jobs take the arguments of the uplink. On a box of a site, they need none.
  start-now   skips the whole backlog, so that only new data is sent
  skip        skips an entry that blocks its key, and counts it as lost
  remove      deletes what a stopped uplink has left at both ends, except the data`,
  options: {
    keys: repeated(
      "PATTERN",
      "the keys to send, such as 'readings:*'; repeat it for up to 16 patterns",
    ),
    prefix: text("PREFIX", "the prefix for the keys' names at the centre, such as plant7:"),
    "centre-user": text("NAME", "the site's user at the centre (default: default)"),
    "centre-password-file": text(
      "FILE",
      `the file with that user's password (default: ${passwordVariable} in the environment)`,
    ),
    "centre-cacert": text("FILE", "the centre's CA certificate (default: the system's CAs)"),
    "centre-cert": text("FILE", "the site's certificate, if the centre asks for one"),
    "centre-key": text("FILE", "the private key of that certificate"),
    "centre-maxlen": text(
      "COUNT",
      "keep this many entries of each stream at the centre (default: all)",
    ),
    "centre-retention": text(
      "AGE",
      "keep samples at the centre for this many hours or days, such as 48h or 365d",
    ),
    outbox: flag(
      "make ACKED keep unsent entries, " +
        "and delete entries at the site once they are sent and all groups have acknowledged them",
    ),
    "outbox-keys": repeated(
      "PATTERN",
      "use the outbox only for these streams; repeat it for up to 16 patterns",
    ),
    "outbox-groups": text(
      "N",
      "the outbox deletes only from streams with at least this many consumer groups of your own (default 1)",
    ),
    "outbox-trust-centre": flag(
      "delete entries as soon as the centre accepts them, although a crash or an eviction there can then lose them",
    ),
    rate: text(
      "BYTES",
      "send at most this many bytes per second, such as 20kb (default: no limit)",
    ),
    interval: withDefault("5s", duration("send new data this often", timeRange)),
    timeout: withDefault(
      "60s",
      duration("connect again after this long without a reply", timeRange),
    ),
    db: withDefault("0", text("N", "the site's database")),
    "send-health": flag(
      "also report the site's health, its Atoll version and the age of its last backup to the centre",
    ),
    check: flag("only test the login at the centre, and that the user can write"),
    progress: flag("print the state as lines of JSON, instead of reporting it to the site's nodes"),
    ...jobOptions,
    ...loginOptions,
  },
  notes: "The options for login and TLS apply to the site, not to the centre.",
  // Accept any number of arguments here. The parser's error would quote a surplus argument, which may be a URL that
  // contains a password.
  wordsMax: Infinity,
} satisfies CommandTable;

type UplinkValues = ValuesOf<typeof uplinkTable.options>;

/**
 * Returns the options of a job, or undefined if the first argument is not the name of a job. Throws if the options are
 * invalid.
 */
export function jobOptionsOf(
  values: UplinkValues,
  words: readonly string[],
): JobOptions | undefined {
  const name = jobNames.find((each) => each === words[0]);
  const { only, id, dir } = values;
  const unsuitable = name === undefined ? Object.keys(jobOptions) : ["check", "progress"];
  for (const option of unsuitable as (keyof UplinkValues)[])
    refuse(
      `--${option}`,
      Boolean(values[option]) && `is ${name ? "not" : "only"} for start-now, skip and remove`,
    );
  if (name === undefined) return undefined;
  refuse("--only", only !== undefined && name === "remove" && "is not for remove");
  refuse("--dir", dir !== undefined && words.length > 1 && "cannot be combined with addresses");
  if (id !== undefined) {
    refuse("--id", (name !== "skip" || only === undefined) && "needs skip and --only KEY");
    refuse("--id", !/^\d{1,20}(?:-\d{1,20})?$/.test(id) && "needs an ID such as 1700000000000-0");
  }
  const former = values["outbox-of"];
  const centre = parseCentre(former?.includes("://") ? former : `redis://${former ?? ""}`);
  if (former !== undefined) {
    refuse("--outbox-of", name !== "remove" && "is only for remove");
    refuse(
      "--outbox-of",
      centre === undefined && "needs an address such as centre.example.org:6380",
    );
  }
  return {
    name,
    only,
    id,
    formerCentre: centre && centreName(centre),
    isDryRun: values["dry-run"],
    isConfirmed: values.yes,
  };
}

export function isJobOption(name: string): boolean {
  return Object.hasOwn(jobOptions, name);
}

/** Builds the uplink's options from the parsed arguments. Throws an error for the user if they are invalid. */
export function uplinkOptionsOf(
  values: UplinkValues,
  words: readonly string[],
  isJob = false,
): UplinkOptions {
  const [from = "", url = ""] = words;
  const { keys, prefix = "", rate, interval: intervalMs, timeout: timeoutMs, db } = values;
  if (words.length !== 2)
    throw new Error(
      "expected two arguments, the site's HOST:PORT and the centre's URL; see atoll uplink --help",
    );
  const address = /[@/]/.test(from) ? undefined : parseAddress(from);
  refuse("the first argument", address === undefined && "must be the site's HOST:PORT");
  refuse("the centre's URL", centreProblem(url));
  refuse("--keys", patternsProblem(keys));
  refuse("--prefix", prefixProblem(prefix));
  refuse("--rate", rate !== undefined && rateProblem(rate));
  refuse("--db", databaseProblem(db));
  const centre = parseCentre(url)!;
  const hasTlsFile = values["centre-cacert"] ?? values["centre-cert"] ?? values["centre-key"];
  refuse(
    "a certificate for the centre",
    hasTlsFile !== undefined && !centre.hasTls && "needs a URL with rediss://",
  );
  const pauseMsMax = Math.min(reconnectRoundsMax * intervalMs, reconnectMsMax);
  const tls = tlsOf(values);
  const name = isJob ? `${clientName}-job` : `${clientName}:${prefix}`;
  const siteAccess = (): Access => {
    const { user, password } = loginOf(values, tls);
    const login = loginCommands(user, password && toByteText(password), Number(db));
    // NO-TOUCH keeps our reads from marking a key as recently used, which would change which keys the site evicts.
    return {
      tls,
      login,
      wishes: [
        ["CLIENT", "SETNAME", name],
        ["CLIENT", "NO-TOUCH", "ON"],
      ],
    };
  };
  return {
    site: {
      address: address!,
      accessTo: siteAccess,
      timeoutMs: Math.min(timeoutMs, siteTimeoutMsMax),
      pauseMsMax: Math.min(pauseMsMax, intervalMs),
      isMetered: false,
    },
    centre: {
      address: centre,
      accessTo: (node) => centreAccess(centre, node, values),
      timeoutMs,
      pauseMsMax,
      isMetered: true,
    },
    centreName: centreName(centre),
    place: placeOf(hardwareId(), [prefix, from, Number(db ?? 0)]),
    patterns: keys.map(toByteText),
    prefix,
    intervalMs,
    limits: limitsOf(values),
    outbox: outboxOf(values),
    rate: rate === undefined ? Infinity : parseRate(rate)!,
    hasProgress: values.progress,
    isCheck: values.check,
    healthAccess: values["send-health"]
      ? () => ({ ...loginOf(values, tls), timeoutMs: Math.min(timeoutMs, siteTimeoutMsMax) })
      : undefined,
  };
}

function limitsOf(values: UplinkValues): CentreLimits {
  const { "centre-maxlen": length, "centre-retention": retention } = values;
  refuse("--centre-maxlen", length !== undefined && lengthProblem(length));
  refuse("--centre-retention", retention !== undefined && retentionProblem(retention));
  return { length: Number(length) || undefined, retentionMs: parseRetention(retention ?? "") };
}

function outboxOf(values: UplinkValues): OutboxOptions | undefined {
  const { "outbox-keys": keys, "outbox-groups": groups } = values;
  const outbox = values.outbox || keys.length > 0;
  refuse("--outbox-keys", keys.length > 0 && patternsProblem(keys));
  if (groups !== undefined)
    refuse("--outbox-groups", outbox ? groupsProblem(groups) : "needs --outbox");
  const trustsCentre = values["outbox-trust-centre"];
  refuse("--outbox-trust-centre", trustsCentre && !outbox && "needs --outbox");
  if (!outbox) return undefined;
  return { groupsMin: Number(groups ?? 1), patterns: keys.map(toByteText), trustsCentre };
}

function refuse(subject: string, problem: string | false | undefined): void {
  if (problem) throw new Error(`${subject} ${problem}`);
}

function loginCommands(
  user: string | undefined,
  password: string | undefined,
  database: number,
): Command[] {
  const command = authCommand(withOptionalPassword({ user: user && toByteText(user), password }));
  const auth = command === undefined ? [] : [command];
  return database === 0 ? auth : [...auth, ["SELECT", `${database}`]];
}

/**
 * Returns the TLS settings and login for a node of the centre. The node's certificate must match either the host in the
 * centre's URL or the host that the centre announces for that node.
 */
function centreAccess(centre: Centre, node: Address, values: UplinkValues): Access {
  const given = (["cacert", "cert", "key"] as const).flatMap((name) => {
    const path = values[`centre-${name}`];
    return path === undefined ? [] : [`--${name}`, path];
  });
  const name = isIpAddress(centre.host) ? [] : ["--sni", centre.host];
  const words = ["--tls", "--peer-name", `${centre.host} ${node.host}`, ...name, ...given];
  const { tls } = TlsOptions.extract(centre.hasTls ? words : []);
  tls.wrongNameFault = "the peer's certificate does not match the centre's host name";
  const path = values["centre-password-file"];
  const password =
    path === undefined ? toByteText(process.env[passwordVariable] ?? "") : passwordIn(path);
  return {
    tls,
    login: loginCommands(values["centre-user"], password, centre.database),
    wishes: [["CLIENT", "SETNAME", clientName]],
    release: () => tls.unload(),
  };
}

/**
 * Reads the centre's password from a file. The errors never include the path, because the user may have passed the
 * password itself by mistake.
 */
function passwordIn(path: string): string {
  const read = readSmallFile(path, "It should contain only the password");
  if (typeof read !== "string") throw new Error(`the centre's password file ${read.problem}`);
  const lines = cleanText(read, { hasQuotes: false })
    .split("\n")
    .map((line) => line.replace(/^[ \t]+|[ \t]+$/g, ""))
    .filter((line) => line !== "");
  if (lines.length === 1) return lines[0]!;
  throw new Error(
    `the centre's password file must have one line with the password, but has ${lines.length} lines`,
  );
}
