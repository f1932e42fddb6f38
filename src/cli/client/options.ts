/** The options of the client, and their defaults. */

import { parseDuration } from "../../base/text/duration.ts";
import { splitArguments } from "../../config/quoting.ts";
import { TlsOptions } from "../../remote/tls-options.ts";
import type { OutputFormat } from "./format.ts";

/** What the client does instead of sending the given command. */
export type Mode =
  | "bigkeys"
  | "functions-rdb"
  | "hotkeys"
  | "intrinsic-latency"
  | "keystats"
  | "latency"
  | "latency-dist"
  | "lru-test"
  | "memkeys"
  | "pipe"
  | "rdb"
  | "replica"
  | "scan"
  | "stat";

/** The options of the cluster manager: `replicas` for `--cluster-replicas`. Options without a value have "". */
export type ClusterOptions = Map<string, string>;

export interface Options {
  host: string;
  port: number;
  socketPath: string | undefined;
  user: string | undefined;
  password: string | undefined;
  database: number;
  timeoutMs: number;
  /** The version of IP to prefer for a host name. */
  family: 4 | 6 | undefined;
  clientName: string | undefined;
  readonly tls: TlsOptions;
  /** 2 or 3 when asked for; "preferred" for formats that are better with RESP3. */
  resp2: boolean;
  resp3: boolean | "preferred";
  repeat: number;
  intervalMs: number;
  format: OutputFormat;
  delimiters: { element: string; reply: string };
  showPushes: boolean;
  followRedirects: boolean;
  failOnError: boolean;
  quotedInput: boolean;
  lastFromInput: boolean;
  inputTag: string | undefined;
  askPassword: "text" | "hex" | false;
  warnOfPassword: boolean;
  verbose: boolean;
  mode: Mode | undefined;
  /** The value of the option that chose the mode: a file, a number of seconds, a number of keys. */
  modeValue: string;
  /** True for --latency-history. */
  history: boolean;
  /** True for --mono. */
  monochrome: boolean;
  pattern: string | undefined;
  keyType: string | undefined;
  scanCount: string | undefined;
  scanCursor: string;
  /** How many keys --hotkeys and --keystats list. */
  topCount: number | undefined;
  memorySamples: string;
  pipeTimeoutSeconds: number;
  scriptPath: string | undefined;
  cluster: { name: string; args: readonly string[]; options: ClusterOptions } | undefined;
  /** True for `atoll cluster`, whose texts need not be those of redis-cli. */
  isOwnCommand: boolean;
  /** The command to send. */
  command: readonly string[];
}

const DEFAULT_PORT = 6379;
const PIPE_TIMEOUT_SECONDS = 30;

export function defaultOptions(forTerminal: boolean): Options {
  return {
    host: "127.0.0.1",
    port: DEFAULT_PORT,
    socketPath: undefined,
    user: undefined,
    password: undefined,
    database: 0,
    timeoutMs: 0,
    family: undefined,
    clientName: undefined,
    tls: new TlsOptions(),
    resp2: false,
    resp3: false,
    repeat: 1,
    intervalMs: 0,
    format: forTerminal ? "standard" : "raw",
    delimiters: { element: "\n", reply: "\n" },
    showPushes: forTerminal,
    followRedirects: false,
    failOnError: false,
    quotedInput: false,
    lastFromInput: false,
    inputTag: undefined,
    askPassword: false,
    warnOfPassword: true,
    verbose: false,
    mode: undefined,
    modeValue: "",
    history: false,
    monochrome: false,
    pattern: undefined,
    keyType: undefined,
    scanCount: undefined,
    scanCursor: "0",
    topCount: undefined,
    memorySamples: "0",
    pipeTimeoutSeconds: PIPE_TIMEOUT_SECONDS,
    scriptPath: undefined,
    cluster: undefined,
    isOwnCommand: false,
    command: [],
  };
}

/** Reads a number as the C function atoi does: up to the first character that is no digit. */
export function integerOf(text: string): number {
  return Number.parseInt(text, 10) || 0;
}

/** Returns the milliseconds of a duration with a unit. Any other text is left to the lenient rules of redis-cli. */
export function msWithUnit(text: string): number | undefined {
  return /[a-z]$/.test(text) ? parseDuration(text, "ms") : undefined;
}

/** Removes the quotes of each word. Returns undefined if one of them is not a single quoted text. */
export function unquoteAll(words: readonly string[]): string[] | undefined {
  const unquoted = words.map((word) => splitArguments(word) ?? []);
  return unquoted.every(({ length }) => length === 1) ? unquoted.flat() : undefined;
}
