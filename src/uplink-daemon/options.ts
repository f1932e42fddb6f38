/** The settings of a running uplink. `src/cli/uplink/options.ts` makes them from the command line. */
import type { Address } from "../base/net/address.ts";
import type { DeploymentAccess } from "../remote/deployment.ts";
import type { CentreLimits } from "../uplink/centre-limits.ts";
import type { OutboxOptions } from "../uplink/outbox.ts";
import type { PeerOptions } from "./peer.ts";

export interface End extends PeerOptions {
  readonly address: Address;
}

export interface UplinkOptions {
  readonly site: End;
  readonly centre: End;
  /** The address by which the outbox groups know the centre. */
  readonly centreName: string;
  /** Identifies the site independently of its data, if that is possible. See `src/uplink/claim.ts`. */
  readonly place: string | undefined;
  /** `patterns` and `prefix` are byte strings, with one character per byte. */
  readonly patterns: readonly string[];
  readonly prefix: string;
  /** The rate limit, in bytes per second. */
  readonly rate: number;
  readonly intervalMs: number;
  readonly limits: CentreLimits;
  readonly outbox: OutboxOptions | undefined;
  readonly hasProgress: boolean;
  readonly isCheck: boolean;
  /** Returns the login to use for checking the site's health. Undefined without `--send-health`. */
  readonly healthAccess: (() => DeploymentAccess) | undefined;
}
