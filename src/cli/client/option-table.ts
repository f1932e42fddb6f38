/**
 * The handlers for the command-line options of `atoll cli`. The options have the same names and meanings as in
 * redis-cli and valkey-cli.
 */
import { splitArguments } from "../../config/quoting.ts";
import type { OutputFormat } from "./format.ts";
import { integerOf, type Mode, msWithUnit, type Options } from "./options.ts";
import { type Output, refuse } from "./output.ts";
import { parseUri } from "./uri.ts";

type Setter = (options: Options, value: string, output: Output) => void;

const inMode =
  (mode: Mode): Setter =>
  (options, value) => {
    options.mode = mode;
    options.modeValue = value;
  };

const inRdbMode =
  (mode: "rdb" | "functions-rdb"): Setter =>
  (options, value, output) => {
    if (options.mode?.endsWith("rdb") && options.mode !== mode) {
      refuse(output, "Option --functions-rdb and --rdb are mutually exclusive.");
    }
    inMode(mode)(options, value, output);
  };

const inFormat =
  (format: OutputFormat): Setter =>
  (options) => {
    options.format = format;
    if (format === "json" || format === "quoted-json") options.resp3 ||= "preferred";
  };

const refuseDebugger: Setter = (_, __, output) =>
  refuse(output, "Atoll's client has no Lua debugger: --ldb needs the redis-cli of Redis.");

const refuseVectorSets: Setter = (_, __, output) =>
  refuse(output, "Atoll has no vector sets: --vset-recall needs the redis-cli of Redis.");

/** Returns the digits of a number from 0 on. */
function digitsOf(option: string, value: string, output: Output): string {
  return /^\d+$/.test(value) ? value : refuse(output, `${option} needs a number, not '${value}'.`);
}

/** Templates write `null` for a number that is not set, and redis-cli takes that as 0. No server has the port 0. */
function numberOf(option: string, value: string, output: Output): number {
  if (/^\s*(?:[+-]?\d|$)/.test(value)) return integerOf(value);
  const problem = `${option} needs a number, not '${value}'.`;
  if (option === "-p") refuse(output, problem);
  output.printError(`Warning: ${problem} It is taken as 0.\n`);
  return 0;
}

const inFamily =
  (family: 4 | 6): Setter =>
  (options, _, output) => {
    if ((options.family ?? family) !== family) {
      refuse(output, "Options -4 and -6 are mutually exclusive.");
    }
    options.family = family;
  };

const withSamples =
  (mode: "memkeys" | "keystats"): Setter =>
  (options, value) => {
    options.mode = mode;
    options.memorySamples = String(integerOf(value));
  };

const setPassword: Setter = (options, value) => {
  options.password = value;
};

export const plainOptions: Readonly<Record<string, Setter>> = {
  "-2": (options) => {
    options.resp2 = true;
  },
  "-3": (options) => {
    options.resp3 = true;
  },
  "-4": inFamily(4),
  "-6": inFamily(6),
  "--mptcp": (_, __, output) => {
    output.printError("Warning: --mptcp has no effect: the connection uses plain TCP.\n");
  },
  "-c": (options) => {
    options.followRedirects = true;
  },
  "-e": (options) => {
    options.failOnError = true;
  },
  "-x": (options) => {
    options.lastFromInput = true;
  },
  "--askpass": (options) => {
    options.askPassword = "text";
  },
  // For the dashboard's jobs.
  "--askpass-hex": (options) => {
    options.askPassword = "hex";
  },
  "--no-auth-warning": (options) => {
    options.warnOfPassword = false;
  },
  "--quoted-input": (options) => {
    options.quotedInput = true;
  },
  "--verbose": (options) => {
    options.verbose = true;
  },
  "--mono": (options) => {
    options.monochrome = true;
  },
  "--raw": inFormat("raw"),
  "--no-raw": inFormat("standard"),
  "--csv": inFormat("csv"),
  "--json": inFormat("json"),
  "--quoted-json": inFormat("quoted-json"),
  "--latency": inMode("latency"),
  "--latency-dist": inMode("latency-dist"),
  "--latency-history": (options) => {
    options.mode = "latency";
    options.history = true;
  },
  "--replica": inMode("replica"),
  "--slave": inMode("replica"),
  "--stat": inMode("stat"),
  "--scan": inMode("scan"),
  "--pipe": inMode("pipe"),
  "--bigkeys": inMode("bigkeys"),
  "--memkeys": inMode("memkeys"),
  "--keystats": inMode("keystats"),
  "--hotkeys": inMode("hotkeys"),
  "--vset-recall": refuseVectorSets,
  "--vset-recall-count": refuseVectorSets,
  "--vset-recall-ef": refuseVectorSets,
  "--vset-recall-ele": refuseVectorSets,
  "--ldb": refuseDebugger,
  "--ldb-sync-mode": refuseDebugger,
};

export const optionsWithValue: Readonly<Record<string, Setter>> = {
  "-h": (options, value) => {
    options.host = value;
  },
  "-p": (options, value, output) => {
    options.port = numberOf("-p", value, output);
  },
  "-s": (options, value) => {
    options.socketPath = value;
  },
  "-t": (options, value) => {
    options.timeoutMs = msWithUnit(value) ?? (Math.round(Number.parseFloat(value) * 1000) || 0);
  },
  "-r": (options, value, output) => {
    options.repeat = numberOf("-r", value, output);
  },
  "-i": (options, value) => {
    options.intervalMs = msWithUnit(value) ?? (Number.parseFloat(value) * 1000 || 0);
  },
  "-n": (options, value, output) => {
    options.database = numberOf("-n", value, output);
  },
  "-a": setPassword,
  "--pass": setPassword,
  "--password": setPassword,
  "--user": (options, value) => {
    options.user = value;
  },
  "-u": (options, value, output) => {
    const address = parseUri(value);
    if (typeof address === "string") refuse(output, address);
    const { tls = false, warning, ...rest } = address;
    if (warning !== undefined) output.printError(warning);
    options.tls.isOn ||= tls;
    Object.assign(options, rest);
  },
  "-X": (options, value) => {
    options.inputTag = value;
  },
  "-d": (options, value) => {
    options.delimiters.element = value;
  },
  "-D": (options, value) => {
    options.delimiters.reply = value;
  },
  "--lru-test": inMode("lru-test"),
  "--intrinsic-latency": inMode("intrinsic-latency"),
  "--rdb": inRdbMode("rdb"),
  "--functions-rdb": inRdbMode("functions-rdb"),
  "--memkeys-samples": withSamples("memkeys"),
  "--keystats-samples": withSamples("keystats"),
  "--hotkeys-count": (options, value, output) => {
    options.mode = "hotkeys";
    options.topCount = Number(digitsOf("--hotkeys-count", value, output));
  },
  "--top": (options, value, output) => {
    options.topCount = Number(digitsOf("--top", value, output));
  },
  "--cursor": (options, value, output) => {
    options.scanCursor = digitsOf("--cursor", value, output);
  },
  "--name": (options, value) => {
    options.clientName = value;
  },
  "--pipe-timeout": (options, value) => {
    options.pipeTimeoutSeconds = (msWithUnit(value) ?? integerOf(value) * 1000) / 1000;
  },
  "--pattern": (options, value) => {
    options.pattern = value;
  },
  "--quoted-pattern": (options, value, output) => {
    const words = splitArguments(value);
    if (words?.length !== 1)
      refuse(output, "Invalid quoted string specified for --quoted-pattern.");
    options.pattern = words[0];
  },
  "--type": (options, value) => {
    options.keyType = value;
  },
  "--count": (options, value) => {
    options.scanCount = value;
  },
  "--eval": (options, value) => {
    options.scriptPath = value;
  },
  "--show-pushes": (options, value, output) => {
    if (/^[yn]/i.test(value)) options.showPushes = /^y/i.test(value);
    else {
      output.printError(`Unknown --show-pushes value '${value}' (valid: '[y]es', '[n]o')\n`);
    }
  },
};
