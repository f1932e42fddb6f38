/** `atoll sites`: lists the sites whose uplinks send to a centre. */
import { messageOf } from "../../base/attempt.ts";
import { addressText } from "../../base/net/address.ts";
import { type CommandTable, flag, repeated } from "../../base/tools/option-rows.ts";
import { isPrefixList, prefixesIn, sitesMax } from "../../config/site-prefixes.ts";
import { collectFrom } from "../../deployment/collect/entry.ts";
import { firstReply } from "../../deployment/collect/source.ts";
import { isProblem } from "../../deployment/problem.ts";
import {
  type AskNode,
  findSites,
  gapAt,
  readSites,
  type SiteList,
  withExpected,
} from "../../deployment/sites/list.ts";
import { type DeploymentAccess, RemoteSource } from "../../remote/deployment.ts";
import { writeText } from "../../terminal/visible.ts";
import { type Centre, parseCentre } from "../../uplink/settings.ts";
import { deploymentOptions, readAccess } from "../shared/deployment-options.ts";
import { readArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";
import { isAllWell, listJson, listLines } from "./report.ts";

export const sitesTable = {
  name: "sites",
  usage: ["HOST:PORT[/DB] [--json] [options]"],
  about: `Lists the sites whose uplinks send to this centre, the worst first: which are silent, at risk,
behind or losing data. The address is that of any node of the centre, which is Redis, Valkey or
Atoll. Nothing is changed.`,
  options: {
    expect: repeated(
      "PREFIXES",
      "list these sites as silent if the centre has no record of them; separate them with commas, " +
        "spaces or line breaks",
    ),
    json: flag("print the list as JSON"),
    ...deploymentOptions,
  },
  notes: "Exit code: 0 if the list is complete, is not empty, and all sites are ok; otherwise 1.",
  // An error must not quote a surplus argument, which may be a URL with a password.
  wordsMax: Infinity,
} satisfies CommandTable;

/** Returns the exit code. */
export async function sites(argv: readonly string[]): Promise<number> {
  const command = readArguments(sitesTable, argv);
  if (typeof command === "number") return command;
  const { words, values } = command;
  const [typed = ""] = words;
  const centre = parseCentre(typed.includes("://") ? typed : `redis://${typed}`);
  if (centre === undefined || words.length > 1)
    return fail("give the centre's HOST:PORT, such as 127.0.0.1:6379; see atoll sites --help");
  if (
    values.expect.some((list) => prefixesIn(list).length === 0) ||
    !isPrefixList(values.expect.join())
  )
    return fail(`--expect needs 1 to ${sitesMax} prefixes, such as plant7:,plant8:`);
  // As for the uplink, rediss:// means TLS with a certificate for that host.
  const tls = centre.hasTls && { tls: true, "peer-name": values["peer-name"] ?? centre.host };
  const access = await readAccess({ ...values, ...tls }).catch((error) => fail(messageOf(error)));
  if (typeof access === "number") return access;
  const list = await listSites(centre, access, prefixesIn(values.expect.join()));
  writeText(1, `${values.json ? listJson(list) : listLines(list).join("\n")}\n`);
  return isAllWell(list) ? 0 : 1;
}

export async function listSites(
  centre: Omit<Centre, "hasTls">,
  access: DeploymentAccess,
  expected: readonly string[] = [],
): Promise<SiteList> {
  await using source = new RemoteSource(access);
  const address = addressText(centre);
  const fleet = await collectFrom(source, address);
  if (isProblem(fleet)) return { sites: [], gaps: [gapAt({ address }, fleet)] };
  const ask: AskNode = async (node, commands) => {
    if (centre.database !== 0) {
      const select = ["SELECT", `${centre.database}`];
      const reply = firstReply("SELECT", await source.ask(node, [select], "server"));
      if (isProblem(reply)) return reply;
    }
    return source.ask(node, commands, "server");
  };
  const found = await withExpected(ask, fleet, await findSites(ask, fleet), expected);
  return await readSites(ask, fleet, found);
}

function fail(text: string): number {
  return reportError("sites", text);
}
