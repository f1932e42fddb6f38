/** Generates the tables of docs/reference/directives.md from the definitions of the directives and their comments. */
import { basename, relative } from "node:path";
import type { AnyDirective, ParseContext } from "../../src/config/directive.ts";
import { clusterDirectives } from "../../src/config/directives/cluster.ts";
import { generalDirectives, observationDirectives } from "../../src/config/directives/general.ts";
import { memoryDirectives } from "../../src/config/directives/memory.ts";
import {
  httpDirectives,
  networkDirectives,
  restDirectives,
  tlsDirectives,
} from "../../src/config/directives/network.ts";
import { persistenceDirectives } from "../../src/config/directives/persistence.ts";
import { replicationDirectives } from "../../src/config/directives/replication.ts";
import { securityDirectives } from "../../src/config/directives/security.ts";
import { timeSeriesDirectives } from "../../src/config/directives/time-series.ts";
import { typeDirectives } from "../../src/config/directives/types.ts";
import { type DirectiveName, directiveOf } from "../../src/config/directives.ts";
import { int32Max, int64Max } from "../../src/config/numbers.ts";
import { alwaysOn, withoutEffect } from "../../src/config/unsupported-settings.ts";
import { addedDirectives, ownDirectives } from "./directive-origins.ts";
import { anchor, code, type Parts, sections, table } from "./markdown.ts";
import { sentencesIn, sourceOf } from "./source.ts";

/** The text of the manual's other pages, by their paths below `docs`. */
export type Pages = ReadonlyMap<string, string>;

const groups: Readonly<Record<string, object>> = {
  Network: networkDirectives,
  TLS: tlsDirectives,
  HTTP: httpDirectives,
  REST: restDirectives,
  "Process and log": generalDirectives,
  Access: securityDirectives,
  Memory: memoryDirectives,
  Persistence: persistenceDirectives,
  Replication: replicationDirectives,
  Cluster: clusterDirectives,
  "Data types": typeDirectives,
  "Time series": timeSeriesDirectives,
  Observation: observationDirectives,
};

/** The values of the kinds that are no single number or choice. */
const forms: Readonly<Record<string, string>> = {
  boolean: "`yes`, `no`",
  string: "text",
  octal: "permissions, in octal",
  "memory-or-percent": "bytes, or a part of `maxmemory` such as `5%`",
  "slot-measures": "`no`, `yes`, or some of `cpu`, `net`, `mem`",
  "save-points": "pairs of seconds and changes",
  "buffer-limits": "class, hard limit, soft limit, seconds",
  "oom-scores": "three scores",
  addresses: "addresses",
  "primary-address": "host and port, or `no one`",
  directory: "a directory",
  percentiles: "percentiles",
  "exit-modifiers": "`default`, or options of `SHUTDOWN`",
  "event-classes": "letters of event classes",
};

const directiveSentence = sentencesIn(sourceOf("src/config/directives/*.ts"));

export function directiveParts(pages: Pages): Parts {
  const tableOf = (names: readonly DirectiveName[]): string =>
    table(
      ["directive", "meaning", "values", "default", "notes"],
      [...names].sort().map((name) => lineOf(name, pages)),
    );
  const working = Object.entries(groups).map(([title, group]): [string, string] => {
    const names = Object.keys(group) as DirectiveName[];
    return [title, tableOf(names.filter((name) => !alwaysOn.includes(name)))];
  });
  return {
    server: sections(working),
    alwaysOn: tableOf(alwaysOn),
    withoutEffect: tableOf(withoutEffect),
  };
}

export function ownDirectivesTable(): string {
  const rows = Object.entries(groups).flatMap(([title, group]) => {
    const names = Object.keys(group).filter((name) => ownDirectives.has(name));
    if (names.length === 0) return [];
    return [[`[${title}](directives.md#${anchor(title)})`, names.sort().map(code).join(", ")]];
  });
  return table(["area", "directives"], rows);
}

function lineOf(name: DirectiveName, pages: Pages): string[] {
  const directive = directiveOf(name);
  const { alias, immutable, protected: isProtected } = directive.flags;
  const initial = directive.format(directive.initial);
  const isNew = addedDirectives.has(name);
  const naming = [...pages].filter(
    ([, text]) => isNew && new RegExp(`(?:\`|--|^)${name}[\` ]`, "m").test(text),
  );
  // Of a guide and its reference page, the latter gets the link.
  const byName = new Map(naming.reverse().map(([path]) => [basename(path, ".md"), path]));
  const links = [...byName]
    .sort()
    .map(([page, path]) => `[${page}](${relative("reference", path)})`);
  const notes = [
    isNew && (ownDirectives.has(name) ? "**Atoll's own**" : "later"),
    immutable && "start only",
    isProtected && "protected",
    links.length > 0 && `see ${links.join(", ")}`,
  ];
  return [
    alias === undefined ? code(name) : `${code(name)}, ${code(alias)}`,
    directiveSentence(name),
    forms[directive.kind] ?? acceptedBy(name, directive),
    initial === "" ? "none" : code(initial),
    notes.filter(Boolean).join("; "),
  ];
}

/** A directive names its choices or its range when it refuses a value. */
function acceptedBy(name: string, directive: AnyDirective): string {
  const context = { previous: directive.initial, loading: true } as ParseContext<unknown>;
  for (const word of [String(-int64Max), String(int64Max), String(2n * int64Max), "0"]) {
    const parsed = directive.parse([word], context);
    if (parsed.ok) continue;
    const { error } = parsed;
    if (error.code === "not-one-of") return error.choices.map(code).join(", ");
    if (error.code !== "out-of-range") continue;
    const { minimum, maximum } = error;
    if (maximum < int32Max) return `${unitOf(directive)}, ${minimum} to ${maximum}`;
    return minimum > 0n ? `${unitOf(directive)}, from ${minimum}` : unitOf(directive);
  }
  if (directive.unit === undefined) throw new Error(`the values of "${name}" have no description`);
  return unitOf(directive);
}

function unitOf({ unit }: AnyDirective): string {
  return unit === undefined || unit === "count" ? "number" : unit;
}
