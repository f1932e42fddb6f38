/** Converts the status of an uplink to the arguments of UPLINK REPORT, and reads it from them and from INFO. */
import { figuresOf, type UplinkStatus, uplinkStates } from "../health/uplink.ts";
import { decodeCauses, encodeCauses } from "../health/wire.ts";
import { infoText } from "./info-fields.ts";
import { unescaped } from "./keeper-info.ts";

/** Returns the arguments of UPLINK REPORT. */
export function wordsOfUplink(status: UplinkStatus): string[] {
  return Object.entries({ ...status, causes: encodeCauses(status.causes) })
    .flat()
    .map(String);
}

/** `textOf` returns the value of a field. Returns undefined without a known state. */
export function readUplink(textOf: (name: string) => string | undefined): UplinkStatus | undefined {
  const state = uplinkStates.find((each) => each === textOf("state"));
  // Release 0.5.0 sends the reason of a warning under that name.
  const reason = textOf("reason") || textOf("warning") || "";
  const causes = decodeCauses(textOf("causes")) ?? [];
  const figures = figuresOf((name) => Number(/^\d{1,15}$/.exec(textOf(name) ?? "")?.[0] ?? 0));
  return state && { state, ...figures, reason, causes };
}

/** `fieldOf` returns a field of INFO as it stands there. */
export function readUplinkFields(
  fieldOf: (name: string) => string | undefined,
): UplinkStatus | undefined {
  return readUplink((name) =>
    name === "reason" ? unescaped(fieldOf("uplink_reason")) : fieldOf(`uplink_${name}`),
  );
}

/** Returns undefined for a node that knows of no uplink. */
export function readUplinkInfo(info: string): UplinkStatus | undefined {
  if (infoText(info, "uplink_state") === undefined) return undefined;
  return readUplinkFields((name) => infoText(info, name));
}
