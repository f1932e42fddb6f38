/** Reads the arguments of `atoll uplink`, and the files that they name. */

import { toByteText } from "../../base/bytes/bytes.ts";
import { type Address, isIpAddress } from "../../base/net/address.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import { authCommand, withOptionalPassword } from "../../remote/login.ts";
import { TlsOptions, tlsOptionNames } from "../../remote/tls-options.ts";
import { readSmallFile } from "../../secret/secret-file.ts";
import { clientVariable } from "../../terminal/environment.ts";
import {
  type Centre,
  centreProblem,
  databaseProblem,
  parseCentre,
  parseRate,
  parseTime,
  patternsProblem,
  prefixProblem,
  rateProblem,
  timeProblem,
} from "../../uplink/settings.ts";
import type { Command } from "../../uplink/source.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { errorText, isBad, readOptions } from "../shared/own-options.ts";
import type { Access, PeerOptions } from "./peer.ts";

export const passwordVariable = "ATOLL_UPLINK_PASSWORD";
/** A frozen node of the site must not hold up the keys of the others for long. */
const siteTimeoutMsMax = 10_000;
const reconnectMsMax = 30_000;
const reconnectRoundsMax = 6;

export interface End extends PeerOptions {
  readonly address: Address;
}

export interface UplinkOptions {
  readonly site: End;
  readonly centre: End;
  /** These two have one character for each byte. */
  readonly patterns: readonly string[];
  readonly prefix: string;
  /** Bytes a second. */
  readonly rate: number;
  readonly intervalMs: number;
  readonly hasProgress: boolean;
  readonly isCheck: boolean;
}

const word = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const table = {
  keys: { ...word, multiple: true },
  prefix: word,
  rate: word,
  db: word,
  user: word,
  progress: flag,
  check: flag,
  "centre-user": word,
  "centre-password-file": word,
  "centre-cacert": word,
  "centre-cert": word,
  "centre-key": word,
  interval: { ...word, default: "5s" },
  timeout: { ...word, default: "60s" },
  pass: { ...word, short: "a" },
  help: { ...flag, short: "h" },
} as const;

type CentreValues = { readonly [Name in keyof typeof table & `centre-${string}`]?: string };

/** Returns "help" for `--help`. Throws what is wrong. */
export function readUplinkOptions(argv: readonly string[]): UplinkOptions | "help" {
  const { tls, rest } = TlsOptions.extract(argv);
  const words: string[] = [];
  const values = readOptions("uplink", rest, table, tlsOptionNames, words);
  if (isBad(values)) throw new Error(errorText(values));
  if (values.help) return "help";
  const [from = "", url = ""] = words;
  const { keys = [], prefix = "", rate, interval, timeout, db = "0" } = values;
  if (words.length !== 2)
    throw new Error("it takes HOST:PORT and the centre's URL; see atoll uplink --help");
  const address = /[@/]/.test(from) ? undefined : parseAddress(from);
  refuse("the first argument", address === undefined && "must be the site's HOST:PORT");
  refuse("the centre's URL", centreProblem(url));
  refuse("--keys", patternsProblem(keys));
  refuse("--prefix", prefixProblem(prefix));
  refuse("--rate", rate !== undefined && rateProblem(rate));
  refuse("--interval", timeProblem(interval));
  refuse("--timeout", timeProblem(timeout));
  refuse("--db", databaseProblem(db));
  const centre = parseCentre(url)!;
  const intervalMs = parseTime(interval)!;
  const timeoutMs = parseTime(timeout)!;
  const hasTlsFile = values["centre-cacert"] ?? values["centre-cert"] ?? values["centre-key"];
  refuse(
    "a certificate for the centre",
    hasTlsFile !== undefined && !centre.hasTls && "needs a URL with rediss://",
  );
  const pauseMsMax = Math.min(reconnectRoundsMax * intervalMs, reconnectMsMax);
  const siteAccess = (): Access => {
    const given = { user: values.user, password: values.pass };
    const { user, password = clientVariable("AUTH") } =
      tls.loginInsteadOf(given.user, given.password) ?? given;
    const login = loginOf(user, password && toByteText(password), Number(db));
    // Our readings must not make a key look used, which would change what the site evicts.
    return { tls, login, wishes: [clientName, ["CLIENT", "NO-TOUCH", "ON"]] };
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
    patterns: keys.map(toByteText),
    prefix,
    intervalMs,
    rate: rate === undefined ? Infinity : parseRate(rate)!,
    hasProgress: values.progress === true,
    isCheck: values.check === true,
  };
}

const clientName = ["CLIENT", "SETNAME", "atoll-uplink"];

function refuse(subject: string, problem: string | false | undefined): void {
  if (problem) throw new Error(`${subject} ${problem}`);
}

function loginOf(
  user: string | undefined,
  password: string | undefined,
  database: number,
): Command[] {
  const command = authCommand(withOptionalPassword({ user: user && toByteText(user), password }));
  const auth = command === undefined ? [] : [command];
  return database === 0 ? auth : [...auth, ["SELECT", `${database}`]];
}

/** A node's certificate must have the name in the URL, or the one by which the centre has named that node. */
function centreAccess(centre: Centre, node: Address, values: CentreValues): Access {
  const given = (["cacert", "cert", "key"] as const).flatMap((name) => {
    const path = values[`centre-${name}`];
    return path === undefined ? [] : [`--${name}`, path];
  });
  const name = isIpAddress(centre.host) ? [] : ["--sni", centre.host];
  const words = ["--tls", "--peer-name", `${centre.host} ${node.host}`, ...name, ...given];
  const { tls } = TlsOptions.extract(centre.hasTls ? words : []);
  tls.wrongNameFault = "the peer's certificate has another name";
  const path = values["centre-password-file"];
  const password =
    path === undefined ? toByteText(process.env[passwordVariable] ?? "") : passwordIn(path);
  return {
    tls,
    login: loginOf(values["centre-user"], password, centre.database),
    wishes: [clientName],
    release: () => tls.unload(),
  };
}

/** No message has the path, because a user may have put the password in its place. */
function passwordIn(path: string): string {
  const read = readSmallFile(path, "It should have only the password");
  if (typeof read !== "string") throw new Error(`the centre's password file ${read.problem}`);
  const lines = cleanText(read, { hasQuotes: false })
    .split("\n")
    .map((line) => line.replace(/^[ \t]+|[ \t]+$/g, ""))
    .filter((line) => line !== "");
  if (lines.length === 1) return lines[0]!;
  throw new Error(
    `the centre's password file must have one line with the password, and has ${lines.length}`,
  );
}
