/**
 * `atoll status`: says whether a deployment is healthy, at risk or down, given an address or a directory of `atoll up`.
 */
import { messageOf } from "../../base/attempt.ts";
import { addressText } from "../../base/net/address.ts";
import { PORT_MAX } from "../../base/net/ip.ts";
import { type CommandTable, flag } from "../../base/tools/option-rows.ts";
import { collectDeployment } from "../../remote/deployment.ts";
import { writeText } from "../../terminal/visible.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { deploymentOptions, readAccess } from "../shared/deployment-options.ts";
import { type Arguments, readArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption, readDirectoryCommand } from "../up/command.ts";
import { findCluster, passwordFor } from "../up/control.ts";
import { placesOf } from "../up/layout.ts";
import { localStatus } from "./local.ts";
import { localReport } from "./local-report.ts";
import {
  type DirectoryStatus,
  isGood,
  type Report,
  reportJson,
  reportLines,
  reportOf,
} from "./report.ts";

export const statusTable = {
  name: "status",
  usage: ["[--dir PATH] [--strict] [--json]", "HOST:PORT [options]"],
  about: `With HOST:PORT, says whether the deployment of that server is healthy, at risk or down, and why.
It may be any node or sentinel of Atoll, Redis or Valkey. All nodes that it knows are asked, and
get the password if they ask for one. Nothing is changed.

Otherwise shows the cluster, Sentinel setup or box that atoll up runs in PATH, and the address of
its dashboard. A box shows all boxes and the next step, and needs no password. Other nodes get
that of REDISCLI_AUTH or VALKEYCLI_AUTH, or else the one in the files of a Sentinel setup.`,
  options: {
    ...directoryOption,
    strict: flag("exit with 0 only if the verdict is healthy"),
    json: flag("print the verdict, the findings with their codes, and the nodes as JSON"),
    ...deploymentOptions,
  },
  notes: `Exit code: 0 if all nodes answer and the verdict is not down, otherwise 1. For a cluster or Sentinel
setup in PATH, without --json, the state must also be ok, and no copy known to be damaged.`,
  wordsMax: 1,
} satisfies CommandTable;

/** Returns the exit code. */
export async function status(argv: readonly string[]): Promise<number> {
  const command = readArguments(statusTable, argv);
  if (typeof command === "number") return command;
  const [typed] = command.words;
  return typed === undefined ? statusOfDirectory(argv) : statusOfAddress(typed, command);
}

async function statusOfAddress(
  typed: string,
  { values, given }: Arguments<typeof statusTable.options>,
): Promise<number> {
  const address = parseAddress(typed);
  if (address === undefined || address.port > PORT_MAX)
    return fail(
      `unexpected argument "${typed}"; give a HOST:PORT such as 127.0.0.1:6379, or --dir PATH`,
    );
  if (given.has("dir")) return fail("give either HOST:PORT or --dir, not both");
  const access = await readAccess(values).catch((error) => fail(messageOf(error)));
  if (typeof access === "number") return access;
  const report = reportOf(addressText(address), await collectDeployment(address, access));
  return show(report, values);
}

function show(report: Report, { json, strict }: { json: boolean; strict: boolean }): number {
  print(json ? [reportJson(report)] : reportLines(report));
  return isGood(report, strict) ? 0 : 1;
}

async function statusOfDirectory(argv: readonly string[]): Promise<number> {
  const command = readDirectoryCommand(statusTable, argv);
  if (typeof command === "number") return command;
  const { strict, json } = command.values;
  const misplaced = [...command.given].find((name) => name in deploymentOptions);
  if (misplaced !== undefined) return fail(`--${misplaced} needs a HOST:PORT`);
  const found = findCluster("status", command.directory);
  if (typeof found === "number") return found;
  if ("box" in found)
    return showDirectory(await (await import("./box.ts")).boxStatus(found.box, command.values));
  const report = await localReport(placesOf(found.directory, found.layout), passwordFor(found));
  return json
    ? show(report, command.values)
    : showDirectory(await localStatus(found, report, strict));
}

function showDirectory(shown: DirectoryStatus | number): number {
  if (typeof shown === "number") return shown;
  print(shown.lines);
  return shown.isGood ? 0 : 1;
}

function fail(text: string): number {
  return reportError("status", text);
}

function print(lines: readonly string[]): void {
  writeText(1, `${lines.join("\n")}\n`);
}
