/**
 * `Visitor`, the interface through which the dashboard's API handlers access the logged-in user and that user's
 * connections to the nodes.
 */
import type { Failure, Words } from "../../dashboard/protocol.ts";
import type { Reply } from "../../resp/reply.ts";

export interface Visitor {
  readonly user: string;
  /** As the user has typed it; empty if the user needs none. */
  readonly password: string;
  /** The address of this node in the `Fleet`. Commands for it need no socket. */
  readonly ownAddress: string;
  /** Returns true if this node's rules let the user run the command. Nothing is logged. */
  may(command: Words, database?: number): boolean;
  /**
   * Runs commands on a node as the user, and returns one reply for each. The node gets the user's password, so the
   * address must come from a node of the fleet, never from the page.
   */
  ask(
    address: string,
    commands: readonly Words[],
    withinMs?: number,
    database?: number,
  ): Promise<Reply[] | Failure>;
}

/** Ends a call with this status and text. */
export class CallRefusal extends Error {
  constructor(
    readonly status: 400 | 401 | 403 | 404 | 409 | 413 | 429 | 503,
    text: string,
  ) {
    super(text);
  }
}
