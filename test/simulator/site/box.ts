/** A simulated box: a machine with an address and a disk, whose process runs the real keeper and its nodes. */

import { unreachable } from "../../../src/base/assert.ts";
import { Keeper } from "../../../src/keeper/core.ts";
import type { KeeperEffect, OperatorRequest, Step } from "../../../src/keeper/effects.ts";
import type {
  AbsentNode,
  Answer,
  BoxReport,
  BoxSettings,
  Observation,
} from "../../../src/keeper/report.ts";
import type { ConfigChange, EditEnd } from "../../../src/keeper/shared-config.ts";
import { versionName } from "../../../src/keeper/shared-state.ts";
import type { BoxRecord } from "../../../src/keeper/site.ts";
import { isSoleVoter, startingVoterOf } from "../../../src/keeper/small/growth.ts";
import type { Machine } from "../network.ts";
import { call } from "./calls.ts";
import { Heartbeats } from "./heartbeats.ts";
import type { Box, BoxNode } from "./node.ts";
import { demand } from "./rules.ts";
import { commandOf, performStep } from "./steps.ts";
import { type SiteWorld, trueTimeMs } from "./world.ts";

export const plentyBytes = 2 ** 34;
/** The longest times for a check of the nodes, for a command, and until a node's process answers. */
const pollMaxMs = 100;
const commandMaxMs = 30;
/** How long an answer waits for a poll of the nodes. */
const freshPollMaxMs = 200;
export const nodeStartMaxMs = 200;

export class SimBox implements Box {
  isOff = false;
  memoryBytes = plentyBytes;
  /** `maxmemory`. */
  nodeLimitBytes = Infinity;
  diskTrouble: string | undefined;
  /** How far its machine's clock is ahead. */
  clockErrorMs = 0;
  startedMs = 0;
  /** On the disk. */
  record: BoxRecord | undefined;
  /** The nodes that have a folder, by port. */
  readonly nodes: BoxNode[] = [];
  /** Undefined while the process does not run. */
  keeper: Keeper | undefined;
  heartbeats: Heartbeats | undefined;
  /** Until then its process does nothing, while its nodes run. */
  frozenUntilMs = 0;
  /** The step that it is taking. */
  step: Step | undefined;
  /** The answers of its last round. */
  answers: readonly Answer[] = [];
  /** It has left the site, and nobody starts it again. */
  hasEnded = false;
  /** As in release 0.5.0, it learns of the shared configuration only from the answers to its own calls. */
  learnsOnlyFromAnswers = false;
  readonly work = { rounds: 0, polls: 0, saves: 0 };
  /** The answers that wait for the next poll. */
  private readonly waitingAnswers: (() => void)[] = [];
  /** True during a poll between two rounds. */
  private isPolling = false;
  private ended: Observation["ended"];
  private readonly starting = new Set<number>();
  private clockOffsetMs = 0;
  private hasNews = false;
  /** Set between two rounds. It begins the next one. */
  private endPause: (() => void) | undefined;

  onEdited: ((end: EditEnd) => void) | undefined;

  constructor(
    readonly name: string,
    public ip: string,
    readonly settings: BoxSettings,
    readonly world: SiteWorld,
  ) {}

  /** The network blocks the ways between machines. */
  get machine(): Machine {
    return this;
  }

  get siteId(): string | undefined {
    return this.record?.site.id;
  }

  get clockMs(): number {
    return this.world.nowMs + this.clockOffsetMs;
  }

  get wallOffsetMs(): number {
    return trueTimeMs + this.clockErrorMs - this.clockOffsetMs;
  }

  get freeBytes(): number {
    const usedBytes = this.nodes.reduce((sum, node) => sum + (node.up ? node.usedBytes : 0), 0);
    return Math.max(0, this.memoryBytes - usedBytes);
  }

  start(): void {
    const { world } = this;
    if (this.keeper !== undefined || this.hasEnded) return;
    world.note(`--- ${this.name} starts at ${this.ip}`);
    this.isOff = false;
    this.startedMs = world.nowMs;
    this.clockOffsetMs = world.prng.below(100_000) - world.nowMs;
    this.keeper = new Keeper(this.settings, world.prng.hex(32), this.record);
    this.heartbeats = new Heartbeats(world, this, this.keeper);
    world.options.sabotage?.(this.keeper);
    this.startNodes();
    this.beginRound(this.keeper);
  }

  /** The process ends with its nodes. */
  stop(): void {
    if (this.keeper === undefined) return;
    this.world.note(`--- ${this.name} stops`);
    this.world.noteFault();
    this.keeper = undefined;
    this.heartbeats = undefined;
    this.step = undefined;
    this.ended = undefined;
    this.endPause = undefined;
    this.isPolling = false;
    this.starting.clear();
    for (const node of this.nodes) node.crash();
  }

  emptyDisk(): void {
    this.stop();
    this.world.note(`--- ${this.name} loses its disk`);
    this.world.noteFault();
    for (const node of this.nodes.splice(0)) this.world.deleteNode(node);
    this.record = undefined;
  }

  /** A node's process dies, and the box starts it again after this time. */
  killNode(node: BoxNode, downMs: number): void {
    if (!node.up) return;
    this.world.noteFault();
    const { confirmed } = node;
    node.kill();
    node.death = confirmed;
    this.heartbeats?.wake("a node has ended");
    this.onNews();
    this.later(downMs, () => this.startNodes());
  }

  onNews(): void {
    if (!this.world.options.hasRealTiming) return;
    this.hasNews = true;
    if (this.endPause !== undefined) this.later(0, this.endPause);
  }

  /** A node's folder is deleted, and a new node starts on its port. */
  emptyNode(node: BoxNode): void {
    this.world.noteFault();
    this.removeNode(node);
    this.later(0, () => this.startNodes());
  }

  /** A node dies, and cannot load its files any more. */
  damage(node: BoxNode): void {
    this.world.noteFault();
    node.crash();
    node.isDamaged = true;
    this.heartbeats?.wake("a node has ended");
  }

  removeNode(node: BoxNode): void {
    node.crash();
    this.heartbeats?.wake("a node has ended");
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.world.deleteNode(node);
  }

  /** Returns the refusal, if there is one. */
  submit(request: OperatorRequest): string | undefined {
    const result = this.keeper?.submit(request) ?? { refusal: "the box does not run" };
    const refusal = "refusal" in result ? result.refusal : undefined;
    this.world.note(`--- ${this.name} is asked ${JSON.stringify(request)}: ${refusal ?? "OK"}`);
    if ("effects" in result) {
      this.world.rules.noteRequest(this, request);
      this.perform(result.effects);
    }
    return refusal;
  }

  /** Returns the ID of the change, unless it is refused. */
  edit(change: ConfigChange): string | undefined {
    const begun = this.keeper?.edit(change, this.clockMs);
    if (begun === undefined || "refusal" in begun) return undefined;
    this.perform(begun.effects);
    this.heartbeats?.wake("a request");
    this.onNews();
    return begun.id;
  }

  beforeAnswer(caller: BoxReport, answer: () => void): void {
    const { keeper } = this;
    if (keeper?.isWokenBy(caller, this.clockMs)) this.heartbeats?.wake("a call");
    const learned = this.learnsOnlyFromAnswers ? undefined : keeper?.learnFromCall(caller);
    this.perform(learned?.effects ?? []);
    if (learned?.next === undefined || this.keeper === undefined) {
      answer();
      return;
    }
    let isAnswered = false;
    const answerOnce = (): void => {
      if (isAnswered) return;
      isAnswered = true;
      answer();
    };
    this.waitingAnswers.push(answerOnce);
    this.world.after(freshPollMaxMs, answerOnce);
    this.tell(keeper);
    if (learned.next === "round" || this.endPause === undefined || this.isPolling) {
      this.onNews();
      return;
    }
    this.isPolling = true;
    this.poll(keeper, undefined, () => {
      this.isPolling = false;
    });
  }

  /** Runs an action after this time, unless the process ends before. */
  later(delayMs: number, action: () => void): void {
    const { keeper } = this;
    this.world.after(delayMs, () => {
      if (keeper === undefined || this.keeper !== keeper) return;
      const frozenMs = this.frozenUntilMs - this.world.nowMs;
      if (frozenMs > 0) this.later(frozenMs, action);
      else action();
    });
  }

  private get ports(): number[] {
    const ports: number[] = [];
    for (let i = 0; i < (this.record?.nodeCount ?? 0); i++) ports.push(this.settings.port + i);
    return ports;
  }

  private nodeAt(port: number): BoxNode | undefined {
    return this.nodes.find((node) => node.port === port && node.up && !node.isAsleep);
  }

  startNodes(): void {
    const { world, nodes, starting } = this;
    for (const port of this.ports) {
      const isThere = nodes.some((node) => node.port === port && (node.up || node.isDamaged));
      if (starting.has(port) || isThere) continue;
      starting.add(port);
      this.later(world.prng.below(nodeStartMaxMs), () => {
        starting.delete(port);
        if (!this.ports.includes(port)) return;
        const known = nodes.find((node) => node.port === port);
        const node = known ?? world.newNode(this, port);
        if (known === undefined) nodes.push(node);
        if (node.isDamaged) return;
        node.options = { ...node.options, isDurable: this.record.site.isDurable };
        node.configVersion = versionName(this.keeper.shared.version);
        node.start();
        const voterId = startingVoterOf(this.record);
        if (voterId !== undefined) node.tell({ voterIds: [voterId], isUnfit: false });
        else node.enterSite(isSoleVoter(this.record));
      });
    }
  }

  private beginRound(keeper: Keeper): void {
    const { ended } = this;
    this.ended = undefined;
    this.hasNews = false;
    this.endPause = undefined;
    this.work.rounds++;
    this.poll(keeper, ended, () => this.callAll(keeper));
  }

  private poll(keeper: Keeper, ended: Observation["ended"], then: () => void): void {
    this.work.polls++;
    const answers = this.waitingAnswers.splice(0);
    const nodes = this.ports.flatMap((port) => this.nodeAt(port)?.poll() ?? []);
    const absent = this.ports
      .filter((port) => !nodes.some((node) => node.port === port))
      .map((port): AbsentNode => {
        const isDamaged = this.nodes.some((node) => node.port === port && node.isDamaged);
        const damage = isDamaged ? { reason: "zeros", command: `repair ${port}` } : undefined;
        const death = this.nodes.find((node) => node.port === port && !node.up)?.death;
        return { port, reason: this.starting.has(port) ? "starting" : "down", damage, death };
      });
    const { freeBytes, diskTrouble, wallOffsetMs } = this;
    const changeCount = this.nodes.reduce((sum, node) => sum + node.changeCount, 0);
    for (const node of this.nodes) this.heartbeats?.hear(node, node.beatMs);
    const memory = { totalBytes: this.memoryBytes, swapBytes: 0 };
    this.world.rules.checkMemory(this);
    this.later(this.world.prng.below(pollMaxMs), () => {
      keeper.observe({
        nodes,
        absent,
        freeBytes,
        memory,
        diskTrouble,
        wallOffsetMs,
        changeCount,
        ended,
      });
      for (const answer of answers) answer();
      then();
    });
  }

  private callAll(keeper: Keeper): void {
    const contacts = keeper.contacts();
    const report = keeper.call(this.clockMs);
    const answers: Answer[] = [];
    let awaited = contacts.length;
    for (const [i, contact] of contacts.entries()) {
      call(this.world, this, contact, report, (answer) => {
        answers[i] = answer;
        if (--awaited === 0) this.endRound(keeper, answers);
      });
    }
    if (contacts.length === 0) this.endRound(keeper, answers);
  }

  private endRound(keeper: Keeper, answers: readonly Answer[]): void {
    this.answers = answers;
    this.perform(keeper.round(answers, this.clockMs));
    this.world.rules.noteRound(this);
    if (this.keeper === keeper) this.tell(keeper);
    if (keeper.rest.isResting) {
      this.heartbeats?.rest(() => this.beginRound(keeper));
      if (this.hasNews) this.heartbeats?.wake("news during the round");
    } else if (this.keeper === keeper) this.pause(keeper);
  }

  private pause(keeper: Keeper): void {
    const end = (): void => {
      if (this.endPause !== end) return;
      if (this.isPolling) this.later(1, end);
      else this.beginRound(keeper);
    };
    this.endPause = end;
    this.later(this.hasNews ? 0 : keeper.pauseMs, end);
  }

  private tell(keeper: Keeper): void {
    const instructions = keeper.instructions(this.clockMs);
    for (const node of this.ports.flatMap((port) => this.nodeAt(port) ?? [])) {
      node.configVersion = versionName(keeper.shared.version);
      node.tell({ ...instructions, ...keeper.memory.shards.get(node.primaryId ?? node.id) });
    }
    const { offsetMs } = keeper.clock;
    if (!this.world.checksTime || offsetMs === undefined) return;
    const errorMs = offsetMs + this.clockOffsetMs - trueTimeMs;
    demand(Math.abs(errorMs) < 1000, () => `${this.name} tells a time that is ${errorMs} ms wrong`);
  }

  private perform(effects: readonly KeeperEffect[]): void {
    const { world, keeper } = this;
    for (const effect of effects) {
      if (effect.kind !== "log" && world.prng.chance(world.faults.crashBetweenEffects)) this.stop();
      if (this.keeper !== keeper) return;
      this.performOne(effect);
    }
  }

  private performOne(effect: KeeperEffect): void {
    const { world } = this;
    switch (effect.kind) {
      case "save":
        world.rules.checkRecord(this, effect.record);
        this.record = effect.record;
        this.work.saves++;
        this.startNodes();
        return;
      case "command": {
        const node = this.nodeAt(effect.port);
        if (node === undefined) return;
        const command = commandOf(effect.words);
        world.note(`${node.name} ${effect.words.join(" ")}`);
        world.rules.checkCommand(node, command);
        node.order(command);
        return;
      }
      case "begin":
        this.begin(effect.step);
        return;
      case "log":
        world.note(`${this.name}: ${effect.text}`);
        return;
      case "edited":
        world.note(`${this.name} edit ${effect.id}: ${effect.problem ?? "confirmed"}`);
        this.onEdited?.(effect);
        return;
      case "end":
        world.note(`${this.name} ends: ${effect.text}`);
        world.rules.checkEnd(this);
        this.stop();
        this.hasEnded = true;
        return;
      default:
        unreachable(effect);
    }
  }

  private begin(step: Step): void {
    const { world, keeper } = this;
    world.note(`${this.name} STEP ${JSON.stringify(step)}`);
    world.rules.checkStep(this, step);
    this.step = step;
    world.onStep(this);
    const onEnd = (problem?: string): void => {
      if (this.keeper !== keeper) return;
      if (problem !== undefined) world.note(`${this.name} step has failed: ${problem}`);
      this.step = undefined;
      this.ended = { problem };
    };
    this.later(world.prng.below(commandMaxMs), () => {
      if (step.kind === "restart") {
        this.stop();
        world.after(world.prng.below(nodeStartMaxMs), () => this.start());
        return;
      }
      if (step.kind === "setAside") {
        const damaged = this.nodes.find(({ port, isDamaged }) => port === step.port && isDamaged);
        if (damaged !== undefined) this.emptyNode(damaged);
        onEnd(damaged ? undefined : "the node is running again");
        return;
      }
      const node = this.nodeAt(step.port);
      if (node === undefined || world.prng.chance(world.faults.stepFailure)) {
        onEnd("the node does not answer");
      } else performStep(node, step, onEnd);
    });
  }
}
