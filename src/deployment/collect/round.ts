/**
 * The types and helpers for one pass of collecting a deployment's state. The collectors for clusters, sentinels and
 * standalone servers share them.
 */
import { addressText, splitAddress } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { Fleet, FleetNode } from "../fleet.ts";
import { type Group, type Place, THIS_MACHINE } from "../groups.ts";
import type { Problem } from "../problem.ts";
import type { Answer, Reading, Source } from "./source.ts";

export interface Endpoint {
  readonly address: string;
  readonly host: string;
}

export interface Round {
  readonly source: Source;
  /** The node that is asked first. */
  readonly own: Endpoint;
  readonly ownPlace: Place;
  readonly ownReading: Answer;
}

/** A node before its INFO is evaluated. */
export type Member = Endpoint &
  Pick<FleetNode, "role"> &
  Partial<Omit<FleetNode, "label" | "isSelf" | "facts" | "problem">> & {
    readonly reading: Reading;
  };

export interface Members {
  readonly members: readonly Member[];
  readonly groups?: readonly Group[];
  readonly cluster?: Fleet["cluster"];
}

export function endpointOf(host: string, port: number | string): Endpoint {
  return { address: addressText(host, Number(port)), host };
}

export function endpointAt(address: string): Endpoint {
  return { address, host: splitAddress(address).host };
}

export function portOf({ address }: Endpoint): string {
  return String(splitAddress(address).port);
}

/** Whatever listens here on the loopback address of another machine is a stranger, and must not get the password. */
export function remoteProblem({ ip, machine }: Place): Problem | undefined {
  if (!isLoopback(ip) || machine === THIS_MACHINE) return undefined;
  return { code: "remote", text: `it is a loopback address of ${machine}` };
}

export function isLocal(host: string): boolean {
  return host === "localhost" || isLoopback(host);
}
