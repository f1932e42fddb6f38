/**
 * Detects settings that Atoll cannot honour. If such a setting protects data or access, it stops the start and CONFIG
 * SET refuses it. Any other causes a warning. See docs/reference/configuration.md.
 */

import type { Logger } from "../base/log.ts";
import { isIpAddress, isWellFormedName } from "../base/net/address.ts";
import { builtInModules, moduleOfLibrary } from "../base/redis/built-in-modules.ts";
import { certificateHostsMax } from "../secret/limits.ts";
import type { Configuration } from "./configuration.ts";
import { directivesWithoutEffect } from "./directives/without-effect.ts";
import { type DirectiveName, defaultText } from "./directives.ts";
import { unsentClasses } from "./keyspace-events.ts";
import { localAccessProblem } from "./local-access.ts";

/** Directives that are accepted and stored, but have no effect with any value. */
export const withoutEffect = Object.keys(directivesWithoutEffect) as readonly DirectiveName[];

/** Directives that Atoll always treats as `yes`. */
export const alwaysOn: readonly DirectiveName[] = [
  "extended-redis-compatibility",
  "lazyfree-lazy-server-del",
  "lazyfree-lazy-user-del",
  "sanitize-dump-payload",
  "use-exit-on-panic",
];

interface Check {
  /** The directives that it depends on. */
  readonly names: readonly DirectiveName[];
  /** Returns a text for the user, or undefined if there is nothing to say. */
  readonly text: (configuration: Configuration) => string | undefined;
}

const warnings: readonly Check[] = [
  { names: [...withoutEffect, ...alwaysOn], text: ignoredDirectives },
  {
    names: ["locale-collate"],
    text(configuration) {
      const locale = configuration.get("locale-collate");
      if (/^(|C|POSIX|C\.utf-?8)$/i.test(locale)) return undefined;
      return `locale-collate ${locale} has no effect: SORT ALPHA and scripts compare strings by their bytes.`;
    },
  },
  {
    names: ["repl-diskless-load"],
    text(configuration) {
      const given = configuration.text("repl-diskless-load");
      if (given === configuration.get("repl-diskless-load")) return undefined;
      return `repl-diskless-load ${given} works as swapdb: the old data stays until the new data has loaded.`;
    },
  },
  {
    names: ["notify-keyspace-events"],
    text(configuration) {
      const letters = configuration.get("notify-keyspace-events");
      const unsent = [...unsentClasses].filter((letter) => letters.includes(letter));
      if (unsent.length === 0) return undefined;
      return `notify-keyspace-events: Atoll sends no events of the classes ${unsent.join(", ")}.`;
    },
  },
  {
    names: ["cluster-slot-stats-enabled"],
    text(configuration) {
      if (!configuration.text("cluster-slot-stats-enabled").includes("mem")) return undefined;
      return "cluster-slot-stats-enabled: Atoll does not measure the memory of slots (mem).";
    },
  },
  {
    names: ["http-dashboard", "http-port"],
    text(configuration) {
      if (!configuration.get("http-dashboard") || configuration.get("http-port") !== 0) return;
      return "http-dashboard has no effect without http-port.";
    },
  },
  {
    names: ["http-sites-metrics", "http-port"],
    text(configuration) {
      if (!configuration.get("http-sites-metrics")) return undefined;
      if (configuration.mode === "sentinel")
        return "http-sites-metrics has no effect on a sentinel.";
      if (configuration.get("http-port") !== 0) return undefined;
      return "http-sites-metrics has no effect without http-port.";
    },
  },
];

export const tokenNames = ["http-token", "http-rest-token", "http-rest-read-only-token"] as const;

const refusals: readonly Check[] = [
  {
    names: [
      "cluster-bus-port-protected-mode",
      "tls-cluster",
      "cluster-bus-secret-file",
      "cluster-bus-accept-open",
    ],
    text(configuration) {
      const isOpen = configuration.get("cluster-enabled") && !configuration.get("tls-cluster");
      if (!isOpen || !configuration.get("cluster-bus-port-protected-mode")) return undefined;
      const hasSecret = configuration.get("cluster-bus-secret-file") !== "";
      if (hasSecret && !configuration.get("cluster-bus-accept-open")) return undefined;
      return (
        "cluster-bus-port-protected-mode is enabled but tls-cluster is disabled, so anyone who reaches the bus port " +
        "could join the cluster. Set 'tls-cluster yes', or 'cluster-bus-port-protected-mode no' behind a firewall. " +
        "A cluster-bus-secret-file together with 'cluster-bus-accept-open no' also protects the bus."
      );
    },
  },
  {
    names: ["cluster-secret-users", "cluster-bus-secret-file"],
    text(configuration) {
      const isCluster = configuration.get("cluster-enabled");
      if (isCluster && configuration.get("cluster-bus-secret-file") !== "") return undefined;
      if (configuration.get("cluster-secret-users"))
        return "cluster-secret-users needs cluster-bus-secret-file and 'cluster-enabled yes'.";
      if (!isCluster || configuration.get("cluster-bus-site") === "") return undefined;
      return "cluster-bus-site needs cluster-bus-secret-file.";
    },
  },
  {
    names: [
      "cluster-secret-tls",
      "cluster-require-tls",
      "cluster-bus-secret-file",
      "tls-cluster",
      "tls-replication",
    ],
    text(configuration) {
      const mode = configuration.get("cluster-secret-tls");
      if (configuration.get("cluster-require-tls") && mode !== "yes")
        return "cluster-require-tls needs 'cluster-secret-tls yes'.";
      if (mode === "no") return undefined;
      if (
        !configuration.get("cluster-enabled") ||
        configuration.get("cluster-bus-secret-file") === ""
      )
        return "cluster-secret-tls needs cluster-bus-secret-file and 'cluster-enabled yes'.";
      if (!configuration.get("tls-cluster") && !configuration.get("tls-replication"))
        return undefined;
      return "cluster-secret-tls takes the place of tls-cluster and tls-replication. Set both of those to 'no'.";
    },
  },
  {
    names: ["cluster-tls-names"],
    text(configuration) {
      const names = configuration.get("cluster-tls-names").match(/[^ ]+/g) ?? [];
      const isValid = (name: string): boolean =>
        isIpAddress(name) || isWellFormedName(name.replace(/^\*\./, ""));
      const bad = names.find((name, at) => at >= certificateHostsMax || !isValid(name));
      if (bad === undefined) return undefined;
      return (
        `cluster-tls-names takes at most ${certificateHostsMax} host names or addresses, ` +
        `with spaces between them; not '${bad}'.`
      );
    },
  },
  {
    names: ["cluster-shared-users"],
    text(configuration) {
      if (
        !configuration.get("cluster-shared-users") ||
        configuration.get("cluster-bus-site") !== ""
      )
        return undefined;
      return "cluster-shared-users needs a site, which is a cluster started with 'atoll up --join'.";
    },
  },
  {
    names: ["cluster-sentinel-port"],
    text(configuration) {
      const isInSite =
        configuration.get("cluster-enabled") && configuration.get("cluster-bus-site") !== "";
      if (isInSite || configuration.get("cluster-sentinel-port") === 0) return undefined;
      return "cluster-sentinel-port needs a site, which is a cluster started with 'atoll up --join'.";
    },
  },
  { names: ["cluster-plain-port", "cluster-plain-tls-port", "bind"], text: localAccessProblem },
  {
    names: ["cluster-durable", "appendonly"],
    text(configuration) {
      const hasBase = configuration.get("cluster-enabled") && configuration.get("appendonly");
      if (hasBase || !configuration.get("cluster-durable")) return undefined;
      return "cluster-durable needs 'cluster-enabled yes' and 'appendonly yes'.";
    },
  },
  {
    names: tokenNames,
    text(configuration) {
      const tokens = tokenNames.map((name) => configuration.get(name));
      const equal = tokenNames.filter((_, at) =>
        tokens.some((token, other) => token !== "" && token === tokens[at] && other !== at),
      );
      if (equal.length === 0) return undefined;
      return `${equal.join(" and ")} give different rights, so they must not have the same value.`;
    },
  },
];

/** Returns a line that names the directives without effect whose values are not the defaults, if there are any. */
function ignoredDirectives(configuration: Configuration): string | undefined {
  const turnedOff = alwaysOn.filter((name) => configuration.text(name) !== "yes");
  const ignored = [...withoutEffect, ...turnedOff].filter(
    (name) => configuration.text(name) !== defaultText(name),
  );
  if (ignored.length === 0) return undefined;
  return `Directives without effect in Atoll: ${ignored.join(", ")}.`;
}

function textsOf(checks: readonly Check[], configuration: Configuration): string[] {
  return checks.flatMap(({ text }) => text(configuration) ?? []);
}

/** Returns a line for the log about each `loadmodule` whose commands are built in. */
export function builtInModuleNotices(configuration: Configuration): readonly string[] {
  return configuration.fileOnly.modules.flatMap(([path = ""]) => {
    const values = moduleOfLibrary(path)?.values;
    return values
      ? `'loadmodule ${path}': the file is not loaded. Atoll has ${values} built in.`
      : [];
  });
}

/** Returns the reasons why the server must not start with this configuration, one line each. */
export function startProblems(configuration: Configuration): readonly string[] {
  const builtIn = builtInModules.map(({ values }) => values).join(", ");
  const modules = configuration.fileOnly.modules
    .filter(([path = ""]) => moduleOfLibrary(path) === undefined)
    .map(
      ([path]) =>
        `'loadmodule ${path}': Atoll loads no modules, and has only ${builtIn} built in. Remove this line.`,
    );
  return [...modules, ...textsOf(refusals, configuration)];
}

/** Makes CONFIG SET refuse what would stop the start. Call it before other listeners are added. */
export function refuseUnsafeSettings(configuration: Configuration): void {
  for (const { names, text } of refusals) configuration.onChange(names, () => text(configuration));
}

/** Returns lines for the log about settings that have no effect, or not all of it. */
export function missingFeatureWarnings(configuration: Configuration): readonly string[] {
  return textsOf(warnings, configuration);
}

/** Logs such a line again when CONFIG SET has changed one of its directives. */
export function watchIgnoredDirectives(
  configuration: Configuration,
  log: Pick<Logger, "warning">,
): void {
  for (const { names, text } of warnings) {
    configuration.onChange(names, () => {
      const line = text(configuration);
      if (line !== undefined) log.warning(line);
      return undefined;
    });
  }
}
