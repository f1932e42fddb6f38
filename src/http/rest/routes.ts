/** The routes of `http-rest`, as the SDK `@upstash/redis` and Upstash's documentation use them. */
import type { Context } from "hono";
import { Hono } from "hono/tiny";
import { latin1Text } from "../../base/bytes.ts";
import { type HttpRequest, WholeResponse } from "../../base/http-messages.ts";
import type { HttpPeer } from "../../base/http-peer.ts";
import type { Node } from "../../node/node.ts";
import type { Reply } from "../../resp/reply.ts";
import type { HttpEnv } from "../context.ts";
import { Admission, type Caller } from "./admission.ts";
import { commandsInBody } from "./bodies.ts";
import { corsHeaders, preflight } from "./browsers.ts";
import { EventStream } from "./events.ts";
import {
  bodyOf,
  contentTypes,
  errorReply,
  type Format,
  formatOf,
  isMessagePack,
} from "./formats.ts";
import { readOnlyError } from "./policy.ts";
import { badRequest, Refusal } from "./refusal.ts";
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
 * Any path that is not listed here is a command. As a route `*`, that would match beside each of the others, and with two
 * matches hono uses promises. As a pattern that excludes the others, it doubles the time to route a command. Hono's own
 * `getPath` is of no use either way: it decodes the keys in a path, and knows no names in upper case.
 */
function getPath({ url }: Request): string {
  const { path } = targetOf(url);
  if (/^(?:|(?:pipeline|multi-exec)\/?)$/i.test(path)) return `/${path.toLowerCase()}`;
  return /^(?:p?subscribe|monitor)(?:\/|$)/i.test(path) ? "/stream" : "/command";
}

const methods = ["GET", "HEAD", "POST", "PUT"];

/** A request that has been admitted. */
interface Call {
  readonly request: Request;
  readonly peer: HttpPeer;
  readonly target: Target;
  readonly caller: Caller;
}

class Rest {
  private readonly admission: Admission;
  private readonly runner: Runner;
  private readonly runId: string;
  private resultCount = 0;

  constructor(private readonly node: Node) {
    this.admission = new Admission(node);
    this.runner = new Runner(node);
    this.runId = node.system.randomHex(8);
  }

  serve(route: Route, request: Request, peer: HttpPeer): Response | Promise<Response> {
    const { headers, method } = request;
    const format = formatOf(headers);
    if (format instanceof Refusal) return this.respond(request, "json", format);
    const respond = (outcome: Outcome): Response => this.respond(request, format, outcome);
    if (method === "OPTIONS" && headers.has("access-control-request-method"))
      return respond(preflight(headers, this.node.configuration));
    if (!methods.includes(method))
      return respond(new Refusal(405, `ERR the method must be one of ${methods.join(", ")}`));
    const target = targetOf(request.url);
    const caller = this.admission.admit(headers, target.token, peer);
    if (caller instanceof Refusal) return respond(caller);
    const call = { request, peer, target, caller };
    if (route === "stream") return this.stream(call).then(respond);
    if (route === "transaction" && format === "resp2")
      return this.respond(request, "json", badRequest("/multi-exec does not answer in resp2"));
    const run = (body: Uint8Array): Response | Promise<Response> => {
      const outcome = this.run(route, call, body);
      return outcome instanceof Promise ? outcome.then(respond) : respond(outcome);
    };
    if (method === "GET" || method === "HEAD") return run(noBody);
    const { arrivedBody }: HttpRequest = request;
    if (arrivedBody !== undefined) return run(arrivedBody);
    return request
      .bytes()
      .then(run, () => respond(badRequest("the body has not arrived completely")));
  }

  private run(route: Route, call: Call, body: Uint8Array): Outcome | Promise<Outcome> {
    const { caller, peer } = call;
    // The upload may have taken long.
    if (!caller.holds()) return new Refusal(401, "WRONGPASS the credentials are no longer valid.");
    const commands = commandsOf(route, call, body);
    if (commands instanceof Refusal) return commands;
    const countMax = this.node.configuration.get("http-rest-max-commands");
    if (commands.length > countMax) {
      const cause = `the request has ${commands.length} commands, and http-rest-max-commands is ${countMax}`;
      return new Refusal(413, `ERR ${cause}`);
    }
    const answer = this.runner.run(commands, route === "transaction", caller, peer);
    if (route === "pipeline" || route === "transaction") return answer;
    return answer instanceof Promise ? answer.then(onlyReply) : onlyReply(answer);
  }

  private async stream({ request, peer, target, caller }: Call): Promise<Outcome> {
    const words = wordsInUrl(target);
    if (words instanceof Refusal) return words;
    if (request.method === "HEAD") return badRequest("an event stream needs GET or POST");
    if (caller.isReadOnly && words[0]?.toLowerCase() === "monitor")
      return new Refusal(400, readOnlyError("the 'monitor'"));
    const events = await new EventStream(this.node, peer, caller, words).start();
    if (events instanceof Refusal) return events;
    const headers = this.headersFor(request, "text/event-stream");
    // nginx would collect the events.
    return new Response(events, { headers: { ...headers, "X-Accel-Buffering": "no" } });
  }

  private respond(request: Request, format: Format, outcome: Outcome): Response {
    if (outcome instanceof Response) return outcome;
    const headers = this.headersFor(request, contentTypes[format]);
    if (!(outcome instanceof Refusal)) {
      // The SDK sends it back to read its own writes. It needs no check, because commands go to the primary.
      headers["Upstash-Sync-Token"] = `${this.runId}-${++this.resultCount}`;
      return new WholeResponse(200, headers, bodyOf(format, outcome)).asResponse();
    }
    const { status, text } = outcome;
    // Not Basic: a browser would ask the operator for the password, on behalf of any page.
    if (status === 401) headers["WWW-Authenticate"] = 'Bearer realm="atoll"';
    if (status === 405) headers["Allow"] = methods.join(", ");
    return new WholeResponse(status, headers, bodyOf(format, errorReply(text))).asResponse();
  }

  private headersFor({ headers }: Request, type: string): Record<string, string> {
    const cors = corsHeaders(headers, this.node.configuration);
    return { "Content-Type": type, "Cache-Control": "no-store", ...cors };
  }
}

type Outcome = Reply | Reply[] | Refusal | Response;

const noBody = new Uint8Array(0);

function commandsOf(route: Route, { request, target }: Call, body: Uint8Array): Words[] | Refusal {
  if (route !== "url")
    return commandsInBody(
      body,
      isMessagePack(request.headers.get("content-type")),
      route !== "body",
    );
  const words = wordsInUrl(target, latin1Text(body));
  return words instanceof Refusal ? words : [words];
}

function onlyReply(answer: Reply[] | Refusal): Outcome {
  if (answer instanceof Refusal) return answer;
  const reply = answer[0] as Reply;
  return reply.type === "error" ? new Refusal(400, reply.text) : reply;
}
