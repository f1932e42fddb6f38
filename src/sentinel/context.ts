/**
 * The context that all parts of the Sentinel core share: the state, the time of the current event, and the effects
 * collected so far.
 */

import { sentinelNamesMax, sentinelScriptsMax, sentinelWarningsMax } from "../base/limits.ts";
import type { LogLevel } from "../base/log.ts";
import type { Address } from "../base/net/address.ts";
import { addressText, isHostName, isIpAddress } from "../base/net/address.ts";
import { normalIp } from "../base/net/ip.ts";
import type { Prng } from "../base/prng.ts";
import type { Effect, Purpose } from "./events.ts";
import type { Group, Instance, Peer, Server, State, Wire } from "./state.ts";

/** Whose a link is. That to a peer belongs to all groups which have this peer; `group` is one of them. */
export type LinkOwner = { readonly wire: Wire; readonly group: Group; readonly instance: Instance };

export class Context {
  nowMs = 0;
  /** The file does not have the state. */
  isUnsaved = false;
  readonly links = new Map<number, LinkOwner>();
  private effects: Effect[] = [];
  private wantsSave = false;
  private lastNumber = 0;

  constructor(
    readonly state: State,
    readonly random: Prng,
    readonly isExecutable: (path: string) => boolean,
  ) {}

  get isTilted(): boolean {
    return this.state.tiltSinceMs !== 0;
  }

  nextNumber(): number {
    return ++this.lastNumber;
  }

  add(effect: Effect): void {
    this.effects.push(effect);
  }

  /** Has the state saved before all other effects of this event. */
  save(): void {
    this.wantsSave = true;
  }

  takeEffects(): Effect[] {
    const { effects } = this;
    this.effects = [];
    if (!this.wantsSave) return effects;
    this.wantsSave = this.isUnsaved = false;
    return [{ type: "save" }, ...effects];
  }

  /** Sends a request, under the name that the group's servers have for the command. Does nothing without a link. */
  send(
    group: Group,
    to: Instance,
    words: readonly string[],
    purpose: Purpose,
    needsSave = false,
  ): void {
    const mayRename = to.kind === "server" && group.settings.renames.size > 0;
    const renamed = mayRename ? words.with(0, this.commandName(group, words[0]!)) : words;
    this.request(to.contact, renamed, purpose, needsSave);
  }

  request(wire: Wire, words: readonly string[], purpose: Purpose, needsSave = false): void {
    if (wire.link === 0) return;
    if (needsSave && this.isUnsaved) this.save();
    wire.pending++;
    this.add({ type: "send", link: wire.link, words, purpose, needsSave });
  }

  commandName({ settings }: Group, name: string): string {
    return settings.renames.get(name.toLowerCase())?.to ?? name;
  }

  closeLink(wire: Wire): void {
    if (wire.link !== 0) this.add({ type: "close", link: wire.link });
    this.forgetLink(wire);
  }

  forgetLink(wire: Wire): void {
    this.links.delete(wire.link);
    wire.link = wire.pending = 0;
    wire.isOpen = wire.awaitsHello = false;
  }

  // Addresses.

  /** Empty for a name that is not resolved. */
  ipOf(host: string): string {
    if (isIpAddress(host)) return host.includes(":") ? (normalIp(host) ?? host) : host;
    return this.state.names.get(host.toLowerCase())?.ip ?? "";
  }

  /** Returns the host as clients and other sentinels are told it. */
  hostOf({ host }: Address): string {
    return this.state.settings.announceHostnames ? host : this.ipOf(host) || host;
  }

  /** As other sentinels are told it on a link with this local address. */
  ownAddress(localIp: string): Address {
    const { settings, options } = this.state;
    return { host: settings.announceIp || localIp, port: settings.announcePort || options.port };
  }

  isSame(left: Address, right: Address): boolean {
    if (left.port !== right.port) return false;
    if (left.host === right.host || left.host.toLowerCase() === right.host.toLowerCase())
      return true;
    const ip = this.ipOf(left.host);
    return ip !== "" && ip === this.ipOf(right.host);
  }

  /** Returns true if a host that another process has named can be used now. An unknown name is looked up meanwhile. */
  isUsable(host: string): boolean {
    if (isIpAddress(host)) return normalIp(host) !== null;
    if (!this.state.settings.resolveHostnames || !isHostName(host)) return false;
    if (this.ipOf(host) === "") this.resolve(host);
    return this.ipOf(host) !== "";
  }

  resolve(host: string): void {
    const { names, periods } = this.state;
    const name = host.toLowerCase();
    const known = names.get(name);
    if (known !== undefined && this.nowMs - known.askedMs < periods.ping) return;
    if (known === undefined && names.size >= sentinelNamesMax) {
      for (const [other, { ip }] of names) if (ip === "") names.delete(other);
      if (names.size >= sentinelNamesMax) return;
    }
    names.set(name, { ip: known?.ip ?? "", askedMs: this.nowMs });
    this.add({ type: "resolve", name });
  }

  /** `host:port`, the name of a replica. */
  label(address: Address): string {
    return addressText(this.hostOf(address), address.port);
  }

  /** `host port`, as in events. */
  words(address: Address): string {
    return `${this.hostOf(address)} ${address.port}`;
  }

  // Events for the log, subscribers and scripts.

  log(level: LogLevel, text: string): void {
    this.add({ type: "log", level, text });
  }

  /** Logs a warning once for each primary of the group. */
  warnOnce(group: Group, topic: string, text: string): void {
    if (group.warned.has(topic)) return;
    if (group.warned.size >= sentinelWarningsMax) group.warned.clear();
    group.warned.add(topic);
    this.log("warning", text);
  }

  /** Warnings about a group also run its `notification-script`. */
  announce(level: LogLevel, channel: string, text: string, group?: Group): void {
    this.log(level, `${channel} ${text}`);
    this.add({ type: "publish", channel, text });
    const script = group?.settings.notificationScript ?? "";
    if (level === "warning" && script !== "") this.queueScript([script, channel, text]);
  }

  /** Announces an event about an instance, in the form that clients parse. */
  report(level: LogLevel, channel: string, group: Group, about: Server | Peer, more = ""): void {
    const primary = `${group.name} ${this.words(group.primary.address)}`;
    const name =
      about.kind === "sentinel" ? `sentinel ${about.id}` : `slave ${this.label(about.address)}`;
    const text =
      about === group.primary
        ? `master ${primary}`
        : `${name} ${this.words(about.address)} @ ${primary}`;
    this.announce(level, channel, more === "" ? text : `${text} ${more}`, group);
  }

  /** When the queue is full, the oldest job that does not run is dropped. */
  queueScript(argv: readonly string[]): void {
    const { scripts } = this.state;
    scripts.push({
      id: this.nextNumber(),
      argv,
      isRunning: false,
      pid: 0,
      startMs: 0,
      attempts: 0,
    });
    if (scripts.length <= sentinelScriptsMax) return;
    scripts.splice(
      scripts.findIndex((job) => !job.isRunning),
      1,
    );
  }

  raiseEpoch(group: Group, epoch: number): void {
    if (epoch <= this.state.currentEpoch) return;
    this.state.currentEpoch = epoch;
    this.save();
    this.announce("warning", "+new-epoch", String(epoch), group);
  }
}
