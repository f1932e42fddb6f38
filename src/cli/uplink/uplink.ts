/**
 * The entry point of `atoll uplink`, which sends streams and time series to a centre until it is stopped. The protocol
 * is in `src/uplink/`, and its I/O in `src/uplink-daemon/`.
 */

import { messageOf } from "../../base/attempt.ts";
import { unstartedUplink } from "../../health/uplink.ts";
import { writeText } from "../../terminal/visible.ts";
import type { UplinkOptions } from "../../uplink-daemon/options.ts";
import { runUplink } from "../../uplink-daemon/uplink-daemon.ts";
import { withAskedPassword } from "../shared/login-options.ts";
import { helpText } from "../shared/option-help.ts";
import { errorText, parseArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";
import { check } from "./check.ts";
import {
  isJobOption,
  type JobOptions,
  jobOptionsOf,
  uplinkOptionsOf,
  uplinkTable,
} from "./options.ts";

/** Returns an exit code, or undefined if the uplink has started and keeps running. */
export async function uplink(argv: readonly string[]): Promise<number | undefined> {
  const parsed = parseArguments(uplinkTable, argv);
  if (parsed.kind === "help") {
    writeText(1, helpText(uplinkTable));
    return 0;
  }
  let options: UplinkOptions;
  let job: JobOptions | undefined;
  try {
    if (parsed.kind === "error") throw new Error(errorText(parsed));
    const { values, words, given } = parsed;
    job = jobOptionsOf(values, words);
    if (job === undefined) options = uplinkOptionsOf(await withAskedPassword(values), words);
    else if (words.length === 1 && given.values().every(isJobOption))
      options = await (await import("./jobs/box-options.ts")).optionsOfBox(job, values.dir);
    else options = uplinkOptionsOf(await withAskedPassword(values), words.slice(1), true);
    // Load the password and TLS files now, so that an invalid file is fatal at startup. Once the uplink runs, it only
    // causes a retry.
    for (const end of [options.site, options.centre]) end.accessTo(end.address).tls.load();
  } catch (error) {
    if (argv.includes("--progress"))
      writeText(1, `${JSON.stringify(unstartedUplink(messageOf(error)))}\n`);
    return reportError("uplink", messageOf(error));
  }
  if (job !== undefined) return (await import("./jobs/jobs.ts")).runJob(job, options);
  if (options.isCheck) return check(options);
  runUplink(options);
  return undefined;
}
