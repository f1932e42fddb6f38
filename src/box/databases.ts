/** How many databases the nodes of a box get. A cluster node ignores `databases`, so the box turns it into `cluster-databases`. */
import { infoDatabases } from "../resp/info-fields.ts";
import type { OwnSettings } from "./settings.ts";

type Values = OwnSettings["values"];

/** A larger `databases` is taken for a mistake. Earlier releases ignored the line, so it must not keep a node from starting. */
const DATABASES_MAX = 16_384;

/** Returns the number that the box's `databases` asks for, if it has a usable one. */
export function wantedDatabases(own: Values): number | undefined {
  const count = Number(own["databases"]);
  return own["cluster-databases"] === undefined && count <= DATABASES_MAX ? count : undefined;
}

/**
 * Returns the number for a node that has had `before` databases. Only `cluster-databases` lowers it, because the files of
 * the node, or its primary, may have keys in any of them.
 */
export function databaseCount(own: Values, before: number): number {
  return Number(own["cluster-databases"] ?? Math.max(before, wantedDatabases(own) ?? 1));
}

/** Returns a warning if `databases` asks for another number than the node gets. */
export function databasesWarning(own: Values, count: number): string | undefined {
  const given = own["databases"];
  if (given === undefined || Number(given) === count) return undefined;
  const start = `databases ${given} has no effect:`;
  if (own["cluster-databases"] !== undefined)
    return `${start} cluster-databases ${count} overrides it.`;
  if (Number(given) > DATABASES_MAX) return `${start} the limit in a site is ${DATABASES_MAX}.`;
  return `${start} the node keeps its ${count} databases, which may have keys. To lower the number, use cluster-databases.`;
}

/** Returns why a node with this INFO keyspace must not restart with the box's settings. `before` is as for `databaseCount`. */
export function lostDatabaseProblem(
  own: Values,
  keyspace: string,
  before = Number.POSITIVE_INFINITY,
): string | undefined {
  const count = databaseCount(own, before);
  const lost = infoDatabases(keyspace).findLast(({ database }) => database >= count);
  const name = "cluster-databases" in own ? "cluster-databases" : "databases";
  return lost && `${name} ${count} is too low: database ${lost.database} has keys`;
}
