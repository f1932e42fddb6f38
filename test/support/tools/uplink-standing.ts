import type { UplinkStanding } from "../../../src/health/uplink.ts";

/** A report of `atoll uplink`. */
export function standingOf(
  state: UplinkStanding["state"],
  changes: Partial<UplinkStanding> = {},
): UplinkStanding {
  return {
    state,
    reason: "",
    causes: [],
    state_seconds: 0,
    lag_seconds: 0,
    keys: 2,
    failing_keys: 0,
    waiting: 0,
    lost: 0,
    sent: 10,
    sent_bytes: 900,
    warnings: 0,
    ...changes,
  };
}
