/**
 * Lets the keeper detect when an increase in the number of databases has reached the whole site, so that clients may
 * use the new databases.
 */
import type { Survey } from "./survey.ts";

/**
 * Returns the lowest number of databases among all nodes except witnesses. Returns 1 while any node's number is
 * unknown.
 */
export function commonDatabases({ isComplete, boxes }: Survey): number {
  const hosts = boxes.filter(({ member }) => !member.isWitness);
  const counts = hosts.flatMap(({ report }) => report.nodes.map(({ site }) => site.databases ?? 1));
  return isComplete && counts.length > 0 ? Math.min(...counts) : 1;
}
