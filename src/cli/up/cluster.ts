/** Joins the running nodes of `atoll up` into a cluster and checks the result, reusing the code of `atoll cluster`. */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { ManagedNode } from "../../remote/managed-node.ts";
import { poll } from "../../remote/poll.ts";
import type { RespClient } from "../../remote/resp-client.ts";
import type { NodeLine } from "../../resp/node-lines.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import { checkAgreement, checkCoverage } from "../cluster/check/check.ts";
import { doAgree, type Views, viewsOf, waitForViews } from "../cluster/manager/join.ts";
import type { ClusterTool, Level } from "../cluster/manager/tool.ts";
import { applyPlan, planReplica, planSlots, printPlan } from "../cluster/members/formation.ts";

const LOADED_WITHIN_MS = 600_000;

/** Each failure is thrown, as one line. */
export class UpCluster implements ClusterTool {
  readonly nodes: readonly ManagedNode[];
  /** The number of primaries with slots at the last check. */
  shards = 0;
  private isAtLineStart = true;

  constructor(
    private readonly clients: ReadonlyMap<ManagedNode, RespClient>,
    private readonly write: (text: string) => void,
    /** Without it, only problems are printed. */
    private readonly isVerbose: boolean,
  ) {
    this.nodes = [...clients.keys()];
  }

  /** The first nodes become primaries. They get the others as replicas in turns. */
  async create(primaryCount: number): Promise<void> {
    const { nodes } = this;
    for (const node of nodes) {
      node.id = await this.clients.get(node)!.text("CLUSTER", "MYID");
      node.flags = ["master"];
    }
    planSlots(this, nodes.slice(0, primaryCount));
    const replicas = nodes.slice(primaryCount);
    for (const [at, replica] of replicas.entries())
      planReplica(this, replica, nodes[at % primaryCount]!);
    printPlan(this);
    await applyPlan(this, ["CLUSTER", "MEET", nodes[0]!.host, String(nodes[0]!.port)]);
    const knowsAll = (view: readonly NodeLine[]): boolean =>
      view.length === nodes.length &&
      view.filter(({ primaryId }) => primaryId !== undefined).length === replicas.length;
    const isWhole = (views: Views): boolean =>
      doAgree(views) && [...views.values()].every(knowsAll);
    await waitForViews(this, isWhole, "the nodes did not agree on the replicas");
  }

  /** Prints the checks of `atoll cluster check`. Returns the first problem. */
  async check(): Promise<string | undefined> {
    const views = await viewsOf(this);
    const [firstView = []] = views.values();
    const listed = firstView.toSorted(primariesFirst).map((line) => {
      const node = new ManagedNode(line.host, line.port);
      node.update({ ...line, flags: [line.isPrimary ? "master" : "slave"] });
      node.replicaCount = firstView.filter(({ primaryId }) => primaryId === line.id).length;
      return node;
    });
    this.shards = listed.filter(({ slots }) => slots.size > 0).length;
    const isAgreed = checkAgreement(this, views, listed);
    this.print(">>> Check for open slots...\n");
    const migrating = [...views.values()].flat().filter(({ openSlots }) => openSlots.length > 0);
    for (const { host, port, openSlots } of migrating) {
      this.report(`[WARNING] Node ${host}:${port} has slots in migration: ${openSlots.join(" ")}`);
    }
    const missing = SLOT_COUNT - checkCoverage(this, listed).size;
    if (!isAgreed) return "the nodes do not agree about the slots";
    if (migrating.length > 0) return "there are open slots";
    return missing > 0 ? `${missing} slots are not covered` : undefined;
  }

  call(node: ManagedNode, ...args: string[]): Promise<unknown> {
    return this.clients.get(node)!.call(...args);
  }

  /** New nodes have no reason to refuse anything. */
  readonly tryCall = this.call;

  /** Waits while the node loads data, as a new replica may do at any time. */
  async view(node: ManagedNode, topic: "INFO" | "NODES"): Promise<string> {
    const client = this.clients.get(node)!;
    let reply!: Reply;
    await poll(async () => {
      reply = await client.send(["CLUSTER", topic]);
      return !isError(reply, /^LOADING /);
    }, LOADED_WITHIN_MS);
    return client.textIn(reply, "CLUSTER", topic);
  }

  /** Leaves out the empty lines of redis-cli. */
  print(text: string): void {
    if (this.isVerbose && (text !== "\n" || !this.isAtLineStart)) this.write(text);
    this.isAtLineStart = text.endsWith("\n");
  }

  log(_: Level, text: string): void {
    this.print(text);
  }

  report(problem: string): void {
    this.write(`${problem.trimEnd()}\n`);
    this.isAtLineStart = true;
  }

  giveUp(reason: string): never {
    throw new Error(reason);
  }
}

function primariesFirst(left: NodeLine, right: NodeLine): number {
  if (left.isPrimary !== right.isPrimary) return left.isPrimary ? -1 : 1;
  const firstSlot = (node: NodeLine): number => node.slots[0]?.first ?? SLOT_COUNT;
  return firstSlot(left) - firstSlot(right) || left.port - right.port;
}
