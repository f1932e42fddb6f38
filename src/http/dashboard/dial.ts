/** Opens the dashboard's connections to nodes, and authenticates them as the user who is logged in to the dashboard. */

import { dashboardLoginMsMax } from "../../base/limits.ts";
import { splitAddress } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import { clientName, type Failure, type Words, wholeFleet } from "../../dashboard/protocol.ts";
import type { AnyNode } from "../../node/node.ts";
import { DirectClient } from "../../proxy/local-client.ts";
import type { SocketEvents } from "../../resp/link.ts";
import type { DashboardModules } from "../context.ts";
import { HttpLink, passBarrier } from "../http-link.ts";
import { answered, Channel, type Transport } from "./channel.ts";
import type { Session } from "./sessions.ts";
import type { Source } from "./source.ts";

/** Who connects to what. */
export interface Route {
  readonly session: Session;
  readonly source: Source;
  /** `wholeFleet`, `ownNode`, or the address of another node. */
  readonly target: string;
}

export const ownNode = "";

export function needsSocket({ target }: Route): boolean {
  return target !== ownNode && target !== wholeFleet;
}

export function dial({ node, connect }: DashboardModules, route: Route): Channel {
  if (needsSocket(route)) {
    const { host, port } = splitAddress(route.target);
    return new Channel((events) => connect(host, port, events));
  }
  let link: OwnLink | undefined;
  const channel = new Channel((events) => {
    link = new OwnLink(node, route, events);
    return link.transport;
  });
  const error = link?.open(channel);
  if (error !== undefined) channel.close(answered(error));
  return channel;
}

/** No command may be sent before this has succeeded: it would run as the default user. */
export async function logIn(channel: Channel, route: Route): Promise<Failure | undefined> {
  const { user, password } = route.session;
  const say = (words: Words): Promise<Answer> => answerTo(channel, words);
  if (needsSocket(route) && !route.source.isLocal) {
    const failure = await channel.untilOpen(dashboardLoginMsMax);
    if (failure !== undefined) return failure;
    // Protected mode there would keep this visitor out, but sees a local client.
    const answer = isLoopback(channel.transport.localIp) ? await say(["PING"]) : "NOAUTH";
    if (answer === undefined)
      return denied(
        "The node has no password, so only a browser on its own machine may access it.",
      );
    if (typeof answer !== "string") return answer;
    if (!answer.startsWith("NOAUTH")) return answered(answer);
  }
  const needsLogin = needsSocket(route) && (user !== "default" || password !== "");
  const login = needsLogin ? ["AUTH", user, password] : [];
  // Unlike CLIENT SETNAME, this needs no right.
  let answer = await say(["HELLO", "2", ...login, "SETNAME", clientName]);
  if (isUnknown(answer)) answer = needsLogin ? await say(login) : undefined;
  return failureOfLogin(answer);
}

/** A node keeps a connection logged in when its user is disabled, or its password removed. So each batch asks again. */
export async function logInAgain(
  channel: Channel,
  { session }: Route,
  msMax: number,
): Promise<Failure | undefined> {
  const login = ["AUTH", session.user, session.password];
  let answer = await answerTo(channel, login, msMax);
  if (isUnknown(answer)) answer = await answerTo(channel, ["HELLO", "2", ...login], msMax);
  // Without both commands, the connection has never logged in.
  return isUnknown(answer) ? undefined : failureOfLogin(answer);
}

/** The text of an error, or undefined for any other reply. */
type Answer = Failure | string | undefined;

async function answerTo(
  channel: Channel,
  words: Words,
  msMax = dashboardLoginMsMax,
): Promise<Answer> {
  const outcome = await channel.exchange([words], msMax);
  return "code" in outcome ? outcome : outcome.error;
}

function failureOfLogin(answer: Answer): Failure | undefined {
  if (typeof answer !== "string") return answer;
  // That error would quote the password.
  if (isUnknown(answer))
    return denied("Cannot log in, because the node accepts neither HELLO nor AUTH.");
  if (/^(?:WRONGPASS|NOAUTH)/.test(answer))
    return denied(
      "The node does not accept this user and password. Give all nodes the same users.",
    );
  if (answer.startsWith("DENIED"))
    return denied("The node is in protected mode. Give it a password.");
  return answer.startsWith("NOPERM") ? denied(answered(answer).text) : answered(answer);
}

function isUnknown(answer: unknown): boolean {
  return typeof answer === "string" && answer.startsWith("ERR unknown command");
}

function denied(text: string): Failure {
  return { code: "denied", text };
}

/** A client of this node, or of its plain front. */
class OwnLink extends HttpLink<AnyNode> {
  /** The addresses and ports in its replies must be those that the dashboard connects to. */
  readonly isInternal = true;
  private hasLostWrites = false;
  private channel: Channel | undefined;

  readonly transport: Transport = {
    localIp: "",
    write: (bytes) => this.write(bytes),
    close: () => this.destroy(),
    untilSafe: () => (this.node.journal.barrier.isActive ? this.untilSafe() : undefined),
  };

  constructor(
    node: AnyNode,
    private readonly route: Route,
    private readonly events: SocketEvents,
  ) {
    super(node, route.source.peer);
  }

  override get usesTls(): boolean {
    return this.node.configuration.get("tls-cluster");
  }

  get replyRoom(): number {
    return this.channel?.replyRoom ?? 0;
  }

  onReplyTooLarge(): void {
    this.channel?.onReplyTooLarge();
  }

  open(channel: Channel): string | undefined {
    this.channel = channel;
    const { user, password } = this.route.session;
    return this.admit(() =>
      this.route.target === ownNode
        ? DirectClient.openOrdinary(this.node, this, { user })
        : this.node.plain?.open(this, { user, password }),
    );
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (!this.isClosed && length > 0) this.events.onData(memory.subarray(offset, offset + length));
  }

  private async untilSafe(): Promise<string | undefined> {
    await passBarrier(this.node);
    return this.hasLostWrites ? "The node cannot write its append-only file." : undefined;
  }

  discardReplies(): void {
    this.hasLostWrites = true;
  }

  protected onClosed(): void {
    this.events.onClose("closed by the node");
  }
}
