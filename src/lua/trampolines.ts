/**
 * Turns functions of the host into WebAssembly functions, which alone may be entries of a module's function table. For
 * this, a small module imports them and exports them again (WebAssembly specification, "Binary Format").
 */
import { latin1 } from "../base/bytes/bytes.ts";

type HostFunction = (...values: number[]) => unknown;

const section = { types: 1, imports: 2, exports: 7 } as const;
const functionType = 0x60;
const i32 = 0x7f;
const functionKind = 0;

/** The functions get `parameters` integers, and return one if `returns` is true. */
export function trampolines(
  functions: readonly HostFunction[],
  parameters: number,
  returns: boolean,
): CallableFunction[] {
  const types = Array<number>(parameters).fill(i32);
  const results = returns ? [1, i32] : [0];
  const type = [functionType, ...unsigned(parameters), ...types, ...results];
  const imports = functions.map((_, at) => [...name(""), ...name(`${at}`), functionKind, 0]);
  const exports = functions.map((_, at) => [...name(`${at}`), functionKind, ...unsigned(at)]);
  const module = new WebAssembly.Module(
    new Uint8Array([
      0x00,
      0x61,
      0x73,
      0x6d,
      0x01,
      0x00,
      0x00,
      0x00,
      ...part(section.types, vector([type])),
      ...part(section.imports, vector(imports)),
      ...part(section.exports, vector(exports)),
    ]),
  );
  const instance = new WebAssembly.Instance(module, { "": { ...functions } });
  return functions.map((_, at) => instance.exports[at] as CallableFunction);
}

function part(id: number, content: readonly number[]): number[] {
  return [id, ...unsigned(content.length), ...content];
}

function vector(items: readonly (readonly number[])[]): number[] {
  return [...unsigned(items.length), ...items.flat()];
}

function name(text: string): number[] {
  return [...unsigned(text.length), ...latin1(text)];
}

/** Encodes an integer in LEB128. */
function unsigned(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...unsigned(value >>> 7)];
}
