import type { Node } from "../../node/node.ts";
import { type TurningAway, whyTurnedAway } from "../../proxy/turning-away.ts";
import { encodeCommands } from "../../resp/command.ts";
import { HttpLink } from "../http-link.ts";
import type { Caller } from "./admission.ts";
import { RestRefusal } from "./refusal.ts";
import type { Words } from "./words.ts";

/** The internal connection on which REST commands run. The node treats it like a client of the plain port. */
export abstract class RestLink extends HttpLink<Node> {
  open({ login }: Caller): RestRefusal | undefined {
    const error = this.admit(() => this.node.plain.open(this, login));
    return error === undefined ? undefined : new RestRefusal(503, error);
  }

  protected writeCommands(commands: readonly Words[]): void {
    this.write(encodeCommands(commands));
  }
}

const statuses: Readonly<Record<TurningAway, RestRefusal["status"]>> = {
  wrongPassword: 401,
  loginTooLong: 401,
  cannotVouch: 403,
  noPrimary: 503,
  cannotOpen: 503,
  noTunnel: 503,
  cannotServe: 503,
  tooManyClients: 503,
};

/** `error` is the first reply of a client that was closed. Returns undefined if its commands may have run. */
export function notServed(error = ""): RestRefusal | undefined {
  const cause = whyTurnedAway(error);
  return cause && new RestRefusal(statuses[cause], error);
}
