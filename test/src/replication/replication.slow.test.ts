/**
 * Simulates three replication cores in a chain. Their links may break at any byte or block for a while. Sometimes
 * another node becomes the first of the chain, with or without the last writes. The data set of a node is the text of
 * all bytes that it has executed. So the rule that a replica's data equals its primary's at the same offset is checked
 * by comparing texts.
 */

import { describe, expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { ReplicationCore } from "../../../src/replication/core.ts";
import type { ReplicationEffect, ReplicationEvent } from "../../../src/replication/events.ts";
import { LineReader } from "../../../src/replication/line-reader.ts";
import { defaultReplicationOptions } from "../../support/replication/options.ts";
import { effort } from "../../support/run/effort.ts";
import { testSeed as first } from "../../support/run/seed.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** One TCP connection. `World.deliver` splits the bytes on their way at any point. */
interface Link {
  readonly replica: Shell;
  readonly linkId: number;
  readonly primary: Shell;
  readonly clientId: number;
  toPrimary: Uint8Array[];
  toReplica: Uint8Array[];
  /** The incomplete line of the client's input on the primary. */
  readonly lines: LineReader;
  words: string[];
  wordsWanted: number;
  streaming: boolean;
  /** The socket takes no bytes for a while. */
  stuck: boolean;
  open: boolean;
}

/** A node: the core, its data as text, and a minimal shell that performs the effects. */
class Shell {
  readonly core: ReplicationCore;
  data = "";
  private loading = "";
  private loadingLink = 0;
  /** Stream bytes that were received but not executed. In this test commands end in ";". */
  unparsed = "";
  clients = new Map<number, Link>();
  upstream: Link | null = null;
  fullSyncs = 0;
  resumes = 0;

  constructor(
    readonly name: string,
    readonly world: World,
    seed: number,
  ) {
    this.core = new ReplicationCore({
      options: {
        ...defaultReplicationOptions,
        disklessSyncDelayMs: seed % 2 === 0 ? 0 : 2000,
        backlogBytes: 16 * 1024,
        timeoutMs: 20_000,
      },
      random: new Prng(seed),
      nowMs: 0,
      primary: null,
      restored: null,
    });
  }

  handle(event: ReplicationEvent): void {
    for (const effect of this.core.handle(event, this.world.nowMs)) this.perform(effect);
  }

  write(text: string): void {
    if (this.core.isReplica) return;
    this.data += text;
    this.core.feed(encoder.encode(text));
  }

  /** Executes the complete commands received from the primary. */
  execute(): void {
    const end = this.unparsed.lastIndexOf(";") + 1;
    if (end === 0) return;
    const text = this.unparsed.slice(0, end);
    this.unparsed = this.unparsed.slice(end);
    this.data += text;
    this.core.appendExecuted(encoder.encode(text));
  }

  pump(): void {
    for (const [clientId, link] of this.clients) {
      if (!link.streaming || link.stuck) continue;
      for (let view = this.core.pending(clientId); view !== null;) {
        const taken = Math.min(view.length, 1 + this.world.random.below(4000));
        link.toReplica.push(view.slice(0, taken));
        this.core.sent(clientId, taken);
        if (taken < view.length) break;
        view = this.core.pending(clientId);
      }
    }
  }

  private perform(effect: ReplicationEffect): void {
    switch (effect.kind) {
      case "send":
        this.clients.get(effect.clientId)?.toReplica.push(effect.bytes.slice());
        return;
      case "close":
        this.world.cut(this.clients.get(effect.clientId));
        return;
      case "streamReady": {
        const link = this.clients.get(effect.clientId);
        if (link !== undefined) link.streaming = true;
        return;
      }
      case "startSnapshot":
        this.startSnapshot(effect.snapshotId, effect.clientIds);
        return;
      case "connectPrimary":
        this.world.connect(this, effect.linkId);
        return;
      case "sendPrimary":
        this.upstream?.toPrimary.push(effect.bytes.slice());
        return;
      case "closePrimary":
        this.world.cut(this.upstream ?? undefined);
        return;
      case "rdbBegin":
        this.loading = "";
        this.loadingLink = effect.linkId;
        return;
      case "rdbAbort":
        this.loadingLink = 0;
        return;
      case "rdbChunk":
        this.loading += decoder.decode(effect.bytes);
        return;
      case "rdbEnd":
        this.world.later(() => this.finishLoading(effect.linkId));
        return;
      case "streamBegin":
        if (effect.resumed) this.resumes += 1;
        this.unparsed = "";
        return;
      case "streamEnd":
        this.unparsed = "";
        return;
      case "streamData":
        this.unparsed += decoder.decode(effect.bytes);
        return;
      default:
        return;
    }
  }

  private finishLoading(linkId: number): void {
    if (this.loadingLink !== linkId) return;
    this.loadingLink = 0;
    this.data = this.loading;
    this.fullSyncs += 1;
    this.handle({ kind: "rdbLoaded", linkId });
  }

  /** Takes the current data as the snapshot and sends it in two parts, while the node continues to write. */
  private startSnapshot(snapshotId: number, clientIds: readonly number[]): void {
    const image = encoder.encode(this.data);
    const links = clientIds.map((id) => this.clients.get(id));
    const middle = this.world.random.below(image.length + 1);
    for (const link of links) link?.toReplica.push(image.slice(0, middle));
    this.world.later(() => {
      for (const link of links) link?.toReplica.push(image.slice(middle));
      this.handle({ kind: "snapshotStreamed", snapshotId });
    });
  }
}

class World {
  nowMs = 0;
  readonly random: Prng;
  links: Link[] = [];
  private delayed: (() => void)[] = [];
  private lastClientId = 0;
  readonly nodes: Shell[];

  constructor(seed: number) {
    this.random = new Prng(seed);
    this.nodes = [0, 1, 2].map((i) => new Shell(String(i), this, seed * 3 + i));
  }

  later(action: () => void): void {
    this.delayed.push(action);
  }

  connect(replica: Shell, linkId: number): void {
    const address = replica.core.primaryAddress;
    const primary = this.nodes[address?.port ?? 0] as Shell;
    if (this.random.chance(0.1)) {
      this.later(() => replica.handle({ kind: "primaryClosed", linkId, reason: "refused" }));
      return;
    }
    this.lastClientId += 1;
    const link: Link = {
      replica,
      linkId,
      primary,
      clientId: this.lastClientId,
      toPrimary: [],
      toReplica: [],
      lines: new LineReader(1000),
      words: [],
      wordsWanted: 0,
      streaming: false,
      stuck: false,
      open: true,
    };
    this.links.push(link);
    primary.clients.set(link.clientId, link);
    replica.upstream = link;
    this.later(() => replica.handle({ kind: "primaryConnected", linkId }));
  }

  /** Breaks a connection. Bytes on their way are lost, and both ends are notified later. */
  cut(link: Link | undefined): void {
    if (link === undefined || !link.open) return;
    link.open = false;
    this.links = this.links.filter((other) => other !== link);
    link.primary.clients.delete(link.clientId);
    if (link.replica.upstream === link) link.replica.upstream = null;
    this.later(() => link.primary.handle({ kind: "clientClosed", clientId: link.clientId }));
    this.later(() =>
      link.replica.handle({ kind: "primaryClosed", linkId: link.linkId, reason: "reset" }),
    );
  }

  step(): void {
    this.nowMs += 50;
    const due = this.delayed;
    this.delayed = [];
    for (const action of due) action();
    for (const link of [...this.links]) {
      this.deliverToPrimary(link);
      this.deliverToReplica(link);
    }
    for (const node of this.nodes) {
      node.handle({ kind: "tick" });
      node.pump();
    }
  }

  private deliverToPrimary(link: Link): void {
    for (const bytes of link.toPrimary.splice(0)) {
      let rest = bytes;
      while (rest.length > 0 && link.open) {
        const taken = link.lines.take(rest);
        if (taken === "tooLong") throw new Error("line too long");
        rest = taken.rest;
        if (taken.line !== null) this.onClientLine(link, taken.line);
      }
    }
  }

  /** Handles a client's line on the primary: PING and the replication commands. */
  private onClientLine(link: Link, line: string): void {
    if (line.startsWith("*")) {
      link.wordsWanted = Number(line.slice(1));
      link.words = [];
      return;
    }
    if (line.startsWith("$")) return;
    const { primary, clientId } = link;
    if (line === "" && link.wordsWanted === 0) {
      primary.handle({ kind: "replicaNewline", clientId });
      return;
    }
    link.words.push(line);
    if (link.words.length < link.wordsWanted) return;
    const [name = "", ...args] = link.words;
    link.wordsWanted = 0;
    if (name === "PING") link.toReplica.push(encoder.encode("+PONG\r\n"));
    else if (name === "REPLCONF") primary.handle({ kind: "replconf", clientId, args });
    else {
      const request = { replid: args[0] ?? "", offset: args[1] ?? "" };
      primary.handle({ kind: "sync", clientId, peerIp: "10.0.0.9", pendingOutput: false, request });
    }
  }

  /** Delivers a random number of bytes. The rest arrives later. */
  private deliverToReplica(link: Link): void {
    let budget = this.random.below(6000);
    while (budget > 0 && link.open) {
      const bytes = link.toReplica.shift();
      if (bytes === undefined) return;
      const count = Math.min(bytes.length, budget);
      budget -= Math.max(1, count);
      if (count < bytes.length) link.toReplica.unshift(bytes.subarray(count));
      const part = bytes.subarray(0, count);
      link.replica.handle({ kind: "primaryData", linkId: link.linkId, bytes: part });
    }
  }
}

/** Returns a replica whose data is not a prefix of its primary's, or null. */
function diverged(world: World): string | null {
  for (const { replica, primary, streaming } of world.links) {
    if (!streaming || !replica.core.linkUp) continue;
    // For long texts this is much faster than `startsWith`.
    if (primary.data.slice(0, replica.data.length) !== replica.data)
      return `${replica.name} of ${primary.name}`;
  }
  return null;
}

function run(seed: number): { fullSyncs: number; resumes: number } {
  const world = new World(seed);
  // The core's own PINGs would need a parser here. Other tests cover them.
  for (const node of world.nodes) node.handle({ kind: "pingsPaused", paused: true });
  let order = [0, 1, 2];
  let count = 0;
  const attach = (): void => {
    const [top, middle, bottom] = order.map((i) => world.nodes[i] as Shell) as [
      Shell,
      Shell,
      Shell,
    ];
    top.handle({ kind: "unsetPrimary" });
    middle.handle({ kind: "setPrimary", host: "node", port: world.nodes.indexOf(top) });
    bottom.handle({ kind: "setPrimary", host: "node", port: world.nodes.indexOf(middle) });
  };
  const settle = (): void => {
    for (let i = 0; i < 3000; i++) {
      world.step();
      for (const link of world.links) link.stuck = false;
      for (const node of world.nodes) node.execute();
      const [a, b, c] = world.nodes as [Shell, Shell, Shell];
      const quiet = world.nodes.every((node) => !node.core.isReplica || node.core.linkUp);
      if (quiet && a.data === b.data && b.data === c.data) return;
    }
    throw new Error(`seed ${seed}: the chain never became equal`);
  };
  attach();
  for (let step = 0; step < 1500; step++) {
    world.step();
    const top = world.nodes[order[0] as number] as Shell;
    if (world.random.chance(0.6)) {
      count += 1;
      const length = world.random.below(world.random.chance(0.02) ? 30_000 : 300);
      top.write(`command ${count} ${"x".repeat(length)};`);
    }
    for (const node of world.nodes) if (world.random.chance(0.8)) node.execute();
    for (const link of world.links) if (world.random.chance(0.02)) link.stuck = !link.stuck;
    if (world.random.chance(0.03) && world.links.length > 0)
      world.cut(world.random.pick(world.links));
    const where = diverged(world);
    if (where !== null) throw new Error(`seed ${seed}, step ${step}: ${where} diverged`);
    if (world.random.chance(0.006)) {
      // A change of roles, either after all nodes have all data or with the last writes lost.
      if (world.random.chance(0.5)) settle();
      order = world.random.chance(0.5) ? order.toReversed() : [order[1]!, order[0]!, order[2]!];
      attach();
    }
  }
  settle();
  const sum = (field: "fullSyncs" | "resumes"): number =>
    world.nodes.reduce((total, node) => total + node[field], 0);
  const offsets = new Set(world.nodes.map((node) => node.core.offset));
  expect(offsets.size, `seed ${seed}: offsets`).toBe(1);
  expect(new Set(world.nodes.map((node) => node.core.replid)).size, `seed ${seed}: IDs`).toBe(1);
  return { fullSyncs: sum("fullSyncs"), resumes: sum("resumes") };
}

describe("a chain of replicas whose links break", () => {
  test("a replica's data is always a prefix of its primary's history, and catches up", () => {
    let resumes = 0;
    for (let seed = first; seed < first + effort(3, 12); seed++) resumes += run(seed).resumes;
    expect(resumes, `seeds from ${first}`).toBeGreaterThan(effort(8, 50));
  }, 120_000);
});
