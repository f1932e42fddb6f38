/**
 * Feeds events to the Sentinel core, and performs its effects over the RESP connections of `src/resp/`. Both the real
 * sentinel process and the simulator use it.
 */

import { assert, unreachable } from "../base/assert.ts";
import { sentinelReplyBytesMax } from "../base/limits.ts";
import type { LogLevel } from "../base/log.ts";
import type { Address } from "../base/net/address.ts";
import type { ReplyValue } from "../base/redis/reply.ts";
import { type Connect, Link, type LinkModules, type LinkSocket } from "../resp/link.ts";
import type { Reply } from "../resp/reply.ts";
import type { SentinelCore } from "./core.ts";
import type { Effect, SentinelEvent } from "./events.ts";
import { tickMs } from "./periods.ts";

/** The addresses are known when the socket is open. */
export interface SentinelSocket extends LinkSocket {
  readonly localIp: string;
  readonly remoteIp: string;
}

/** What a sentinel needs of its surroundings. No function may call back before it has returned. */
export interface SentinelHost extends LinkModules {
  readonly connect: Connect<SentinelSocket>;
  /** `ip` is empty if the name is unknown. */
  resolve(name: string, done: (ip: string) => void): void;
  /** Puts the core's state on disk. Returns false if that has failed. */
  save(): boolean;
  log(level: LogLevel, text: string): void;
  publish(channel: string, text: string): void;
  /** Starts a program without a shell. Returns undefined if it cannot be started. */
  runScript(
    argv: readonly string[],
    onEnd: (code: number, signal: number) => void,
  ): { readonly pid: number; kill(): void } | undefined;
  crash(): void;
}

type Action = Exclude<Effect, { type: "save" }>;

/** A connection that takes longer is tried anew: the kernel would wait ever longer between its own attempts. */
const connectMsMax = 5000;
const unsent: Reply = {
  type: "error",
  text: "ERR not sent, because the sentinel cannot save its vote",
  items: [],
};

export class SentinelDriver {
  private readonly links = new Map<number, Link>();
  /** When each link must be open. A timer for each attempt would leave thousands when many servers fail together. */
  private readonly connecting = new Map<number, number>();
  private readonly scripts = new Map<number, { kill(): void }>();
  /** Events that come while effects are performed. */
  private readonly waiting: SentinelEvent[] = [];
  private isBusy = false;
  /** The effects that wait for a save, in their order. Undefined while no save is due. */
  private held: Action[] | undefined;
  /** To the last command. */
  private answer: ReplyValue | undefined;

  constructor(
    readonly core: SentinelCore,
    private readonly host: SentinelHost,
  ) {}

  start(): void {
    const nowMs = this.host.clock.monotonicMs();
    for (const [link, dueMs] of this.connecting) if (nowMs >= dueMs) this.abandon(link);
    this.dispatch({ type: "tick" });
    this.host.system.after(tickMs, () => this.start());
  }

  /** Runs SENTINEL with these arguments. What the answer says is on disk. */
  command(words: readonly string[]): ReplyValue {
    // The core must first know whether earlier changes could be saved.
    this.saveAndRelease();
    this.dispatch({ type: "command", words });
    this.saveAndRelease();
    assert(this.answer !== undefined, "the core answers each command");
    return this.answer;
  }

  dispatch(event: SentinelEvent): void {
    this.waiting.push(event);
    if (!this.isBusy) this.handleWaiting();
  }

  private handleWaiting(): void {
    this.isBusy = true;
    for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift()) {
      for (const effect of this.core.handle(next, this.host.clock.monotonicMs())) {
        if (effect.type === "save") this.holdUntilSaved();
        else if (this.held !== undefined) this.held.push(effect);
        else this.perform(effect, true);
      }
    }
    this.isBusy = false;
  }

  /** All events of one turn share a save: when many groups change together, one for each would stall the sentinel. */
  private holdUntilSaved(): void {
    if (this.held !== undefined) return;
    this.held = [];
    this.host.system.after(0, () => this.saveAndRelease());
  }

  private saveAndRelease(): void {
    for (let { held } = this; held !== undefined; { held } = this) {
      this.held = undefined;
      this.isBusy = true;
      const isSaved = this.host.save();
      if (!isSaved) this.waiting.push({ type: "saveFailed" });
      for (const effect of held) this.perform(effect, isSaved);
      this.handleWaiting();
    }
  }

  private perform(effect: Action, isSaved: boolean): void {
    const { host, links } = this;
    switch (effect.type) {
      case "answer":
        this.answer = isSaved ? effect.reply : (effect.ifUnsaved ?? effect.reply);
        break;
      case "connect":
        this.connect(effect.link, effect.address);
        break;
      case "close":
        this.close(effect.link);
        break;
      case "send": {
        const { link, purpose } = effect;
        if (effect.needsSave && !isSaved)
          this.dispatch({ type: "reply", link, purpose, reply: unsent });
        else {
          links.get(link)?.request(effect.words, (reply) => {
            if (reply.type !== "loss") this.dispatch({ type: "reply", link, purpose, reply });
          });
        }
        break;
      }
      case "subscribe": {
        const { link, channel, command } = effect;
        // A refused subscription is a lost link: it shows as `disconnected`, and is tried again.
        const done = ({ type }: { type: string }): void => {
          if (type === "error") this.abandon(link);
        };
        links.get(link)?.subscribe("subscribe", channel, done, command);
        break;
      }
      case "resolve":
        host.resolve(effect.name, (ip) =>
          this.dispatch({ type: "resolved", name: effect.name, ip }),
        );
        break;
      case "log":
        host.log(effect.level, effect.text);
        break;
      case "publish":
        host.publish(effect.channel, effect.text);
        break;
      case "runScript":
        this.runScript(effect.id, effect.argv);
        break;
      case "killScript":
        this.scripts.get(effect.id)?.kill();
        break;
      case "crash":
        host.crash();
        break;
      default:
        unreachable(effect);
    }
  }

  private connect(link: number, { host, port }: Address): void {
    let socket: SentinelSocket;
    const options = {
      bytesMax: sentinelReplyBytesMax,
      onOpen: () => {
        this.connecting.delete(link);
        this.dispatch({ type: "opened", link, localIp: socket.localIp, remoteIp: socket.remoteIp });
      },
      onMessage: ({ items: [kind, , message] }: Reply) => {
        if (kind?.text === "message" && message)
          this.dispatch({ type: "hello", link, text: message.text });
      },
      onLoss: () => this.abandon(link),
    };
    const opened = new Link(options, this.host, (events) => {
      socket = this.host.connect(host, port, events);
      return socket;
    });
    this.links.set(link, opened);
    this.connecting.set(link, this.host.clock.monotonicMs() + connectMsMax);
  }

  private close(link: number): void {
    this.links.get(link)?.close();
    this.links.delete(link);
    this.connecting.delete(link);
  }

  private abandon(link: number): void {
    this.close(link);
    this.dispatch({ type: "lost", link });
  }

  private runScript(id: number, argv: readonly string[]): void {
    const onEnd = (code: number, signal: number): void => {
      this.scripts.delete(id);
      this.dispatch({ type: "scriptEnded", id, code, signal });
    };
    const script = this.host.runScript(argv, onEnd);
    if (script === undefined) onEnd(2, 0);
    else {
      this.scripts.set(id, script);
      this.dispatch({ type: "scriptStarted", id, pid: script.pid });
    }
  }
}
