/** How a box was asked to run: the options of `atoll up --join`. */
import { busPortIncrement } from "../cluster/limits.ts";
import type { BoxSettings } from "../keeper/report.ts";

/** The distance from the first client port to the port on which boxes talk, which is just below the first bus port. */
export const BOX_PORT_DISTANCE = busPortIncrement - 1;
/** The length of each range of ports that a box should have to itself. */
export const PORTS_PER_BOX = 10;

export interface PlainSocket {
  /** An absolute path. */
  readonly path: string;
  readonly permissions: number;
  readonly group: string | undefined;
  /** The user of the site as whom the socket's clients are logged in. */
  readonly user: string | undefined;
}

export interface BoxOptions extends BoxSettings {
  readonly secretFile: string;
  /** Undefined: all addresses of the machine. */
  readonly bind: string | undefined;
  readonly plainPort: number | undefined;
  readonly plainSocket?: PlainSocket | undefined;
  /** The user as whom clients of the plain ports are logged in if they connect over the loopback interface. */
  readonly loopbackUser?: string | undefined;
  /** 0: the dashboard is off. */
  readonly dashboardPort: number | undefined;
  readonly probePort?: number | undefined;
  readonly sentinelPort?: number | undefined;
  readonly directory: string;
  readonly detach: boolean;
  readonly serverArguments: readonly string[];
}
