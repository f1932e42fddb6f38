/** The routes of `http-rest`, as the SDK `@upstash/redis` and Upstash's documentation use them. */
import type { Context } from "hono";
import { Hono } from "hono/tiny";
import { latin1Text, lengthOf } from "../../base/bytes/bytes.ts";
import { httpGarbageBytes, modestClientBytes, restReplyBytesMax } from "../../base/limits.ts";
import { corsHeaders, type HttpRequest, WholeResponse } from "../../base/net/http-messages.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import { type HttpMemory, httpMemoryOf } from "../../node/clients/http-memory.ts";
import type { Node } from "../../node/node.ts";
import { Allowance, holdForTurn } from "../allowance.ts";
import type { HttpEnv } from "../context.ts";
import { Admission, type Caller, revoked } from "./admission.ts";
import { Backlogs } from "./backlogs.ts";
import { commandsInBody, decodedBytes, refusalOfSize } from "./bodies.ts";
import { preflight } from "./browsers.ts";
import { contentOf } from "./content.ts";
import { EventStream } from "./events.ts";
import { contentTypes, type Format, formatOf, isMessagePack } from "./formats.ts";
import { readOnlyError } from "./policy.ts";
import { errorIn, errorReply, type RawReply } from "./raw-reply.ts";
import { badRequest, RestRefusal } from "./refusal.ts";
import { type Answer, noRoom } from "./request-link.ts";
import { Runner } from "./runner.ts";
import { type Target, targetOf, type Words, wordsInUrl } from "./words.ts";

/** Where a request has its commands, and how they run. */
type Route = "body" | "pipeline" | "transaction" | "url" | "stream";

export function createRest(node: Node): Hono<HttpEnv> {
  const rest = new Rest(node);
  const serve = (route: Route) => (context: Context<HttpEnv>) =>
    rest.serve(route, context.req.raw, context.env);
  const app = new Hono<HttpEnv>({ getPath });
  app.all("/", serve("body"));
  app.all("/pipeline", serve("pipeline"));
  app.all("/multi-exec", serve("transaction"));
  app.all("/stream", serve("stream"));
  app.all("/command", serve("url"));
  return app;
}

/**
 * This chooses the route, and gives hono its name in place of the path. Hono only answers HEAD and catches errors.
 *
 * Any path that is not listed here is a command. As a route `*`, that would match beside each of the others, and with
 * two matches hono uses promises. As a pattern that excludes the others, it doubles the time to route a command. Hono's
 * own `getPath` is of no use either way: it decodes the keys in a path, and knows no names in upper case.
 */
function getPath({ url }: Request): string {
  const { path } = targetOf(url);
  if (path === "") return "/";
  if (/^pipeline\/?$/i.test(path)) return "/pipeline";
  if (/^multi-exec\/?$/i.test(path)) return "/multi-exec";
  return /^(?:p?subscribe|monitor)(?:\/|$)/i.test(path) ? "/stream" : "/command";
}

const methods = ["GET", "HEAD", "POST", "PUT"];

/** A request that has been admitted. */
interface Call {
  readonly request: Request;
  readonly peer: HttpPeer;
  readonly target: Target;
  readonly caller: Caller;
  readonly format: Format;
}

class Rest {
  private readonly admission: Admission;
  private readonly runner: Runner;
  private readonly memory: HttpMemory;
  private readonly backlogs: Backlogs;
  private readonly runId: string;
  private resultCount = 0;

  constructor(private readonly node: Node) {
    this.admission = new Admission(node);
    this.runner = new Runner(node);
    this.memory = httpMemoryOf(node);
    this.backlogs = new Backlogs(this.memory);
    this.runId = node.system.randomHex(8);
  }

  serve(route: Route, request: Request, peer: HttpPeer): Response | Promise<Response> {
    const { headers, method } = request;
    const format = formatOf(headers);
    if (format instanceof RestRefusal) return this.respond(request, "json", format);
    const respond = (outcome: Outcome): Response => this.respond(request, format, outcome);
    if (method === "OPTIONS" && headers.has("access-control-request-method"))
      return respond(preflight(headers, this.node.configuration));
    if (!methods.includes(method))
      return respond(new RestRefusal(405, `ERR the method must be one of ${methods.join(", ")}`));
    const target = targetOf(request.url);
    const caller = this.admission.admit(headers, target.token, peer);
    if (caller instanceof RestRefusal) return respond(caller);
    const call = { request, peer, target, caller, format };
    if (route === "stream") return this.stream(call).then(respond);
    if (route === "transaction" && format === "resp2")
      return this.respond(request, "json", badRequest("/multi-exec does not answer in resp2"));
    const run = (body: Uint8Array): Response | Promise<Response> => this.run(route, call, body);
    const { arrivedBody }: HttpRequest = request;
    if (arrivedBody !== undefined) return run(arrivedBody);
    return request
      .bytes()
      .then(run, () => respond(badRequest("the body has not arrived completely")));
  }

  private run(route: Route, call: Call, body: Uint8Array): Response | Promise<Response> {
    const { request, format, caller, peer } = call;
    const { memory } = this;
    // The upload may have taken long.
    const commands = caller.holds() ? this.commandsOf(route, call, body) : revoked;
    if (commands instanceof RestRefusal) return this.respond(request, format, commands);
    const isAtomic = route === "transaction";
    const allowance = new Allowance(restReplyBytesMax, memory);
    const answer = this.runner.run(commands, { caller, peer, isAtomic, allowance });
    const finish = (replies: Answer): Response => {
      const replyBytes = allowance.takenBytes;
      allowance.release();
      const outcome = isAtomic || route === "pipeline" ? replies : onlyReply(replies);
      const response = this.respond(request, format, outcome, replyBytes);
      if (replyBytes > modestClientBytes) this.node.system.garbage?.add(replyBytes, replyBytes);
      return response;
    };
    if (!(answer instanceof Promise)) return finish(answer);
    const commandBytes = decodedBytes(
      body.length,
      commands.reduce((sum, { length }) => sum + length, 0),
    );
    memory.heldBytes += commandBytes;
    return answer.then((replies) => {
      memory.heldBytes -= commandBytes;
      return finish(replies);
    });
  }

  private commandsOf(
    route: Route,
    { request, target }: Call,
    body: Uint8Array,
  ): Words[] | RestRefusal {
    const commandsMax = this.node.configuration.get("http-rest-max-commands");
    const limits = { commandsMax, freeBytes: Math.max(this.memory.freeBytes, modestClientBytes) };
    if (route !== "url") {
      const isPacked = isMessagePack(request.headers.get("content-type"));
      return commandsInBody(body, isPacked, route !== "body", limits);
    }
    const words =
      refusalOfSize(body, { commands: 1, elements: 1 }, limits) ??
      wordsInUrl(target, latin1Text(body));
    return words instanceof RestRefusal ? words : [words];
  }

  private async stream({ request, peer, target, caller }: Call): Promise<Outcome> {
    const words = wordsInUrl(target);
    if (words instanceof RestRefusal) return words;
    if (request.method === "HEAD") return badRequest("an event stream needs GET or POST");
    if (caller.isReadOnly && words[0]?.toLowerCase() === "monitor")
      return new RestRefusal(400, readOnlyError("the 'monitor'"));
    const events = await new EventStream(this.node, peer, caller, words, this.backlogs).start();
    if (events instanceof RestRefusal) return events;
    const headers = this.headersFor(request, "text/event-stream");
    // nginx would collect the events.
    return new Response(events, { headers: { ...headers, "X-Accel-Buffering": "no" } });
  }

  /** `replyBytes` is the memory that the outcome itself takes. */
  private respond(request: Request, format: Format, outcome: Outcome, replyBytes = 0): Response {
    if (outcome instanceof Response) return outcome;
    const isRefusal = outcome instanceof RestRefusal;
    const bytesMax =
      replyBytes > modestClientBytes ? this.makeRoom(replyBytes) : Number.POSITIVE_INFINITY;
    const content = contentOf(
      format,
      isRefusal ? errorReply(outcome.text) : outcome,
      bytesMax,
      this.node.system.garbage,
    );
    if (content === undefined) {
      this.node.system.garbage?.add(bytesMax, bytesMax);
      return this.respond(request, format, noRoom);
    }
    if (typeof content !== "string") holdForTurn(this.node, lengthOf(content));
    const headers = this.headersFor(request, contentTypes[format]);
    const status = isRefusal ? outcome.status : 200;
    // The SDK sends it back to read its own writes. It needs no check, because commands go to the primary.
    if (!isRefusal) headers["Upstash-Sync-Token"] = `${this.runId}-${++this.resultCount}`;
    // Not Basic: a browser would ask the operator for the password, on behalf of any page.
    if (status === 401) headers["WWW-Authenticate"] = 'Bearer realm="atoll"';
    if (status === 405) headers["Allow"] = methods.join(", ");
    return new WholeResponse(status, headers, content).asResponse();
  }

  /**
   * Returns how long the response to long replies may be. Near the bound, it first frees what earlier ones have left.
   */
  private makeRoom(replyBytes: number): number {
    const { memory } = this;
    // The engine has had a copy, too.
    const leftBytes = Math.max(0, memory.workBytes - 2 * replyBytes);
    this.node.system.garbage?.collectAbove(
      Math.max(httpGarbageBytes / 4, leftBytes / 2 - replyBytes),
    );
    return Math.min(memory.roomBytes, memory.freeBytes - replyBytes, leftBytes);
  }

  private headersFor({ headers }: Request, type: string): Record<string, string> {
    const cors = corsHeaders(headers, this.node.configuration.get("http-rest-origins"));
    return { "Content-Type": type, "Cache-Control": "no-store", ...cors };
  }
}

type Outcome = RawReply | Answer | Response;

function onlyReply(answer: Answer): Outcome {
  if (answer instanceof RestRefusal) return answer;
  const error = errorIn(answer[0]);
  return error === undefined ? (answer[0] as RawReply) : new RestRefusal(400, error);
}
