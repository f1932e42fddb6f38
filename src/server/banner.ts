import type { Logger } from "../base/log.ts";
import { atollCommit, atollVersion, gitDirty, gitSha } from "../base/version.ts";
import { reportedVersion } from "../config/reported-version.ts";
import { builtInModuleNotices, missingFeatureWarnings } from "../config/unsupported-settings.ts";
import type { NodeModules } from "../node/modules.ts";
import type { StartConfiguration } from "./start-configuration.ts";

/** Logs the server's first lines at startup. `name` is the name of the program. */
export function logStart(
  log: Logger,
  { given, configuration }: StartConfiguration,
  name: string,
): void {
  log.warning("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo");
  log.warning(
    `Redis version=${reportedVersion(configuration)}, bits=64, commit=${gitSha}, modified=${gitDirty}, ` +
      `pid=${process.pid}, ` +
      "just started",
  );
  if (given) log.warning("Configuration loaded");
  else {
    log.warning(
      "Warning: no config file specified, using the default config. In order to specify a config " +
        `file use ${name} /path/to/redis.conf`,
    );
  }
  for (const warning of configuration.loadWarnings) log.warning(warning);
  for (const notice of builtInModuleNotices(configuration)) log.notice(notice);
  for (const warning of missingFeatureWarnings(configuration)) log.warning(warning);
}

export function logBanner({ configuration, log }: NodeModules, printsToTerminal: boolean): void {
  const { mode } = configuration;
  const port = configuration.clientPort;
  const terminal = configuration.get("logfile") === "" && printsToTerminal;
  if (terminal || configuration.get("always-show-logo")) {
    log.raw(banner({ mode, port, pid: process.pid, version: reportedVersion(configuration) }));
  } else {
    log.notice(`Running mode=${mode}, port=${port}.`);
  }
}

/** Returns the picture for the log at the start. Tools search it for `Port: N` and ` PID: N`. */
function banner(facts: {
  readonly mode: string;
  readonly port: number;
  readonly pid: number;
  readonly version: string;
}): string {
  const right = [
    `Atoll ${atollVersion} (${atollCommit}), speaks Redis ${facts.version}, 64 bit`,
    "",
    `Running in ${facts.mode} mode`,
    `Port: ${facts.port}`,
    `PID: ${facts.pid}`,
  ];
  const left = [
    "        .  ~ ~ ~  .        ",
    "    ~  .-#%#Y###-.   ~     ",
    "   ~  #Y'       '##        ",
    " ~   ##           Y#   ~   ",
    "~   :#             #:   ~  ",
    " ~   ##                ~   ",
    "   ~  '#%-.     .#Y'  ~    ",
    "     ~  '-##Y###-'  ~      ",
    "         ~  ~ ~  ~         ",
  ];
  const lines = left.map((part, index) => `${part}   ${right[index - 2] ?? ""}`.trimEnd());
  return `\n${lines.join("\n")}\n\n`;
}
