/**
 * HELLO and CLIENT for one connection to a site's Sentinel port. Libraries greet a sentinel as they greet a data
 * server, and some give up at the first error. Settings that concern keys have no effect, because there are no keys.
 */
import {
  bulk,
  bulkMap,
  bulks,
  emptyArray,
  error,
  integer,
  nullValue,
  ok,
  type Protocol,
  type ReplyValue,
  set,
  verbatim,
} from "../../base/redis/reply.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import { nameFault } from "../../node/commands/client-name.ts";
import { notAnInteger, parseNumber, syntaxError } from "../../node/commands/host-call.ts";

const trackingFlags = ["bcast", "optin", "optout", "noloop"];

interface Tracking {
  readonly flags: readonly string[];
  readonly redirect: number;
  readonly prefixes: readonly string[];
}

const noTracking: Tracking = { flags: ["off"], redirect: -1, prefixes: [] };

/** Each setting is taken from a single command, so the limit on commands also bounds its size. */
export class ClientSettings {
  protocol: Protocol = 2;
  library = "";
  private libraryVersion = "";
  private name = "";
  private tracking = noTracking;
  /** The number of commands, including the present one, that get no reply because of CLIENT REPLY. */
  private silentCount = 0;

  constructor(
    private readonly link: ClientLink,
    private readonly id: number,
  ) {}

  /** Called once after each command. Returns false if its reply must be dropped. */
  takesReply(): boolean {
    if (this.silentCount === 0) return true;
    this.silentCount--;
    return false;
  }

  hello(words: readonly string[], version: string): ReplyValue {
    const protocol = parseNumber(words[0] ?? `${this.protocol}`);
    if (protocol === undefined)
      return error("ERR Protocol version is not an integer or out of range");
    if (protocol !== 2 && protocol !== 3) return error("NOPROTO unsupported protocol version");
    let { name } = this;
    for (let at = 1; at < words.length; at++) {
      const option = words[at]?.toLowerCase();
      if (option === "auth" && at + 2 < words.length) at += 2;
      else if (option === "setname" && at + 1 < words.length) name = words[++at] ?? "";
      else return error(`ERR Syntax error in HELLO option '${words[at]}'`);
    }
    const fault = nameFault(name);
    if (fault !== undefined) return fault;
    this.name = name;
    this.protocol = protocol;
    return bulkMap([
      ["server", bulk("redis")],
      ["version", bulk(version)],
      ["proto", integer(protocol)],
      ["id", integer(this.id)],
      ["mode", bulk("sentinel")],
      ["modules", emptyArray],
    ]);
  }

  /** Returns undefined for the subcommands that would show or affect other clients. */
  answer(subcommand: string, words: readonly string[]): ReplyValue | undefined {
    const [first = "", second = ""] = words;
    const choice = first.toLowerCase();
    switch (subcommand) {
      case "id":
        return integer(this.id);
      case "info":
        return this.describe();
      case "setname":
        return this.setName(first);
      case "getname":
        return this.name === "" ? nullValue : bulk(this.name);
      case "setinfo":
        return this.setInfo(first, second);
      case "capa":
        return ok;
      case "no-evict":
      case "no-touch":
        return choice === "on" || choice === "off" ? ok : syntaxError;
      case "reply":
        return this.setReplyMode(choice);
      case "tracking":
        return this.setTracking(choice, words.slice(1));
      case "caching":
        return choice === "yes" || choice === "no" ? ok : syntaxError;
      case "getredir":
        return integer(this.tracking.redirect);
      case "trackinginfo":
        return bulkMap([
          ["flags", set(this.tracking.flags.map(bulk))],
          ["redirect", integer(this.tracking.redirect)],
          ["prefixes", bulks(this.tracking.prefixes)],
        ]);
      default:
        return undefined;
    }
  }

  private describe(): ReplyValue {
    const { remoteAddress, localAddress } = this.link;
    return verbatim(
      `id=${this.id} addr=${remoteAddress} laddr=${localAddress} name=${this.name} db=0 user=default ` +
        `resp=${this.protocol} lib-name=${this.library} lib-ver=${this.libraryVersion}\n`,
    );
  }

  private setName(name: string): ReplyValue {
    const fault = nameFault(name);
    if (fault === undefined) this.name = name;
    return fault ?? ok;
  }

  private setInfo(attribute: string, value: string): ReplyValue {
    if (!/^lib-(?:name|ver)$/i.test(attribute))
      return error(`ERR Unrecognized option '${attribute}'`);
    const fault = nameFault(value, attribute);
    if (fault !== undefined) return fault;
    if (attribute.toLowerCase() === "lib-name") this.library = value;
    else this.libraryVersion = value;
    return ok;
  }

  private setReplyMode(mode: string): ReplyValue {
    if (mode === "on") this.silentCount = 0;
    else if (mode === "off") this.silentCount = Number.POSITIVE_INFINITY;
    else if (mode === "skip") this.silentCount = Math.max(this.silentCount, 2);
    else return syntaxError;
    return ok;
  }

  private setTracking(choice: string, options: readonly string[]): ReplyValue {
    const given = new Set<string>();
    const prefixes: string[] = [];
    let redirect: number | undefined = 0;
    for (let at = 0; at < options.length; at++) {
      const option = options[at]?.toLowerCase() ?? "";
      const hasValue = at + 1 < options.length;
      if (option === "prefix" && hasValue) prefixes.push(options[++at] ?? "");
      else if (option === "redirect" && hasValue) redirect = parseNumber(options[++at] ?? "");
      else if (trackingFlags.includes(option)) given.add(option);
      else return syntaxError;
    }
    if (redirect === undefined) return notAnInteger;
    if (choice !== "on" && choice !== "off") return syntaxError;
    const flags = ["on", ...trackingFlags.filter((flag) => given.has(flag))];
    this.tracking = choice === "on" ? { flags, redirect, prefixes } : noTracking;
    return ok;
  }
}
