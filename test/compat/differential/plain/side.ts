/** Atoll's side of a run through a plain port: a cluster, in which the clients connect to one node. */

import { PlainCluster } from "../../../support/plain/plain.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import type { NodeKind } from "../../../support/servers/member.ts";
import type { TestServer } from "../../../support/servers/server.ts";
import { encodeStep, observer, type Sent, type Step } from "../step.ts";
import { bulkOf, itemsOf, Wire } from "../wire.ts";
import type { Unsent } from "./limits.ts";
import { Refusals, type Verdict } from "./refusals.ts";
import { overShards, withoutUnsent } from "./steps.ts";

export interface PlainLayout {
  /** First the primaries, then their replicas. */
  readonly kinds: readonly NodeKind[];
  readonly shards: number;
  /** The node that the clients connect to. Default: the last one. */
  readonly entry?: number;
}

/** By the names that `--plain` takes. `other` is a node of the oracle's kind. */
export function plainLayouts(other: NodeKind) {
  return {
    primary: { kinds: ["atoll", "atoll"], shards: 1, entry: 0 },
    replica: { kinds: ["atoll", "atoll"], shards: 1 },
    shards: { kinds: ["atoll", "atoll", "atoll"], shards: 3 },
    "replica-of-other": { kinds: [other, "atoll"], shards: 1 },
    "shards-of-other": { kinds: [other, other, "atoll"], shards: 3 },
  } satisfies Record<string, PlainLayout>;
}

const SETTING = /^(?:CONFIG SET|DEBUG (?:QUICKLIST-PACKED-THRESHOLD|SET-ACTIVE-EXPIRE)) /;

export class PlainSide {
  /** The names of the commands that have got CROSSSLOT, outside of transactions. */
  readonly refused = new Set<string>();
  /** False if one Atoll node has all slots. */
  readonly isSpread: boolean;
  readonly databaseCount: number;
  private readonly refusals: Refusals[] = [];

  private constructor(
    private readonly nodes: PlainCluster,
    private readonly layout: PlainLayout,
    /** Another connection to the oracle, which is never inside a transaction. */
    private readonly oracle: Wire,
  ) {
    this.isSpread = isSpread(layout);
    this.databaseCount = databaseCountOf(layout);
  }

  static async start(
    layout: PlainLayout,
    real: TestServer,
    argsOf: (kind: NodeKind) => readonly string[],
  ): Promise<PlainSide> {
    const databases = databaseCountOf(layout) > 1 ? ["--cluster-databases", "16"] : [];
    const ownArgs = layout.kinds.map((kind) => [...argsOf(kind), ...databases]);
    const nodes = await PlainCluster.start({ ...layout, ownArgs, nodeTimeoutMs: scaled(60_000) });
    return new PlainSide(nodes, layout, await Wire.open(real.port));
  }

  private get entryIndex(): number {
    return this.layout.entry ?? this.layout.kinds.length - 1;
  }

  get entry(): TestServer {
    return this.nodes.member(this.entryIndex).running;
  }

  get port(): number {
    return this.nodes.plainPort(this.entryIndex);
  }

  /** Throws if a node has ended. */
  expectRunning(): void {
    const ended = this.nodes.cluster.members.find(({ isRunning }) => !isRunning);
    if (ended !== undefined) throw new Error(`a node has ended:\n${ended.log.slice(-4000)}`);
  }

  async stop(): Promise<void> {
    this.oracle.close();
    await this.nodes.stop();
  }

  adapt(seed: number, steps: readonly Step[]): Step[] {
    if (!this.isSpread) return withoutUnsent(steps, ["always"]);
    const cases: Unsent["when"][] = ["always", "spread"];
    if (this.databaseCount === 1) cases.push("oneDatabase");
    return overShards(seed, withoutUnsent(steps, cases));
  }

  onConnected(client: number): void {
    this.refusals[client] = new Refusals(this.refused);
  }

  /** Gives the observer's settings to all nodes. Through the plain port they would reach only one. */
  async configure(batch: readonly Sent[]): Promise<void> {
    for (const { client, args } of this.isSpread ? batch : []) {
      if (client !== observer || !SETTING.test(args.join(" "))) continue;
      await Promise.all(this.nodes.cluster.members.map((member) => member.must(...args)));
    }
  }

  /** Returns a verdict for each reply that the oracle must not be asked for. */
  async judge(
    batch: readonly Sent[],
    replies: readonly Buffer[],
  ): Promise<(Verdict | undefined)[]> {
    const questions = batch.map(({ args }) => encodeStep(["COMMAND", "GETKEYS", ...args]));
    this.oracle.send(Buffer.concat(questions));
    const keyLists = await this.oracle.replies(batch.length);
    return batch.map(({ client, args }, at) => {
      const keys = itemsOf(keyLists[at])?.map((key) => bulkOf(key)?.toString("latin1") ?? "");
      const reply = replies[at]?.toString("latin1", 0, 200) ?? "";
      return this.refusals[client].judge(args, keys ?? [], reply);
    });
  }
}

function isSpread({ shards, kinds }: PlainLayout): boolean {
  return shards > 1 || kinds[0] !== "atoll";
}

function databaseCountOf({ kinds }: PlainLayout): number {
  return kinds.some((kind) => kind.startsWith("redis")) ? 1 : 16;
}
