/** Suggests what a mistyped name may stand for. */

/** Returns the name that the fewest typing errors turn into the word, unless that needs too many for its length. */
export function closestName(word: string, names: Iterable<string>): string | undefined {
  let closest: string | undefined;
  let errorsMax = Math.min(3, Math.ceil(word.length / 4));
  for (const name of names) {
    if (Math.abs(name.length - word.length) > errorsMax) continue;
    const errors = typingErrors(word, name);
    if (errors > errorsMax) continue;
    closest = name;
    errorsMax = errors - 1;
  }
  return closest;
}

/** Counts added, missing, wrong and swapped letters: the optimal string alignment distance. */
function typingErrors(word: string, name: string): number {
  // Row i has the distances between the first i letters of the word and each beginning of the name.
  const rows = [Array.from({ length: name.length + 1 }, (_, j) => j)];
  const at = (i: number, j: number): number => rows[i]?.[j] ?? Number.POSITIVE_INFINITY;
  for (let i = 1; i <= word.length; i++) {
    const row = [i];
    rows.push(row);
    for (let j = 1; j <= name.length; j++) {
      const isSwapped = word[i - 1] === name[j - 2] && word[i - 2] === name[j - 1];
      const replaced = at(i - 1, j - 1) + (word[i - 1] === name[j - 1] ? 0 : 1);
      const swapped = isSwapped ? at(i - 2, j - 2) + 1 : replaced;
      row.push(Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, replaced, swapped));
    }
  }
  return at(word.length, name.length);
}
