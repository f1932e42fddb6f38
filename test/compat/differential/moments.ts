/**
 * Compares stream replies that contain times. Each server reads its own clock, so the times need only be near each
 * other. Rounding them would fail whenever a step of the rounding falls between the two.
 */

export const TOLERANCE_MS = 100_000;

/** The idle time of a pending entry, which its count of deliveries follows. */
const idleOfEntry = /(?<=\r\n:)(\d+)(?=\r\n:\d+\r\n)/;
const timeInInfo = /((?<=\r\n(?:idle|inactive)\r\n:)\d+|(?<=\r\n:)\d{13})(?=\r\n)/;

function sameButTimes(real: string, atoll: string, time: RegExp): boolean {
  // The times get the odd positions.
  const left = real.split(time);
  const right = atoll.split(time);
  const isSame = (part: string, at: number): boolean =>
    at % 2 === 0 ? part === right[at] : Math.abs(Number(part) - Number(right[at])) <= TOLERANCE_MS;
  return left.length === right.length && left.every(isSame);
}

export function sameInfo(real: Buffer, atoll: Buffer): boolean {
  return sameButTimes(real.toString("latin1"), atoll.toString("latin1"), timeInInfo);
}

export function samePending(real: Buffer, atoll: Buffer): boolean {
  return sameButTimes(real.toString("latin1"), atoll.toString("latin1"), idleOfEntry);
}

/** Compares replies to XREADGROUP CLAIM. The order of recent deliveries depends on the clock. */
export function sameClaims(args: readonly string[], real: Buffer, atoll: Buffer): boolean {
  const takesAll = args.some((arg, at) => arg === "0" && /^claim$/i.test(args[at - 1] ?? ""));
  const textOf = (reply: Buffer): string => {
    const parts = reply.toString("latin1").split(/(?=\*[24]\r\n)/);
    const withoutIdle = (part: string): string => part.replace(idleOfEntry, "");
    if (takesAll) parts.sort((one, other) => (withoutIdle(one) < withoutIdle(other) ? -1 : 1));
    return parts.join("");
  };
  return sameButTimes(textOf(real), textOf(atoll), idleOfEntry);
}
