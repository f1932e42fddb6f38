/** Runs tools, and notes those parts of their results on which a script may rely. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ProgramRun, runProgram } from "../../support/run/programs.ts";
import { until } from "../../support/servers/server.ts";
import { untilTool } from "../../support/tools/status.ts";

/** Chooses what to note besides the exit code. */
export type View = (run: ProgramRun) => object;

export const exactOutput: View = ({ output }) => ({ output });

/** For errors, whose wording may change: which streams have text. */
export const streams: View = ({ output, errors }) => ({
  hasOutput: output !== "",
  hasErrors: errors !== "",
});

/** For text that people read: the distinct matches in the standard output. A later release may have more. */
export function phrases(...patterns: RegExp[]): View {
  return ({ output }) => {
    const found = patterns.flatMap((pattern) => output.match(new RegExp(pattern, "gm")) ?? []);
    return { phrases: Object.fromEntries(found.sort().map((phrase) => [phrase, true])) };
  };
}

/** Notes the last line of JSON, and the types in a line of progress. Of `varying` fields it notes only the type. */
export function json(...varying: string[]): View {
  const steady = (name: string, value) => {
    if (varying.includes(name)) return `<${typeof value}>`;
    // Only some lines of progress have this field.
    if (name === "beats") return undefined;
    if (name === "progress")
      return Object.fromEntries(
        Object.entries(value).map(([key, each]) => [key, `<${typeof each}>`]),
      );
    // A cluster lists its nodes in the order of their random IDs.
    return name === "nodes"
      ? value.toSorted((one, other) => one.port.localeCompare(other.port))
      : value;
  };
  return ({ output }) => {
    const lines = output
      .replace(/(?<=":)<port\d+>/g, '"$&"')
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line, steady));
    return { json: lines.at(-1), progress: lines.find((line) => "progress" in line)?.progress };
  };
}

/** In its command lines and in what it notes, `<port0>` stands for the first of `ports`, and so on. */
export class Transcript extends AsyncDisposableStack {
  readonly directory = mkdtempSync(join(tmpdir(), "atoll-released-"));
  readonly entries: Record<string, object> = {};
  readonly ports: number[] = [];
  /** The state of the deployment. It begins the name of each entry. */
  state = "";

  constructor(readonly program: string) {
    super();
    this.defer(() => rmSync(this.directory, { recursive: true }));
  }

  command(line: string): string[] {
    const filled = line.replace(/<port(\d+)>/g, (_, index) => String(this.ports[index]));
    return [this.program, ...filled.split(" ")];
  }

  run(line: string): Promise<ProgramRun> {
    return runProgram(this.command(line), {
      cwd: this.directory,
      env: { XDG_CACHE_HOME: this.directory, TERM: "dumb" },
    });
  }

  async must(line: string): Promise<string> {
    const { code, output, errors } = await this.run(line);
    if (code !== 0) throw new Error(`atoll ${line}: ${output}${errors}`);
    return output;
  }

  /** Repeats a command until its exit code is `wanted`, or its output matches. */
  async until(line: string, wanted: number | RegExp): Promise<void> {
    let last: ProgramRun;
    const isReached = async () => {
      last = await this.run(line);
      return wanted instanceof RegExp ? wanted.test(last.output) : last.code === wanted;
    };
    await untilTool(
      isReached,
      30_000,
      () => `${wanted} from atoll ${line}: ${JSON.stringify(last)}`,
    );
  }

  async note(line: string, view: View = () => ({})): Promise<void> {
    this.add(line, await this.run(line), view);
  }

  /** For a tool that runs until it is stopped: sends SIGTERM at the first line that matches, and notes that line. */
  async noteLine(line: string, wanted: RegExp, view: View): Promise<void> {
    await using child = Bun.spawn(this.command(line), { cwd: this.directory, stderr: "ignore" });
    let text = "";
    const reading = (async () => {
      for await (const bytes of child.stdout) text += Buffer.from(bytes).toString();
    })();
    const find = () =>
      text
        .split("\n")
        .slice(0, -1)
        .find((each) => wanted.test(each));
    await until(
      () => find() !== undefined,
      30_000,
      () => `${wanted} in ${text}`,
    );
    child.kill();
    await reading;
    this.add(line, { code: await child.exited, output: find()!, errors: "" }, view);
  }

  private add(line: string, run: ProgramRun, view: View): void {
    const output = run.output
      .replaceAll(this.directory, "<dir>")
      // A line of only 40 digits is a derived password, not the ID of a node.
      .replace(/(?<=[ "])[0-9a-f]{40}\b|\b[0-9a-f]{8}(?=\.{3})/g, "<id>")
      .replace(
        /(?<=127\.0\.0\.\d+[:_-]|"port":|^ {2})\d{5}\b/gm,
        (port) => `<port${this.ports.indexOf(Number(port))}>`,
      );
    const name = `${this.state}: ${line}`;
    if (name in this.entries) throw new Error(`${name} is noted twice`);
    // JSON drops the fields that are undefined, as it does in the recording.
    this.entries[name] = JSON.parse(
      JSON.stringify({ code: run.code, ...view({ ...run, output }) }),
    );
  }
}
