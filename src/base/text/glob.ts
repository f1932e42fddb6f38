const star = 0x2a;
const questionMark = 0x3f;
const bracket = 0x5b;
const backslash = 0x5c;

/**
 * Matches a text against a glob pattern of Redis (stringmatchlen in util.c): `*`, `?`, `[abc]`, `[^a-z]`, and `\` to
 * escape the next character. A class without `]` extends to the end of the pattern. Both texts are Latin-1, one
 * character per byte.
 *
 * After a mismatch, only the last `*` is tried with a longer match: if the rest of the pattern matches at all, it also
 * matches from there. So the time is at most the product of both lengths, while recursion would be exponential.
 */
export function globMatch(pattern: string, text: string, ignoreCase = false): boolean {
  const wanted = ignoreCase ? pattern.toLowerCase() : pattern;
  const given = ignoreCase ? text.toLowerCase() : text;
  let p = 0;
  let t = 0;
  let starAt = -1;
  let retryAt = 0;
  while (t < given.length) {
    const mark = p < wanted.length ? wanted.charCodeAt(p) : -1;
    if (mark === star) {
      starAt = ++p;
      if (p === wanted.length) return true;
      retryAt = t;
      continue;
    }
    const code = given.charCodeAt(t);
    const isLiteral = mark !== questionMark && mark !== bracket && mark !== backslash;
    const after = isLiteral ? (mark === code ? p + 1 : 0) : matchOne(wanted, p, code);
    if (after > 0) {
      p = after;
      t++;
    } else if (starAt >= 0) {
      p = starAt;
      t = ++retryAt;
    } else return false;
  }
  while (wanted[p] === "*") p++;
  return p === wanted.length;
}

/**
 * Returns the position after the pattern item at `p`, which matches one character, or 0 when `code` does not match it.
 */
function matchOne(pattern: string, p: number, code: number): number {
  const mark = pattern[p];
  if (mark === "?") return p + 1;
  if (mark === "[") return matchClass(pattern, p + 1, code);
  const literalAt = mark === "\\" && p + 1 < pattern.length ? p + 1 : p;
  return pattern.charCodeAt(literalAt) === code ? literalAt + 1 : 0;
}

/** Does the same as `matchOne` for a class; `p` is the position after `[`. */
function matchClass(pattern: string, p: number, code: number): number {
  const negated = pattern[p] === "^";
  let at = negated ? p + 1 : p;
  let found = false;
  while (at < pattern.length && pattern[at] !== "]") {
    if (pattern[at] === "\\" && at + 1 < pattern.length) {
      found ||= pattern.charCodeAt(at + 1) === code;
      at += 2;
    } else if (pattern[at + 1] === "-" && at + 2 < pattern.length) {
      const from = pattern.charCodeAt(at);
      const to = pattern.charCodeAt(at + 2);
      found ||= code >= Math.min(from, to) && code <= Math.max(from, to);
      at += 3;
    } else {
      found ||= pattern.charCodeAt(at) === code;
      at++;
    }
  }
  const end = Math.min(at + 1, pattern.length);
  return found !== negated ? end : 0;
}

/** Only so many characters of a pattern's literal start are compared by `GlobSieve`. */
const startLengthMax = 31;

/** Returns a number with the length and a hash of what each text that matches must begin with. */
export function globStart(pattern: string): number {
  let start = 0;
  for (let at = 0; at < Math.min(pattern.length, startLengthMax); at++) {
    const code = pattern.charCodeAt(at);
    if (code === star || code === questionMark || code === bracket || code === backslash) break;
    start = longerStart(start, code);
  }
  return start;
}

/** The low five bits count the characters. */
function longerStart(start: number, code: number): number {
  return ((Math.imul(start >> 5, 131) + code) << 5) | ((start & startLengthMax) + 1);
}

/** Rules out most of many patterns for one text, with one comparison each. */
export class GlobSieve {
  private readonly starts = new Int32Array(startLengthMax + 1);

  setText(text: string): void {
    const { starts } = this;
    for (let at = 0; at < startLengthMax; at++)
      starts[at + 1] = at < text.length ? longerStart(starts[at]!, text.charCodeAt(at)) : 0;
  }

  /** `start` is from `globStart`. */
  mayMatch(start: number): boolean {
    return this.starts[start & startLengthMax] === start;
  }
}
