/** The dashboard of a node in this process. Its neighbours are in this process too, and its time moves when the test says so. */
import { WholeResponse } from "../../../../src/base/net/http-messages.ts";
import type { Batch } from "../../../../src/dashboard/protocol.ts";
import { createApp } from "../../../../src/http/app.ts";
import type { HttpModules, NodeSocket } from "../../../../src/http/context.ts";
import { Runner } from "../../../../src/http/dashboard/runner.ts";
import { Sessions } from "../../../../src/http/dashboard/sessions.ts";
import { Visit } from "../../../../src/http/dashboard/visit.ts";
import type { SocketEvents } from "../../../../src/resp/link.ts";
import { batchOf, DashboardClient, resultText } from "../../../support/dashboard/dashboard.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { nextTurn } from "../rest/support.ts";

export const own = "127.0.0.1:6379";
export const stranger = "192.0.2.7";

export async function turns(): Promise<void> {
  for (let count = 0; count < 8; count++) await nextTurn();
}

export class InnerNode {
  readonly node = wholeNode((action) => void setImmediate(action));
  private readonly admin = linkClient(this.node);

  /** Runs an inline command as a local client, and returns the bytes of the reply. */
  must(line: string): string {
    const reply = this.admin.say(line);
    if (reply.startsWith("-")) throw new Error(`${line}: ${reply}`);
    return reply;
  }

  /** Without the one of `must`. */
  get clients() {
    return [...this.node.clients].filter((client) => client !== this.admin.client);
  }
}

export class Neighbour extends InnerNode {
  /** It accepts connections, and reads nothing. */
  isFrozen = false;
  dialCount = 0;
  /** Where its clients come from. */
  sourceIp = "127.0.0.1";

  accept(events: SocketEvents): NodeSocket {
    const { lifecycle, execution } = this.node;
    const ignore = (): undefined => undefined;
    const destroy = (): void => void setImmediate(() => events.onClose("Connection reset by peer"));
    this.dialCount++;
    const client = lifecycle.open({
      remoteAddress: `${this.sourceIp}:1`,
      localAddress: "",
      fileDescriptor: -1,
      unixSocket: false,
      pendingBytes: 0,
      pendingCount: 0,
      offer: () => 0,
      pauseReading: ignore,
      resumeReading: ignore,
      closeAfterSending: destroy,
      destroy,
      send: (memory, at, length) => events.onData(memory.subarray(at, at + length)),
    })!;
    setImmediate(() => events.onOpen());
    return {
      localIp: this.sourceIp,
      unsentBytes: 0,
      write: (bytes) =>
        void setImmediate(() => this.isFrozen || client.closed || execution.receive(client, bytes)),
      close: () => void setImmediate(() => lifecycle.close(client)),
    };
  }
}

export class Rig extends InnerNode {
  /** Each port of its host is this node. */
  private other: Neighbour | undefined;
  private readonly modules: HttpModules = {
    node: this.node,
    certificateExpiryMs: new Map(),
    connect: (_host, _port, events) => this.neighbour.accept(events),
  };
  private readonly app = createApp(this.modules);
  private readonly runner = new Runner(this.modules);
  private readonly sessions = new Sessions(this.node, (session) => this.runner.end(session));
  private nowMs = 1e9;
  private timers: { atMs: number; action: () => void }[] = [];

  constructor(settings = "") {
    super();
    this.node.clock.steadyMs = () => this.nowMs;
    this.node.system.after = (ms, action) =>
      void this.timers.push({ atMs: this.nowMs + ms, action });
    this.must(`CONFIG SET http-dashboard yes ${settings}`);
  }

  get neighbour(): Neighbour {
    this.other ??= new Neighbour();
    return this.other;
  }

  get timerCount(): number {
    return this.timers.length;
  }

  async pass(milliseconds: number): Promise<void> {
    await turns();
    const endMs = this.nowMs + milliseconds;
    for (;;) {
      const [next] = this.timers.sort((left, right) => left.atMs - right.atMs);
      if (next === undefined || next.atMs > endMs) break;
      this.timers.shift();
      this.nowMs = next.atMs;
      next.action();
      await nextTurn();
    }
    this.nowMs = endMs;
    await turns();
  }

  async fetch(request: Request, from = "127.0.0.1", usesTls = false): Promise<Response> {
    const response: unknown = await this.app.fetch(request, { ...peerAt(from), usesTls });
    if (!(response instanceof WholeResponse)) return response as Response;
    return new Response(response.content || null, response as ResponseInit);
  }

  client(from?: string, headers: Record<string, string> = {}): DashboardClient {
    return new DashboardClient(8080, headers, (request) => this.fetch(request, from));
  }

  /** Returns a visitor for whom all addresses are known. */
  visitor(user = "default", password = "", from = "127.0.0.1") {
    const source = {
      peer: peerAt(from),
      isLocal: from === "127.0.0.1",
      port: "1",
      isSecure: false,
    };
    const session = this.sessions.logIn(user, password, source);
    const visit = new Visit(session, source, this.modules, this.runner);
    const runAll = async (batches: Batch[]) =>
      (await visit.run(batches, async () => true)).map(resultText);
    const run = async (...args: Parameters<typeof batchOf>) =>
      (await runAll([batchOf(...args)]))[0]!;
    return { visit, run, runAll };
  }
}

function peerAt(ip: string) {
  return {
    remoteIp: ip,
    remoteAddress: `${ip}:5000`,
    localAddress: "127.0.0.1:8080",
    usesTls: false,
  };
}

/** Returns the status and the text of a refusal, or 200. */
export async function outcomeOf(
  client: DashboardClient,
  name = "may",
  input: unknown = [],
  headers: Record<string, string> = {},
): Promise<string> {
  const { status, output } = await client.post(name, input, headers);
  return status === 200 ? "200" : `${status} ${(output as { error: string }).error}`;
}
