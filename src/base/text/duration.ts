export const dayMs = 86_400_000;

/** `45 s`, `3 min`, `2 h 5 min`, `4 d 1 h`. */
export function durationText(seconds: number): string {
  const whole = Math.max(0, Math.floor(seconds));
  const minutes = Math.floor(whole / 60);
  const hours = Math.floor(minutes / 60);
  const pair = (first: string, rest: number, unit: string): string =>
    rest === 0 ? first : `${first} ${rest} ${unit}`;
  if (minutes === 0) return `${whole} s`;
  if (hours === 0) return `${minutes} min`;
  if (hours < 24) return pair(`${hours} h`, minutes % 60, "min");
  return pair(`${Math.floor(hours / 24).toLocaleString("en-US")} d`, hours % 24, "h");
}
