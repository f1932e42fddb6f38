/**
 * The start of the log line with which a server refuses to shut down. Supervisors look for it in the logs of servers of
 * any release, so it must never change.
 */
const head = "Error trying to save the DB, can't exit: ";

export function refusalLine(reason: string): string {
  return head + reason;
}

/** Returns the reason of the first refusal in this part of a log. */
export function refusalIn(log: string): string | undefined {
  return log.split(head)[1]?.split("\n", 1)[0];
}
