/** Removes passwords from a tool's command line, so that `main.ts` can hide them in the process list. */

const passwordOption = /^(?:-a|--pass|--password)$/;

/** No word gets longer, so the result fits in the memory of the original arguments. */
export function withoutPasswords(words: readonly string[]): string[] {
  return words.map((word, at) => {
    if (passwordOption.test(words[at - 1] ?? "")) return word && "*";
    return word.replace(/^(--pass(?:word)?=).+/s, "$1*").replace(/:\/\/.+@/s, "://*@");
  });
}
