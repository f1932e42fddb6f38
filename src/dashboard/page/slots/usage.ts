/** Reads the key count and the traffic of each slot from the node that owns it, for the slots view. */

import { allSlotCount } from "../../../deployment/findings/finding.ts";
import { type FleetNode, slotCountOf } from "../../../deployment/fleet.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import { type Gap, type Gaps, type Inquiry, isGap } from "../data/inquiry.ts";
import type { Change } from "../data/setting.ts";

export const statsDirective = "cluster-slot-stats-enabled";
export const statsCommand = "CLUSTER SLOT-STATS";

/** Of one node in one call, for which its clients wait; and in one command, which shall stay out of its slow log. */
const pieceSlotsMax = 2048;
const commandSlotsMax = 256;
/** A node without SLOT-STATS gets a command for each slot, which shows in its statistics. */
export const countEveryMs = 60_000;
/** The first rate comes at once. It is rough, so a better one follows soon. */
const firstSpanMs = 100;
const secondSpanMs = 2000;
/** A rate over a shorter time replaces no other. */
const spanMsMin = 500;

/** A reading costs an owner some microseconds for each slot, so those with many slots are read less often. */
export function everyMsOf(owners: readonly FleetNode[]): number {
  return 15_000 * Math.ceil(Math.max(1, ...owners.map(slotCountOf)) / 3000);
}

export interface Traffic {
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly microseconds: number;
}

export interface SlotUse {
  readonly owner: string;
  readonly atMs: number;
  readonly keys: number;
  /** Undefined if the owner does not measure it. */
  readonly total?: Traffic | undefined;
  /** Per second; undefined until there are two totals. */
  readonly rate?: Traffic | undefined;
  readonly isRough?: boolean;
}

export interface Usage {
  /** By slot; undefined where the owner has not answered. */
  readonly slots: readonly (SlotUse | undefined)[];
  readonly gaps: Gaps;
}

export type Measure = "keys" | "traffic";

export function amountOf(use: SlotUse | undefined, measure: Measure): number | undefined {
  return measure === "keys" ? use?.keys : use?.rate && use.rate.bytesIn + use.rate.bytesOut;
}

function piecesOf({ slots }: FleetNode): number[][] {
  const all = slots
    .toSorted(([left], [right]) => left - right)
    .flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, at) => first + at));
  return split(all, pieceSlotsMax);
}

function split(slots: readonly number[], lengthMax: number): number[][] {
  return Array.from({ length: Math.ceil(slots.length / lengthMax) }, (_, at) =>
    slots.slice(at * lengthMax, (at + 1) * lengthMax),
  );
}

/** Builds no map, because it runs for every slot. */
function numberIn({ items }: Reply, name: string): number | undefined {
  for (let at = 0; at < items.length; at += 2)
    if (items[at]!.text === name) return Number(items[at + 1]?.text);
  return undefined;
}

function useOf(owner: string, atMs: number, stats: Reply, old: SlotUse | undefined): SlotUse {
  const keys = numberIn(stats, "key-count") ?? 0;
  const bytesIn = numberIn(stats, "network-bytes-in");
  if (bytesIn === undefined) return { owner, atMs, keys };
  const total = {
    bytesIn,
    bytesOut: numberIn(stats, "network-bytes-out") ?? 0,
    microseconds: numberIn(stats, "cpu-usec") ?? 0,
  };
  const before = old?.owner === owner ? old.total : undefined;
  if (old === undefined || before === undefined) return { owner, atMs, keys, total };
  const spanMs = atMs - old.atMs;
  if (spanMs < (old.rate ? spanMsMin : firstSpanMs)) return { ...old, keys };
  const perSecond = (name: keyof Traffic): number => ((total[name] - before[name]) * 1000) / spanMs;
  const rate = {
    bytesIn: perSecond("bytesIn"),
    bytesOut: perSecond("bytesOut"),
    microseconds: perSecond("microseconds"),
  };
  // Totals start again after a restart and after CONFIG RESETSTAT.
  const isReset = Object.values(rate).some((value) => value < 0);
  return {
    owner,
    atMs,
    keys,
    total,
    rate: isReset ? undefined : rate,
    isRough: spanMs < secondSpanMs,
  };
}

/** Returns true for over a quarter of the measured slots. A few lack a rate all the time while slots are moved. */
function holdsWidely(slots: Usage["slots"], test: (use: SlotUse) => boolean | undefined): boolean {
  const measured = slots.filter((use): use is SlotUse => use?.total !== undefined);
  return measured.filter(test).length > measured.length / 4;
}

export function lacksRates(slots: Usage["slots"]): boolean {
  return holdsWidely(slots, ({ rate }) => rate === undefined);
}

/** Returns when to read again for the sake of the rates; undefined if they are good. */
export function nextReadingMs(slots: Usage["slots"]): number | undefined {
  if (lacksRates(slots)) return firstSpanMs;
  return holdsWidely(slots, ({ isRough }) => isRough) ? secondSpanMs : undefined;
}

export class UsageReader {
  private last: Usage["slots"] = [];

  constructor(
    private readonly inquiry: Inquiry,
    private readonly nowMs: () => number,
  ) {}

  async read(owners: readonly FleetNode[]): Promise<Usage> {
    const { inquiry, last } = this;
    const slots = new Array<SlotUse | undefined>(allSlotCount).fill(undefined);
    const gaps = new Map<FleetNode, Gap>();
    const hasStats = (node: FleetNode): boolean => !inquiry.obstacle(node, statsCommand);
    const isCounted = (node: FleetNode, slot: number): boolean =>
      last[slot]?.owner === node.address && this.nowMs() - last[slot].atMs < countEveryMs;
    let open = owners.map((node) => ({ node, pieces: piecesOf(node) }));
    open = open.filter(({ node, pieces }) => {
      if (hasStats(node) || inquiry.obstacle(node, "CLUSTER COUNTKEYSINSLOT")) return true;
      if (!pieces.flat().every((slot) => isCounted(node, slot))) return true;
      for (const slot of pieces.flat()) slots[slot] = last[slot];
      return false;
    });
    for (;;) {
      open = open.filter(({ node, pieces }) => pieces.length > 0 && !gaps.has(node));
      if (open.length === 0) break;
      const round = open.map((each) => ({ ...each, byStats: hasStats(each.node) }));
      // The time of the answer would depend on the slowest node.
      const atMs = this.nowMs();
      const outcomes = await inquiry.ask(
        round.map(({ node, pieces, byStats }) => [node, commandsOf(pieces[0]!, byStats)]),
      );
      round.forEach(({ node, pieces, byStats }, at) => {
        const outcome = outcomes[at]!;
        const owner = node.address;
        if (isGap(outcome)) {
          // A node that has just refused SLOT-STATS gets the other command in the next round.
          if (!byStats || hasStats(node)) gaps.set(node, outcome);
          return;
        }
        const piece = pieces.shift()!;
        if (!byStats) {
          for (const [index, slot] of piece.entries())
            slots[slot] = { owner, atMs, keys: Number(outcome[index]?.text) };
          return;
        }
        for (const { items } of outcome.flatMap((reply) => reply.items)) {
          const slot = Number(items[0]?.text);
          slots[slot] = useOf(owner, atMs, items[1]!, last[slot]);
        }
      });
    }
    this.last = slots;
    return { slots, gaps: [...gaps] };
  }
}

function commandsOf(piece: readonly number[], byStats: boolean): Words[] {
  if (!byStats) return piece.map((slot) => ["CLUSTER", "COUNTKEYSINSLOT", `${slot}`]);
  return split(piece, commandSlotsMax).map((some) => [
    "CLUSTER",
    "SLOT-STATS",
    "SLOTSRANGE",
    `${some[0]}`,
    `${some.at(-1)}`,
  ]);
}

// In later versions of Redis `yes` includes `mem`, which only a start can turn on. So it is neither added nor removed.
const measuresMemory = (old: string): boolean => /yes|mem/.test(old);

export const statsOn: Change = ({ facts }, old) =>
  facts?.product === "Redis" && !measuresMemory(old) ? ["cpu net", "yes"] : ["yes"];

export const statsOff: Change = ({ facts }, old) =>
  facts?.product === "Redis" && measuresMemory(old) ? ["mem", "no"] : ["no"];
