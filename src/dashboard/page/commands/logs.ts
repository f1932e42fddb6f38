/** Reads the logs of slow and large commands from several nodes, and merges them into one list. */

import { bytesText, microsecondsText } from "../../../base/text/format.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import type { Reply } from "../../../resp/reply.ts";
import { clientName, type Words } from "../../protocol.ts";
import { type Gap, type Gaps, type Inquiry, isGap, type Outcome } from "../data/inquiry.ts";
import type { Settings } from "../data/setting.ts";

export const kinds = ["slow", "large-request", "large-reply"] as const;
export type Kind = (typeof kinds)[number];

export const thresholdNames: Readonly<Record<Kind, string>> = {
  slow: "slowlog-log-slower-than",
  "large-request": "commandlog-request-larger-than",
  "large-reply": "commandlog-reply-larger-than",
};

export interface Entry {
  /** Unique among all logs. */
  readonly id: string;
  /** Rises within one log. */
  readonly serial: number;
  readonly node: string;
  readonly kind: Kind;
  readonly atMs: number;
  /** Microseconds or bytes. */
  readonly amount: number;
  readonly words: Words;
  readonly client: string;
  readonly clientName: string;
}

export interface Logs {
  readonly entries: readonly Entry[];
  readonly gaps: Gaps;
  /** Nodes that tell only their slow commands. */
  readonly onlySlow: readonly FleetNode[];
  /** The number of entries at which a log was cut; undefined if none has that many. */
  readonly cutAt: number | undefined;
}

/** Of one kind, from all nodes together; but each node gives at least `countMin`. */
const entriesMax = 1024;
const countMin = 10;
const countMax = 256;

type Log = readonly [node: FleetNode, kind: Kind];

function entryOf([{ address }, kind]: Log, { items }: Reply): Entry {
  const [serial, seconds, amount, words, client, name] = items;
  return {
    id: `${address} ${kind} ${serial?.text} ${seconds?.text}`,
    serial: Number(serial?.text),
    node: address,
    kind,
    atMs: Number(seconds?.text) * 1000,
    amount: Number(amount?.text),
    words: words?.items.map(({ text }) => text) ?? [],
    client: client?.text ?? "",
    clientName: name?.text ?? "",
  };
}

/** Reads the newest entry of each log, and the others only if that one has changed. */
export class LogReader {
  private known = new Map<string, { count: number; entries: readonly Entry[] }>();

  constructor(private readonly inquiry: Inquiry) {}

  async read(nodes: readonly FleetNode[]): Promise<Logs> {
    const count = Math.min(countMax, Math.max(countMin, Math.floor(entriesMax / nodes.length)));
    const hasAll = (node: FleetNode): boolean => !this.inquiry.obstacle(node, "COMMANDLOG GET");
    const logs = nodes.flatMap((node) =>
      (hasAll(node) ? kinds : kinds.slice(0, 1)).map((kind): Log => [node, kind]),
    );
    const keyOf = ([{ address }, kind]: Log): string => `${address} ${kind}`;
    const known: typeof this.known = new Map();
    const gaps = new Map<FleetNode, Gap>();
    const take = (log: Log, outcome: Outcome): Entry[] | undefined => {
      if (!isGap(outcome)) return outcome[0]?.items.map((item) => entryOf(log, item)) ?? [];
      // The slow log may still be there.
      if (log[1] === "slow" || outcome.code === "failed") gaps.set(log[0], outcome);
      return undefined;
    };

    const newest = await this.get(logs, 1);
    const changed = logs.filter((log, at) => {
      const [first] = take(log, newest[at]!) ?? [];
      const old = this.known.get(keyOf(log));
      if (first === undefined) return false;
      if (old?.count !== count || old.entries[0]?.id !== first.id) return true;
      known.set(keyOf(log), old);
      return false;
    });
    const whole = await this.get(changed, count);
    changed.forEach((log, at) => {
      const entries = take(log, whole[at]!);
      if (entries !== undefined) known.set(keyOf(log), { count, entries });
    });
    this.known = known;
    const lists = [...known.values()].map(({ entries }) => entries);
    return {
      entries: lists.flat(),
      gaps: [...gaps],
      onlySlow: nodes.filter((node) => !hasAll(node) && !gaps.has(node)),
      cutAt: lists.some(({ length }) => length >= count) ? count : undefined,
    };
  }

  private get(logs: readonly Log[], count: number): Promise<Outcome[]> {
    const wordsOf = ([node, kind]: Log): Words => {
      const isOnlyWay =
        this.inquiry.obstacle(node, "SLOWLOG GET") &&
        !this.inquiry.obstacle(node, "COMMANDLOG GET");
      return kind !== "slow" || isOnlyWay
        ? ["COMMANDLOG", "GET", `${count}`, kind]
        : ["SLOWLOG", "GET", `${count}`];
    };
    return this.inquiry.ask(logs.map((log) => [log[0], [wordsOf(log)]]));
  }
}

/** On a slow machine, the dashboard's regular questions would crowd out the commands of applications. */
export function withoutOwn(entries: readonly Entry[]): Entry[] {
  return entries.filter((entry) => entry.clientName !== clientName);
}

export const orders = ["time", "duration", "size"] as const;
export type Order = (typeof orders)[number];

/** Entries that have no duration, or no size, follow those that have. */
export function sorted(entries: readonly Entry[], order: Order): Entry[] {
  const weightOf = ({ kind, amount }: Entry): number =>
    order === (kind === "slow" ? "duration" : "size") ? amount : -1;
  return entries.toSorted(
    (left, right) =>
      weightOf(right) - weightOf(left) || right.atMs - left.atMs || right.serial - left.serial,
  );
}

export function amountText(kind: Kind, amount: number): string {
  return kind === "slow" ? microsecondsText(amount) : bytesText(amount);
}

/** `from 10 ms`, with each value that a node has; undefined if none has told it. */
export function thresholdText(settings: Settings, kind: Kind): string | undefined {
  const told = [...settings.values()].flatMap((each) => each.get(thresholdNames[kind]) ?? []);
  const values = [...new Set(told.map(Number))].sort((left, right) => left - right);
  const texts = values.map((value) => (value < 0 ? "off" : `from ${amountText(kind, value)}`));
  if (texts.length <= 1) return texts[0];
  return `${texts.join(" or ")}, depending on the node`;
}
