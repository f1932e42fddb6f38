/** Defines `Problem`, which describes why a query to a server failed while a deployment's state was being collected. */
export interface Problem {
  /**
   * `silent`: no reply. `denied`: the server refuses this user or this question. `remote`: an address that only works
   * elsewhere, such as the loopback address of another machine.
   */
  readonly code: "silent" | "denied" | "remote";
  readonly text: string;
  /** Set for a silent server that is running, but replies with an error: because of a script, or for another reason. */
  readonly obstacle?: "script" | "error";
  /** The dashboard has not asked the server, because its user has not agreed to send the password there. */
  readonly needsApproval?: true;
  /** True if the server has accepted the connection, and then not replied in time. */
  readonly isStalled?: boolean;
  /** The reason alone, for a report that has the address and the remedy already. */
  readonly shortText?: string;
}

export function isProblem(value: object): value is Problem {
  return "code" in value;
}
