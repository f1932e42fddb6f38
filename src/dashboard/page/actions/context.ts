import { createContext } from "preact";
import type { Action } from "../../protocol.ts";

export interface Offer {
  /** The actions that exist on this fleet, and that the user may start. */
  readonly kinds: readonly Action["kind"][];
  /** Opens the question. */
  ask(action: Action): void;
}

export const OfferContext = createContext<Offer>({ kinds: [], ask() {} });
