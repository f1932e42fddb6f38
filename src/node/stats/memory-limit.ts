/**
 * Determines how much data a node may hold and which setting or system limit imposes that bound, and logs notices and
 * warnings about it.
 */

import { Stat } from "../../../assembly/abi.ts";
import { engineBytesMin, hostBytesKept } from "../../base/limits.ts";
import type { SiteOrders } from "../../resp/site-orders.ts";
import type { NodeModules } from "../modules.ts";
import { humanBytes } from "./format.ts";

/**
 * A warning is logged when the used share of the ceiling exceeds the first value. It is logged again only after the share
 * was below the second.
 */
const warnShare = 0.9;
const resetShare = 0.85;
const nearlyFullShare = 0.99;
/** The part of the machine's memory that the process may use. The rest is for the kernel and other programs. */
const processShare = 7 / 8;
/** The part of the engine's budget that data may use. The rest is for input, replies, snapshots and fragmentation. */
const dataShare = 0.8;

/** A limit that the system sets. */
export interface MemoryBound {
  readonly source: "machine" | "cgroup" | "ulimit-d" | "ulimit-v" | "overcommit";
  readonly bytes: number;
  /** How many servers share it. */
  readonly shares: number;
}

/** How many bytes data may use, and the limit of the system that this follows from. None: the engine's own limit. */
interface Ceiling {
  readonly bytes: number;
  readonly bound: MemoryBound | undefined;
}

/** Returns a clause that names the limit, such as "the cgroup allows 512.00M". */
export function describeBound({ source, bytes, shares }: MemoryBound): string {
  const subject = {
    machine: "the machine has",
    cgroup: "the cgroup allows",
    "ulimit-d": "ulimit -d (LimitDATA in systemd) allows",
    "ulimit-v": "ulimit -v (LimitAS in systemd) allows",
    overcommit: "vm.overcommit_memory=2 allows all programs together",
  }[source];
  return `${subject} ${humanBytes(bytes)}${shares > 1 ? ` for ${shares} servers` : ""}`;
}

/** Returns the bytes that the engine may allocate in all. */
function budgetOf({ bytes, shares }: MemoryBound): number {
  return Math.max(engineBytesMin, Math.floor((bytes / shares) * processShare) - hostBytesKept);
}

/** Passes the machine's limits to the engine, and warns before memory is full. */
export class MemoryWatch {
  private warned = false;
  private machine: MemoryBound | undefined;
  private addresses: MemoryBound | undefined;
  /** With strict overcommit: the part of the engine's fixed memory that data may use, so that a full node can still save. */
  private commitBytes: number | undefined;
  /** The range to which the box of a site confines the machine's ceiling. */
  private range: { readonly leastBytes: number; readonly mostBytes: number } | undefined;

  constructor(private readonly node: Pick<NodeModules, "engine" | "configuration" | "log">) {}

  /** `addresses` is the limit under which the engine was instantiated. Call this before `checkConfigured`. */
  setBounds(machine: MemoryBound, addresses: MemoryBound | undefined): void {
    this.machine = machine;
    this.addresses = addresses;
    const { bytes, bound } = this.engineCeiling;
    if (bound?.source === "overcommit") this.commitBytes = Math.floor(bytes * dataShare);
  }

  /**
   * Follows the box of a site, whose nodes come and go. The ceiling never falls below data that has fitted: what a file
   * or a primary has brought, or what the last ceiling has allowed.
   */
  share(
    orders: Pick<SiteOrders, "machineBytes" | "shares" | "roomBytes">,
    isReplica: boolean,
  ): void {
    if (this.machine === undefined) return;
    const {
      machineBytes: bytes = this.machine.bytes,
      shares = this.machine.shares,
      roomBytes,
    } = orders;
    const { usedMemory } = this.node.engine;
    const isAllowed = this.range === undefined || isReplica;
    const fitted = isAllowed ? usedMemory : Math.min(usedMemory, this.machineCeiling.bytes);
    // While room is short, what deleted keys have freed must stay usable.
    const leastBytes = Math.max(
      fitted,
      roomBytes === undefined ? 0 : (this.range?.leastBytes ?? 0),
    );
    // Without room, a write that has passed the ceiling must not raise it.
    const mostBytes = roomBytes === 0 ? 0 : usedMemory + (roomBytes ?? Number.POSITIVE_INFINITY);
    const { bytes: before } = this.ceiling;
    this.range = { leastBytes, mostBytes };
    this.machine = { ...this.machine, bytes, shares };
    if (this.ceiling.bytes !== before) this.apply();
  }

  /** Returns true if writes get OOM. For a replica, whose ceiling follows its data: if they would at once on a primary. */
  isFull(clientBytes: number, isReplica: boolean): boolean {
    const { engine, configuration } = this.node;
    const usedBytes = engine.usedMemory + (this.configured === 0 ? 0 : clientBytes);
    const isOver = usedBytes > this.limitBytes * (isReplica ? nearlyFullShare : 1);
    if (!isOver) return false;
    const policy = configuration.get("maxmemory-policy");
    if (policy === "noeviction") return true;
    return policy.startsWith("volatile-") ? !engine.hasExpiring : engine.isEmpty;
  }

  /** The bytes that the data set may use: `maxmemory`, but no more than the engine can hold. Without it, the ceiling. */
  get limitBytes(): number {
    return Math.min(this.configured || Number.POSITIVE_INFINITY, this.ceiling.bytes);
  }

  /** This node's share of the machine, for data and for all that clients hold. A large `maxmemory` raises it. */
  get budgetBytes(): number {
    if (this.machine === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(budgetOf(this.machine), Math.floor(this.limitBytes / dataShare));
  }

  /** What sets `limitBytes`, for INFO. */
  get limitSource(): string {
    return this.limitBytes === this.configured
      ? "maxmemory"
      : (this.ceiling.bound?.source ?? "engine");
  }

  /**
   * The most that a replica can be expected to survive, which ignores `maxmemory` and the ceiling. Servers that share the
   * machine may need less than their part, and a large `maxmemory` says that there is swap space.
   */
  get capacityBytes(): number {
    const { machine, configured } = this;
    const most = this.node.engine.counters.stat(Stat.MemoryMax);
    if (machine === undefined) return most;
    return Math.min(most, Math.max(configured, budgetOf({ ...machine, shares: 1 })));
  }

  private get configured(): number {
    return this.node.configuration.get("maxmemory");
  }

  /** `maxmemory` replaces the machine's ceiling: the operator may know better, for example of swap space. */
  private get ceiling(): Ceiling {
    return this.configured === 0 ? this.machineCeiling : this.engineCeiling;
  }

  private get engineCeiling(): Ceiling {
    const { engine } = this.node;
    const bound = engine.hasAllAddresses ? undefined : this.addresses;
    const most = engine.counters.stat(Stat.MemoryMax);
    return { bytes: Math.min(most, this.commitBytes ?? most), bound };
  }

  private get machineCeiling(): Ceiling {
    const { machine, engineCeiling } = this;
    if (machine === undefined) return engineCeiling;
    const { leastBytes = 0, mostBytes = Number.POSITIVE_INFINITY } = this.range ?? {};
    const usualBytes = Math.floor(budgetOf(machine) * dataShare);
    const bytes = Math.max(leastBytes, Math.min(usualBytes, mostBytes));
    return bytes < engineCeiling.bytes ? { bytes, bound: machine } : engineCeiling;
  }

  private apply(): void {
    const { engine } = this.node;
    const { bytes, bound } = this.ceiling;
    if (!this.isMachine(bound)) engine.setCeiling(this.commitBytes ?? 0, 0);
    else engine.setCeiling(bytes, this.budgetBytes);
  }

  /** Call this at the start and when `maxmemory` has changed. */
  checkConfigured(): void {
    const { configured, ceiling, machine, machineCeiling } = this;
    const { log } = this.node;
    this.apply();
    if (this.node.configuration.mode === "sentinel") return;
    if (configured === 0) {
      log.notice(`maxmemory is not set. This node holds at most ${describe(ceiling)}.`);
    } else if (configured > ceiling.bytes) {
      const advice = ceiling.bound === undefined ? "Use more nodes" : "Raise that limit";
      log.warning(
        `maxmemory is ${humanBytes(configured)}, but one node can hold at most ${describe(ceiling)}, so that limit applies. ` +
          `${advice} for more data.`,
      );
    } else if (machine !== undefined && configured > budgetOf(machine)) {
      log.warning(
        `maxmemory is ${humanBytes(configured)}, but ${describeBound(machine)}. The kernel may kill this server ` +
          `before it is full. Without maxmemory it would hold ${humanBytes(machineCeiling.bytes)}.`,
      );
    }
  }

  check(isReplica: boolean): void {
    const { engine, log } = this.node;
    const { bytes, bound } = this.ceiling;
    const share = engine.usedMemory / bytes;
    if (this.warned) {
      if (share < resetShare) this.warned = false;
      return;
    }
    if (share < warnShare) return;
    this.warned = true;
    const holder = bound === undefined ? "one node can hold" : "this node can hold";
    const advice = this.isMachine(bound) ? " Set maxmemory to choose another limit." : "";
    log.warning(
      `Memory is ${Math.floor(share * 100)}% full: ${humanBytes(engine.usedMemory)} of the ${humanBytes(bytes)} that ` +
        `${holder}${because(bound)}. When it is full, ${this.consequence(isReplica)}.${advice}`,
    );
  }

  private isMachine(bound: MemoryBound | undefined): bound is MemoryBound {
    return bound !== undefined && bound === this.machine;
  }

  private consequence(isReplica: boolean): string {
    const { configuration } = this.node;
    const ignoresLimit = isReplica && configuration.get("replica-ignore-maxmemory");
    if (ignoresLimit && this.isMachine(this.ceiling.bound)) {
      return "this replica still stores what its primary sends, until the kernel kills it";
    }
    const policy = configuration.get("maxmemory-policy");
    return policy === "noeviction" ? "writes are refused" : `keys are evicted (${policy})`;
  }
}

function describe({ bytes, bound }: Ceiling): string {
  return humanBytes(bytes) + because(bound);
}

function because(bound: MemoryBound | undefined): string {
  return bound === undefined ? "" : `, because ${describeBound(bound)}`;
}
