/** The context through which buttons learn which actions are available, and open the confirmation dialog. */
import { createContext } from "preact";
import type { Action } from "../../protocol.ts";

export interface Offer {
  /** The actions that this kind of deployment supports, and that the user is allowed to start. */
  readonly kinds: readonly Action["kind"][];
  /** Opens the question. */
  ask(action: Action): void;
}

export const OfferContext = createContext<Offer>({ kinds: [], ask() {} });
