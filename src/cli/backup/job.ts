/** What `atoll backup` and `atoll restore` share: their options, their target, and how they report. */
import { homedir } from "node:os";
import { join } from "node:path";
import { FolderStore } from "../../backup/folder-store.ts";
import { sourcePattern } from "../../backup/format.ts";
import type { Place } from "../../backup/open.ts";
import { findAccess } from "../../backup/s3-access.ts";
import { S3Store } from "../../backup/s3-store.ts";
import { BackupFault, requestMs, type Store } from "../../backup/store.ts";
import type { BackupTool } from "../../backup/tool.ts";
import { fromByteText, toByteText } from "../../base/bytes/bytes.ts";
import type { Address } from "../../base/net/address.ts";
import { countOf, durationMs, targetProblem } from "../../keeper/backup-plan.ts";
import { TlsOptions } from "../../remote/tls-options.ts";
import type { Secrets } from "../../secret/secret.ts";
import { readSecrets } from "../../secret/secret-file.ts";
import { writeText } from "../../terminal/visible.ts";
import { completeLogin } from "../client/client.ts";
import { Exit } from "../client/exit.ts";
import { defaultOptions } from "../client/options.ts";
import { Output } from "../client/output.ts";
import { backupToolOf } from "../cluster/backup/tool.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { ClusterManager } from "../cluster/manager/manager.ts";
import { ProgressLines } from "../cluster/manager/progress-lines.ts";
import { errorText, isBad, readOptions, reportError } from "../shared/own-options.ts";

export const commonHelp = `  --name NAME              the source's folder in the target (default: the site's ID, or host and port)
  --key-file FILE          the key of encrypted backups; atoll secret prints a new one
  --credentials-file FILE  the keys for S3, instead of the AWS_* variables
  --work-dir FOLDER        holds one compressed backup on its way (default ~/.cache/atoll-backup)
  --timeout SECONDS        of silence in a request to the target, and more for each 256 KB (default ${requestMs / 1000})
  --progress               print lines of JSON that say how far it is, and the result
  -a PASSWORD, --user NAME, --askpass, --secret-file FILE, --tls ...   log in, as atoll cli does
`;

const word = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const commonOptions = {
  ...{ name: word, number: word, timeout: word, user: word, askpass: flag, progress: flag },
  ...{ "key-file": word, "credentials-file": word, "work-dir": word },
  pass: { ...word, short: "a" },
  help: { ...flag, short: "h" },
};
const ownOptions = {
  backup: { keep: word, "if-older": word, list: flag, check: flag, unpack: flag },
  restore: { yes: flag, force: flag, keys: { ...word, multiple: true } },
};
type Command = keyof typeof ownOptions;
type Option = keyof (typeof commonOptions &
  (typeof ownOptions)["backup"] &
  (typeof ownOptions)["restore"]);

/** A server may be silent for so many timeouts, as in FLUSHALL. */
const serverTimeouts = 6;

export class Job {
  /** For the last line of `--progress`. */
  readonly result: Record<string, unknown> = {};

  constructor(
    private readonly command: Command,
    private readonly words: readonly string[],
    private readonly values: Partial<Record<Option, unknown>>,
    readonly manager: ClusterManager,
  ) {}

  get tool(): BackupTool {
    return backupToolOf(this.manager);
  }

  has(option: Option): boolean {
    return this.values[option] !== undefined;
  }

  text(option: Option): string | undefined {
    const [value, second] = [this.values[option]].flat();
    if (value === "") throw new BackupFault(`--${option} needs a value`);
    if (second !== undefined) throw new BackupFault(`--${option} may be given only once`);
    return value?.toString();
  }

  count(option: Option): number | undefined {
    return this.parsed(option, countOf, "a whole number from 1 on");
  }

  durationMs(option: Option): number | undefined {
    return this.parsed(option, durationMs, "a time such as 90s, 30m, 6h or 1d");
  }

  get name(): string | undefined {
    return this.parsed(
      "name",
      (text) => sourcePattern.exec(text)?.[0],
      "letters, digits, dots and dashes",
    );
  }

  get timeoutMs(): number {
    // Longer deadlines would overflow a timer.
    return Math.min(this.durationMs("timeout") ?? requestMs, 86_400_000);
  }

  /** Returns the arguments, which must be those of `form`. `barred` are options that make no sense with it. */
  expect(form: string, ...barred: Option[]): readonly string[] {
    const odd = barred.find((option) => this.has(option));
    const usage = `atoll ${this.command} ${form}`;
    if (odd !== undefined) throw new BackupFault(`--${odd} does not go with ${usage}`);
    if (this.words.length === form.match(/[A-Z:]+/g)?.length) return this.words;
    throw new BackupFault(`It takes ${usage}; see --help`);
  }

  address(text: string): Address {
    const address = parseAddress(text);
    if (address !== undefined && !/[@/]/.test(address.host)) return address;
    throw new BackupFault("The first argument must be the server's HOST:PORT");
  }

  store(address: string): Store {
    const problem = targetProblem(address);
    if (problem !== undefined) throw new BackupFault(`The target ${problem}`);
    const patience = {
      timeoutMs: this.timeoutMs,
      onFlow: () => this.manager.progressLines?.beat(),
    };
    if (!address.startsWith("s3://")) return new FolderStore(address, patience);
    return new S3Store(address, findAccess(this.text("credentials-file"), process.env), patience);
  }

  place(address: string): Place {
    const caches = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
    const workFolder = this.text("work-dir") ?? join(caches, "atoll-backup");
    return { store: this.store(address), name: this.name, secrets: this.secrets(), workFolder };
  }

  private secrets(): Secrets | undefined {
    const path = this.text("key-file");
    const read = path === undefined ? undefined : readSecrets(path);
    if (read && "problem" in read) throw new BackupFault(read.problem.replace(/\.$/, ""));
    return read?.secrets;
  }

  private parsed<Value>(
    option: Option,
    parse: (text: string) => Value | undefined,
    wanted: string,
  ): Value | undefined {
    const text = this.text(option);
    const value = text === undefined ? undefined : parse(text);
    if (text !== undefined && value === undefined)
      throw new BackupFault(`--${option} needs ${wanted}`);
    return value;
  }
}

/** Returns the exit code. */
export async function runJob(
  command: Command,
  argv: readonly string[],
  help: string,
  work: (job: Job) => Promise<void>,
): Promise<number> {
  const { tls, rest } = TlsOptions.extract(argv);
  const words: string[] = [];
  const values = readOptions(
    command,
    rest,
    { ...commonOptions, ...ownOptions[command] },
    [],
    words,
  );
  if (isBad(values)) return reportError(command, errorText(values));
  if (values.help) {
    writeText(1, help);
    return 0;
  }
  const lines = values.progress ? new ProgressLines(0) : undefined;
  const output = new Output(lines ? 2 : 1);
  const options = { ...defaultOptions(false), tls, isOwnCommand: true };
  options.user = values.user && toByteText(values.user);
  options.password = values.pass && toByteText(values.pass);
  options.askPassword = values.askpass ? "text" : false;
  const manager = new ClusterManager(options, new Map(), output, lines);
  const job = new Job(command, words, values, manager);
  let error: string | undefined;
  try {
    options.timeoutMs = job.timeoutMs;
    manager.silenceMsMax = serverTimeouts * job.timeoutMs;
    await completeLogin(options, output);
    await work(job);
    manager.progress?.clear();
  } catch (reason) {
    manager.progress?.clear();
    if (reason instanceof BackupFault) {
      error = reason.message;
      reportError(command, `${error}.`);
    } else if (reason instanceof Exit) {
      const last = manager.messages.findLast(({ level }) => level === "error");
      error = fromByteText(last?.text.trim() ?? "It was interrupted");
    } else throw reason;
  }
  lines?.end({ ok: error === undefined, error, ...job.result });
  return error === undefined ? 0 : 1;
}
