/** Reads `atoll status` without starting a process, and runs the commands that it advises. */
import { reportJson, reportLines, reportOf } from "../../../src/cli/status/report.ts";
import { collectFrom } from "../../../src/deployment/collect/entry.ts";
import { RemoteSource } from "../../../src/remote/deployment.ts";
import { runProgram } from "../run/programs.ts";
import { pace } from "../run/time.ts";
import { atollCommand, until } from "../servers/server.ts";

/**
 * `outline` has the verdict and the codes of all findings. `options` are those of `RemoteSource`, and also `isTunnel`,
 * with which no other address can be reached, and `adapt`, which may change the source.
 */
export async function statusOf({ address }, options = {}) {
  await using source = new RemoteSource({ timeoutMs: 30_000, ...options });
  const ask = source.ask.bind(source);
  if (options.isTunnel)
    source.ask = async (target, ...rest) =>
      target === address ? ask(target, ...rest) : { code: "silent", text: "No route to host" };
  options.adapt?.(source);
  const report = reportOf(address, await collectFrom(source, address));
  const codes = report.findings.map(({ code }) => code).filter((code) => code !== "one-machine");
  return {
    ...JSON.parse(reportJson(report)),
    fleet: report.fleet,
    outline: [report.verdict, ...codes].join(" "),
    text: reportLines(report).join("\n"),
  };
}

/** Waits until the outline matches, and returns the text. */
export async function untilReported(node, outline: RegExp, options = {}): Promise<string> {
  let status: Awaited<ReturnType<typeof statusOf>>;
  const matches = async () => {
    status = await statusOf(node, options);
    return outline.test(status.outline) || pace(150).then(() => false);
  };
  await until(matches, undefined, () => `${outline}, not "${status.outline}":\n${status.text}`);
  return status.text;
}

export const untilHealthy = (node, options = {}) => untilReported(node, /^healthy$/, options);

/** `blanks` has the operator's values for words such as SIZE. */
export function wordsOf(command: string, blanks = {}): string[] {
  return command.replace(/\b[A-Z]+\b/g, (word) => blanks[word] ?? word).split(" ");
}

export async function send(nodes, commands: readonly string[], blanks = {}): Promise<void> {
  for (const node of [nodes].flat())
    for (const command of commands) await node.must(...wordsOf(command, blanks));
}

/** Answers a question with yes. `more` has what the operator would add, such as a login. */
export function runAdvised([command]: readonly string[], blanks = {}, ...more: string[]) {
  return runProgram([...atollCommand(), ...wordsOf(command, blanks).slice(1), ...more], {
    input: "yes\n",
  });
}
