/** Combines the files in `directives/` into one table of all directives, and finds a directive by its name or alias. */
import type { AnyDirective, Directive } from "./directive.ts";
import { clusterDirectives } from "./directives/cluster.ts";
import { generalDirectives, observationDirectives } from "./directives/general.ts";
import { memoryDirectives } from "./directives/memory.ts";
import {
  httpDirectives,
  networkDirectives,
  restDirectives,
  tlsDirectives,
} from "./directives/network.ts";
import { persistenceDirectives } from "./directives/persistence.ts";
import { replicationDirectives } from "./directives/replication.ts";
import { securityDirectives } from "./directives/security.ts";
import { timeSeriesDirectives } from "./directives/time-series.ts";
import { typeDirectives } from "./directives/types.ts";
import { directivesWithoutEffect } from "./directives/without-effect.ts";

/** All directives with a value of Redis up to 8.8, of Valkey up to 9.1 and of Atoll, by primary name. */
export const directives = {
  ...networkDirectives,
  ...tlsDirectives,
  ...restDirectives,
  ...httpDirectives,
  ...generalDirectives,
  ...securityDirectives,
  ...memoryDirectives,
  ...persistenceDirectives,
  ...replicationDirectives,
  ...clusterDirectives,
  ...typeDirectives,
  ...timeSeriesDirectives,
  ...observationDirectives,
  ...directivesWithoutEffect,
};

export type Directives = typeof directives;
export type DirectiveName = keyof Directives;
export type StoredOf<Name extends DirectiveName> =
  Directives[Name] extends Directive<infer Stored, infer _Read> ? Stored : never;
export type ReadOf<Name extends DirectiveName> =
  Directives[Name] extends Directive<infer _Stored, infer Read> ? Read : never;

/** One name of a directive in CONFIG: its primary name or its alias. */
export interface DirectiveEntry {
  /** Spelt as in Redis, in lower case. */
  readonly shownName: string;
  readonly name: DirectiveName;
  readonly directive: AnyDirective;
}

export const directiveNames: readonly DirectiveName[] = Object.keys(directives) as DirectiveName[];

export function directiveOf(name: DirectiveName): AnyDirective {
  return directives[name] as AnyDirective;
}

/** All names and aliases, in the order of the table. */
export const directiveEntries: ReadonlyMap<string, DirectiveEntry> = new Map(
  directiveNames.flatMap((name) => {
    const directive = directiveOf(name);
    const alias = directive.flags.alias;
    const names = alias === undefined ? [name] : [name, alias];
    return names.map((shownName) => [shownName, { shownName, name, directive }] as const);
  }),
);

/** Finds a directive by any of its names, in upper or lower case. */
export function findDirective(name: string): DirectiveEntry | undefined {
  return directiveEntries.get(name.toLowerCase());
}

/** Returns the default value as CONFIG GET shows it. */
export function defaultText(name: DirectiveName): string {
  const { format, initial } = directiveOf(name);
  return format(initial);
}
