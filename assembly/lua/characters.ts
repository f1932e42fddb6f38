/** Character classification (digits, letters, spaces) for the Lua libraries, following C's default locale. */

export function isDigit(byte: u32): bool {
  return byte - 0x30 <= 9;
}

export function isLetter(byte: u32): bool {
  return (byte | 0x20) - 0x61 <= 25;
}

export function isSpace(byte: u32): bool {
  return byte == 0x20 || byte - 9 <= 4;
}

export function isSign(byte: u32): bool {
  return byte == 0x2b || byte == 0x2d;
}

export function isOneOf(byte: u32, letters: string): bool {
  for (let index = 0; index < letters.length; index++) {
    if (<u32>letters.charCodeAt(index) == byte) return true;
  }
  return false;
}

/** Returns 0 to 35 for a digit or letter, and more for other bytes. */
export function digitValue(byte: u32): u32 {
  if (isDigit(byte)) return byte - 0x30;
  return isLetter(byte) ? (byte | 0x20) - 0x61 + 10 : 0xff;
}

/** Returns the hexadecimal digit for the lowest four bits. */
export function hexDigit(bits: u32, isUpper: bool = false): u32 {
  const value = bits & 15;
  if (value < 10) return 0x30 + value;
  return (isUpper ? 0x41 : 0x61) + value - 10;
}

/** Returns whether the bytes begin with `word`. With `anyCase`, the word must have only small letters and digits. */
export function startsWith(at: usize, word: string, anyCase: bool = false): bool {
  for (let index = 0; index < word.length; index++) {
    const byte = <u32>load<u8>(at + index);
    if ((anyCase && isLetter(byte) ? byte | 0x20 : byte) != <u32>word.charCodeAt(index)) {
      return false;
    }
  }
  return true;
}

export function lengthUntilZero(text: usize): usize {
  let length: usize = 0;
  while (load<u8>(text + length) != 0) length++;
  return length;
}
