/**
 * Clusters for tests: nodes of the built executable, of `redis-server`, or of both, on 127.0.0.1 with a short node
 * timeout. Waits poll until a deadline. Nodes are ended by process id, and their directories are removed.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildDraftExecutable, buildExecutable } from "../../../build/executable.ts";
import { type NodeLine, parseClusterNodes } from "../../../src/resp/node-lines.ts";
import { type Argument, type Reply, ReplyError } from "../clients/resp-client.ts";
import { buildQuality } from "../run/effort.ts";
import { scaled } from "../run/machine-speed.ts";
import { freePorts } from "../run/ports.ts";
import { pace } from "../run/time.ts";
import { CALL_TIMEOUT_MS, here, Member, type NodeKind, type Place } from "../servers/member.ts";
import { type ServerOptions, until } from "../servers/server.ts";

export type { NodeKind };

/** Default node timeout. */
export const NODE_TIMEOUT_MS = scaled(1000);

const SLOT_COUNT = 16_384;

/** Makes tests use the built executable, and builds it if a source has changed. */
export async function useExecutable(): Promise<string> {
  process.env["ATOLL_BINARY"] ??= await (buildQuality === "draft"
    ? buildDraftExecutable()
    : buildExecutable());
  return process.env["ATOLL_BINARY"];
}

export class ClusterMember extends Member {
  /** CLUSTER MYID, set once the node was asked. */
  id = "";

  constructor(
    kind: NodeKind,
    port: number,
    directory: string,
    readonly args: readonly string[],
    place: Place = here,
    private readonly env?: Record<string, string>,
  ) {
    super(kind, port, directory, place);
  }

  protected startOptions(): ServerOptions {
    const { args, kind, env } = this;
    return { args, env, cluster: true, real: kind !== "atoll" && (kind === "redis" || kind) };
  }

  override async start(): Promise<void> {
    await super.start();
    if (this.id === "") this.id = String(await this.call("CLUSTER", "MYID"));
  }

  async clusterNodes(): Promise<NodeLine[]> {
    return parseClusterNodes(String(await this.must("CLUSTER", "NODES")));
  }

  /** Returns this node's line about another one in CLUSTER NODES; undefined if it does not know that ID. */
  async viewOf(other: ClusterMember): Promise<NodeLine | undefined> {
    return (await this.clusterNodes()).find((node) => node.id === other.id);
  }

  get nodesConf(): string {
    return readFileSync(join(this.directory, "nodes.conf"), "latin1");
  }
}

export interface TestClusterOptions {
  readonly kinds: readonly NodeKind[];
  /** Arguments for every node, after the defaults. */
  readonly args?: readonly string[];
  /** More arguments for some nodes, by index. */
  readonly ownArgs?: Readonly<Record<number, readonly string[]>>;
  readonly nodeTimeoutMs?: number;
  /** Further environment variables of every node. */
  readonly env?: Record<string, string>;
  /** One for each node; by default 127.0.0.1. */
  readonly places?: readonly Place[];
}

export class TestCluster {
  private constructor(
    readonly members: readonly ClusterMember[],
    readonly nodeTimeoutMs: number,
    private readonly directory: string,
  ) {}

  /** Starts nodes that do not know each other yet. */
  static async start(options: TestClusterOptions): Promise<TestCluster> {
    await useExecutable();
    const { kinds, args = [], ownArgs, nodeTimeoutMs = NODE_TIMEOUT_MS, places } = options;
    const directory = mkdtempSync(join(tmpdir(), "atoll-cluster-"));
    const first = freePorts(kinds.length);
    const members = kinds.map((kind, index) => {
      const own = mkdtempSync(join(directory, `${index}-`));
      const place = places?.[index] ?? here;
      const all = [
        ...["--bind", place.host, "--cluster-node-timeout", String(nodeTimeoutMs)],
        ...["--repl-diskless-sync-delay", "0", "--save", ""],
        ...args,
        ...(ownArgs?.[index] ?? []),
      ];
      return new ClusterMember(kind, first + index, own, all, place, options.env);
    });
    const cluster = new TestCluster(members, nodeTimeoutMs, directory);
    try {
      await Promise.all(members.map((member) => member.start()));
    } catch (reason) {
      await cluster.stop();
      throw reason;
    }
    return cluster;
  }

  /**
   * Forms a cluster: the first `primaries` members share the slots, and each later one replicates the primary that
   * `replicaOf` returns (by default in turns; null: none). Returns when all nodes agree and all replicas are in sync.
   */
  async form(primaries: number, replicaOf?: (index: number) => number | null): Promise<void> {
    const { members } = this;
    // Redis 8 and Valkey can take a new replica's messages for stale if it had a higher epoch than its primary.
    const hasLater = members.some(({ kind }) => kind === "redis8" || kind === "valkey9");
    const shift = hasLater ? members.length - primaries : 0;
    for (const [index, member] of members.entries()) {
      await member.must("CLUSTER", "SET-CONFIG-EPOCH", ((index + shift) % members.length) + 1);
      if (index >= primaries) continue;
      const [start, end] = slotShare(index, primaries);
      await member.must("CLUSTER", "ADDSLOTSRANGE", start, end);
    }
    await this.meet();
    for (let index = primaries; index < members.length; index++) {
      const target = replicaOf === undefined ? (index - primaries) % primaries : replicaOf(index);
      if (target === null) continue;
      await this.member(index).must("CLUSTER", "REPLICATE", this.member(target).id);
    }
    await this.untilOk();
  }

  /**
   * Introduces all nodes to each other. A node gives up a MEET after its node timeout, and nobody repeats it. A process
   * that has just started may need longer, so the first node is patient until all have answered.
   */
  private async meet(): Promise<void> {
    const [first, ...others] = this.members as [ClusterMember, ...ClusterMember[]];
    const name = "cluster-node-timeout";
    const [, timeout] = (await first.must("CONFIG", "GET", name)) as string[];
    await first.must("CONFIG", "SET", name, scaled(20_000));
    for (const { host, port } of others) await first.must("CLUSTER", "MEET", host, port);
    const haveAnswered = async (): Promise<boolean> => {
      const ids = (await first.clusterNodes()).map(({ id }) => id);
      return others.every(({ id }) => ids.includes(id));
    };
    await until(haveAnswered, undefined, () => `answers to MEET; the log:\n${first.log}`);
    await first.must("CONFIG", "SET", name, timeout!);
    await this.untilAllKnow(this.members.length);
  }

  member(index: number): ClusterMember {
    const member = this.members[index];
    if (member === undefined) throw new Error(`no member ${index}`);
    return member;
  }

  get runningMembers(): ClusterMember[] {
    return this.members.filter((member) => member.isRunning);
  }

  /**
   * Waits until every running node knows `count` nodes, and has a link to each that runs. Redis drops the votes and
   * published messages for a node that it has only heard of.
   */
  async untilAllKnow(count: number): Promise<void> {
    await this.untilAll(`${count} known nodes`, async (member) => {
      const nodes = await member.clusterNodes();
      const isPending = ({ id, flags, isConnected }: NodeLine): boolean =>
        flags.includes("handshake") ||
        (!isConnected && this.runningMembers.some((other) => other.id === id));
      return nodes.length === count && !nodes.some(isPending);
    });
  }

  /**
   * Waits until every running node reports `cluster_state:ok`, all agree on the owners of slots, and every running
   * replica is in sync.
   */
  async untilOk(timeoutMs = 20_000): Promise<void> {
    await this.untilAll(
      "cluster_state:ok",
      async (member) => (await member.fields("cluster")).get("cluster_state") === "ok",
      timeoutMs,
    );
    await this.untilAgreed(timeoutMs);
    await this.untilInSync(timeoutMs);
  }

  /** Waits until all running nodes report the same primaries, replicas and slots. */
  async untilAgreed(timeoutMs = 20_000): Promise<void> {
    let views: string[] = [];
    await until(
      async () => {
        // A node that is loading its data shows nothing yet.
        const view = (member: ClusterMember): Promise<string> =>
          layoutSeenBy(member).catch((reason) => `${member.port}: ${reason}`);
        views = await Promise.all(this.runningMembers.map(view));
        return new Set(views).size === 1;
      },
      timeoutMs,
      () => `agreement; the views:\n${[...new Set(views)].join("\n--\n")}`,
    );
  }

  /** Waits until the link of each running replica is up, if its primary is running. */
  async untilInSync(timeoutMs = 20_000): Promise<void> {
    await this.untilAll(
      "replicas in sync",
      async (member) => {
        const fields = await member.fields("replication");
        return fields.get("role") === "master" || fields.get("master_link_status") === "up";
      },
      timeoutMs,
    );
  }

  async untilAll(
    what: string,
    holds: (member: ClusterMember) => Promise<boolean>,
    timeoutMs = 20_000,
  ): Promise<void> {
    for (const member of this.runningMembers) {
      let last: unknown;
      await until(
        () =>
          holds(member).catch((reason) => {
            last = reason;
            return false;
          }),
        timeoutMs,
        () => `${what} at ${member.port} (${last ?? ""}); its log:\n${member.log}`,
      );
    }
  }

  /**
   * Sends a command like a cluster client: starts at any running node, follows MOVED and ASK, and waits while the
   * cluster is down.
   */
  async callCluster(...args: Argument[]): Promise<Reply> {
    let target = this.runningMembers[0] as ClusterMember;
    let asking = false;
    const deadline = Date.now() + CALL_TIMEOUT_MS;
    for (let hop = 0; hop < 8; hop++) {
      if (asking) await target.must("ASKING");
      const reply = await target.call(...args);
      if (!(reply instanceof ReplyError)) return reply;
      if (/^(CLUSTERDOWN|TRYAGAIN) /.test(reply.message) && Date.now() < deadline) {
        await pace(20);
        hop = -1;
        continue;
      }
      const redirect = /^(MOVED|ASK) \d+ .*:(\d+)$/.exec(reply.message);
      if (redirect === null) throw new Error(`${args.join(" ")}: ${reply.message}`);
      asking = redirect[1] === "ASK";
      const port = Number(redirect[2]);
      target = this.members.find((member) => member.port === port) ?? target;
    }
    throw new Error(`redirected in circles: ${args.join(" ")}`);
  }

  /** Ends all nodes by process id, including stopped ones, and removes their files. */
  async stop(): Promise<void> {
    for (const member of this.members) if (member.isRunning) member.resume();
    await Promise.all(this.members.map((member) => member.kill()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Returns the first and last slot of part `index` when all slots are divided into `parts` equal parts. */
export function slotShare(index: number, parts: number): readonly [start: number, end: number] {
  const border = (part: number): number => Math.round((part * SLOT_COUNT) / parts);
  return [border(index), border(index + 1) - 1];
}

/** Returns roles, slots and primaries as a sorted text, which is the same for all nodes once they agree. */
async function layoutSeenBy(member: ClusterMember): Promise<string> {
  const nodes = await member.clusterNodes();
  const lines = nodes.map(({ id, flags, primaryId, slots }) => {
    const role = flags.filter((flag) => flag !== "myself").join(",");
    return `${id.slice(0, 8)} ${role} ${primaryId?.slice(0, 8)} ${JSON.stringify(slots)}`;
  });
  return lines.sort().join("\n");
}
