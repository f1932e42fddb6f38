/** `atoll sentinel check`: says whether a failover would succeed now, and if not, why. */

import { messageOf } from "../../base/attempt.ts";
import type { Address } from "../../base/net/address.ts";
import { addressText } from "../../base/net/address.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import { TlsOptions, tlsOptionNames, tlsUsage } from "../../remote/tls-options.ts";
import { clientVariable } from "../../terminal/environment.ts";
import { writeText } from "../../terminal/visible.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { errorText, isBad, readOptions, reportError } from "../shared/own-options.ts";
import { Access, type AccessOptions } from "./access.ts";
import { askNames, askSentinels } from "./ask-sentinels.ts";
import { askServers } from "./ask-servers.ts";
import { isMissing, listed } from "./facts.ts";
import { describeVerdict, type FailoverOutlook, judge, oneLine } from "./verdict.ts";

const TOOL = "sentinel check";
const TIMEOUT_MS_MAX = 600_000;
const exitCodes = { yes: 0, no: 1, unknown: 2 } as const;

const HELP = `usage: atoll sentinel check HOST:PORT [name] [options]

Says whether a failover would succeed now, which replica would be promoted, and what is wrong.
HOST:PORT is any sentinel of Atoll, Redis or Valkey. All sentinels and servers that it knows are
asked, and get the passwords if they ask for one. Nothing is changed. Without a name, all primaries
of that sentinel are checked.

  -a, --password <password>        for the servers (default: REDISCLI_AUTH or VALKEYCLI_AUTH)
  --user <name>                    for the servers
  --sentinel-password <password>   (default: ATOLL_SENTINEL_AUTH, or else that for the servers)
  --sentinel-user <name>
  --renamed <OLD=NEW>              repeats a 'sentinel rename-command', which sentinels do not show
  --timeout <ms>                   for each connection and each reply (default 3000)
${tlsUsage}

Exit code: 0 if a failover would succeed, perhaps with warnings; 1 if not; 2 if that is not known,
because something could not be checked or the arguments are wrong.
`;

const OPTIONS = {
  password: { type: "string", short: "a" },
  user: { type: "string" },
  "sentinel-password": { type: "string" },
  "sentinel-user": { type: "string" },
  renamed: { type: "string", multiple: true },
  timeout: { type: "string", default: "3000" },
  help: { type: "boolean", short: "h" },
} as const;

interface CheckOptions extends AccessOptions {
  readonly address: Address;
  readonly name: string | undefined;
}

/** Takes the words after `check`. Returns the exit code. */
export async function checkSentinel(words: readonly string[]): Promise<number> {
  const options = parseArguments(words);
  if (typeof options === "number") return options;
  const access = new Access(options);
  const first = await access.locate(options.address);
  const cannotAsk = (reason: string): number =>
    fail(oneLine(`cannot ask ${addressText(first)}: ${reason}`));
  const names = await askNames(access, first);
  if (isMissing(names)) return cannotAsk(names.shortText ?? names.text);
  const { name: wanted } = options;
  if (names.length === 0 || (wanted !== undefined && !names.includes(wanted))) {
    const known = names.length === 0 ? "no primary" : `${listed(names)}, but not ${wanted}`;
    reportError(TOOL, oneLine(`${addressText(first)} monitors ${known}`));
    return exitCodes.no;
  }
  const answers: FailoverOutlook["answer"][] = [];
  for (const name of wanted === undefined ? names : [wanted]) {
    const found = await askSentinels(access, first, name);
    if (found.sentinels.length === 0) return cannotAsk(found.unaskedSentinels[0]!.text);
    const facts = { name, ...found, ...(await askServers(access, found.sentinels)) };
    const verdict = judge(facts);
    writeText(1, `${answers.length > 0 ? "\n" : ""}${describeVerdict(facts, verdict)}`);
    answers.push(verdict.answer);
  }
  return exitCodes[(["no", "unknown"] as const).find((each) => answers.includes(each)) ?? "yes"];
}

function fail(text: string): number {
  reportError(TOOL, text);
  return exitCodes.unknown;
}

/** Prints the help or what is wrong, and then returns the exit code. */
function parseArguments(words: readonly string[]): CheckOptions | number {
  const { tls, rest } = TlsOptions.extract(words);
  const positionals: string[] = [];
  const values = readOptions(TOOL, rest, OPTIONS, tlsOptionNames, positionals);
  if (isBad(values)) return fail(errorText(values));
  if (values.help) {
    writeText(1, HELP);
    return 0;
  }
  const [typed = "", name, extra] = positionals;
  const address = parseAddress(typed);
  if (address === undefined || address.port > PORT_MAX)
    return fail(`needs a sentinel's HOST:PORT, such as 127.0.0.1:26379; see atoll ${TOOL} --help`);
  if (extra !== undefined) return fail(`unexpected argument "${extra}"; see atoll ${TOOL} --help`);
  const timeoutMs = Number(values.timeout);
  if (!/^\d+$/.test(values.timeout) || timeoutMs < 1 || timeoutMs > TIMEOUT_MS_MAX)
    return fail(
      `--timeout must be a whole number from 1 to ${TIMEOUT_MS_MAX}, not "${values.timeout}"`,
    );
  const renamed = new Map<string, string>();
  for (const pair of values.renamed ?? []) {
    const [, usual, own] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
    if (usual === undefined || own === undefined)
      return fail(`--renamed needs OLD=NEW, not "${pair}"`);
    renamed.set(usual.toUpperCase(), own);
  }
  try {
    tls.load();
  } catch (error) {
    return fail(messageOf(error));
  }
  const password = values.password ?? clientVariable("AUTH");
  const servers = { user: values.user, password, option: "--password" };
  const sentinels = {
    user: values["sentinel-user"],
    password: values["sentinel-password"] ?? process.env["ATOLL_SENTINEL_AUTH"] ?? password,
    option: "--sentinel-password",
  };
  return { address, name, servers, sentinels, tls, timeoutMs, renamed };
}
