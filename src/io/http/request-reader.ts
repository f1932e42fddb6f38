import { httpHeadBytesMax } from "../../base/limits.ts";
import { createParser, methodNames, type Parser } from "./llhttp.ts";
import { type HttpRefusal, IncomingRequest } from "./request.ts";

/**
 * Parses the input of one HTTP connection into requests. Malformed input produces one final request, which carries the
 * error to respond with.
 */
export class RequestReader {
  /** The requests whose head has arrived, the oldest first. The owner removes them. */
  readonly requests: IncomingRequest[] = [];
  /** The request whose body is being read. */
  private open: IncomingRequest | undefined;
  private earlyFields: string[] = [];
  private earlyTarget = "";
  private hasFailed = false;

  private readonly parser: Parser = createParser({
    onFields: (fields, target) => {
      // Trailers are dropped.
      if (this.open !== undefined) return;
      this.earlyFields.push(...fields);
      this.earlyTarget += target;
    },
    onHead: (major, minor, fields, method, target, _status, _text, _isUpgrade, keepsAlive) => {
      const request = new IncomingRequest(methodNames[method]!, minor === 0, keepsAlive);
      request.refusal =
        major === 1
          ? request.setHead(this.scheme, target ?? this.earlyTarget, fields ?? this.earlyFields)
          : { status: 505, cause: "Use HTTP/1.1 or HTTP/1.0." };
      if (fields === undefined) {
        this.earlyFields = [];
        this.earlyTarget = "";
      }
      this.open = request;
      this.requests.push(request);
    },
    onBody: (bytes) => this.open?.addBody(bytes),
    onEnd: () => {
      if (this.open !== undefined) this.open.isComplete = true;
      this.open = undefined;
    },
  });

  constructor(private readonly scheme: string) {}

  receive(bytes: Uint8Array): void {
    for (let rest = bytes; !this.hasFailed;) {
      const used = this.parser.execute(rest);
      if (typeof used !== "number") this.fail(refusalOf(used.code, used.reason));
      else if (used === rest.length) return;
      // `Upgrade` is ignored, so HTTP/1.1 goes on.
      else if (used > 0) rest = rest.subarray(used);
      else this.fail(refusalOf("", "the client tried to switch to another protocol"));
    }
  }

  /** Drops all requests. No more are read. */
  clear(): void {
    this.hasFailed = true;
    this.requests.length = 0;
    this.open = undefined;
  }

  private fail(refusal: HttpRefusal): void {
    this.hasFailed = true;
    const request = this.open ?? new IncomingRequest("GET", false, false);
    request.refusal ??= refusal;
    if (this.open === undefined) this.requests.push(request);
  }
}

function refusalOf(code: string, reason = code): HttpRefusal {
  if (code === "HPE_HEADER_OVERFLOW") {
    const cause = `The URL and the headers are longer than ${httpHeadBytesMax} bytes.`;
    return { status: 431, cause };
  }
  return { status: 400, cause: `Malformed HTTP request: ${reason}.` };
}
