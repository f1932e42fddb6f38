/** The routes of `http-dashboard`: the page, and the calls of `src/dashboard/protocol.ts`. */
import { encode } from "@msgpack/msgpack";
import { Hono } from "hono/tiny";
import { apiPath, WholeResponse } from "../../base/net/http-messages.ts";
import type { HttpPeer } from "../../base/net/http-peer.ts";
import { atollVersion } from "../../base/version.ts";
import { apiType, type OutputOf } from "../../dashboard/protocol.ts";
import type { DashboardModules, HttpEnv } from "../context.ts";
import { createCalls, type Handler } from "./calls.ts";
import { bodyOf, credentials, inputIn } from "./inputs.ts";
import { pageFiles, safetyHeaders } from "./page.ts";
import { Runner } from "./runner.ts";
import { type Session, Sessions, TooManyAttempts } from "./sessions.ts";
import { type Source, sourceOf } from "./source.ts";
import { Visit } from "./visit.ts";
import { CallRefusal } from "./visitor.ts";

export function createDashboard(modules: DashboardModules): Hono<HttpEnv> {
  // A path may end in a slash.
  const app = new Hono<HttpEnv>({ strict: false });
  for (const [path, file] of Object.entries(pageFiles()))
    app.get(path, ({ req }) => file.respond(req.raw.headers).asResponse());
  const api = new Api(modules);
  app.post(`${apiPath}:name`, ({ req, env }) => api.serve(req.param("name"), req.raw, env));
  app.notFound((context) => context.text("Not found. The dashboard is at /.\n", 404));
  return app;
}

class Api {
  private readonly runner: Runner;
  private readonly sessions: Sessions;
  private readonly calls: ReadonlyMap<string, Handler>;
  private readonly visits = new WeakMap<Session, Visit>();

  constructor(private readonly modules: DashboardModules) {
    this.runner = new Runner(modules);
    this.sessions = new Sessions(modules.node, (session) => this.runner.end(session));
    this.calls = createCalls(modules);
  }

  async serve(name: string, request: Request, peer: HttpPeer): Promise<Response> {
    try {
      const source = sourceOf(request.headers, peer, this.modules.node.configuration);
      return await this.answer(name, request, source);
    } catch (reason) {
      if (!(reason instanceof CallRefusal)) throw reason;
      const wait = reason instanceof TooManyAttempts && { "Retry-After": String(reason.seconds) };
      return respond({ error: reason.message }, { ...wait }, reason.status);
    }
  }

  private async answer(name: string, request: Request, source: Source): Promise<Response> {
    const { sessions } = this;
    const tokens = tokensIn(request.headers, source);
    const session = sessions.find(tokens, source);
    // A page whose login has ended must not go on as the default user without knowing it.
    const isOutdated = session?.token === "" && tokens.some((token) => token !== "");
    if (name === "session") {
      const headers = isOutdated ? { "Set-Cookie": cookie(undefined, source) } : {};
      return respond(session && this.describe(session), headers);
    }
    if (name === "login" || name === "logout") {
      const input = name === "login" && inputIn(await bodyOf(request, false), credentials);
      const next = input ? sessions.logIn(input.user, input.password, source) : undefined;
      if (session?.token) sessions.end(session);
      return respond(next && this.describe(next), { "Set-Cookie": cookie(next, source) });
    }
    if (session === undefined || isOutdated) throw mustLogIn();
    const handler = this.calls.get(name);
    if (handler === undefined)
      throw new CallRefusal(
        404,
        "The node does not know this dashboard API call. Reload the page.",
      );
    const body = await bodyOf(request, true);
    // The upload may have taken long.
    if (session.hasEnded) throw mustLogIn();
    return respond(await handler(this.visitOf(session, source), body));
  }

  private visitOf(session: Session, source: Source): Visit {
    const last = this.visits.get(session);
    if (last?.source.peer.remoteIp === source.peer.remoteIp) return last;
    const visit = new Visit(session, source, this.modules, this.runner);
    this.visits.set(session, visit);
    return visit;
  }

  private describe({ user, token }: Session): OutputOf<"login"> {
    const { node, context } = this.modules;
    const mode = context ? "sentinel" : node.cluster ? "cluster" : "standalone";
    return { user, hasLoggedIn: token !== "", mode, version: atollVersion };
  }
}

function mustLogIn(): CallRefusal {
  return new CallRefusal(401, "Please log in.");
}

function respond(output: unknown, more: Record<string, string> = {}, status = 200): Response {
  const headers = {
    ...safetyHeaders,
    "Content-Type": apiType,
    "Cache-Control": "no-store",
    ...more,
  };
  return new WholeResponse(status, headers, encode(output, { ignoreUndefined: true })).asResponse();
}

/** Browsers send a cookie to all ports of its host, and several nodes may share one. */
function cookieName({ port }: Source): string {
  return `atoll-${port}`;
}

/** Without `Path` it goes only to the calls, also below a path of a proxy. */
function cookie(session: Session | undefined, source: Source): string {
  const value = session?.token ?? "; Max-Age=0";
  return `${cookieName(source)}=${value}; HttpOnly; SameSite=Strict${source.isSecure ? "; Secure" : ""}`;
}

function tokensIn(headers: Headers, source: Source): string[] {
  const start = `${cookieName(source)}=`;
  const pairs = headers.get("cookie")?.split(/[;,] */) ?? [];
  return pairs.filter((pair) => pair.startsWith(start)).map((pair) => pair.slice(start.length));
}
