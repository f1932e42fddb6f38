/**
 * Finds out which flags an executable accepts. Each command line ends in an unknown option, so the tool does nothing.
 * If it complains about that option, it has accepted all that came before.
 */
import type { Transcript } from "./transcript.ts";

const refusal = /(?:unknown option|args for:|invalid option|unexpected argument) ['"]?--zzz-first/i;

export async function accepts(tools: Transcript, line: string): Promise<boolean> {
  // A flag that needs a value may take the first one.
  const { code, output, errors } = await tools.run(`${line} --zzz-first --zzz-second`);
  return code !== 0 && refusal.test(output + errors);
}

export async function subcommandsOf(tools: Transcript): Promise<string[]> {
  const namesIn = async (line: string) =>
    (await tools.must(line)).match(/(?<=^ {2})[a-z][a-z-]*(?: check)?(?= {2})/gm)!;
  const ofCluster = (await namesIn("cluster help")).map((name) => `cluster ${name}`);
  return [...(await namesIn("help")), ...ofCluster];
}

/** What some subcommands need before their flags. */
const beginnings = {
  cluster: "cluster check 127.0.0.1:1",
  "consistency-test": "consistency-test 127.0.0.1:1",
  "create-cluster": "create-cluster create",
};

/** Flags that some tools accept although their help does not name them. */
const unlisted =
  "--pass --password --host --port --askpass-hex --mptcp --slave --precision --threads -e -h --primaries-id";

async function candidatesOf(tools: Transcript, name: string, subcommands: string[]) {
  let help = await tools.must(`${name} --help`);
  if (name === "cli") help += (await tools.run("cli --cluster help")).output;
  for (const each of subcommands)
    if (each.startsWith(`${name} `)) help += await tools.must(`${each} --help`);
  if (help.includes("--tls ...")) help += await tools.must("ping --help");
  if (help.includes("--cacert")) help += unlisted;
  return new Set(help.match(/(?<![\w-])(?:--[a-z][a-z-]+|-\w)\b/g)?.sort());
}

/** Returns a few command lines that together have all accepted flags. */
export async function acceptedLines(tools: Transcript, subcommands: string[]): Promise<string[]> {
  const lines: string[] = [];
  // A server's options are its directives, and all commands of `cluster` share one parser.
  for (const name of subcommands.filter((each) => !/^(?:server$|sentinel$|cluster )/.test(each))) {
    const beginning = beginnings[name] ?? name;
    let line = beginning;
    for (const flag of await candidatesOf(tools, name, subcommands)) {
      const form = await acceptedForm(tools, beginning, flag);
      if (form === undefined) continue;
      // Some flags exclude each other.
      if (!(await accepts(tools, `${line} ${form}`))) {
        lines.push(line);
        line = beginning;
      }
      line += ` ${form}`;
    }
    if (line !== beginning) lines.push(line);
  }
  return lines;
}

async function acceptedForm(tools: Transcript, beginning: string, flag: string) {
  const value =
    { "-u": "redis://127.0.0.1:1", "--cluster-weight": "a=1", "--weight": "a=1" }[flag] ?? "1";
  for (const form of [flag, `${flag} ${value}`])
    if (await accepts(tools, `${beginning} ${form}`)) return form;
  return undefined;
}
