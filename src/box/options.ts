/** The parsed options of `atoll up --join`, and the layout of a box's ports. */
import { busPortIncrement } from "../cluster/limits.ts";
import type { BoxSettings } from "../keeper/report.ts";

export const DEFAULT_PORT = 7000;
/**
 * The offset from a box's first client port to the port on which boxes talk to each other. That port is just below the
 * first cluster bus port.
 */
export const BOX_PORT_DISTANCE = busPortIncrement - 1;
/**
 * How many consecutive ports should be reserved for a box in each of its port ranges (client ports, bus ports and so
 * on).
 */
export const PORTS_PER_BOX = 10;

export interface PlainSocket {
  /** An absolute path. */
  readonly path: string;
  readonly permissions: number;
  readonly group: string | undefined;
  /** The ACL user that clients of the socket are automatically logged in as. */
  readonly user: string | undefined;
}

/** The keeper's settings that the box works out at its start. */
type DerivedSetting = "databases" | "hasOwnPassword" | "ownSettings" | "nodeCountMax" | "release";

export interface BoxOptions extends Omit<BoxSettings, DerivedSetting> {
  readonly secretFile: string;
  /** The address to listen on. Undefined means all addresses of the machine. */
  readonly bind: string | undefined;
  /** True with `--require-tls`. */
  readonly requiresTls?: boolean | undefined;
  readonly plainPort: number | undefined;
  readonly plainSocket?: PlainSocket | undefined;
  /**
   * The ACL user that clients are automatically logged in as when they connect to a plain port over the loopback
   * interface.
   */
  readonly loopbackUser?: string | undefined;
  /** The first dashboard port. 0 disables the dashboard. */
  readonly dashboardPort: number | undefined;
  readonly probePort?: number | undefined;
  readonly sentinelPort?: number | undefined;
  readonly directory: string;
  readonly detach: boolean;
  readonly serverArguments: readonly string[];
}
