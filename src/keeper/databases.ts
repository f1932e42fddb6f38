/** Finds out when a higher number of databases has reached the whole site, so that clients may use it. */
import type { Survey } from "./survey.ts";

/** Returns how many databases all nodes with data have. Returns 1 while that is not known of some node. */
export function commonDatabases({ isComplete, boxes }: Survey): number {
  const hosts = boxes.filter(({ member }) => !member.isWitness);
  const counts = hosts.flatMap(({ report }) =>
    report.nodes.map(({ site }) => site?.databases ?? 1),
  );
  return isComplete && counts.length > 0 ? Math.min(...counts) : 1;
}
