/**
 * Represents one incoming HTTP request as the routes receive it, and enforces the rules of RFC 9112 that the parser
 * does not check.
 */
import type { HttpRequest } from "../../base/net/http-messages.ts";

/** Why the port itself answers a request. */
export interface HttpRefusal {
  readonly status: number;
  readonly cause: string;
}

const noBytes = new Uint8Array(0);

export class IncomingRequest implements HttpRequest {
  url = "";
  readonly headers = new Fields();
  /** The path and the query. */
  target = "/";
  /** Undefined for a chunked body. */
  declaredBytes: number | undefined = 0;
  expectsContinue = false;
  refusal: HttpRefusal | undefined;
  isComplete = false;
  /** The body so far is the start of this. */
  buffer: Uint8Array = noBytes;
  bodyBytes = 0;
  /** Called when a route reads a body that has not arrived yet. */
  awaitBody: (() => Promise<Uint8Array>) | undefined;
  private host: string | undefined;

  constructor(
    readonly method: string,
    readonly isHttp10: boolean,
    readonly keepsAlive: boolean,
  ) {}

  /** `fields` has names and values in turn. Returns what is wrong with them or with the target. */
  setHead(scheme: string, target: string, fields: readonly string[]): HttpRefusal | undefined {
    const absolute = target.startsWith("/") ? null : /^https?:\/\/([^/?#]*)\/?(.*)/i.exec(target);
    if (absolute !== null) this.target = `/${absolute[2]}`;
    else if (target.startsWith("/")) this.target = target;
    else if (target !== "*" || this.method !== "OPTIONS")
      return bad("The request target must be a path.");
    for (let at = 0; at < fields.length; at += 2) {
      const refusal = this.addField(fields[at]!.toLowerCase(), fields[at + 1]!);
      if (refusal !== undefined) return refusal;
    }
    if (this.host === undefined && !this.isHttp10) return bad("The header Host is missing.");
    // Section 3.2.2: the host in the target counts.
    if (absolute !== null) this.host = absolute[1]!;
    this.url = `${scheme}://${this.host || "localhost"}${this.target}`;
    if (this.host === undefined) return undefined;
    this.headers.add("host", this.host);
    return /[\s/\\?#@]/.test(this.host) ? bad("The header Host is invalid.") : undefined;
  }

  /** The parser has refused lengths that are repeated, malformed, or given beside Transfer-Encoding. */
  private addField(name: string, value: string): HttpRefusal | undefined {
    if (name === "host") {
      if (this.host !== undefined) return bad("The header Host is repeated.");
      this.host = value;
      return undefined;
    }
    if (name === "content-length") this.declaredBytes = Number(value);
    else if (name === "transfer-encoding") {
      if (this.isHttp10) return bad("HTTP/1.0 does not support Transfer-Encoding.");
      if (!/(?:^|[ \t,])chunked$/i.test(value))
        return bad("The last Transfer-Encoding must be chunked.");
      if (value.length > "chunked".length)
        return { status: 501, cause: "The only supported Transfer-Encoding is chunked." };
      this.declaredBytes = undefined;
    } else if (name === "expect" && !this.isHttp10) {
      if (value.toLowerCase() !== "100-continue")
        return { status: 417, cause: "The only supported expectation is 100-continue." };
      this.expectsContinue = true;
    }
    this.headers.add(name, value);
    return undefined;
  }

  /** Keeps `bytes`. The buffer grows with what has arrived, so a declared length alone costs nothing. */
  addBody(bytes: Uint8Array): void {
    const needed = this.bodyBytes + bytes.length;
    if (this.bodyBytes === 0) this.buffer = bytes;
    else if (needed > this.buffer.length) {
      const doubled = Math.min(2 * this.buffer.length, this.declaredBytes ?? Infinity);
      const larger = new Uint8Array(Math.max(needed, doubled));
      larger.set(this.buffer);
      this.buffer = larger;
    }
    if (this.bodyBytes > 0) this.buffer.set(bytes, this.bodyBytes);
    this.bodyBytes = needed;
  }

  get body(): Uint8Array {
    const { buffer, bodyBytes } = this;
    return bodyBytes === buffer.length ? buffer : buffer.subarray(0, bodyBytes);
  }

  get arrivedBody(): Uint8Array | undefined {
    return this.isComplete ? this.body : undefined;
  }

  bytes(): Promise<Uint8Array> {
    return this.isComplete || this.awaitBody === undefined
      ? Promise.resolve(this.body)
      : this.awaitBody();
  }
}

/** The values by their names in lower case. Those of a repeated field are joined. */
class Fields {
  private readonly values = new Map<string, string>();

  add(name: string, value: string): void {
    const earlier = this.values.get(name);
    this.values.set(name, earlier === undefined ? value : `${earlier}, ${value}`);
  }

  get(name: string): string | null {
    return this.values.get(name.toLowerCase()) ?? null;
  }

  has(name: string): boolean {
    return this.values.has(name.toLowerCase());
  }
}

function bad(cause: string): HttpRefusal {
  return { status: 400, cause };
}
