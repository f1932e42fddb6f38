import type { UplinkStatus } from "../../../src/health/uplink.ts";

/** A report of `atoll uplink`. */
export function statusOf(
  state: UplinkStatus["state"],
  changes: Partial<UplinkStatus> = {},
): UplinkStatus {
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
