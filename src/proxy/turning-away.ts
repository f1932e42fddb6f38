/**
 * The errors with which this node or its primary rejects a plain client before any of its commands has run. The REST
 * API must distinguish them from command errors. A tunnel carries only the reply, and the code `ERR` is too generic, so
 * they are recognized by their text. Nodes of different releases rely on this too, so these texts must never change.
 */
export const turningAway = {
  /**
   * The reason is appended to this prefix. The code is LOADING because client libraries treat it as a transient
   * connection failure, whereas ERR makes the workers of the RQ job queue exit.
   */
  noPrimary: "LOADING no primary is available: ",
  cannotOpen: "ERR cannot open a session: memory is short, or the user is disabled",
  noTunnel: "ERR this node has no connection to the primary",
  cannotServe: "ERR the primary cannot serve this client now",
  loginTooLong: "ERR the user name and password are too long to be forwarded",
  tooManyClients: "ERR max number of clients reached",
  cannotVouch:
    "NOPERM the primary accepts a login by certificate or token only from a node whose " +
    "masteruser may run ACL SETUSER",
  /** Only the error code is matched, because the rest of the message is Redis's own text. */
  wrongPassword: "WRONGPASS ",
} as const;

export type TurningAway = keyof typeof turningAway;

const causes = Object.keys(turningAway) as TurningAway[];

/** Returns the key of the `turningAway` entry that matches this error, or undefined for any other error. */
export function whyTurnedAway(error: string): TurningAway | undefined {
  return causes.find((cause) => error.startsWith(turningAway[cause]));
}
