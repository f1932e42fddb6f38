import { Inspect, ValueType } from "../../assembly/abi.ts";
import { latin1Text } from "../base/bytes/bytes.ts";

export interface InspectOptions {
  readonly serialize?: boolean;
  readonly counts?: boolean;
}

/** Facts about a key, from the engine's `inspect`. */
export interface KeyFacts {
  readonly type: ValueType;
  /** As in OBJECT ENCODING. */
  readonly encoding: string;
  readonly idleSeconds: number;
  /** The reference count that Redis would show, where small integers are shared. */
  readonly references: number;
  readonly expires: boolean;
  readonly address: number;
  /** Length of the value in an RDB file if it was requested; otherwise 0. */
  readonly serializedLength: number;
  /** Only for lists. */
  readonly list?: ListFacts;
  /** The hash table of the value. All numbers are 0 if it has none. */
  readonly table: { readonly records: number; readonly segments: number; readonly places: number };
}

export interface ListFacts {
  readonly elements: number;
  readonly nodes: number;
  /** Value of `list-max-listpack-size` when the list was created. */
  readonly fill: number;
  /** Bytes of all nodes. */
  readonly bytes: number;
}

/** Decodes the output of the engine's `inspect`. */
export function keyFactsIn(output: Uint8Array): KeyFacts {
  const view = new DataView(output.buffer, output.byteOffset, output.length);
  const word = (at: Inspect): number => view.getUint32(at * 4, true);
  const list = {
    elements: word(Inspect.ListElements),
    nodes: word(Inspect.ListNodes),
    fill: word(Inspect.ListFill) | 0,
    bytes: word(Inspect.ListBytes),
  };
  return {
    type: word(Inspect.Type),
    encoding: latin1Text(output.subarray(Inspect.Size * 4)),
    idleSeconds: word(Inspect.IdleSeconds),
    references: word(Inspect.References),
    expires: word(Inspect.Expires) === 1,
    address: word(Inspect.Address),
    serializedLength: word(Inspect.SerializedLength),
    table: {
      records: word(Inspect.TableRecords),
      segments: word(Inspect.TableSegments),
      places: word(Inspect.TablePlaces),
    },
    ...(word(Inspect.Type) === ValueType.List ? { list } : {}),
  };
}
