/**
 * One connection to a site's Sentinel port. The port requires no login, so its commands never reach the engine, and all
 * per-connection state has small limits. Any password is accepted without being checked, so that the port cannot be
 * used to guess passwords.
 */

import {
  array,
  bulk,
  bulkMap,
  bulks,
  emptyArray,
  encodeReply,
  error,
  integer,
  nullValue,
  ok,
  type Protocol,
  push,
  type ReplyValue,
  simple,
} from "../../base/redis/reply.ts";
import { globMatch } from "../../base/text/glob.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import { RequestReader } from "../spread/request.ts";
import { answerInfo, answerSentinel, refusal, type SiteView, wrongCount } from "./answers.ts";
import type { NamedPort } from "./directory.ts";

const commandBytesMax = 16 * 1024;
const unreadBytesMax = 64 * 1024;
const subscriptionsMax = 64;
const nameBytesMax = 256;

export class DiscoverySession {
  library = "";
  private readonly reader = new RequestReader();
  private readonly channels = new Set<string>();
  private readonly patterns = new Set<string>();
  private protocol: Protocol = 2;
  private isClosed = false;

  constructor(
    readonly link: ClientLink,
    private readonly id: number,
    private readonly view: () => SiteView | undefined,
  ) {}

  get subscriptionCount(): number {
    return this.channels.size + this.patterns.size;
  }

  receive(chunk: Uint8Array): void {
    const { reader } = this;
    for (let at = 0; at < chunk.length && !this.isClosed; ) {
      const part = chunk.subarray(at, at + commandBytesMax - reader.length);
      at += part.length;
      reader.push(part);
      this.runCommands();
      if (reader.isMalformed || reader.length >= commandBytesMax)
        this.end(
          error(
            `ERR Protocol error: the command is malformed, or longer than ${commandBytesMax} bytes`,
          ),
        );
    }
  }

  publishSwitch(name: string, from: NamedPort, to: NamedPort): void {
    const address = `${to.host} ${to.port}`;
    this.publish("+switch-master", `${name} ${from.host} ${from.port} ${address}`);
    // `-sdown` announces that the new primary is up. The npm package `redis` looks up the primary again after this
    // event, but not after `+switch-master`.
    this.publish("-sdown", `master ${name} ${address}`);
  }

  private publish(channel: string, text: string): void {
    if (this.channels.has(channel)) this.send(push(["message", channel, text].map(bulk)));
    for (const pattern of this.patterns) {
      if (globMatch(pattern, channel))
        this.send(push(["pmessage", pattern, channel, text].map(bulk)));
    }
  }

  private runCommands(): void {
    while (!this.isClosed) {
      const request = this.reader.peek(commandBytesMax, true);
      if (request === undefined) return;
      const [name = "", ...words] = Array.from({ length: request.count }, (_, at) =>
        request.text(at),
      );
      this.reader.consume();
      const command = name.toLowerCase();
      const view = this.view();
      if (view === undefined) this.end();
      else if (command === "quit") this.end(ok);
      else for (const reply of [this.answer(view, command, words)].flat()) this.send(reply);
    }
  }

  private answer(
    view: SiteView,
    command: string,
    words: readonly string[],
  ): ReplyValue | ReplyValue[] {
    const [first] = words;
    switch (command) {
      case "sentinel":
        return answerSentinel(view, words);
      case "info":
        return answerInfo(view, words);
      case "role":
        return array([bulk("sentinel"), bulks([view.name])]);
      case "hello":
        return this.hello(view, first);
      case "auth":
        return words.length === 1 || words.length === 2 ? ok : wrongCount(command);
      case "client":
        if (/^lib-name$/i.test(words[1] ?? "")) this.library = words[2] ?? "";
        if (/^id$/i.test(first ?? "")) return integer(this.id);
        // Libraries send SETNAME and SETINFO when they connect. The values are discarded, because this port has no
        // CLIENT LIST to show them.
        return /^set(?:name|info)$/i.test(first ?? "") ? ok : refusal;
      case "ping":
        if (this.protocol === 2 && this.subscriptionCount > 0) return bulks(["pong", first ?? ""]);
        return first === undefined ? simple("PONG") : bulk(first);
      case "subscribe":
        return this.subscribe(command, this.channels, words);
      case "psubscribe":
        return this.subscribe(command, this.patterns, words);
      case "unsubscribe":
        return this.unsubscribe(command, this.channels, words);
      case "punsubscribe":
        return this.unsubscribe(command, this.patterns, words);
      default:
        return refusal;
    }
  }

  private hello(view: SiteView, wanted = `${this.protocol}`): ReplyValue {
    if (wanted !== "2" && wanted !== "3") return error("NOPROTO unsupported protocol version");
    this.protocol = wanted === "2" ? 2 : 3;
    return bulkMap([
      ["server", bulk("redis")],
      ["version", bulk(view.version)],
      ["proto", integer(this.protocol)],
      ["id", integer(this.id)],
      ["mode", bulk("sentinel")],
      ["modules", emptyArray],
    ]);
  }

  private subscribe(command: string, names: Set<string>, words: readonly string[]): ReplyValue[] {
    if (words.length === 0) return [wrongCount(command)];
    const added = new Set(words).difference(names);
    if (
      this.subscriptionCount + added.size > subscriptionsMax ||
      words.some(({ length }) => length > nameBytesMax)
    )
      return [
        error(
          `ERR This port allows ${subscriptionsMax} subscriptions, each of at most ${nameBytesMax} bytes`,
        ),
      ];
    return words.map((name) => {
      names.add(name);
      return this.confirmation(command, bulk(name));
    });
  }

  private unsubscribe(command: string, names: Set<string>, words: readonly string[]): ReplyValue[] {
    const removed = words.length > 0 ? words : [...names];
    if (removed.length === 0) return [this.confirmation(command, nullValue)];
    return removed.map((name) => {
      names.delete(name);
      return this.confirmation(command, bulk(name));
    });
  }

  private confirmation(command: string, name: ReplyValue): ReplyValue {
    return push([bulk(command), name, integer(this.subscriptionCount)]);
  }

  private send(reply: ReplyValue): void {
    if (this.isClosed) return;
    const bytes = encodeReply(reply, this.protocol);
    this.isClosed = this.link.pendingBytes + bytes.length > unreadBytesMax;
    if (this.isClosed) this.link.destroy();
    else this.link.send(bytes, 0, bytes.length);
  }

  end(lastReply?: ReplyValue): void {
    if (lastReply !== undefined) this.send(lastReply);
    if (!this.isClosed) this.link.closeAfterSending();
    this.isClosed = true;
  }
}
