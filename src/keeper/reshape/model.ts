/** A model of a site in which each step of the keeper succeeds at once, for `rehearsal.ts`. */
import { hostBytesKept } from "../../base/limits.ts";
import { shardBytesMax } from "../limits.ts";
import { planMemory, shardIdOf } from "../memory-plan.ts";
import { countOf, without } from "../ranges.ts";
import type { BoxReport, NodeReport } from "../report.ts";
import type { Site } from "../site.ts";
import { type Box, Survey } from "../survey.ts";
import type { Task } from "../verdict.ts";

type Node = { -readonly [Key in keyof NodeReport]: NodeReport[Key] };

export interface ModelBox {
  readonly real: Box;
  readonly nodes: Node[];
  /** The data that the steps so far have written to its disk. */
  receivedBytes: number;
}

export class SiteModel {
  readonly boxes: readonly ModelBox[];
  movedBytes = 0;

  constructor(private readonly real: Survey) {
    this.boxes = real.boxes.map((box) => ({
      real: box,
      nodes: box.report.nodes.map((node) => ({
        ...node,
        usedBytes: node.slots.length > 0 ? node.usedBytes : 0,
        isMoving: false,
        layout: 0,
        // A change that would evict keys does not fit.
        evicts: false,
        durable: undefined,
      })),
      receivedBytes: 0,
    }));
  }

  /** Returns what a keeper would see once the replicas have caught up, and the nodes have got their limits. */
  survey(real: Site): Survey {
    // The model has no members, so it moves slots as the other mode does.
    const site = { ...real, isDurable: undefined };
    const { nodes } = this;
    const currentIds = nodes.map(({ id }) => id);
    for (const node of nodes) {
      const primary = this.find(shardIdOf(node)) ?? node;
      node.usedBytes = primary.usedBytes;
      node.hasKeys = primary.slots.length > 0;
      node.isSynchronized = primary !== node;
      node.limitBytes = Infinity;
      node.site &&= { ...node.site, currentIds };
    }
    const { shards } = planMemory(this.snapshot(site));
    for (const node of nodes) {
      const plannedBytes = shards.get(shardIdOf(node))?.limitBytes ?? Infinity;
      node.limitBytes = Math.min(
        plannedBytes,
        node.site.configuredBytes || Infinity,
        shardBytesMax,
      );
    }
    return this.snapshot(site);
  }

  /** Returns false for a step that is no part of a change of shape. */
  perform({ box: { member }, action }: Task): boolean {
    const box = this.boxes.find(({ real }) => real.member.id === member.id);
    const node = box?.nodes.findLast(({ port }) => !("port" in action) || port === action.port);
    if (box === undefined || node === undefined) return false;
    const empty = { primaryId: undefined, slots: [], usedBytes: 0 };
    if (action.kind === "addNode") {
      const port = node.port + 1;
      box.nodes.push({ ...node, ...empty, port, id: `${member.id} ${port}` });
    } else if (action.kind === "removeNode") box.nodes.pop();
    else if (action.kind === "release") Object.assign(node, empty);
    else if (action.kind === "replicate") {
      node.primaryId = action.primaryId;
      this.send(this.find(action.primaryId)?.usedBytes ?? 0, [box]);
    } else if (action.kind === "failover") this.promote(node);
    else if (action.kind === "move") this.move(node, action.slots, action.targetId);
    else return false;
    return true;
  }

  private get nodes(): Node[] {
    return this.boxes.flatMap(({ nodes }) => nodes);
  }

  private find(id: string): Node | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  private promote(heir: Node): void {
    const shard = this.nodes.filter((node) => shardIdOf(node) === heir.primaryId);
    const slots = shard.flatMap((node) => node.slots);
    for (const node of shard) {
      node.slots = node === heir ? slots : [];
      node.primaryId = node === heir ? undefined : heir.id;
    }
  }

  private move(source: Node, slots: Node["slots"], targetId: string): void {
    const target = this.find(targetId) ?? source;
    const bytes = source.usedBytes * (countOf(slots) / countOf(source.slots));
    source.slots = without(source.slots, slots);
    source.usedBytes -= bytes;
    target.slots = [...target.slots, ...slots].sort((left, right) => left.first - right.first);
    target.usedBytes += bytes;
    const isTarget = (node: Node): boolean => shardIdOf(node) === targetId;
    const receivers = this.boxes.filter(({ nodes }) => nodes.some(isTarget));
    this.send(bytes, receivers);
  }

  private send(bytes: number, receivers: readonly ModelBox[]): void {
    this.movedBytes += bytes;
    for (const box of receivers) box.receivedBytes += bytes;
  }

  private snapshot(site: Site): Survey {
    const { own } = this.real;
    const reports = this.boxes.map(
      ({ real: { report }, nodes }): BoxReport => ({
        ...report,
        nodes,
        freeBytes: report.freeBytes + loadOf(report.nodes) - loadOf(nodes),
        wantsRestart: false,
        backup: undefined,
        doubtedIds: undefined,
      }),
    );
    const answers = reports.map((report) => ({ contact: "", report, ip: "", ownIp: "" }));
    return new Survey(site, reports.find(({ id }) => id === own.id) ?? own, answers);
  }
}

function loadOf(nodes: readonly NodeReport[]): number {
  return nodes.reduce((sum, { usedBytes }) => sum + usedBytes + hostBytesKept, 0);
}
