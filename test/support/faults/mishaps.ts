/** The ways in which a faulty disk can corrupt a small file. */

/** Returns every cut of a text, and every text with one changed bit. Texts have one character for each byte. */
export function* mishapsOf(text: string): Generator<string> {
  for (let at = 0; at < text.length; at++) {
    yield text.slice(0, at);
    for (let bit = 1; bit < 256; bit *= 2)
      yield text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) ^ bit) + text.slice(at + 1);
  }
}
