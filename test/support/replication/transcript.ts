/** Sends events to a replication core and shows its effects as short lines of text. */
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import { ReplicationCore, type ReplicationStart } from "../../../src/replication/core.ts";
import type {
  ReplicationEffect,
  ReplicationEvent,
  ReplicationOptions,
} from "../../../src/replication/events.ts";
import { defaultReplicationOptions } from "./options.ts";

export interface TranscriptOptions {
  readonly options?: Partial<ReplicationOptions>;
  readonly seed?: number;
  readonly primary?: ReplicationStart["primary"];
  readonly restored?: ReplicationStart["restored"];
  readonly holdsExpiringFields?: () => boolean;
  readonly lazyHost?: ReplicationStart["lazyHost"];
}

export class Transcript {
  readonly core: ReplicationCore;
  nowMs = 1_000_000;
  /** All log lines, the oldest first. They are not part of the effect lines. */
  logs: string[] = [];
  /** The effects of the last event, unchanged. */
  last: ReplicationEffect[] = [];

  constructor(options: TranscriptOptions = {}) {
    this.core = new ReplicationCore({
      options: { ...defaultReplicationOptions, disklessSyncDelayMs: 0, ...options.options },
      random: new Prng(options.seed ?? 1),
      nowMs: this.nowMs,
      primary: options.primary ?? null,
      restored: options.restored ?? null,
      holdsExpiringFields: options.holdsExpiringFields ?? (() => false),
      lazyHost: options.lazyHost,
    });
  }

  /** Handles an event. Returns its effects as texts, without log lines. */
  do(event: ReplicationEvent): string[] {
    this.last = this.core.handle(event, this.nowMs);
    const lines: string[] = [];
    for (const effect of this.last) {
      if (effect.kind === "log") this.logs.push(effect.text);
      else lines.push(effectText(effect));
    }
    return lines;
  }

  /** Lets seconds pass, with one tick in each. Returns all effects. */
  wait(seconds: number): string[] {
    const lines: string[] = [];
    for (let i = 0; i < seconds; i++) {
      this.nowMs += 1000;
      lines.push(...this.do({ kind: "tick" }));
    }
    return lines;
  }

  replconf(clientId: number, ...args: string[]): string[] {
    return this.do({ kind: "replconf", clientId, args });
  }

  psync(clientId: number, replid: string, offset: string | number): string[] {
    return this.do({
      kind: "sync",
      clientId,
      peerIp: "10.0.0.9",
      pendingOutput: false,
      request: { replid, offset: String(offset) },
    });
  }

  sync(clientId: number): string[] {
    return this.do({
      kind: "sync",
      clientId,
      peerIp: "10.0.0.9",
      pendingOutput: false,
      request: null,
    });
  }

  feed(text: string): void {
    this.core.feed(latin1(text));
  }

  /** Returns everything that may be sent to the replica now. */
  pull(clientId: number): string {
    let text = "";
    for (;;) {
      const view = this.core.pending(clientId);
      if (view === null) return text;
      text += latin1Text(view);
      this.core.sent(clientId, view.length);
    }
  }

  data(text: string, linkId = this.linkId): string[] {
    return this.do({ kind: "primaryData", linkId, bytes: latin1(text) });
  }

  /** The last link that the core has requested. */
  linkId = 0;

  connect(lines: readonly string[]): string[] {
    for (const line of lines) {
      const match = /^connectPrimary (\d+)/.exec(line);
      if (match !== null) this.linkId = Number(match[1]);
    }
    return this.do({ kind: "primaryConnected", linkId: this.linkId });
  }

  /** Returns a field of INFO replication. */
  info(field: string): string {
    const match = new RegExp(`^${field}:(.*)\r$`, "m").exec(this.core.infoReplication(this.nowMs));
    return match?.[1] ?? "(none)";
  }
}

function bytesText(bytes: Uint8Array): string {
  return JSON.stringify(latin1Text(bytes)).slice(1, -1);
}

/** Returns the effect's kind and fields in order. Bytes are shown with escapes. */
export function effectText(effect: ReplicationEffect): string {
  const parts: string[] = [effect.kind];
  for (const [name, value] of Object.entries(effect)) {
    if (name === "kind" || (name === "family" && value === "redis")) continue;
    if (value instanceof Uint8Array) parts.push(bytesText(value));
    else if (Array.isArray(value)) parts.push(`[${value.join(",")}]`);
    else if (name === "history") parts.push(`at ${value.offset}`);
    else if (name === "filter") parts.push(value.withData ? "all" : "filtered");
    else parts.push(String(value));
  }
  return parts.join(" ");
}
