/**
 * The errors with which this node or its primary turns a plain client away, before any of its commands has run. REST must
 * tell them from the error of a command. A tunnel carries only the reply, and `ERR` says nothing, so those who send and
 * those who read share this table. Nodes of different versions do, too: a text here must not change.
 */
export const turningAway = {
  /** A reason follows. Libraries take LOADING for a passing failure of the connection. After ERR, the workers of RQ end. */
  noPrimary: "LOADING no primary is available: ",
  cannotOpen: "ERR cannot open a session: memory is short, or the user is disabled",
  noTunnel: "ERR this node has no connection to the primary",
  cannotServe: "ERR the primary cannot serve this client now",
  tooManyClients: "ERR max number of clients reached",
  cannotVouch:
    "NOPERM the primary accepts a login by certificate or token only from a node whose " +
    "masteruser may run ACL SETUSER",
  /** Only the code: the rest is Redis's text. */
  wrongPassword: "WRONGPASS ",
} as const;

export type TurningAway = keyof typeof turningAway;

const causes = Object.keys(turningAway) as TurningAway[];

/** Returns undefined for any other error. */
export function whyTurnedAway(error: string): TurningAway | undefined {
  return causes.find((cause) => error.startsWith(turningAway[cause]));
}
