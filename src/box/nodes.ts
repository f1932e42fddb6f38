/**
 * Manages the node processes of a box. It starts them or adopts running ones, restarts those that die, and removes the
 * highest-numbered node when the keeper no longer needs it.
 */

import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { attempt } from "../base/attempt.ts";
import { splitAddress } from "../base/net/address.ts";
import { atollVersion } from "../base/version.ts";
import { clauseAfterName, usualCause } from "../health/cause.ts";
import { ASIDE_VARIABLE } from "../io/files/aside-folder.ts";
import type { Outlook } from "../keeper/effects.ts";
import { type MemoryPlan, shardIdOf } from "../keeper/memory-plan.ts";
import type { AbsentNode, NodeReport, Observation, OwnNode } from "../keeper/report.ts";
import { isReshaping } from "../keeper/reshape/record.ts";
import { usualNodeCount } from "../keeper/shape.ts";
import type { BoxRecord, Site } from "../keeper/site.ts";
import { isSoleVoter, startingVoterOf } from "../keeper/small/growth.ts";
import type { Login } from "../remote/login.ts";
import { DAMAGES_FILES } from "../resp/file-check-info.ts";
import { infoText } from "../resp/info-fields.ts";
import {
  BOX_DATABASES_VARIABLE,
  BOX_HOSTS_VARIABLE,
  BOX_SOLE_VOTER_VARIABLE,
  BOX_VARIABLE,
  BOX_VOTER_VARIABLE,
  type NodeShare,
  type SiteInstructions,
} from "../resp/site-instructions.ts";
import type { Secrets } from "../secret/secret.ts";
import { readSecrets } from "../secret/secret-file.ts";
import { UpDashboard } from "../supervisor/dashboard.ts";
import { type NodePlace, NodeProcess } from "../supervisor/node.ts";
import type { PortRanges } from "../supervisor/port-ranges.ts";
import { plainPortProblem, portProblem } from "../supervisor/ports.ts";
import { suspension } from "../supervisor/processes.ts";
import { NodeRestarter } from "../supervisor/restarter.ts";
import { NodeStop } from "../supervisor/stop.ts";
import { accessDirectives, outdatedDirectives } from "./access-directives.ts";
import { AsideWatch } from "./aside-watch.ts";
import { damageOf, markTooLarge, setAside } from "./damage.ts";
import { lostDatabaseProblem } from "./databases.ts";
import { digestsOf, secretsDigest } from "./digests.ts";
import { DiskWatch, type NodeSync } from "./disk.ts";
import { isDamaged, readBoxFile } from "./folder.ts";
import { readTraces } from "./former.ts";
import { takenSocketProblem } from "./local-access.ts";
import { MemoryGauge } from "./memory.ts";
import {
  defaultLines,
  storedUserNames,
  usableDatabases,
  writeNodeConfig,
  writeNodeShare,
} from "./node-config.ts";
import { loginOf, NodeLink } from "./node-link.ts";
import type { BoxOptions, PlainSocket } from "./options.ts";
import { rangesProblem } from "./port-clashes.ts";
import { argumentsOf, type OwnSettings, ownSettings, siteConfigLines } from "./settings.ts";
import { nodeShareOf } from "./share/node-share.ts";
import { Teller } from "./tell.ts";

export interface NodesModules {
  readonly serverCommand: () => readonly string[];
  readonly secrets: () => Secrets;
  readonly print: (text: string) => void;
  /** Called when a node starts answering or its process exits. */
  readonly onNews: () => void;
}

interface KeptNode {
  readonly link: NodeLink;
  restarter: NodeRestarter;
  /** The node has neither answered nor died since it was started. */
  isNew: boolean;
  /** True if the node answered the last poll, even if only to say that it is loading. */
  answers: boolean;
  /** The log already says that the node does not answer. */
  isReported: boolean;
}

const READY_WITHIN_MS = 60_000;
const STOPPED_WITHIN_MS = 60_000;
/**
 * A node's directory is renamed to this before it is deleted, so that a crash leaves no partial directory under its
 * port.
 */
const REMOVED = "removed-node";

interface Ports {
  readonly port: number;
  readonly bind?: string | undefined;
  readonly plainPort?: number | undefined;
  readonly plainSocket?: PlainSocket | undefined;
  readonly sentinelPort?: number | undefined;
}

export function placesOf(directory: string, ports: Ports, count: number): NodePlace[] {
  return Array.from({ length: count }, (_, index) => ({
    host: ports.bind ?? "127.0.0.1",
    port: ports.port + index,
    plainPort: ports.plainPort && ports.plainPort + index,
    plainSocketPath: index === 0 ? ports.plainSocket?.path : undefined,
    sentinelPort: index === 0 ? ports.sentinelPort : undefined,
    directory: join(directory, String(ports.port + index)),
  }));
}

/**
 * Returns why these nodes cannot listen on their ports or socket. The advice in the message depends on `isMember`,
 * because a box that has joined a site cannot change its --port.
 */
export function listenProblem(
  places: readonly NodePlace[],
  isMember: boolean,
  bind = "0.0.0.0",
): string | undefined {
  const ports = places.map(({ port }) => port);
  return (
    portProblem(bind, ports, { hasBus: true, isFixed: isMember }) ??
    plainPortProblem(places.map((place) => ({ ...place, host: bind }))) ??
    takenSocketProblem(places[0]?.plainSocketPath)
  );
}

function portsOf({ port, plainPort, dashboardPort }: BoxOptions, nodes: number): PortRanges {
  return { nodes, port, plainPort, dashboardPort };
}

/**
 * For a box that is not running, returns the locations of its nodes, which may still be running, and the login for
 * them. Returns an error text if the box's file cannot be used.
 */
export function leftNodes(directory: string): { places: NodePlace[]; login: Login } | string {
  const file = readBoxFile(directory);
  const traces = isDamaged(directory) ? readTraces(directory) : undefined;
  if (traces) return { places: placesOf(directory, traces, traces.nodeCount), login: {} };
  if (typeof file !== "object") return file ?? { places: [], login: {} };
  const read = readSecrets(file.secretFile);
  return {
    places: placesOf(directory, file, file.record.nodeCount),
    login: "secrets" in read ? loginOf(read.secrets, file.record.site) : {},
  };
}

/** Explains why a running node does not answer, as a phrase to print after the node's name. */
function silenceOf({ failure }: NodeLink, { pid, logPath }: NodeProcess): string {
  return suspension(pid) ?? `runs, but ${failure?.message}; see ${logPath}`;
}

function asOutdated(node: OwnNode): OwnNode {
  const outdated = usualCause("node-outdated", { subject: "" });
  return {
    ...node,
    causes: [outdated, ...(node.causes ?? [])],
    warning: clauseAfterName(outdated),
  };
}

export class BoxNodes {
  /** The most recent process of each node, by port. It may have exited. */
  readonly processes = new Map<number, NodeProcess>();
  readonly memory: MemoryGauge;
  readonly aside: AsideWatch;
  private readonly kept = new Map<number, KeptNode>();
  /**
   * Node processes adopted from an earlier box process, which may have had another release or other options. An entry
   * is removed once the node is found to match this process.
   */
  private readonly adopted = new WeakMap<NodeProcess, "unchecked" | "outdated">();
  /** The values from which `rewriteFiles` has last made the `redis.conf` of each process. */
  private readonly writtenSources = new WeakMap<NodeProcess, unknown>();
  private record: BoxRecord | undefined;
  /** The box's local settings, as they were when they were last read without an error. */
  private own: OwnSettings = { values: {}, userNames: [] };
  private share: NodeShare | undefined;
  private readonly teller = new Teller();
  private readonly disk: DiskWatch;
  private diskTrouble: string | undefined;
  private stopping: NodeStop | undefined;

  constructor(
    private readonly options: BoxOptions,
    private readonly directory: string,
    private readonly modules: NodesModules,
  ) {
    this.aside = new AsideWatch(directory, modules.print);
    this.disk = new DiskWatch(directory, () => this.lastSyncs());
    this.memory = new MemoryGauge(options.nodeTimeoutMs);
  }

  get running(): NodeProcess[] {
    return [...this.processes.values()].filter(({ exit }) => exit === undefined);
  }

  private get site(): Site {
    return this.record!.site;
  }

  private get login(): Login {
    return loginOf(this.modules.secrets(), this.site);
  }

  linkOf(port: number): NodeLink | undefined {
    return this.kept.get(port)?.link;
  }

  get answering(): NodeLink[] {
    return [...this.kept.values()].flatMap(({ link, answers }) => (answers ? link : []));
  }

  /**
   * Applies a new record of the box, and starts any nodes that it adds. The record must already be saved. Returns the
   * result of `readOwn`.
   */
  follow(record: BoxRecord): OwnSettings {
    const before = this.record?.nodeCount ?? 0;
    if (this.record === undefined) this.deleteRemoved();
    const isChanged =
      record.shared?.version !== this.record?.shared?.version ||
      record.site.isDurable !== this.record?.site.isDurable ||
      record.site.preallocates !== this.record?.site.preallocates ||
      record.site.hasShortDoubles !== this.record?.site.hasShortDoubles;
    this.record = record;
    if (isChanged) this.renewShare();
    const isGone = record.site.members.some(
      ({ id, state }) => id === record.id && state === "gone",
    );
    for (const place of placesOf(this.directory, this.options, record.nodeCount).slice(before)) {
      // The files of a removed box must stay as they are. A node that still runs is adopted, so that it gets stopped.
      if (isGone && !NodeProcess.search(place)) continue;
      const link = new NodeLink(
        place,
        () => this.login,
        (users, settings) => {
          const site = { secrets: this.modules.secrets(), siteId: this.site.id };
          return { ...digestsOf(users, settings, site), ...secretsDigest(site) };
        },
      );
      const node = {
        link,
        restarter: this.newRestarter(),
        isNew: true,
        answers: false,
        isReported: false,
      };
      this.kept.set(place.port, node);
      node.restarter.add(place);
      node.isNew = this.processes.has(place.port);
    }
    if (isChanged) for (const process of this.running) attempt(() => this.rewriteFiles(process));
    return isChanged ? this.withStoredUsers() : this.readOwn();
  }

  /**
   * Writes a running node's configuration. Each start of a node writes it too, but the disk may be full by then. Shared
   * users are not in `redis.conf`, so a change of only them leaves that file alone.
   */
  private rewriteFiles(process: NodeProcess): void {
    const { options, site, share } = this;
    const sources = [site, share?.settings, this.own.values];
    if (share !== undefined && Bun.deepEquals(sources, this.writtenSources.get(process))) {
      writeNodeShare(process.place, share);
      return;
    }
    this.writtenSources.delete(process);
    writeNodeConfig(process.place, options, site, share, true);
    this.writtenSources.set(process, sources);
  }

  /**
   * Returns the settings and users defined locally, in the files of this box and its nodes, as opposed to the shared
   * configuration.
   */
  readOwn(): OwnSettings {
    this.readSettings();
    return this.withStoredUsers();
  }

  private readSettings(): void {
    this.own = ownSettings(this.directory, this.options) ?? this.own;
  }

  private withStoredUsers(): OwnSettings {
    const stored = [...this.kept.values()].flatMap(({ link }) => storedUserNames(link.place));
    return { ...this.own, userNames: [...this.own.userNames, ...stored] };
  }

  /**
   * Returns an error text if a restart with the box's current settings would remove a database in which a node has
   * keys.
   */
  async databasesProblem(): Promise<string | undefined> {
    const { values } = this.readOwn();
    const problems = this.answering.map(async (link) => {
      const reply = await link.call("INFO", "keyspace").catch(() => undefined);
      return lostDatabaseProblem(values, reply?.text ?? "", usableDatabases(link.place, this.site));
    });
    return (await Promise.all(problems)).find((problem) => problem !== undefined);
  }

  private renewShare(): void {
    const shared = this.record?.shared;
    this.readSettings();
    this.share = shared && nodeShareOf(shared, defaultLines(this.site), this.own.values);
  }

  async poll(): Promise<
    Pick<
      Observation,
      | "nodes"
      | "absent"
      | "diskTrouble"
      | "diskFreeBytes"
      | "asideFolder"
      | "confirmedAside"
      | "changeCount"
    >
  > {
    const nodes: OwnNode[] = [];
    const absent: AbsentNode[] = [];
    let hasNewSilence = false;
    const polls = [...this.kept].map(async ([port, node]) => {
      // Poll only nodes whose process is running, because another program may be listening on the port of a stopped
      // node.
      const process = this.running.find(({ place }) => place.port === port);
      const seen = process === undefined ? "silent" : await node.link.poll(process.pid);
      hasNewSilence ||= node.answers && seen === "silent";
      node.answers = seen !== "silent";
      if (seen === "silent") {
        if (process !== undefined) this.explainSilence(node, process);
        const cause =
          process === undefined
            ? {
                problem: node.restarter.lastReason,
                damage: damageOf(node.link.place),
                isStarved: this.memory.kills.isStarved(port) || undefined,
              }
            : node.isReported && {
                problem: silenceOf(node.link, process),
                isBusy: node.link.failure?.detail.startsWith("BUSY ") || undefined,
              };
        const death = node.link.death(process?.pid);
        absent.push({ port, reason: node.isNew ? "starting" : "down", ...cause, death });
      } else if (seen === "loading") absent.push({ port, reason: "loading" });
      else {
        node.isNew = node.isReported = false;
        const isOutdated = process !== undefined && (await this.endIfOutdated(node.link, process));
        nodes.push(isOutdated ? asOutdated(seen) : seen);
      }
    });
    await Promise.all(polls);
    absent.sort((left, right) => left.port - right.port);
    // This may free disk space, so it comes before the disk is judged.
    const asideFolder = this.aside.poll(performance.now(), nodes);
    return {
      nodes,
      absent,
      asideFolder,
      confirmedAside: this.aside.confirmedEntry,
      diskTrouble: this.pollDisk(nodes, hasNewSilence),
      diskFreeBytes: this.disk.freeBytes,
      changeCount: this.changeCount,
    };
  }

  /**
   * The sum of the nodes' change counters, or undefined if the nodes must be polled in every round. See
   * `Observation.changeCount`.
   */
  private get changeCount(): number | undefined {
    const links = this.answering;
    const needsRounds =
      links.some(({ page }) => page === undefined) ||
      this.running.some((process) => this.adopted.has(process));
    return needsRounds ? undefined : links.reduce((sum, link) => sum + link.changeCount, 0);
  }

  private lastSyncs(): NodeSync[] {
    const name = this.own.values["appenddirname"] ?? "appendonlydir";
    return this.answering.map(({ place, page }) => ({
      folder: join(place.directory, name),
      ageMs: page?.syncAgeMs ?? Number.POSITIVE_INFINITY,
    }));
  }

  /** Checks the disk between two rounds. */
  hasDiskTrouble(nowMs: number): boolean {
    return this.disk.trouble(nowMs, false) !== undefined;
  }

  /**
   * Stops an adopted node whose release, ports or access settings differ from the box's, so that it is restarted with
   * the right ones. That also disconnects clients whose login the operator has removed. Returns true if the node is
   * outdated, or may be.
   */
  private async endIfOutdated(link: NodeLink, process: NodeProcess): Promise<boolean> {
    if (this.adopted.get(process) !== "unchecked") return this.adopted.has(process);
    const wanted = accessDirectives(this.options, link.place.port);
    const replies = await Promise.all([
      link.call("INFO", "server"),
      link.call("CONFIG", "GET", ...Object.keys(wanted)),
    ]).catch(() => undefined);
    // The node did not reply, so the check is repeated in the next round.
    if (replies === undefined) return true;
    const [info, settings] = replies;
    const hasOwnRelease = infoText(info.text, "atoll_version") === atollVersion;
    const names = hasOwnRelease ? outdatedDirectives(wanted, settings) : ["release"];
    if (names.length === 0) {
      this.adopted.delete(process);
      return false;
    }
    this.adopted.set(process, "outdated");
    this.modules.print(
      `Restarting node ${process.name}, because this box has changed its ${names.join(", ")}.`,
    );
    process.terminate();
    return true;
  }

  /** A node that has just stopped answering may have been blocked or ended by the disk, and cannot report that. */
  private pollDisk(nodes: readonly OwnNode[], hasNewSilence: boolean): string | undefined {
    const kept = [...this.kept.values()];
    const failing = nodes.find(({ site }) => site.refusal === "disk");
    const isSuspect =
      hasNewSilence || failing !== undefined || kept.some(({ link }) => link.isSyncSlow);
    const trouble = this.disk.trouble(performance.now(), isSuspect);
    const hasRecovered = trouble === undefined && this.diskTrouble !== undefined;
    if (hasRecovered) for (const { restarter } of kept) restarter.hurry();
    this.diskTrouble = trouble;
    if (kept.some(({ link }) => link.isDiskBad)) return trouble ?? DAMAGES_FILES;
    return trouble ?? (failing && `cannot write the files of node ${failing.port}`);
  }

  /**
   * Sends the keeper's status (`outlook`) and the box's instructions to each node that answers. `seen` holds the nodes'
   * latest reports.
   */
  tell(
    outlook: Outlook,
    instructions: SiteInstructions,
    seen: readonly NodeReport[],
    plan: MemoryPlan,
  ): void {
    if (this.record === undefined) return;
    const { databases } = this.site;
    const all = { ...instructions, databases, ...this.memory.instructions(this.usualCount) };
    for (const [port, { link, answers }] of this.kept) {
      const node = seen.find((each) => each.port === port);
      const limits = node && plan.shards.get(shardIdOf(node));
      if (answers) this.teller.tell(link, node, outlook, { ...all, ...limits }, this.share);
    }
  }

  private get usualCount(): number {
    return this.options.isWitness ? 1 : usualNodeCount(this.site);
  }

  /** Moves away the files that a node cannot load, so that it starts empty. Throws if that fails. */
  setAside(port: number, hasGoodCopy: boolean): void {
    const { link, restarter } = this.kept.get(port)!;
    if (this.running.some(({ place }) => place.port === port))
      throw new Error("the node is running again");
    const { kills } = this.memory;
    if (kills.isStarved(port)) markTooLarge(link.place, this.own.values);
    this.modules.print(setAside(link.place, hasGoodCopy));
    kills.release(port);
    restarter.hurry();
  }

  /**
   * Logs once that a running node does not answer. Lost or failed connections are not logged here: they mean that the
   * process is starting or has exited, which is logged elsewhere.
   */
  private explainSilence(node: KeptNode, process: NodeProcess): void {
    const { failure } = node.link;
    if (node.isReported || failure === undefined) return;
    if (failure.code === "unreachable" || failure.code === "lost") return;
    // A node that is still starting may just be slow, so report it only if it has replied with an error.
    if (node.isNew && failure.code !== "refused") return;
    node.isNew = false;
    node.isReported = true;
    this.modules.print(`Node ${process.name} ${silenceOf(node.link, process)}`);
  }

  /** Stops a node and deletes its directory. On failure this throws, and the box keeps running the node. */
  async remove(port: number): Promise<void> {
    const node = this.kept.get(port)!;
    const { place } = node.link;
    node.restarter.stop();
    try {
      const running = this.running.filter((each) => each.place.port === port);
      // Limit the wait, because the node may hang on its disk, and no box can make another change to the cluster until
      // this removal has finished.
      const stopped = new NodeStop(running, () => undefined, this.login).run();
      if (!(await Promise.race([stopped, setTimeout(STOPPED_WITHIN_MS, false, { ref: false })]))) {
        throw new Error("the node does not stop; see its log");
      }
      this.deleteRemoved();
      renameSync(place.directory, join(this.directory, REMOVED));
    } catch (error) {
      node.restarter = this.newRestarter();
      if (this.stopping === undefined) node.restarter.add(place);
      throw error;
    }
    node.link.close();
    this.kept.delete(port);
    this.processes.delete(port);
    this.deleteRemoved();
  }

  /** Stops all nodes. Returns false if some are still running because they cannot save their data. */
  async stop(): Promise<boolean> {
    for (const { restarter, link } of this.kept.values()) {
      restarter.stop();
      link.close();
    }
    this.stopping = new NodeStop(this.running, this.modules.print, this.record && this.login);
    return await this.stopping.run();
  }

  printWaiting(): void {
    this.stopping?.printWaiting();
  }

  get dashboard(): UpDashboard {
    const { options, directory } = this;
    const count = this.record?.nodeCount ?? 0;
    const siteLines = siteConfigLines(directory);
    return new UpDashboard(
      portsOf(options, count),
      placesOf(directory, options, count),
      options.serverArguments,
      siteLines,
    );
  }

  private deleteRemoved(): void {
    attempt(() => rmSync(join(this.directory, REMOVED), { recursive: true, force: true }));
  }

  private newRestarter(): NodeRestarter {
    return new NodeRestarter({
      nodes: this.processes,
      start: (place) => this.watch(this.adopt(place) ?? this.start(place)),
      print: this.modules.print,
      handleExit: (node, exit) => this.memory.handleExit(node, exit, this.running),
      isStarved: ({ port }) => this.memory.kills.isStarved(port),
      login: () => this.login,
      warnings: (node) => this.dashboard.warnings([node]),
    });
  }

  private adopt(place: NodePlace): NodeProcess | undefined {
    const process = NodeProcess.search(place);
    if (process !== undefined) this.adopted.set(process, "unchecked");
    return process;
  }

  private start(place: NodePlace): NodeProcess {
    const { options, site } = this;
    const problem =
      rangesProblem(options, place.port - options.port + 1) ??
      listenProblem([place], true, options.bind);
    if (problem !== undefined) throw new Error(problem);
    this.renewShare();
    const warning = writeNodeConfig(place, options, site, this.share);
    if (warning !== undefined) this.modules.print(warning);
    const hosts = options.list.map((name) => splitAddress(name).host).join(" ");
    const variables = {
      ...this.dashboard.environmentOf(place),
      [BOX_VARIABLE]: "1",
      [ASIDE_VARIABLE]: this.aside.folder,
      [BOX_DATABASES_VARIABLE]: `${usableDatabases(place, site) ?? ""}`,
      [BOX_HOSTS_VARIABLE]: hosts,
      [BOX_VOTER_VARIABLE]: (this.record && startingVoterOf(this.record)) ?? "",
      [BOX_SOLE_VOTER_VARIABLE]: this.record && isSoleVoter(this.record) ? "1" : "",
    };
    const command = this.modules.serverCommand();
    const words = argumentsOf(this.directory, options, place.port);
    // During a change of shape, one node may have most of the box's data.
    const shares = isReshaping(site) ? 1 : this.usualCount;
    return NodeProcess.start(place, command, words, shares, variables);
  }

  private watch(node: NodeProcess): NodeProcess {
    const kept = this.kept.get(node.place.port)!;
    const onLoss = (): void => {
      kept.isNew = false;
      this.modules.onNews();
    };
    this.processes.set(node.place.port, node);
    node.ready(READY_WITHIN_MS).then(this.modules.onNews, onLoss);
    void node.exited.then(onLoss);
    return node;
  }
}
