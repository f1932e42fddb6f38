import { latin1Part } from "../bytes/bytes.ts";

const placeCount = 64;
const wordBytes = 4;
const wordsMax = 16;

/**
 * Decodes short names that come again and again, such as those of scripts. Comparing the bytes with those of a known
 * string is several times cheaper than creating a string, computing its hash for a `Map`, and collecting it.
 */
export class RecentTexts {
  private readonly texts = new Array<string>(placeCount).fill("");
  /** The bytes of each text. Its last word may overlap the one before. */
  private readonly words = new Int32Array(placeCount * wordsMax);

  /** Returns the same as `latin1Part`. `data` and `bytes` show the same memory. */
  decode(bytes: Uint8Array, data: DataView, start: number, length: number): string {
    if (length === 0 || length > wordsMax * wordBytes || start + wordBytes > bytes.length)
      return latin1Part(bytes, start, start + length);
    const { words, texts } = this;
    const last = start + Math.max(0, length - wordBytes);
    // Removes what follows a text that is shorter than a word.
    const shift = 8 * Math.max(0, wordBytes - length);
    const place = (bytes[start]! * 7 + bytes[start + length - 1]! + length) % placeCount;
    let difference = texts[place]!.length ^ length;
    for (let at = start, index = place * wordsMax; at < start + length; at += wordBytes, index++) {
      const word = data.getInt32(Math.min(at, last), true) << shift;
      difference |= words[index]! ^ word;
      words[index] = word;
    }
    if (difference !== 0) texts[place] = latin1Part(bytes, start, start + length);
    return texts[place]!;
  }
}
