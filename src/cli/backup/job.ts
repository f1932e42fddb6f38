/**
 * The code that `atoll backup` and `atoll restore` share: their common options, opening the folder or S3 bucket that
 * holds the backups, and reporting progress and errors.
 */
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
import {
  BadArgument,
  type CommandTable,
  duration,
  flag,
  type OptionRow,
  parsed,
  type ValuesOf,
  withDefault,
} from "../../base/tools/option-rows.ts";
import { countOf, targetProblem } from "../../keeper/backup-plan.ts";
import { withLoginAdvice } from "../../remote/call-failure.ts";
import type { Secrets } from "../../secret/secret.ts";
import { readSecrets } from "../../secret/secret-file.ts";
import { completeLogin } from "../client/client.ts";
import { Exit } from "../client/exit.ts";
import { defaultOptions } from "../client/options.ts";
import { Output } from "../client/output.ts";
import { backupToolOf } from "../cluster/backup/tool.ts";
import { parseAddress } from "../cluster/manager/addresses.ts";
import { ClusterManager } from "../cluster/manager/manager.ts";
import { ProgressLines } from "../cluster/manager/progress-lines.ts";
import { loginOptions, tlsOf } from "../shared/login-options.ts";
import { type Arguments, parseArguments, readArguments } from "../shared/option-table.ts";
import { reportError } from "../shared/report-error.ts";
import { directoryOption } from "../up/command.ts";

function filledText(placeholder: string, about: string): OptionRow<string | undefined> {
  return checked(placeholder, about, (typed) => typed, "a value");
}

export function wholeNumber(about: string): OptionRow<number | undefined> {
  return checked("N", about, countOf, "a whole number of at least 1");
}

function checked<Value>(
  placeholder: string,
  about: string,
  parse: (typed: string) => Value | undefined,
  wanted: string,
): OptionRow<Value | undefined> {
  return parsed(placeholder, about, (typed, option) => {
    if (typed === "") throw new BadArgument(`${option} needs a value`);
    const value = parse(typed);
    if (value === undefined) throw new BadArgument(`${option} needs ${wanted}`);
    return value;
  });
}

export const commonOptions = {
  ...directoryOption,
  number: wholeNumber("the number of the backup to use (default: the newest)"),
  name: checked(
    "NAME",
    "the folder within the target that holds this server's backups (default: the site's ID, or host and port)",
    (typed) => sourcePattern.exec(typed)?.[0],
    "letters, digits, dots and dashes",
  ),
  "key-file": filledText(
    "FILE",
    "the file with the encryption key for backups; atoll secret prints a new one",
  ),
  "credentials-file": filledText(
    "FILE",
    "read the S3 credentials from this file instead of the AWS_* variables",
  ),
  "work-dir": filledText(
    "FOLDER",
    "temporary storage for one compressed backup during its transfer (default ~/.cache/atoll-backup)",
  ),
  timeout: withDefault(
    `${requestMs / 1000}s`,
    duration(
      "how long to wait for the target to respond to a request; extra time is added for each 256 KB",
      {
        bareUnit: "s",
      },
    ),
  ),
  progress: flag("print the progress and the result as lines of JSON"),
  ...loginOptions,
};

type CommonRows = typeof commonOptions;

/** A server may be silent for so many timeouts, as in FLUSHALL. */
const serverTimeouts = 6;

export class Job<Rows extends CommonRows> {
  /** For the last line of `--progress`. */
  readonly result: Record<string, unknown> = {};

  constructor(
    private readonly command: string,
    private readonly typed: Arguments<Rows>,
    readonly manager: ClusterManager,
  ) {}

  get tool(): BackupTool {
    return backupToolOf(this.manager);
  }

  get values(): ValuesOf<Rows> & ValuesOf<CommonRows> {
    return this.typed.values;
  }

  /** Refuses each of `options` unless `needed` is given, too. */
  onlyWith(needed: keyof Rows & string, ...options: (keyof Rows & string)[]): void {
    const { given } = this.typed;
    const odd = options.find((option) => given.has(option));
    if (odd !== undefined && !given.has(needed))
      throw new BackupFault(`--${odd} needs --${needed}`);
  }

  get timeoutMs(): number {
    // Longer deadlines would overflow a timer.
    return Math.min(this.values.timeout, 86_400_000);
  }

  /** Returns the arguments, which must be those of `form`. `barred` are options that make no sense with it. */
  expect(form: string, ...barred: (keyof Rows & string)[]): readonly string[] {
    const { given, words } = this.typed;
    const odd = barred.find((option) => given.has(option));
    const usage = `atoll ${this.command} ${form}`;
    if (odd !== undefined) throw new BackupFault(`--${odd} cannot be used with ${usage}`);
    if (words.length === form.match(/[A-Z:]+/g)?.length) return words;
    throw new BackupFault(`Wrong number of arguments. Expected ${usage}; see --help`);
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
    return new S3Store(address, findAccess(this.values["credentials-file"], process.env), patience);
  }

  place(address: string): Place {
    const caches = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
    const workFolder = this.values["work-dir"] ?? join(caches, "atoll-backup");
    return {
      store: this.store(address),
      name: this.values.name,
      secrets: this.secrets(),
      workFolder,
    };
  }

  private secrets(): Secrets | undefined {
    const path = this.values["key-file"];
    const read = path === undefined ? undefined : readSecrets(path);
    if (read && "problem" in read) throw new BackupFault(read.problem.replace(/\.$/, ""));
    return read?.secrets;
  }
}

/** Returns the exit code. */
export async function runJob<Rows extends CommonRows>(
  table: CommandTable<Rows>,
  argv: readonly string[],
  work: (job: Job<Rows>) => Promise<void>,
): Promise<number> {
  const command = table.name;
  const typed = readArguments(table, argv);
  if (typeof typed === "number") {
    // A program that reads the lines of --progress also expects a result after a wrong argument.
    const failure = parseArguments(table, argv);
    if (failure.kind === "error" && argv.includes("--progress"))
      new ProgressLines(0).end({ ok: false, error: failure.reason });
    return typed;
  }
  const values: ValuesOf<CommonRows> = typed.values;
  const lines = values.progress ? new ProgressLines(0) : undefined;
  const output = new Output(lines ? 2 : 1);
  const options = { ...defaultOptions(false), tls: tlsOf(values), isOwnCommand: true };
  options.user = values.user && toByteText(values.user);
  options.password = values.password && toByteText(values.password);
  options.askPassword = values.askpass ? "text" : false;
  const manager = new ClusterManager(options, new Map(), output, lines);
  const job = new Job(command, typed, manager);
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
      reportError(command, withLoginAdvice(`${error}.`));
    } else if (reason instanceof Exit) {
      const last = manager.messages.findLast(({ level }) => level === "error");
      error = fromByteText(last?.text.trim() ?? "The command was interrupted");
    } else throw reason;
  }
  lines?.end({ ok: error === undefined, error, ...job.result });
  return error === undefined ? 0 : 1;
}
