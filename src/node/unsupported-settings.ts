/** Settings of features that Atoll does not have. `loadmodule` stops the start; all others are listed in one warning. */
import type { Logger } from "../base/log.ts";
import type { Configuration } from "../config/configuration.ts";
import { type DirectiveName, directiveNames, directiveOf } from "../config/directives.ts";

/** Directives that are accepted and stored, but have no effect with any value. */
export const withoutEffect: ReadonlySet<DirectiveName> = new Set([
  "active-defrag-cycle-max",
  "active-defrag-cycle-min",
  "active-defrag-ignore-bytes",
  "active-defrag-max-scan-fields",
  "active-defrag-threshold-lower",
  "active-defrag-threshold-upper",
  "activedefrag",
  "aof-rewrite-incremental-fsync",
  "aof_rewrite_cpulist",
  "bgsave_cpulist",
  "bio_cpulist",
  "crash-memcheck-enabled",
  "disable-thp",
  "enable-module-command",
  "ignore-warnings",
  "io-threads",
  "io-threads-do-reads",
  "jemalloc-bg-thread",
  "list-compress-depth",
  "lua-enable-deprecated-api",
  "propagation-error-behavior",
  "rdb-save-incremental-fsync",
  "repl-disable-tcp-nodelay",
  "server_cpulist",
  "socket-mark-id",
  "syslog-enabled",
  "syslog-facility",
  "syslog-ident",
  "tcp-backlog",
  "watchdog-period",
]);

/** Directives that Atoll always treats as `yes`. */
export const alwaysOn: ReadonlySet<DirectiveName> = new Set([
  "lazyfree-lazy-server-del",
  "lazyfree-lazy-user-del",
  "sanitize-dump-payload",
  "use-exit-on-panic",
]);

/** Returns the reasons why the server must not start with this configuration, one line each. */
export function startProblems(configuration: Configuration): readonly string[] {
  return configuration.fileOnly.modules.map(
    ([path]) => `'loadmodule ${path}': modules are not available yet.`,
  );
}

/** Returns a line that names the directives without effect whose values are not the defaults, if there are any. */
export function missingFeatureWarnings(configuration: Configuration): readonly string[] {
  const ignored = directiveNames.filter((name) => {
    const { format, initial } = directiveOf(name);
    const text = configuration.text(name);
    const isIgnored = withoutEffect.has(name) || (alwaysOn.has(name) && text !== "yes");
    return isIgnored && text !== format(initial);
  });
  return ignored.length > 0 ? [`Directives without effect in Atoll: ${ignored.join(", ")}.`] : [];
}

/** Logs the directives without effect again when CONFIG SET has changed one of them. */
export function watchIgnoredDirectives(
  configuration: Configuration,
  log: Pick<Logger, "warning">,
): void {
  configuration.onChange([...withoutEffect, ...alwaysOn], () => {
    for (const line of missingFeatureWarnings(configuration)) log.warning(line);
    return undefined;
  });
}
