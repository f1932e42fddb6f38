/**
 * The errors with which this node or its primary rejects a plain client before any of its commands has run. The REST
 * API must distinguish them from command errors. A tunnel carries only the reply, and the code `ERR` is too generic, so
 * they are recognized by their text. Nodes of different releases rely on this too, so these texts must never change.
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
