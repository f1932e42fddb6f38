/** Finds the closest known name to a misspelled one, for "Did you mean" hints. */

/** Returns a sentence to follow an error, with `before` in front of it, or "" if no name is similar to the word. */
export function didYouMean(word: string, names: Iterable<string>, before = " "): string {
  const name = closestName(word, names);
  return name === undefined ? "" : `${before}Did you mean '${name}'?`;
}

/** Returns the name with the fewest typing errors, or else the only one that begins with the word. */
export function closestName(word: string, names: Iterable<string>): string | undefined {
  const bare = (text: string): string => text.toLowerCase().replace(/^-+/, "");
  const typed = bare(word);
  const others = [...names].filter((name) => name !== word);
  // One error in a short word, two in a longer one. Any letter is one error away from all others.
  let errorsMax = typed.length <= 1 ? 0 : typed.length <= 5 ? 1 : 2;
  let closest: string | undefined;
  for (const name of others) {
    if (Math.abs(bare(name).length - typed.length) > errorsMax) continue;
    const errors = typingErrors(typed, bare(name));
    if (errors > errorsMax || (errors > 0 && bare(name).length === 1)) continue;
    closest = name;
    errorsMax = errors - 1;
  }
  const longer = others.filter((name) => typed.length >= 3 && bare(name).startsWith(typed));
  return closest ?? (longer.length === 1 ? longer[0] : undefined);
}

/** Counts letters that are missing, added or wrong, and neighbours that are swapped. */
function typingErrors(typed: string, name: string): number {
  // `rows[i][j]` is the count for the first i letters of `typed` and the first j of `name`.
  const rows = [Array.from({ length: name.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= typed.length; i++) {
    const above = rows[i - 1]!;
    const row = [i];
    for (let j = 1; j <= name.length; j++) {
      const isSwapped = i > 1 && typed[i - 1] === name[j - 2] && typed[i - 2] === name[j - 1];
      const diagonal = above[j - 1]! + (typed[i - 1] === name[j - 1] ? 0 : 1);
      const swap = isSwapped ? rows[i - 2]![j - 2]! + 1 : diagonal;
      row.push(Math.min(above[j]! + 1, row[j - 1]! + 1, diagonal, swap));
    }
    rows.push(row);
  }
  return rows[typed.length]![name.length]!;
}
