/** Parses the options of `atoll benchmark`, which accepts the command line of redis-benchmark 7.0. */

import { messageOf } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { Prng } from "../../base/prng.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import { TlsOptions, tlsOptionNames } from "../../remote/tls-options.ts";
import { integerOf } from "../client/options.ts";
import { parseUri } from "../client/uri.ts";

export interface BenchmarkOptions {
  host: string;
  port: number;
  socketPath: string | undefined;
  readonly tls: TlsOptions;
  /** The user and the password have one character for each byte. */
  user: string | undefined;
  password: string | undefined;
  askPassword: boolean;
  database: number;
  clients: number;
  requests: number;
  dataBytes: number;
  keepAlive: boolean;
  /** Undefined: all commands use the same key. */
  keyRange: number | undefined;
  pipeline: number;
  quiet: boolean;
  csv: boolean;
  loop: boolean;
  idle: boolean;
  lastFromInput: boolean;
  resp3: boolean;
  tracking: boolean;
  cluster: boolean;
  /** Names from `-t`; undefined: all. */
  tests: readonly string[] | undefined;
  /** Returns a number from 0 to below 1. */
  random: () => number;
  warning: string | undefined;
  /** Given options that have no effect here. */
  ignored: string[];
  /** The command to run instead of the default tests. */
  command: readonly string[];
}

type Setter = (options: BenchmarkOptions, value: string) => void;

const setPassword: Setter = (options, value) => (options.password = toByteText(value));

const withValue: Readonly<Record<string, Setter>> = {
  "-c": (options, value) => (options.clients = Math.max(1, integerOf(value))),
  "-n": (options, value) => (options.requests = integerOf(value)),
  "-k": (options, value) => (options.keepAlive = integerOf(value) !== 0),
  "-h": (options, value) => (options.host = value),
  "-p": (options, value) => (options.port = integerOf(value)),
  "-s": (options, value) => (options.socketPath = value),
  "-a": setPassword,
  "--pass": setPassword,
  "--password": setPassword,
  "--user": (options, value) => (options.user = toByteText(value)),
  "-d": (options, value) =>
    (options.dataBytes = Math.min(1024 ** 3, Math.max(1, integerOf(value)))),
  "-P": (options, value) => (options.pipeline = Math.max(1, integerOf(value))),
  "-r": (options, value) => (options.keyRange = Math.max(0, integerOf(value))),
  "-t": (options, value) => (options.tests = value.toLowerCase().split(",")),
  "--dbnum": (options, value) => (options.database = integerOf(value)),
  "--seed": (options, value) => {
    const prng = new Prng(integerOf(value));
    options.random = () => prng.uint32() / 2 ** 32;
  },
  "--precision": (options) => options.ignored.push("--precision"),
  "--threads": (options) => options.ignored.push("--threads"),
  "-u": (options, value) => {
    const address = parseUri(value);
    if (typeof address === "string") throw new Error(address);
    options.host = address.host ?? options.host;
    options.port = address.port ?? options.port;
    options.tls.isOn ||= address.tls === true;
    options.user = address.user ?? options.user;
    options.password = address.password ?? options.password;
    options.database = address.database ?? options.database;
    options.warning = address.warning;
  },
};

const alone: Readonly<Record<string, (options: BenchmarkOptions) => void>> = {
  "-x": (options) => (options.lastFromInput = true),
  "-3": (options) => (options.resp3 = true),
  "-q": (options) => (options.quiet = true),
  "-e": (options) => options.ignored.push("-e"),
  "--askpass": (options) => (options.askPassword = true),
  "--csv": (options) => (options.csv = true),
  "-l": (options) => (options.loop = true),
  "-I": (options) => (options.idle = true),
  "--cluster": (options) => (options.cluster = true),
  "--enable-tracking": (options) => (options.tracking = true),
};

const names = [...Object.keys(withValue), ...Object.keys(alone), ...tlsOptionNames, "--help"];

/** Returns a text that says what is wrong with the command line, if anything is. */
export function parseBenchmarkOptions(words: readonly string[]): BenchmarkOptions | string {
  const options: BenchmarkOptions = {
    host: "127.0.0.1",
    port: 6379,
    socketPath: undefined,
    tls: new TlsOptions(),
    user: undefined,
    password: undefined,
    askPassword: false,
    database: 0,
    clients: 50,
    requests: 100_000,
    dataBytes: 3,
    keepAlive: true,
    keyRange: undefined,
    pipeline: 1,
    quiet: false,
    csv: false,
    loop: false,
    idle: false,
    lastFromInput: false,
    resp3: false,
    tracking: false,
    cluster: false,
    tests: undefined,
    random: Math.random,
    warning: undefined,
    ignored: [],
    command: [],
  };
  for (let at = 0; at < words.length; at++) {
    const word = words[at] as string;
    const value = words[at + 1];
    if (word === "--") return { ...options, command: words.slice(at + 1) };
    if (!word.startsWith("-")) return { ...options, command: words.slice(at) };
    const setter = withValue[word];
    const tlsWords = options.tls.take(words, at, "utf8");
    try {
      if (tlsWords > 0) at += tlsWords - 1;
      else if (alone[word] !== undefined) alone[word](options);
      else if (setter !== undefined && value !== undefined) setter(options, words[++at] as string);
      else
        return `Invalid option "${word}" or option argument missing${didYouMean(word, names, "\n")}`;
    } catch (error) {
      return messageOf(error);
    }
  }
  return options;
}
