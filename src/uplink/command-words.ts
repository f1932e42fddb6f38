/** Quotes names for the commands in an uplink's remedies. Names have one character per byte. */
import { escapeByte } from "../base/text/characters.ts";

const plain = /^[\w:{}./@+-]+$/;

/** Returns the name as one argument at the prompt of `atoll cli`. */
export function promptWord(name: string): string {
  return plain.test(name) ? name : `"${escaped(name)}"`;
}

export function shellWord(name: string): string {
  if (plain.test(name) && !name.includes("{")) return name;
  return escaped(name) === name ? `'${name}'` : `$'${escaped(name)}'`;
}

function escaped(name: string): string {
  return name.replace(/[^ -~]|["'`$\\]/g, (byte) => escapeByte(byte));
}
