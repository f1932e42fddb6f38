/** Finds and caches the subscriptions that match a pub/sub channel. */
import { latin1Part } from "../../base/bytes/bytes.ts";
import { routeNameBytesMax, routesMax } from "../../base/limits.ts";
import { GlobSieve, globMatch } from "../../base/text/glob.ts";
import type { Topic, Topics } from "./topics.ts";

/** With only this many pattern subscriptions, matching them all is faster than caching the result for each channel. */
const fewPatterns = 8;
const sieve = new GlobSieve();

/**
 * Finds who gets the messages of a channel: its own listeners first, then those of patterns, in the order of the
 * patterns.
 */
export class Routes<Listener extends object> {
  private readonly known = new Map<string, readonly Topic<Listener>[]>();
  private version = 0;
  private patternList: readonly Topic<Listener>[] = [];
  private patternsVersion = 0;
  private lastName = "";
  private lastRoute: readonly Topic<Listener>[] = [];

  constructor(
    private readonly channels: Topics<Listener>,
    private readonly patterns?: Topics<Listener>,
  ) {}

  of(bytes: Uint8Array, at: number, length: number): readonly Topic<Listener>[] {
    const { known } = this;
    const version = this.channels.version + (this.patterns?.version ?? 0);
    if (version !== this.version) this.forget(version);
    else if (this.isLast(bytes, at, length)) return this.lastRoute;
    const name = latin1Part(bytes, at, at + length);
    // A long name is not kept, because it may be used only once.
    if (length > routeNameBytesMax) return this.find(name);
    const stored = known.size === 0 ? undefined : known.get(name);
    const route = stored ?? this.find(name);
    if (stored === undefined && this.patternList.length > fewPatterns) {
      if (known.size >= routesMax) known.clear();
      known.set(name, route);
    }
    this.lastName = name;
    this.lastRoute = route;
    return route;
  }

  private forget(version: number): void {
    const { patterns } = this;
    this.version = version;
    this.known.clear();
    this.lastName = "";
    if (patterns === undefined || patterns.version === this.patternsVersion) return;
    this.patternsVersion = patterns.version;
    this.patternList = [...patterns];
  }

  private isLast(bytes: Uint8Array, at: number, length: number): boolean {
    const name = this.lastName;
    if (name.length !== length || length === 0) return false;
    for (let index = length - 1; index >= 0; index--)
      if (name.charCodeAt(index) !== bytes[at + index]) return false;
    return true;
  }

  private find(name: string): readonly Topic<Listener>[] {
    const own = this.channels.size === 0 ? undefined : this.channels.get(name);
    const route = own === undefined ? [] : [own];
    const areFew = this.patternList.length <= fewPatterns;
    if (!areFew) sieve.setText(name);
    for (const pattern of this.patternList)
      if ((areFew || sieve.mayMatch(pattern.start)) && globMatch(pattern.name, name))
        route.push(pattern);
    return route;
  }
}
