/** Notices a folder that should be on another disk, and is not. A backup there would be lost together with its source. */

/** Where disks and shares are mounted by convention. */
const usualPlaces = /^\/(?:mnt|media)\/./;

/** Both tables have octal escapes for blanks and backslashes. */
function pointsIn(table: string, column: number): string[] {
  return table
    .split("\n")
    .filter((line) => !/^\s*#/.test(line))
    .map((line) => line.trim().split(/\s+/)[column] ?? "")
    .map((path) =>
      path.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8))),
    )
    .map((path) => path.replace(/\/+$/, ""))
    .filter((path) => path.startsWith("/"));
}

/** `folder` is a whole path without links. Takes the texts of /etc/fstab and /proc/self/mountinfo. Returns a clause. */
export function mountProblem(
  folder: string,
  { fstab, mountinfo }: { readonly fstab: string; readonly mountinfo: string },
  isNew: boolean,
): string | undefined {
  if (mountinfo === "") return undefined;
  const isAbove = (point: string): boolean => `${folder}/`.startsWith(`${point}/`);
  const mounted = pointsIn(mountinfo, 4).filter(isAbove);
  const isCovered = (point: string): boolean => mounted.some((each) => each.length >= point.length);
  const missing = pointsIn(fstab, 1).find((point) => isAbove(point) && !isCovered(point));
  if (missing !== undefined) return `${missing} is in /etc/fstab, but not mounted`;
  return isNew && usualPlaces.test(folder) && mounted.length === 0
    ? "no disk is mounted there. If you mean this machine's own, create the folder yourself"
    : undefined;
}
