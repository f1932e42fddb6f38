/**
 * Determines how much data a node may hold and which setting or system limit imposes that bound, and logs notices and
 * warnings about it.
 */

import { Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { engineBytesMin, nearlyFullShare } from "../../base/limits.ts";
import {
  dataCeiling,
  dataShare,
  engineBudget,
  stretchedDataShare,
  withSystem,
} from "../../base/memory-shares.ts";
import type { SiteInstructions } from "../../resp/site-instructions.ts";
import type { NodeModules } from "../modules.ts";
import { humanBytes } from "./format.ts";
import { type SiteCeiling, siteCeiling } from "./site-ceiling.ts";

/**
 * A warning is logged when the used share of the ceiling exceeds the first value. It is logged again only after the
 * share was below the second.
 */
const warnShare = 0.9;
const resetShare = 0.85;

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
  const beside = source === "machine" ? " beside its operating system" : "";
  return `${subject} ${humanBytes(bytes)}${beside}${shares > 1 ? ` for ${shares} servers` : ""}`;
}

/** Returns the bytes that the engine may allocate in all. */
function budgetOf({ bytes, shares }: MemoryBound): number {
  return engineBudget(bytes, shares);
}

/** Passes the machine's limits to the engine, and warns before memory is full. */
export class MemoryWatch {
  private warned = false;
  private machine: MemoryBound | undefined;
  private addresses: MemoryBound | undefined;
  /**
   * With strict overcommit: the part of the engine's fixed memory that data may use, so that a full node can still
   * save.
   */
  private commitBytes: number | undefined;
  /** In a site: the ceiling that follows from the memory plan, which also caps `maxmemory`. */
  private site:
    | (SiteCeiling & { readonly isReplica: boolean; readonly budgetBytes: number })
    | undefined;

  constructor(private readonly node: Pick<NodeModules, "engine" | "configuration" | "log">) {}

  /** `addresses` is the limit under which the engine was instantiated. Call this before `checkConfigured`. */
  setBounds(machine: MemoryBound, addresses: MemoryBound | undefined): void {
    this.machine = machine;
    this.addresses = addresses;
    const { bytes, bound } = this.engineCeiling;
    if (bound?.source === "overcommit") this.commitBytes = Math.floor(bytes * dataShare);
  }

  /**
   * Follows the instructions of the node's box in a site. A node that belongs to no shard gets no limit from the plan.
   */
  share(
    instructions: Pick<SiteInstructions, "machineBytes" | "shares" | "budgetBytes" | "limitBytes">,
    isReplica: boolean,
  ): void {
    const { machine, site } = this;
    // A restore has checked its data against the present limits. They may depend on the old data, which it deletes
    // first.
    if (machine === undefined || (site?.isReplica === false && this.node.engine.isInRestore))
      return;
    const { machineBytes: bytes = machine.bytes, shares = machine.shares } = instructions;
    const { budgetBytes = engineBudget(bytes, shares) } = instructions;
    const before = this.engineLimits.join();
    const ceiling = siteCeiling({
      plannedBytes:
        instructions.limitBytes ?? Math.max(this.configured, Math.floor(budgetBytes * dataShare)),
      usedBytes: this.node.engine.usedMemory,
      lastBytes: isReplica || site?.isReplica ? undefined : site?.bytes,
      evicts: this.node.configuration.get("maxmemory-policy") !== "noeviction",
      wasKept: site?.isKept === true,
    });
    this.site = { ...ceiling, isReplica, budgetBytes };
    this.machine = { ...machine, bytes, shares };
    if (site === undefined || this.engineLimits.join() !== before) this.apply();
  }

  /**
   * Returns true if writes get OOM. For a replica, whose ceiling follows its data: if they would at once on a primary.
   */
  isFull(clientBytes: number, isReplica: boolean): boolean {
    const { engine, configuration } = this.node;
    const usedBytes = engine.usedMemory + (this.configured === 0 ? 0 : clientBytes);
    const isOver = usedBytes > this.limitBytes * (isReplica ? nearlyFullShare : 1);
    if (!isOver) return false;
    const policy = configuration.get("maxmemory-policy");
    if (policy === "noeviction") return true;
    return policy.startsWith("volatile-") ? !engine.hasExpiring : engine.isEmpty;
  }

  /**
   * The bytes that the data set may use: `maxmemory`, but no more than the engine can hold. Without it, the ceiling.
   */
  get limitBytes(): number {
    return Math.min(this.configured || Number.POSITIVE_INFINITY, this.ceiling.bytes);
  }

  /** This node's share of the machine, for data and for all that clients hold. A large `maxmemory` raises it. */
  get budgetBytes(): number {
    if (this.machine === undefined) return Number.POSITIVE_INFINITY;
    const part = this.site === undefined ? dataShare : stretchedDataShare;
    return Math.max(
      this.site?.budgetBytes ?? budgetOf(this.machine),
      Math.floor(this.limitBytes / part),
    );
  }

  /**
   * The part of `budgetBytes` that the engine can use. On a primary of a site, the smallest box of the shard sets it.
   */
  get engineBudgetBytes(): number {
    const [, budgetBytes] = this.engineLimits;
    return Math.min(budgetBytes || this.budgetBytes, this.node.engine.memoryMax);
  }

  /** True if the memory of a machine sets `limitBytes`. In a site, that may be the machine of another box. */
  get isLimitedByMemory(): boolean {
    return this.limitBytes !== this.configured && this.isMachine(this.ceiling.bound);
  }

  /** What sets `limitBytes`, for INFO. */
  get limitSource(): string {
    return this.limitBytes === this.configured
      ? "maxmemory"
      : (this.ceiling.bound?.source ?? "engine");
  }

  /**
   * The most that a replica can be expected to survive, which ignores `maxmemory` and the ceiling. Servers that share
   * the machine may need less than their part, and a large `maxmemory` says that there is swap space.
   */
  get capacityBytes(): number {
    const { machine, configured } = this;
    const most = this.node.engine.counters.stat(Stat.MemoryMax);
    if (machine === undefined) return most;
    // A primary of release 0.5.0 leaves nothing to its operating system, and its replica must hold the same data.
    const machineBytes = machine.source === "machine" ? withSystem(machine.bytes) : machine.bytes;
    return Math.min(most, Math.max(configured, engineBudget(machineBytes, 1)));
  }

  private get configured(): number {
    return this.node.configuration.get("maxmemory");
  }

  /**
   * Outside a site, `maxmemory` replaces the machine's ceiling: the operator may know better, for example of swap
   * space.
   */
  private get ceiling(): Ceiling {
    return this.configured === 0 || this.site ? this.machineCeiling : this.engineCeiling;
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
    const bytes = this.site?.bytes ?? dataCeiling(machine.bytes, machine.shares);
    return bytes < engineCeiling.bytes ? { bytes, bound: machine } : engineCeiling;
  }

  private get engineLimits(): [dataBytes: number, budgetBytes: number] {
    const { bytes, bound } = this.ceiling;
    if (!this.isMachine(bound)) return [this.commitBytes ?? 0, 0];
    if (this.site?.isReplica !== false) return [bytes, this.budgetBytes];
    // One large command can take a primary beyond its ceiling, up to its budget. The smallest box must survive that
    // too.
    const shardBytes = Math.max(engineBytesMin, Math.ceil(bytes / dataShare));
    return [bytes, Math.min(this.budgetBytes, shardBytes)];
  }

  private apply(): void {
    const { engine } = this.node;
    const [dataBytes, budgetBytes] = this.engineLimits;
    engine.setCeiling(dataBytes, budgetBytes);
    if (this.site !== undefined) engine.setSetting(Setting.SharesBudget, Number(budgetBytes > 0));
  }

  /** Call this at the start and when `maxmemory` has changed. */
  checkConfigured(): void {
    const { configured, ceiling, machine, machineCeiling } = this;
    const { log } = this.node;
    this.apply();
    // In a site, the limit follows with the box's next instructions, and the site's health reports a value that does
    // not fit.
    if (this.node.configuration.mode === "sentinel" || this.site !== undefined) return;
    if (configured === 0) {
      log.notice(`maxmemory is not set. This node holds at most ${describe(ceiling)}.`);
    } else if (configured > ceiling.bytes) {
      const advice = ceiling.bound === undefined ? "Use more nodes" : "Raise that limit";
      log.warning(
        `maxmemory is ${humanBytes(configured)}, but one node can hold at most ${describe(ceiling)}, ` +
          "so that limit applies. " +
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
    if (this.node.configuration.get("cluster-bus-site")) {
      log.warning(
        `Memory is ${Math.floor(share * 100)}% full: ` +
          `${humanBytes(engine.usedMemory)} of the ${humanBytes(bytes)} that this shard can hold. ` +
          `When it is full, ${this.consequence(false)}. atoll status shows which box sets that limit.`,
      );
      return;
    }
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
