/**
 * Runs `atoll cluster` as a child process with the dashboard user's login, and reads its progress and result from its
 * output.
 */

import { fromByteText, toByteText } from "../../../base/bytes/bytes.ts";
import { jobLineLengthMax, jobResultBytesMax } from "../../../base/limits.ts";
import { printableUnicode } from "../../../base/text/printable.ts";
import type { Job } from "../../../dashboard/protocol.ts";
import type { ToolStart } from "../../../io/process/own-tool.ts";
import { type ToolEnd, ToolRunner } from "../../../io/process/tool-runner.ts";
import type { Visitor } from "../visitor.ts";
import { JobFailure, type Work } from "./work.ts";

/** A line of `--progress`: the last one has the result. */
interface Report {
  readonly progress?: NonNullable<Job["progress"]>;
  readonly ok?: boolean;
  readonly errors?: readonly string[];
  readonly warnings?: readonly string[];
}

/** Returns the tool's warnings. Throws if it has failed. */
export async function runTool(work: Work, ...words: string[]): Promise<readonly string[]> {
  if (work.stopReason !== undefined) throw new JobFailure(work.stopReason);
  const login = loginOf(work.visitor);
  let result: Report | undefined;
  const onReport = (report: Report): void => {
    if (report.ok !== undefined) result = report;
    if (!report.progress?.total) return;
    const { done, total, unit } = report.progress;
    work.advance({ done, total, unit });
  };
  const onLog = (line: string): void => {
    if (line.trim() !== "") work.note(printableUnicode(line.trimEnd()));
  };
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<ToolEnd>();
  const runner = new ToolRunner(work.modules.startTool!);
  runner.start({
    words: [...words, "--progress", ...login.words],
    input: login.input,
    reportBytesMax: jobResultBytesMax,
    logLineBytesMax: jobLineLengthMax,
    onReport,
    onLog,
    onEnd,
  });
  work.tool = runner.tool;
  const end = await ended;
  work.tool = undefined;
  if (end.kind === "unstarted")
    throw new JobFailure(`"atoll cluster" cannot be started: ${end.reason}.`);
  if (result?.ok) return result.warnings ?? [];
  throw new JobFailure(work.stopReason ?? causeOf(result?.errors ?? []));
}

/** The system shows a program's arguments and environment, so the password is its input. It may have line breaks. */
function loginOf({ user, password }: Visitor): Pick<ToolStart, "words" | "input"> {
  if (password === "" && user === "default") return { words: [], input: "" };
  const input = `${Buffer.from(password, "latin1").toString("hex")}\n`;
  return { words: ["--user", asText(user), "--askpass-hex"], input };
}

/** The runtime passes only Unicode to another program. */
function asText(bytes: string): string {
  const text = fromByteText(bytes);
  if (toByteText(text) === bytes && !text.includes("\0")) return text;
  throw new JobFailure("This action needs a user whose name is valid UTF-8.");
}

/** These follow the error that names the cause. They are the words of redis-cli, which the tool must keep. */
const afterwords = /^(?:\*\*\* Please fix your cluster|\[ERR\] Sorry, can't connect)/;

/** Makes one sentence of the tool's errors. The earlier ones may be about dead nodes that it can do without. */
export function causeOf(errors: readonly string[]): string {
  const cause = errors.findLast((text) => !afterwords.test(text));
  if (cause === undefined) return '"atoll cluster" has ended without a result.';
  const text = printableUnicode(toByteText(cause.replace(/\s+/g, " ")).slice(0, jobLineLengthMax))
    .replace(/^(?:\[ERR\]|\[WARNING\]|\*\*\*|>>>) /, "")
    .replace(/^Could not connect to Redis at/, "Cannot connect to")
    .replace(/is not empty\. Either .*/, "is not empty: it has keys, or knows other nodes")
    .replace(/is not configured as a cluster node/, 'runs without "cluster-enabled yes"')
    .replace(/^(The following slots are open.*)\.$/, '$1. "atoll cluster fix" repairs that');
  return /[.!]$/.test(text) ? text : `${text}.`;
}
