/** `atoll sentinel check`: says whether a failover would succeed now, and if not, why. */

import { messageOf } from "../../base/attempt.ts";
import { addressText } from "../../base/net/address.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import type { CommandTable } from "../../base/tools/option-rows.ts";
import { collect } from "../../deployment/collect/collect.ts";
import { roleIn } from "../../deployment/collect/facts.ts";
import { isAnswer } from "../../deployment/collect/source.ts";
import { failoverOutlook } from "../../deployment/findings/sentinel/outlook.ts";
import { allListed } from "../../deployment/findings/sentinel/watched.ts";
import { isProblem } from "../../deployment/problem.ts";
import { RemoteSource } from "../../remote/deployment.ts";
import { oneLine, writeText } from "../../terminal/visible.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { deploymentOptions, readAccess } from "../shared/deployment-options.ts";
import { readArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";
import { describeOutlook } from "./report.ts";

const TOOL = "sentinel check";
const exitCodes = { yes: 0, no: 1, unknown: 2 } as const;

export const sentinelCheckTable = {
  name: TOOL,
  usage: ["HOST:PORT [name] [options]"],
  about: `Says whether a failover would succeed now, which replica would be promoted, and what is wrong.
HOST:PORT is any sentinel of Atoll, Redis or Valkey. All sentinels and servers that it knows are
asked, and get the passwords if they ask for one. Nothing is changed. Without a name, all primaries
of that sentinel are checked. Here, --secret-file only sets up TLS, and does not log in.`,
  options: deploymentOptions,
  notes: `Exit code: 0 if a failover would succeed, perhaps with warnings; 1 if not; 2 if that is not known,
because something could not be checked or the arguments are wrong.`,
  wordsMax: 2,
  badArgumentsCode: exitCodes.unknown,
} satisfies CommandTable;

/** Takes the words after `check`. Returns the exit code. */
export async function checkSentinel(words: readonly string[]): Promise<number> {
  const command = readArguments(sentinelCheckTable, words);
  if (typeof command === "number") return command;
  const [typed = "", wanted] = command.words;
  const address = parseAddress(typed);
  if (address === undefined || address.port > PORT_MAX)
    return fail(`needs a sentinel's HOST:PORT, such as 127.0.0.1:26379; see atoll ${TOOL} --help`);
  const access = await readAccess(command.values, { logsInWithSecret: false }).catch((error) =>
    fail(messageOf(error)),
  );
  if (typeof access === "number") return access;
  await using source = new RemoteSource(access);
  return await check(source, addressText(address), wanted);
}

async function check(
  source: RemoteSource,
  address: string,
  wanted: string | undefined,
): Promise<number> {
  const cannotAsk = (reason: string): number => fail(oneLine(`cannot ask ${address}: ${reason}`));
  const reading = await source.read(address, "sentinel");
  if (isAnswer(reading) && roleIn(reading) !== "sentinel")
    return cannotAsk("it is not a sentinel; sentinels usually listen on port 26379");
  const fleet = await collect(source, { address, kind: "sentinel", group: wanted });
  if (isProblem(fleet)) return cannotAsk(fleet.shortText ?? fleet.text);
  const groups = fleet.groups.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const names = groups.map(({ name }) => name);
  if (names.length === 0 || (wanted !== undefined && !names.includes(wanted))) {
    const known = names.length === 0 ? "no primary" : `${allListed(names)}, but not ${wanted}`;
    reportError(TOOL, oneLine(`${address} monitors ${known}`));
    return exitCodes.no;
  }
  const answers = groups.map((group, index) => {
    const outlook = failoverOutlook(fleet, group);
    writeText(1, `${index > 0 ? "\n" : ""}${describeOutlook(group, outlook)}`);
    return outlook.answer;
  });
  return exitCodes[(["no", "unknown"] as const).find((each) => answers.includes(each)) ?? "yes"];
}

function fail(text: string): number {
  reportError(TOOL, text);
  return exitCodes.unknown;
}
