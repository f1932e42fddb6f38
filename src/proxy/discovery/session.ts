/**
 * One connection to a site's Sentinel port. The port requires no login, so its commands never reach the engine, and all
 * per-connection state has small limits. Any password is accepted without being checked, so that the port cannot be
 * used to guess passwords.
 */

import { latin1Text } from "../../base/bytes/bytes.ts";
import {
  array,
  bulk,
  bulks,
  encodeReply,
  error,
  integer,
  nullValue,
  ok,
  push,
  type ReplyValue,
  simple,
} from "../../base/redis/reply.ts";
import { globMatch } from "../../base/text/glob.ts";
import { helpReply } from "../../commands/introspect.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import { syntaxError } from "../../node/commands/host-call.ts";
import { RequestReader } from "../spread/request.ts";
import { answerInfo, answerSentinel, type SiteView } from "./answers.ts";
import { ClientSettings } from "./client-settings.ts";
import { describeCommands, refusalOf } from "./commands.ts";
import type { NamedPort } from "./directory.ts";
import { isDetectorCommand, switchDelayMs } from "./switch-watch.ts";

const commandBytesMax = 16 * 1024;
const unreadBytesMax = 64 * 1024;
const subscriptionsMax = 64;
const nameBytesMax = 256;

export class DiscoverySession {
  private readonly settings: ClientSettings;
  private readonly reader = new RequestReader();
  private readonly channels = new Set<string>();
  private readonly patterns = new Set<string>();
  private isClosed = false;
  private speaksLikeIoredis = true;

  constructor(
    readonly link: ClientLink,
    id: number,
    private readonly commands: CommandTable,
    /** Returns undefined while the box has no answer. A command then ends the connection. */
    private readonly view: () => SiteView | undefined,
  ) {
    this.settings = new ClientSettings(link, id);
  }

  get subscriptionCount(): number {
    return this.channels.size + this.patterns.size;
  }

  get switchDelayMs(): number {
    return switchDelayMs(this.settings.library, this.speaksLikeIoredis);
  }

  receive(chunk: Uint8Array): void {
    const { reader } = this;
    for (let at = 0; at < chunk.length && !this.isClosed;) {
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
      const argv = request.kept().words();
      const isQuit = request.text(0).toLowerCase() === "quit";
      this.reader.consume();
      const view = this.view();
      if (view === undefined) this.end();
      else if (isQuit) this.end(ok);
      else this.run(view, argv);
    }
  }

  private run(view: SiteView, argv: readonly Uint8Array[]): void {
    this.speaksLikeIoredis &&= isDetectorCommand(argv);
    const found = this.commands.resolve(argv);
    const replies =
      "error" in found
        ? error(found.error)
        : (this.answer(view, found.row, argv) ?? refusalOf(found.row));
    const takesReply = this.settings.takesReply();
    for (const reply of [replies].flat()) if (takesReply || reply.kind === "push") this.send(reply);
  }

  /** Returns undefined for the commands that applications do not send. */
  private answer(
    view: SiteView,
    row: CommandRow,
    argv: readonly Uint8Array[],
  ): ReplyValue | ReplyValue[] | undefined {
    const { settings, commands } = this;
    const [command = "", subcommand] = row.fullName.split("|");
    const words = argv.slice(subcommand === undefined ? 1 : 2).map(latin1Text);
    const [first] = words;
    if (subcommand === "help") return helpReply(commands.lookup(command) ?? row);
    switch (command) {
      case "sentinel":
        return answerSentinel(view, row.name, first);
      case "info":
        return answerInfo(view, words);
      case "role":
        return array([bulk("sentinel"), bulks([view.name])]);
      case "hello":
        return settings.hello(words, view.version);
      case "auth":
        return words.length <= 2 ? ok : syntaxError;
      case "acl":
        return subcommand === "whoami" ? bulk("default") : undefined;
      case "client":
        return settings.answer(row.name, words);
      case "command":
        return describeCommands(commands, subcommand, words);
      case "ping":
        if (words.length > 1) return error("ERR wrong number of arguments for 'ping' command");
        if (settings.protocol === 2 && this.subscriptionCount > 0)
          return bulks(["pong", first ?? ""]);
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
        return undefined;
    }
  }

  private subscribe(command: string, names: Set<string>, words: readonly string[]): ReplyValue[] {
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
    const bytes = encodeReply(reply, this.settings.protocol);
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
