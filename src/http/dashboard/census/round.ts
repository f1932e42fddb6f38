/** One census: what the three kinds of fleets work with, and what they return. */
import { addressText, splitAddress } from "../../../base/net/address.ts";
import { isLoopback } from "../../../base/net/ip.ts";
import type { Fleet, FleetNode, Group } from "../../../dashboard/fleet.ts";
import type { Words } from "../../../dashboard/protocol.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Answer, Reading } from "./readings.ts";

export interface Place {
  readonly address: string;
  readonly host: string;
}

export interface Round {
  readonly own: Place;
  readonly ownReading: Answer;
  /** Returns one reply for each command. Throws if this node does not answer. */
  askSelf(commands: readonly Words[]): Promise<Reply[]>;
  /** Asks each node once, and waits until the census's deadline at most. */
  read(address: string): Promise<Reading>;
}

/** A node before its INFO is evaluated. */
export type Member = Place &
  Pick<FleetNode, "role"> &
  Partial<Pick<FleetNode, "id" | "primary" | "group" | "slots" | "migrating" | "standing">> &
  Pick<FleetNode, "isWitness" | "reportedLink"> & {
    readonly reading: Reading;
    /** True if the address is not known to lead to this node, so that it must not get the user's password. */
    readonly isUnverified?: boolean;
  };

export interface Members {
  readonly members: readonly Member[];
  readonly groups?: readonly Group[];
  readonly cluster?: Fleet["cluster"];
}

export function placeOf(host: string, port: number | string): Place {
  return { address: addressText(host, Number(port)), host };
}

export function placeAt(address: string): Place {
  return { address, host: splitAddress(address).host };
}

export function portOf({ address }: Place): string {
  return String(splitAddress(address).port);
}

export function isLocal(host: string): boolean {
  return host === "localhost" || isLoopback(host);
}
