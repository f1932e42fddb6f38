/** Decides when to notify one client of a site's Sentinel port that the primary's address has changed. */
import { latin1Text } from "../../base/bytes/bytes.ts";
import type { NamedPort } from "./directory.ts";

/**
 * With its `failoverDetector` option, ioredis gives up for good if the event arrives while it looks up the primary. It
 * does that several times in the first second after it has lost its connection, which is when a quick failover ends.
 * After this delay it has usually reconnected, and needs the event only if its old connection hangs.
 */
const ioredisDelayMs = 2000;

/**
 * Returns the delay of the event for a client with this `LIB-NAME`. It is 0 for most, because libraries such as Jedis
 * keep dialing the old address until they get the event. Older versions of ioredis send no name, so they are recognized
 * by their commands.
 */
export function switchDelayMs(library: string, speaksLikeIoredis: boolean): number {
  const isIoredis = library === "" ? speaksLikeIoredis : /^io(?:redis|valkey)/.test(library);
  return isIoredis ? ioredisDelayMs : 0;
}

/**
 * The failover detector of ioredis only logs in and subscribes, in lower case. Jedis uses upper case, and go-redis also
 * sends pings.
 */
export function isDetectorCommand(argv: readonly Uint8Array[]): boolean {
  const [name, first] = argv.slice(0, 2).map(latin1Text);
  if (name === "subscribe") return argv.length === 2 && first === "+switch-master";
  return name === "auth" || (name === "client" && first === "setname");
}

export class SwitchWatch {
  /** The time since which the box has continuously reported an address other than `known`. */
  private changedMs: number | undefined;

  /** `known` starts as the address that the box reported when the client connected. */
  constructor(private known: NamedPort | undefined) {}

  /** `to` is the address that the box reports now. Returns the former address if the change is to be published now. */
  check(to: NamedPort, nowMs: number, delayMs: number): NamedPort | undefined {
    this.known ??= to;
    const from = this.known;
    if (from.host === to.host && from.port === to.port) {
      this.changedMs = undefined;
      return undefined;
    }
    this.changedMs ??= nowMs;
    if (nowMs - this.changedMs < delayMs) return undefined;
    this.known = to;
    this.changedMs = undefined;
    return from;
  }
}
