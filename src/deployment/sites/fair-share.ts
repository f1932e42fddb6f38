/**
 * Truncates a centre's list of sites fairly, so that one site that creates many prefixes cannot push the other sites
 * off the list.
 */

/**
 * Returns at most `countMax` of these distinct names. A site can invent any number of names, but they all begin with
 * its prefix. So the names are grouped by their next character, small groups are kept whole, and large groups share the
 * remaining room. If the other sites need at most half of the room, only names with the flooding site's prefix are
 * dropped.
 */
export function fairShare(
  names: readonly string[],
  countMax: number,
  depth = 0,
): readonly string[] {
  if (names.length <= countMax) return names;
  if (countMax === 0) return [];
  const groups = [...Map.groupBy(names, (name) => name[depth]).values()];
  groups.sort((one, other) => one.length - other.length);
  let room = countMax;
  return groups.flatMap((group, at) => {
    const kept = fairShare(group, Math.ceil(room / (groups.length - at)), depth + 1);
    room -= kept.length;
    return kept;
  });
}
