/** One Sentinel core with a clock that the test moves. A reply of the fakes around it takes a millisecond. */
import { Prng } from "../../../src/base/prng.ts";
import type { ReplyValue } from "../../../src/base/redis/reply.ts";
import { SentinelCore } from "../../../src/sentinel/core.ts";
import type { Effect, SentinelEvent } from "../../../src/sentinel/events.ts";
import { stand } from "../../../src/sentinel/failover/election.ts";
import { addGroup } from "../../../src/sentinel/groups.ts";
import { tickMs } from "../../../src/sentinel/periods.ts";
import { type Group, type GroupSettings, State } from "../../../src/sentinel/state.ts";
import { type Fake, FakePeer, FakeServer, failure } from "./core-fakes.ts";

export const ownId = "5".repeat(40);
export const ownIp = "10.0.1.9";
/** How events name the first primary. */
export const master = "master m 10.0.0.1 6379";

/** How events name a replica. */
export function slave({ host }: { host: string }, primaryHost = "10.0.0.1"): string {
  return `slave ${host}:6379 ${host} 6379 @ m ${primaryHost} 6379`;
}

export interface Layout extends Partial<GroupSettings> {
  readonly replicas?: number;
  /** A character for each other sentinel, of which its ID consists. */
  readonly peers?: string;
  /** The host in `sentinel monitor`. */
  readonly monitored?: string;
}

interface FakeLink {
  readonly fake: Fake | undefined;
  isOpen: boolean;
  isSubscribed: boolean;
  readonly requests: Extract<Effect, { type: "send" }>[];
}

/** The group `m` has the primary 10.0.0.1, replicas from 10.0.0.2, and other sentinels from 10.0.1.1. */
export class Rig {
  nowMs = 1_000_000;
  readonly state = new State(ownId, { port: 26379, password: "" });
  readonly core = new SentinelCore(this.state, new Prng(1), this.nowMs, () => true);
  readonly context = this.core.context;
  readonly primary = new FakeServer("10.0.0.1");
  readonly replicas: FakeServer[];
  readonly peers: FakePeer[];
  /** By host. A further name for a fake is an alias or a host name. */
  readonly hosts = new Map<string, Fake>();
  readonly links = new Map<number, FakeLink>();
  effects: Effect[] = [];
  canSave = true;
  private later: SentinelEvent[] = [];

  constructor({ replicas = 2, peers = "ab", monitored = "10.0.0.1", ...settings }: Layout = {}) {
    this.add(this.primary);
    this.replicas = Array.from({ length: replicas }, (_, at) =>
      this.add(new FakeServer(`10.0.0.${at + 2}`, this.primary.host)),
    );
    this.primary.listed = [...this.replicas];
    this.peers = [...peers].map((id, at) =>
      this.add(new FakePeer(`10.0.1.${at + 1}`, id.repeat(40))),
    );
    const group = addGroup(this.context, "m", { host: monitored, port: 6379 }, 2);
    Object.assign(group.settings, { downAfterMs: 3000, failoverTimeoutMs: 60_000 }, settings);
  }

  get group(): Group {
    return this.state.groups.get("m")!;
  }

  get primaryHost(): string {
    return this.group.primary.address.host;
  }

  add<T extends Fake>(fake: T): T {
    this.hosts.set(fake.host, fake);
    return fake;
  }

  /** Lets the core find everybody, and forgets what has happened. */
  settle(): this {
    this.pass(3050);
    return this.forget();
  }

  forget(): this {
    this.effects = [];
    for (const fake of this.hosts.values()) fake.got.length = fake.connections = 0;
    return this;
  }

  ofType<T extends Effect["type"]>(type: T): Extract<Effect, { type: T }>[] {
    return this.effects.filter((each): each is Extract<Effect, { type: T }> => each.type === type);
  }

  /** The published events, each as its channel and its text. */
  events(pattern = /^/): string[] {
    return this.ofType("publish")
      .map(({ channel, text }) => `${channel} ${text}`)
      .filter((line) => pattern.test(line));
  }

  logs(pattern: RegExp): string[] {
    return this.ofType("log").flatMap(({ text }) => (pattern.test(text) ? [text] : []));
  }

  handle(event: SentinelEvent): Effect[] {
    const effects = this.core.handle(event, this.nowMs);
    const isSaved = this.canSave || effects[0]?.type !== "save";
    for (const effect of effects) this.perform(effect, isSaved);
    if (!isSaved) this.handle({ type: "saveFailed" });
    return effects;
  }

  hello(text: string): Effect[] {
    return this.handle({ type: "hello", link: 0, text });
  }

  /** Has this sentinel announce the result of a failover. */
  announce(peer: FakePeer, host: string, epoch: number): Effect[] {
    peer.claim = { host, epoch };
    return this.hello(peer.hello());
  }

  /** Asks the core as another sentinel does, and returns the three values of its answer. */
  ask(leader: string, epoch: number, host = this.primaryHost): unknown[] {
    const words = ["is-master-down-by-addr", host, "6379", String(epoch), leader];
    const effects = this.handle({ type: "command", words });
    const answer = effects.find((effect) => effect.type === "answer")!;
    const isSaved = this.canSave || effects[0]?.type !== "save";
    const { items } = (isSaved ? answer.reply : answer.ifUnsaved) as { items: ReplyValue[] };
    return items.map((item) => ("value" in item ? item.value : "text" in item && item.text));
  }

  /** Begins a failover as SENTINEL FAILOVER does. */
  failOver(cause: "forced" | "coordinated"): void {
    this.context.nowMs = this.nowMs;
    stand(this.context, this.group, cause);
    this.handle({ type: "tick" });
  }

  /** The primary dies, and the other sentinels see it. */
  killPrimary(): void {
    this.primary.health = "dead";
    for (const peer of this.peers) peer.seesDown = true;
  }

  /** Breaks the connections to a process that lives on. */
  drop(fake: Fake): void {
    for (const [link, each] of [...this.links]) if (each.fake === fake) this.lose(link);
  }

  pass(durationMs: number): void {
    const endMs = this.nowMs + durationMs;
    while (this.nowMs < endMs) this.step(endMs);
  }

  /** Runs until a further event of this channel is published. Returns how long that took on the fake clock. */
  until(channel: string): number {
    const startMs = this.nowMs;
    for (let seen = this.effects.length; this.nowMs < startMs + 400_000;) {
      this.step(Infinity);
      const fresh = this.effects.slice(seen);
      if (fresh.some((each) => each.type === "publish" && each.channel === channel))
        return this.nowMs - startMs;
      seen += fresh.length;
    }
    throw new Error(`No ${channel} after:\n${this.events().slice(0, 60).join("\n")}`);
  }

  private step(endMs: number): void {
    const due = [...this.links].filter(
      ([, { fake, isOpen, requests }]) =>
        !isOpen || fake?.health === "dead" || (fake?.health === "well" && requests.length > 0),
    );
    const later = this.later.splice(0);
    const nextTickMs = this.nowMs - (this.nowMs % tickMs) + tickMs;
    this.nowMs = due.length + later.length > 0 ? this.nowMs + 1 : Math.min(nextTickMs, endMs);
    for (const [link, each] of due) if (this.links.has(link)) this.serve(link, each);
    for (const event of later)
      if (!("link" in event) || this.links.has(event.link)) this.handle(event);
    if (this.nowMs !== nextTickMs) return;
    this.handle({ type: "tick" });
    if (this.nowMs % 2000 !== 0) return;
    for (const peer of this.peers) if (peer.health === "well") this.hello(peer.hello());
  }

  private serve(link: number, each: FakeLink): void {
    const { fake } = each;
    if (fake === undefined || fake.health === "dead") this.lose(link);
    else if (!each.isOpen) {
      each.isOpen = true;
      this.handle({ type: "opened", link, localIp: ownIp, remoteIp: fake.host });
    } else {
      for (const { words, purpose } of each.requests.splice(0)) {
        if (!this.links.has(link)) return;
        this.handle({ type: "reply", link, purpose, reply: fake.answer(words) });
        if (words[0] !== "PUBLISH" || fake.replies.PUBLISH !== undefined) continue;
        for (const [other, { isSubscribed, fake: owner }] of this.links)
          if (isSubscribed && owner === fake)
            this.later.push({ type: "hello", link: other, text: words[2]! });
      }
    }
  }

  private lose(link: number): void {
    if (this.links.delete(link)) this.handle({ type: "lost", link });
  }

  private perform(effect: Effect, isSaved: boolean): void {
    this.effects.push(effect);
    const link = "link" in effect ? this.links.get(effect.link) : undefined;
    if (effect.type === "connect") {
      const fake = this.hosts.get(effect.address.host);
      if (fake !== undefined) fake.connections++;
      this.links.set(effect.link, { fake, isOpen: false, isSubscribed: false, requests: [] });
    } else if (effect.type === "close") this.links.delete(effect.link);
    else if (effect.type === "resolve") {
      const ip = this.hosts.get(effect.name)?.host ?? "";
      this.later.push({ type: "resolved", name: effect.name, ip });
    } else if (effect.type === "subscribe") {
      link!.isSubscribed = true;
      link!.fake?.got.push(`${effect.command} ${effect.channel}`);
    } else if (effect.type === "send" && effect.needsSave && !isSaved) {
      const reply = failure("ERR not sent");
      this.later.push({ type: "reply", link: effect.link, purpose: effect.purpose, reply });
    } else if (effect.type === "send") {
      link!.requests.push(effect);
      link!.fake?.got.push(effect.words.join(" "));
    }
  }
}

/** A core that knows all its servers and peers. The fakes of the usual layout have names. */
export function settled(layout?: Layout) {
  return named(new Rig(layout).settle());
}

/** A core that has had no event yet. */
export function fresh(layout?: Layout) {
  return named(new Rig(layout));
}

function named(rig: Rig) {
  const [first, second] = rig.replicas as [FakeServer, FakeServer];
  const [a, b] = rig.peers as [FakePeer, FakePeer];
  return { rig, group: rig.group, primary: rig.primary, first, second, a, b };
}
