/** Validates the key prefixes by which a centre knows its sites, for the uplink, `atoll sites` and `expected-sites`. */

/** The maximum number of sites that a centre finds, and also of those that it expects. */
export const sitesMax = 10_000;

/** The prefix must be usable in an ACL pattern and as a label, and may have one hash tag. */
export function prefixProblem(text: string): string | undefined {
  if (!/^[!-~]{1,64}$/.test(text) || /[*?[\]\\"'(),]/.test(text))
    return "needs 1 to 64 ASCII characters such as plant7:, without spaces, quotes, commas or * ? [ ] ( ) \\";
  return /^[^{}]*(?:\{[^{}]+\}[^{}]*)?$/.test(text)
    ? undefined
    : "may have braces only around one hash tag, such as {plant7}:";
}

export function prefixesIn(list: string): string[] {
  return list.split(/[\s,]+/).filter((prefix) => prefix !== "");
}

export function isPrefixList(list: string): boolean {
  const prefixes = prefixesIn(list);
  return prefixes.length <= sitesMax && prefixes.every((each) => prefixProblem(each) === undefined);
}
