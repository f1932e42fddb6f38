/**
 * Detects a backup folder whose disk is not mounted. A backup written there would land on the machine's own disk, and
 * be lost together with the original data.
 */

/** Where disks and shares are mounted by convention. */
const usualPlaces = /^\/(?:mnt|media)\/./;

/** Both tables have octal escapes for blanks and backslashes. Paths lose their last slash, so the root is "". */
function rowsOf(table: string): string[][] {
  const clean = (field: string): string =>
    field
      .replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)))
      .replace(/\/+$/, "");
  return table
    .split("\n")
    .filter((line) => /^\s*[^\s#]/.test(line))
    .map((line) => line.trim().split(/\s+/).map(clean));
}

/** Leaves out folders that are bound onto themselves, as by `ReadWritePaths` of systemd. */
function mountPoints(mountinfo: string): string[] {
  const rows = rowsOf(mountinfo);
  return rows.flatMap(([, parentId, device, root, point = ""]) => {
    const [, , above, aboveRoot, abovePoint = ""] = rows.find(([id]) => id === parentId) ?? [];
    const isSame = device === above && root === aboveRoot + point.slice(abovePoint.length);
    return isSame || point === "" ? [] : point;
  });
}

/** `folder` is a whole path without links. Takes the texts of /etc/fstab and /proc/self/mountinfo. `isFirst`: it
 * would be the first entry of the folder above it. Returns a clause. */
export function mountProblem(
  folder: string,
  { fstab, mountinfo }: { readonly fstab: string; readonly mountinfo: string },
  isFirst: boolean,
): string | undefined {
  if (mountinfo === "") return undefined;
  const isAbove = (point: string): boolean => `${folder}/`.startsWith(`${point}/`);
  const mounted = mountPoints(mountinfo).filter(isAbove);
  const isCovered = (point: string): boolean => mounted.some((each) => each.length >= point.length);
  // A subvolume at its own path looks like a folder that is bound onto itself.
  const isSubvolume = ([, point, , options = ""]: readonly string[]): boolean => {
    const [, path] = /\bsubvol=\/?([^,]*)/.exec(options) ?? [];
    const [id = "none"] = /\bsubvolid=\d+/.exec(options) ?? [];
    const isIt = (row: readonly string[]): boolean =>
      row[3] === `/${path}` || row.at(-1)!.split(",").includes(id);
    return rowsOf(mountinfo).some((row) => row[4] === point && isIt(row));
  };
  const missing = rowsOf(fstab)
    .filter((row) => row[0] !== row[1] && !isSubvolume(row))
    .map(([, point = ""]) => point)
    .find((point) => point !== "" && isAbove(point) && !isCovered(point));
  if (missing !== undefined) return `${missing} is in /etc/fstab, but not mounted`;
  return isFirst && usualPlaces.test(folder) && mounted.length === 0
    ? "no disk is mounted there. To use this machine's own disk, create the folder yourself"
    : undefined;
}
