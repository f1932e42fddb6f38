import { Frame } from "../../assembly/abi.ts";
import { utf8Text } from "../base/bytes/bytes.ts";
import type { EngineMemory } from "./memory.ts";

/** Reads the arguments of the command that the engine has handed to the host for execution. */
export class Arguments {
  constructor(private readonly modules: { readonly memory: EngineMemory }) {}

  get count(): number {
    return this.modules.memory.frame[Frame.ArgumentCount]!;
  }

  /** Returns a copy of argument `index` of the current host command. */
  copy(index: number): Uint8Array {
    return this.modules.memory.copy(this.addressOf(index), this.lengthOf(index));
  }

  /** Returns the address of argument `index` in the engine's memory, valid until the next call into the engine. */
  addressOf(index: number): number {
    const { words, frame } = this.modules.memory;
    return words[(frame[Frame.ArgumentsPtr]! >>> 2) + 2 * index]!;
  }

  lengthOf(index: number): number {
    const { words, frame } = this.modules.memory;
    return words[(frame[Frame.ArgumentsPtr]! >>> 2) + 2 * index + 1]!;
  }

  /** Returns the sum of the lengths of all arguments. */
  get totalBytes(): number {
    const { words, frame } = this.modules.memory;
    const first = frame[Frame.ArgumentsPtr]! >>> 2;
    const end = first + 2 * frame[Frame.ArgumentCount]!;
    let bytes = 0;
    for (let at = first + 1; at < end; at += 2) bytes += words[at] as number;
    return bytes;
  }

  /** Returns argument `index` with one character for each byte. */
  latin1(index: number): string {
    return this.modules.memory.text(this.addressOf(index), this.lengthOf(index));
  }

  /** Returns all arguments in that form. */
  texts(): string[] {
    const { memory } = this.modules;
    const { words, frame } = memory;
    const texts = new Array<string>(this.count);
    let at = frame[Frame.ArgumentsPtr]! >>> 2;
    for (let index = 0; index < texts.length; index++, at += 2) {
      texts[index] = memory.text(words[at] as number, words[at + 1] as number);
    }
    return texts;
  }

  /** Returns argument `index`, decoded as UTF-8. */
  text(index: number): string {
    return utf8Text(this.copy(index));
  }

  /** Returns copies of all arguments, or of the first `countMax`. */
  copies(countMax = Number.POSITIVE_INFINITY): Uint8Array[] {
    const count = Math.min(this.count, countMax);
    const list: Uint8Array[] = [];
    for (let index = 0; index < count; index++) list.push(this.copy(index));
    return list;
  }
}
