/**
 * How many databases the nodes of a box get. A cluster node ignores `databases`, so the box turns it into
 * `cluster-databases`.
 */
import { plainDatabases } from "../base/limits.ts";
import { infoDatabases } from "../resp/info-fields.ts";
import type { OwnSettings } from "./settings.ts";

type Values = OwnSettings["values"];

/**
 * A `databases` value above this is treated as a mistake and ignored. A stored `site.conf` may have such a value
 * from a release that ignored the directive, and its nodes must still start.
 */
const DATABASES_MAX = 16_384;

/**
 * Returns the value of `databases` in the box's local settings. Returns undefined if it is missing, too large, or
 * overridden by `cluster-databases`.
 */
function wantedDatabases(own: Values): number | undefined {
  const count = Number(own["databases"]);
  return own["cluster-databases"] === undefined && count <= DATABASES_MAX ? count : undefined;
}

/**
 * Returns how many databases the box asks for when it founds a site. Any site may get a plain port later, whose clients
 * expect those of a single server. A witness has no data, and leaves the choice to the other boxes.
 */
export function foundingDatabases(own: Values, isWitness: boolean): number {
  const usual = Math.min(plainDatabases, Number(own["cluster-databases"] ?? plainDatabases));
  return wantedDatabases(own) ?? (isWitness ? 1 : usual);
}

/**
 * Returns how many databases a node gets if it previously had `before`. Only an explicit `cluster-databases` can lower
 * the number, because the node's files or its primary may hold keys in any of the previous databases.
 */
export function databaseCount(own: Values, before: number): number {
  return Number(own["cluster-databases"] ?? Math.max(before, wantedDatabases(own) ?? 1));
}

/**
 * Returns a warning if the `databases` setting differs from `count`, the number of databases that the node actually
 * gets.
 */
export function databasesWarning(own: Values, count: number): string | undefined {
  const given = own["databases"];
  if (given === undefined || Number(given) === count) return undefined;
  const start = `databases ${given} has no effect:`;
  if (own["cluster-databases"] !== undefined)
    return `${start} cluster-databases ${count} overrides it.`;
  if (Number(given) > DATABASES_MAX) return `${start} the limit in a site is ${DATABASES_MAX}.`;
  return (
    `${start} the node keeps its ${count} databases, which may have keys. ` +
    "To lower the number, use cluster-databases."
  );
}

/**
 * Returns an error text if a restart with the box's local settings would remove a database that holds keys. `keyspace`
 * is the node's reply to INFO keyspace, and `before` is its previous number of databases.
 */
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
