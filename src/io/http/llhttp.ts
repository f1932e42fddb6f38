/** The HTTP parser that is built into the runtime: llhttp, with the interface that it has in Node.js. */
import { httpHeadBytesMax } from "../../base/limits.ts";

export interface ParserEvents {
  /** Receives names and values in turn: of a head with many fields, in several calls, and of trailers. */
  onFields(fields: string[], target: string): void;
  /** `fields` and `target` are undefined if `onFields` has received them. */
  onHead(
    major: number,
    minor: number,
    fields: string[] | undefined,
    method: number,
    target: string | undefined,
    status: undefined,
    statusText: undefined,
    isUpgrade: boolean,
    keepsAlive: boolean,
  ): void;
  /** The bytes are a copy. */
  onBody(bytes: Uint8Array): void;
  onEnd(): void;
}

export interface Parser {
  /** Returns the number of bytes used. That is less than all only after a request for another protocol. */
  execute(bytes: Uint8Array): number | { readonly code: string; readonly reason?: string };
}

type Slot = "kOnHeaders" | "kOnHeadersComplete" | "kOnBody" | "kOnMessageComplete";

interface Binding {
  readonly allMethods: readonly string[];
  readonly HTTPParser: Record<Slot | "REQUEST", number> &
    (new () => Parser & {
      [slot: number]: unknown;
      initialize(type: number, resource: object, headBytesMax: number): void;
    });
}

// The module `_http_common` exports the same class, but takes 20 ms and 5 MB to load.
const { HTTPParser, allMethods } = (
  process as unknown as { binding(name: string): Binding }
).binding("http_parser");

/** The names of the methods, by their numbers. */
export const methodNames = allMethods;

/** Returns a strict parser of requests. Texts have one character per byte. The events are called without `this`. */
export function createParser(events: ParserEvents): Parser {
  const parser = new HTTPParser();
  parser.initialize(HTTPParser.REQUEST, {}, httpHeadBytesMax);
  parser[HTTPParser.kOnHeaders] = events.onFields;
  parser[HTTPParser.kOnHeadersComplete] = events.onHead;
  parser[HTTPParser.kOnBody] = events.onBody;
  parser[HTTPParser.kOnMessageComplete] = events.onEnd;
  return parser;
}
