/**
 * Sites for tests: boxes that run `atoll up --join`. Each has a network namespace, in which the names box0, box1 ...
 * lead to the boxes. Where there can be no namespaces, each has an address of the loopback interface.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SLOT_COUNT } from "../../../src/base/redis/hash-slot.ts";
import { countOf } from "../../../src/keeper/ranges.ts";
import { useExecutable } from "../cluster/cluster.ts";
import type { TestDisk } from "../faults/disk.ts";
import { missingNetwork, TestNetwork } from "../faults/network.ts";
import { orSoak } from "../run/effort.ts";
import { scaled } from "../run/machine-speed.ts";
import { freePorts } from "../run/ports.ts";
import { pace } from "../run/time.ts";
import type { Place } from "../servers/member.ts";
import { until } from "../servers/server.ts";
import type { WrittenCluster } from "../workloads/confirmed-writes.ts";
import { untilAccepted } from "./advice.ts";
import { type BoxNode, type NodeState, TestBox } from "./site-box.ts";

/** For one test or more. Each wait in it ends earlier, with the logs. */
export const SITE_TIMEOUT_MS = scaled(600_000);
const POLL_MS = orSoak(200, 40);

export interface TestSiteOptions {
  /** Default: 3. */
  readonly boxes?: number;
  /** The third box only votes. */
  readonly hasWitness?: boolean;
  /** The memory limit of each box, in megabytes. Default: none. */
  readonly memory?: readonly number[] | undefined;
  /** Options of `atoll up` for all boxes. */
  readonly args?: readonly string[];
  /** See `TestBox.isAsynchronous`. */
  readonly isAsynchronous?: boolean;
  /** Default: one second, scaled. */
  readonly nodeTimeoutMs?: number | "default";
  /** After this time a wait fails. Default: a minute. `until` scales it. */
  readonly waitMs?: number;
  /** Default: that of `ATOLL_BINARY`, or a new one. */
  readonly executable?: string;
  /** For boxes with networks of their own. Default: `box0`, and so on. */
  readonly nameOf?: (index: number) => string;
  /** Also where the boxes could have networks of their own. */
  readonly isOnLoopback?: boolean;
  /** The first port of boxes on the loopback interface. Default: a free one. */
  readonly port?: number;
}

export class TestSite implements WrittenCluster {
  readonly boxes: readonly TestBox[];
  readonly secret: string;
  readonly directory = mkdtempSync(join(tmpdir(), "atoll-site-"));
  /** A link to the executable, by which the boxes call it. */
  readonly program = join(this.directory, "atoll");
  readonly port: number;
  readonly waitMs: number;
  /** The number of boxes that can hold data. */
  readonly dataBoxCount: number;
  /** Those that boxes have got. They are removed with the site. */
  readonly disks: TestDisk[] = [];

  private constructor(
    executable: string,
    readonly network: TestNetwork | undefined,
    {
      boxes = 3,
      hasWitness = false,
      memory = [],
      args = [],
      isAsynchronous = false,
      nodeTimeoutMs = scaled(1000),
      waitMs = 60_000,
      port,
      nameOf = (index) => `box${index}`,
    }: TestSiteOptions,
  ) {
    this.waitMs = waitMs;
    this.dataBoxCount = hasWitness ? boxes - 1 : boxes;
    symlinkSync(executable, this.program);
    // The first port is left out: with it the one for the boxes is free.
    this.port = network === undefined ? (port ?? freePorts(20) + 1) : 7000;
    this.secret = this.newSecret();
    this.boxes = Array.from({ length: boxes }, (_, index) => {
      const name = network === undefined ? this.placeOf(index).host : nameOf(index);
      return new TestBox(name, {
        home: join(this.directory, name),
        program: this.program,
        port: this.port,
        place: () => this.placeOf(index),
        plug: (isPlugged) => network?.plug(index, isPlugged),
      });
    });
    for (const [index, megabytes] of memory.entries()) this.box(index).memory.limit(megabytes);
    this.writeHosts();
    for (const box of this.boxes) {
      box.writeSecrets(this.secret);
      box.isAsynchronous = isAsynchronous;
      box.args = [
        ...[
          "--join",
          this.boxes
            .slice(0, 3)
            .map(({ name }) => name)
            .join(),
          "--secret-file",
          "site.key",
        ],
        ...(nodeTimeoutMs === "default" ? [] : ["--node-timeout", String(nodeTimeoutMs)]),
        ...(network ? [] : ["--bind", box.host, "--port", `${this.port}`, "--dashboard-port", "0"]),
        ...(hasWitness && box === this.box(2) ? ["--witness"] : []),
        ...args,
      ];
    }
  }

  /** Starts nothing. The first three boxes are in the list of all. */
  static async create(options: TestSiteOptions = {}): Promise<TestSite> {
    const executable = options.executable ?? (await useExecutable());
    const hasNetwork = !options.isOnLoopback && missingNetwork() === undefined;
    const network = hasNetwork ? TestNetwork.create(options.boxes ?? 3) : undefined;
    return new TestSite(executable, network, options);
  }

  /** Starts the boxes of the list, and waits until there is nothing left to do. */
  async found(): Promise<void> {
    for (const box of this.boxes.slice(0, 3)) box.start();
    if (this.boxes.length < 3) await untilAccepted(this.box(0), "found");
    await this.untilHealthy();
  }

  /** Waits until the site is healthy, and deletes all keys. Those of an earlier test could hide the loss of a write. */
  async reset(): Promise<void> {
    for (const { node } of ownersOf(await this.untilHealthy())) {
      await node.must("FLUSHALL");
      await node.untilStored();
    }
  }

  newSecret(): string {
    return String(Bun.spawnSync([this.program, "secret"]).stdout).trim();
  }

  box(index: number): TestBox {
    return this.boxes[index]!;
  }

  /** The number of replicas that each shard of a healthy site has at least. */
  get replicasMin(): number {
    return this.boxes.length > 1 ? 1 : 0;
  }

  get running(): TestBox[] {
    return this.boxes.filter(({ isRunning }) => isRunning);
  }

  get members(): BoxNode[] {
    return this.boxes.flatMap(({ nodes }) => nodes);
  }

  get runningMembers(): BoxNode[] {
    return this.running.flatMap(({ nodes }) => nodes);
  }

  get steps(): string[] {
    return this.boxes.flatMap(({ steps }) => steps);
  }

  /** One line for each box that has run out of memory. */
  get memoryKills(): string[] {
    return this.boxes
      .filter(({ memory }) => memory.kills > 0)
      .map(({ name, memory }) => {
        const event = memory.cgroupVersion ? "kills by the kernel" : "times above the limit";
        return `${name} has run out of its ${memory.megabytes} MB (${event}: ${memory.kills})`;
      });
  }

  get history(): string {
    return [...this.memoryKills, ...this.boxes.map(({ history }) => history)].join("\n");
  }

  /** Gives each box the address that the one with this index had at the start, or would have had. The names follow. */
  move(places: ReadonlyMap<TestBox, number>): void {
    const network = this.network!;
    const moves = [...places].map(
      ([box, at]) => [this.boxes.indexOf(box), network.address(at)] as const,
    );
    network.move(new Map(moves));
    for (const node of this.members) node.disconnect();
    this.writeHosts();
  }

  /** Makes the names known, or unknown. As on Debian, a box's own name leads to the loopback interface. */
  writeHosts(areKnown = true): void {
    for (const [index, own] of this.boxes.entries()) {
      const line = (box: TestBox): string =>
        `${box === own ? "127.0.1.1" : box.host} ${box.name}\n`;
      writeFileSync(this.hostsFile(index), areKnown ? this.boxes.map(line).join("") : "");
    }
  }

  /** Returns the states of the nodes that answer. */
  async poll(): Promise<NodeState[]> {
    const states = await Promise.all(this.runningMembers.map((node) => node.poll()));
    return states.filter((state) => state !== undefined);
  }

  /**
   * Waits until `problem` returns undefined for the nodes that answer. Returns their states. `isReady` is a condition that
   * `problem` demands of every node. While one node fails it, only that node is polled.
   */
  async until(
    problem: (states: NodeState[]) => string | undefined,
    isReady = (_: NodeState): boolean => true,
  ): Promise<NodeState[]> {
    let states: NodeState[] = [];
    const isReached = async (): Promise<boolean> => {
      const index = states.findIndex((state) => !isReady(state));
      const polled = await states[index]?.node.poll();
      states = polled && !isReady(polled) ? states.with(index, polled) : await this.poll();
      return problem(states) === undefined || pace(POLL_MS).then(() => false);
    };
    try {
      await until(isReached, this.waitMs, () => `the site: ${problem(states)}`);
    } catch (cause) {
      throw new Error(`${cause}\n${describe(await this.poll())}\n${this.history}`, { cause });
    }
    return states;
  }

  untilServed(): Promise<NodeState[]> {
    return this.until(serviceProblem);
  }

  /** Waits until each running box says so. */
  untilOutlook(outlook: RegExp): Promise<NodeState[]> {
    return this.until(
      (states) => this.outlookProblem(states, outlook),
      (state) => outlook.test(state.outlook),
    );
  }

  /** Waits until the keepers have nothing to do, and the nodes confirm that. */
  untilHealthy(): Promise<NodeState[]> {
    return this.until(
      (states) =>
        this.outlookProblem(states, /^healthy/) ??
        serviceProblem(states) ??
        shapeProblem(states, this.replicasMin),
      ({ outlook }) => outlook.startsWith("healthy"),
    );
  }

  /** Waits until all nodes answer, and each shard has a current replica. With `needsVerdict`, all must say "healthy". */
  untilCopied(needsVerdict = false): Promise<NodeState[]> {
    let before: readonly NodeState[] = [];
    return this.until((states) => {
      const offsetOf = ({ id }: NodeState): number =>
        before.find((each) => each.id === id)?.offset ?? Infinity;
      const hasCopy = (owner: NodeState): boolean =>
        replicasOf(states, owner).filter(({ offset }) => offset >= offsetOf(owner)).length >=
        this.replicasMin;
      const problem =
        this.outlookProblem(states, /^/) ??
        serviceProblem(states) ??
        (needsVerdict && !states.every(({ isHealthy }) => isHealthy) ? "not healthy" : undefined) ??
        (ownersOf(states).every(hasCopy) ? undefined : "a shard has no current replica");
      before = states;
      return problem;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const disk of this.disks) disk.resume();
    await Promise.all(this.boxes.map((box) => box.kill()));
    await Promise.all(this.boxes.map((box) => box.memory.close()));
    for (const disk of this.disks) disk.close();
    this.network?.close();
    rmSync(this.directory, { recursive: true, force: true });
  }

  private outlookProblem(states: readonly NodeState[], wanted: RegExp): string | undefined {
    const isSilent = (box: TestBox): boolean => !states.some(({ node }) => node.box === box);
    if (this.running.some(isSilent) || states.length < this.runningMembers.length)
      return "a node is silent";
    return states.every(({ outlook }) => wanted.test(outlook)) ? undefined : `not ${wanted}`;
  }

  private placeOf(index: number): Place {
    const place = this.network?.places[index];
    if (place === undefined) return { host: `127.0.0.${index + 2}` };
    const hasCgroup = this.box(index).memory.cgroupVersion !== undefined;
    const entry = hasCgroup ? this.network!.wrapperWithCgroups(index) : place.wrapper!;
    // Both wrappers give the process its own mounts.
    const names = ["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', this.hostsFile(index)];
    return { host: place.host, wrapper: [...entry, ...names] };
  }

  hostsFile(index: number): string {
    return join(this.directory, `hosts-${index}`);
  }
}

export function ownersOf(states: readonly NodeState[]): NodeState[] {
  return states.filter(({ slots }) => slots.length > 0);
}

/** Returns the synchronized replicas that a primary has on other boxes. */
export function replicasOf(states: readonly NodeState[], { id, node }: NodeState): NodeState[] {
  return states.filter(
    (each) => each.primaryId === id && each.isSynchronized && each.node.box !== node.box,
  );
}

/** Returns undefined if each slot has one primary that accepts writes. */
export function serviceProblem(states: readonly NodeState[]): string | undefined {
  const owners = ownersOf(states);
  const count = countOf(owners.flatMap(({ slots }) => slots));
  if (count !== SLOT_COUNT) return `${count} slots have an owner`;
  return owners.every(({ isOk }) => isOk) ? undefined : "a primary accepts no writes";
}

/** Returns undefined if no box has two primaries or two nodes of a shard, and all nodes know only each other. */
function shapeProblem(states: readonly NodeState[], replicasMin: number): string | undefined {
  const owners = ownersOf(states);
  const boxesOf = (some: readonly NodeState[]): number =>
    new Set(some.map(({ node }) => node.box)).size;
  if (boxesOf(owners) < owners.length) return "a box has two primaries";
  for (const owner of owners) {
    const shard = [owner, ...states.filter(({ primaryId }) => primaryId === owner.id)];
    if (boxesOf(shard) < shard.length) return "a box has two nodes of a shard";
    if (replicasOf(states, owner).length < Math.max(replicasMin, shard.length - 1))
      return "a replica is missing";
  }
  const isClear = ({ view }: NodeState): boolean =>
    view.length === states.length &&
    view.every(({ flags, isConnected }) => isConnected && !flags.join().includes("fail"));
  return states.every(isClear) ? undefined : "a node misses another, or knows one too many";
}

export function describe(states: readonly NodeState[]): string {
  const line = ({
    node,
    id,
    primaryId,
    slots,
    isOk,
    isSynchronized,
    view,
    outlook,
    verdict,
  }: NodeState): string => {
    const role =
      primaryId === undefined
        ? `${countOf(slots)} slots`
        : `of ${primaryId.slice(0, 6)}, synchronized: ${isSynchronized}`;
    return `${node.box.name}:${node.port} ${id.slice(0, 6)} ${role}, ok: ${isOk}, knows ${view.length}; ${outlook}; ${verdict}`;
  };
  return states.map(line).join("\n");
}
