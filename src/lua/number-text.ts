/** A double holds each number with this many decimal digits. */
export const exactDigitsMax = 15;
/** By precision: integers below this are printed with all their digits. */
const plainLimits = Array.from({ length: exactDigitsMax + 1 }, (_, precision) => 10 ** precision);

/**
 * Returns a number as C's `printf("%.<precision>g")` prints it. Lua shows numbers with a precision of 14, and Redis
 * passes them to commands with 17.
 */
export function numberText(value: number, precision: number): string {
  if (Number.isInteger(value) && Math.abs(value) < (plainLimits[precision] ?? 2 ** 53)) {
    return Object.is(value, -0) ? "-0" : String(value);
  }
  if (!Number.isFinite(value)) {
    if (Number.isNaN(value)) return "nan";
    return value > 0 ? "inf" : "-inf";
  }
  // If the shortest text that means this double has few digits, the digits after them round to zero.
  if (precision <= exactDigitsMax && Math.abs(value) >= 1e-4) {
    const shortest = String(value);
    if (shortest.length <= precision && !shortest.includes("e")) return shortest;
  }
  const [mantissa = "", power = "0"] = rounded(value, precision).split("e");
  const exponent = Number(power);
  const sign = value < 0 ? "-" : "";
  const digits = mantissa.replace(/[-.]/g, "").replace(/0+$/, "");
  if (exponent < -4 || exponent >= precision) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : "";
    const shown = String(Math.abs(exponent)).padStart(2, "0");
    return `${sign}${digits[0]}${fraction}e${exponent < 0 ? "-" : "+"}${shown}`;
  }
  if (exponent < 0) return `${sign}0.${"0".repeat(-exponent - 1)}${digits}`;
  const whole = digits.slice(0, exponent + 1).padEnd(exponent + 1, "0");
  const fraction = digits.slice(exponent + 1);
  return sign + whole + (fraction === "" ? "" : `.${fraction}`);
}

/** As `toExponential`, but a value in the middle of two is rounded to the even one, as C does. */
function rounded(value: number, precision: number): string {
  const usual = value.toExponential(precision - 1);
  const [exact = "", power] = value.toExponential(Math.min(100, precision + 40)).split("e");
  const at = exact.indexOf(".") + precision;
  const isMiddle = /^50*$/.test(exact.slice(at));
  const isEven = Number(exact[at - 1] === "." ? exact[at - 2] : exact[at - 1]) % 2 === 0;
  return isMiddle && isEven ? `${exact.slice(0, at)}e${power}` : usual;
}

/** Cuts off the fraction. What does not fit into 64 bits becomes the smallest integer, as on x86-64. */
export function toLong(value: number): number {
  return Math.abs(value) < 2 ** 63 ? Math.trunc(value) : -(2 ** 63);
}
