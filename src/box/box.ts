/**
 * The main loop of a box process, which does all I/O for the keeper. In each round it polls its own nodes, exchanges
 * reports with the other boxes, and performs the effects that the keeper returns. While the site is healthy, heartbeats
 * replace most rounds (`resting.ts`).
 */

import { hostname } from "node:os";
import { join } from "node:path";
import { unreachable } from "../base/assert.ts";
import { messageOf } from "../base/attempt.ts";
import { atollCommit, atollVersion } from "../base/version.ts";
import { silences } from "../health/box-phrases.ts";
import { usualCause } from "../health/cause.ts";
import { type Health, healthFrom } from "../health/site.ts";
import { failureOf } from "../io/files/disk.ts";
import { bootId } from "../io/process/boot-id.ts";
import { GrowthGarbage } from "../io/process/garbage-collection.ts";
import { uptimeMs } from "../io/process/uptime.ts";
import { Keeper } from "../keeper/core.ts";
import type { BoxLine, KeeperEffect, OperatorRequest, Outlook, Step } from "../keeper/effects.ts";
import { CANNOT_HELP } from "../keeper/judge.ts";
import { ownUsersBytesMax } from "../keeper/limits.ts";
import type { BoxReport, Observation } from "../keeper/report.ts";
import { outdatedOptionsText } from "../keeper/reshape/record.ts";
import { reshapingLines } from "../keeper/reshape/texts.ts";
import { type BoxRecord, soleVoterOf } from "../keeper/site.ts";
import type { ShareRequest } from "../resp/site-instructions.ts";
import { guessableText, hex, randomBytes } from "../secret/secret.ts";
import { readSecrets, type SecretWatcher } from "../secret/secret-file.ts";
import { addressLines, servedPorts } from "../supervisor/dashboard.ts";
import { fail, type UpModules } from "../supervisor/modules.ts";
import { directoryProblem } from "../supervisor/texts.ts";
import { BoxBackups } from "./backups.ts";
import { type BoxState, type ControlReply, serveControl } from "./control-socket.ts";
import { foundingDatabases } from "./databases.ts";
import { Executable } from "./executable.ts";
import { findTwin, hearMajority, type Twin, twinAmong } from "./first-calls.ts";
import { RecordStore, rejoinText } from "./folder.ts";
import { FreshPoll } from "./fresh-poll.ts";
import { LogTrimmer } from "./logs.ts";
import { memoryLines } from "./memory.ts";
import { BoxNodes } from "./nodes.ts";
import type { BoxOptions } from "./options.ts";
import { adviceOf, BoxOutput, protectionLines } from "./output.ts";
import { BOX_LOG } from "./paths.ts";
import { firstOuterIp, isOwnAddress } from "./peers/addresses.ts";
import { Peers } from "./peers/peers.ts";
import { nodeCountMaxOf } from "./port-clashes.ts";
import { refuseTwin } from "./refusal.ts";
import { startHeartbeats } from "./resting.ts";
import { hasOwnPassword, ownSettings, settingsProblem, settingsWarnings } from "./settings.ts";
import { ShareDesk } from "./share/desk.ts";
import { reportedSettings } from "./share/overview.ts";
import { takeStep } from "./steps.ts";
import { BoxUplink } from "./uplink.ts";

export interface BoxStart {
  readonly options: BoxOptions;
  /** The absolute path of the box's directory. The caller must hold the directory's lock. */
  readonly directory: string;
  readonly record: BoxRecord | undefined;
  readonly secrets: SecretWatcher;
}

const RELEASE = `${atollVersion}, commit ${atollCommit}`;
const RETRY_MS = 1_000;
/** An event can start the next round early, but rounds are at least this far apart. */
const PAUSE_MS_MIN = 10;
/**
 * After a heartbeat-only rest or a new shared configuration, the box refreshes its data before it answers. These limits
 * bound how long a call from another box waits for a poll of the local nodes, and how long a command-line tool waits
 * for a whole round. Without them, an unresponsive node or box would make this box seem unresponsive too.
 */
const FRESH_POLL_MS_MAX = 200;
const FRESH_ROUND_MS_MAX = 500;

export class Box {
  private readonly runId = hex(randomBytes(16));
  private readonly keeper: Keeper;
  private readonly nodes: BoxNodes;
  private readonly backups: BoxBackups;
  private readonly uplink: BoxUplink;
  private readonly desk: ShareDesk;
  private readonly output: BoxOutput;
  private readonly executable: Executable;
  private readonly logs = new LogTrimmer();
  private readonly store: RecordStore;
  /**
   * The links to the other boxes. Undefined while this box must not answer them, for example because it cannot save its
   * record.
   */
  private peers: Peers | undefined;
  /** Keeper effects that are still queued, because an earlier effect failed to save the box's record. */
  private readonly effects: KeeperEffect[] = [];
  /** The error that currently stops the keeper's rounds, such as a record that cannot be saved. */
  private obstacle: string | undefined;
  private ended: Observation["ended"];
  private ending: "stop" | "restart" | "gone" | undefined;
  private hasPolled = false;
  /** For each box that did not answer in the last round, the reason why. */
  private silences: readonly string[] | undefined;
  private outdatedOptions: string | undefined;
  private restartProblem: string | undefined;
  private news = Promise.withResolvers<void>();
  /** Resolves when the next round to start has ended, or when the box stops. */
  private nextRound = Promise.withResolvers<void>();
  private readonly freshPoll = new FreshPoll();
  /** Set between two rounds, unless the box rests. `poll` is a poll of the nodes that is running meanwhile. */
  private pause: { poll?: Promise<void> | undefined } | undefined;
  /**
   * Set when a heartbeat-only rest begins or a call brings a new configuration, and resolves after the next full round.
   * Until then, the figures for the tools may be out of date.
   */
  private freshRound: Promise<void> | undefined;

  constructor(
    private readonly start: BoxStart,
    private readonly modules: UpModules,
  ) {
    const { options, directory, record, secrets } = start;
    const settings = ownSettings(directory, options);
    const own = settings?.values ?? {};
    const hasPlainClients = (options.plainPort ?? options.plainSocket) !== undefined;
    this.keeper = new Keeper(
      {
        ...options,
        hasPlainClients,
        databases: foundingDatabases(own, options.isWitness),
        hasOwnPassword: hasOwnPassword(options),
        ownSettings: reportedSettings(settings, options),
        lacksLog: own["appendonly"] === "no" || undefined,
        nodeCountMax: nodeCountMaxOf(options),
        machineName: hostname(),
        bootId: bootId(),
        release: RELEASE,
      },
      this.runId,
      record,
    );
    this.output = new BoxOutput(options, directory, modules);
    this.store = new RecordStore(directory, options, record);
    this.executable = new Executable(modules.serverCommand);
    this.nodes = new BoxNodes(options, directory, {
      serverCommand: () => this.executable.nodeCommand,
      secrets: () => secrets.secrets,
      print: (text) => this.output.log(text),
      onNews: () => this.news.resolve(),
    });
    this.backups = new BoxBackups(this.keeper.backups, options, directory, (text) =>
      this.output.log(text),
    );
    this.uplink = new BoxUplink(this.keeper.uplink, options, (text) => this.output.log(text));
    // Start from the stored uplink settings. Nodes that outlived the previous box process may still show an uplink that
    // the site has since removed, and must then be told to forget it.
    this.uplink.follow(record?.shared?.text ?? "");
    this.desk = new ShareDesk(this.keeper, {
      readOwn: () => this.nodes.readOwn(),
      begin: (effects) => {
        this.perform(effects);
        this.news.resolve();
      },
      runRound: () => this.runRound(),
      log: (text) => this.output.log(text),
    });
  }

  /**
   * Runs the box until it stops. Returns the exit code or, for a restart, the executable that must replace this
   * process.
   */
  async run(): Promise<number | Executable> {
    const { directory, record } = this.start;
    this.modules.onStop(() => {
      if (this.ending !== "gone") this.ending = "stop";
      this.news.resolve();
      this.nodes.printWaiting();
    });
    const closeControl = await serveControl(directory, async (operatorRequest, share, isProbe) =>
      isProbe ? { state: this.state() } : await this.answer(operatorRequest, share),
    ).catch(messageOf);
    if (typeof closeControl === "string") {
      return fail(this.modules, `cannot create a socket in ${directory}: ${closeControl}`);
    }
    try {
      const problem = this.openPeers();
      if (problem !== undefined) return fail(this.modules, problem);
      const twin = await findTwin(this.peers!, this.keeper);
      if (twin !== undefined) return this.refuse(twin);
      this.output.greet(record);
      if (this.start.secrets.secrets.some(({ isGenerated }) => !isGenerated()))
        this.output.log(guessableText);
      for (const line of settingsWarnings(directory, this.start.options, record))
        this.output.log(`[WARNING] In the settings of this box: ${line}`);
      const lateTwin = record && (await this.startNodes());
      if (lateTwin !== undefined) return this.refuse(lateTwin);
      const garbage = new GrowthGarbage();
      const collect = (nowMs: number): void => garbage.check(nowMs);
      while (this.ending === undefined) {
        collect(performance.now());
        await this.roundAndPause(collect);
      }
      return await this.end();
    } finally {
      this.ending ??= "stop";
      this.nextRound.resolve();
      closeControl();
    }
  }

  /** The reason why the box fails its readiness probe, or undefined if it is ready. */
  get unreadiness(): string | undefined {
    if (this.ending !== undefined) return "the box is stopping";
    if (this.obstacle !== undefined) return "the box is blocked by an error; see its log";
    return this.keeper.readiness.problemAt(performance.now());
  }

  private refuse(twin: Twin): number {
    this.closePeers();
    return fail(this.modules, refuseTwin(this.start.directory, twin));
  }

  /** If a twin answers in the meantime, this returns it and starts no node. */
  private async startNodes(): Promise<Twin | undefined> {
    const { keeper } = this;
    const answers = await hearMajority(this.peers!, keeper, () => this.ending !== undefined);
    const twin = twinAmong(answers, keeper.report());
    if (twin !== undefined) return twin;
    this.perform(keeper.catchUp(answers));
    this.follow(keeper.record!);
    return undefined;
  }

  /**
   * Applies a new record to the nodes, the backups and the uplink. It also rereads the users and directives in this
   * box's files. Every change of the shared configuration begins by changing the record, so the box that makes the
   * change works with a current list of them.
   */
  private follow(record: BoxRecord): void {
    const outdated = outdatedOptionsText(record.site, this.start.options.shape);
    if (outdated !== undefined && outdated !== this.outdatedOptions) this.output.log(outdated);
    this.outdatedOptions = outdated;
    const own = this.nodes.follow(record);
    this.backups.follow(record);
    this.uplink.follow(record.shared?.text ?? "");
    this.keeper.ownDirectives = Object.keys(own.values);
    const userNames = [...new Set(own.userNames)];
    this.keeper.ownUsers = userNames.join().length < ownUsersBytesMax ? userNames : undefined;
  }

  private async end(): Promise<number | Executable> {
    this.nextRound.resolve();
    this.closePeers();
    this.backups.stop();
    this.uplink.stop();
    const isStopped = await this.nodes.stop();
    this.store.repair((text) => this.output.log(text));
    if (this.ending === "restart") {
      this.output.log(`Running ${this.executable.path} again.`);
      return this.executable;
    }
    this.output.log(
      this.ending === "gone"
        ? `The box has stopped. ${rejoinText(this.start.directory)}`
        : "The box has stopped.",
    );
    return isStopped ? 0 : 1;
  }

  private openPeers(): string | undefined {
    const { options, secrets } = this.start;
    const peers = Peers.open({
      port: options.port,
      ...(options.bind !== undefined && { bind: options.bind }),
      secrets: () => secrets.secrets,
      beforeAnswer: (report) => this.beforeAnswer(report),
      onHeartbeat: (runId, wallMs, ownIp) =>
        this.keeper.onHeartbeat(runId, wallMs, performance.now(), ownIp),
      onLoss: () => {
        if (this.outlook.state === "healthy") this.news.resolve();
      },
      onCall: (report, ip, ownIp) => {
        if (this.keeper.isNews(report)) this.news.resolve();
        return this.keeper.onCall(report, ip, performance.now(), ownIp);
      },
      onRefusedCall: (ip) => this.keeper.onRefusedCall(ip, performance.now()),
      onNews: () => this.news.resolve(),
      log: (text) => this.output.log(text),
    });
    if (typeof peers === "string") return peers;
    this.peers = peers;
    return undefined;
  }

  /** Acts on a call from another box. Returns what the answer must wait for, if anything. */
  private beforeAnswer(caller: BoxReport): Promise<void> | undefined {
    const { keeper, freshPoll } = this;
    if (keeper.isWokenBy(caller, performance.now())) this.news.resolve();
    const { effects, next } = keeper.learnFromCall(caller);
    this.perform(effects);
    if (next !== undefined && this.obstacle === undefined) this.passOnConfig(next);
    const poll = keeper.rest.isResting ? undefined : freshPoll.awaited;
    return poll && atMost(poll, FRESH_POLL_MS_MAX);
  }

  /** Tells the nodes and polls them, so that the answer to the proposing box already shows that they have followed. */
  private passOnConfig(next: "poll" | "round"): void {
    const { pause } = this;
    this.tellNodes();
    this.freshPoll.demand();
    this.freshRound = this.nextRound.promise;
    if (next === "round" || pause === undefined || pause.poll !== undefined) {
      this.news.resolve();
      return;
    }
    pause.poll = this.poll(undefined).then(() => {
      pause.poll = undefined;
    });
  }

  private checkRecord(nowMs: number): void {
    this.store.repairIfDue(nowMs, (text) => this.output.log(text));
  }

  private closePeers(): void {
    this.peers?.close();
    this.peers = undefined;
  }

  private async roundAndPause(collect: (nowMs: number) => void): Promise<void> {
    const news = Promise.withResolvers<void>();
    this.news = news;
    const thisRound = this.nextRound;
    this.nextRound = Promise.withResolvers<void>();
    this.checkSecrets();
    this.store.retry();
    this.checkRecord(performance.now());
    this.backups.tidy();
    this.keeper.isUnsaved = this.store.isBehind;
    this.trimLogs(performance.now());
    if (this.obstacle !== undefined) {
      this.perform([]);
      if (this.effects.length === 0) this.obstacle = this.openPeers();
    }
    if (this.obstacle === undefined) await this.round();
    thisRound.resolve();
    if (this.freshRound === thisRound.promise) this.freshRound = undefined;
    if (this.ending !== undefined) return;
    this.hasPolled = true;
    this.tellNodes();
    // While `obstacle` is set, this box does not answer the others, so one of them will take over the uplink. Stop ours
    // in that case.
    if (this.obstacle === undefined) this.uplink.act(() => this.nodePort);
    else this.uplink.stop();
    this.uplink.tell(() => this.nodes.answering);
    this.output.showHealth(this.health);
    this.output.show(this.outlook, this.boxes, () => [
      ...this.advice,
      ...this.nodes.dashboard.describe(this.nodes.running),
    ]);
    if (this.keeper.rest.isResting && this.peers) return await this.rest(this.peers, collect);
    const timer = setTimeout(news.resolve, this.obstacle ? RETRY_MS : this.keeper.pauseMs);
    this.pause = {};
    await Promise.all([news.promise, Bun.sleep(PAUSE_MS_MIN)]);
    clearTimeout(timer);
    const { poll } = this.pause;
    this.pause = undefined;
    await poll;
  }

  private async rest(peers: Peers, collect: (nowMs: number) => void): Promise<void> {
    const { keeper, nodes, news } = this;
    this.freshPoll.demand();
    this.freshRound = this.nextRound.promise;
    const housekeep = (nowMs: number): boolean => {
      collect(nowMs);
      this.trimLogs(nowMs);
      this.checkRecord(nowMs);
      return this.checkSecrets() || nodes.aside.hasChanged(nowMs);
    };
    const stop = startHeartbeats({ keeper, nodes, peers, housekeep, wake: news.resolve });
    await Promise.all([news.promise, Bun.sleep(PAUSE_MS_MIN)]);
    stop();
    keeper.rest.end();
  }

  private trimLogs(nowMs: number): void {
    if (!this.logs.isDue(nowMs)) return;
    const nodeLogs = [...this.nodes.processes.values()].map(({ logPath }) => logPath);
    this.logs.trim([join(this.start.directory, BOX_LOG), ...nodeLogs], nowMs);
  }

  private tellNodes(): void {
    const { keeper } = this;
    const nowMs = performance.now();
    const { offsetMs } = keeper.clock;
    const upMs = uptimeMs();
    const isKnown = offsetMs !== undefined && upMs !== undefined;
    const bootMs = isKnown ? Math.round(performance.now() + offsetMs - upMs) : undefined;
    const { nodes } = keeper.report();
    const { ip, ...instructions } = keeper.instructions(nowMs);
    // Announce the address at which the other boxes last called us only if this machine still has it. A new DHCP lease,
    // for example, may have replaced it.
    const own = {
      health: this.health,
      bootMs,
      ip: ip && (ip === this.start.options.bind || isOwnAddress(ip)) ? ip : undefined,
    };
    this.nodes.tell(this.outlook, { ...instructions, ...own }, nodes, keeper.memory);
  }

  private async round(): Promise<void> {
    const { keeper, ended } = this;
    this.ended = undefined;
    await this.poll(ended);
    const report = keeper.call(performance.now());
    const answers = (await this.peers?.call(keeper.contacts(), report)) ?? [];
    this.silences = answers.flatMap((answer) => ("silence" in answer ? answer.silence : []));
    if (this.ending === undefined) this.perform(keeper.round(answers, performance.now()));
  }

  private async poll(ended: Observation["ended"]): Promise<void> {
    const { keeper } = this;
    this.freshPoll.begin();
    const seen = await this.nodes.poll();
    const wallOffsetMs = Date.now() - performance.now();
    const memory = this.nodes.memory.poll(["healthy", "idle"].includes(keeper.outlook.state));
    const isSmall = keeper.record && soleVoterOf(keeper.record.site);
    const outerIp = isSmall && firstOuterIp();
    keeper.observe({ ...seen, outerIp, ...memory, wallOffsetMs, ended });
    if (this.freshPoll.awaited !== undefined) keeper.rest.onFirstPoll(performance.now());
    this.freshPoll.end();
  }

  /** Returns true if the secret file has changed. */
  private checkSecrets(): boolean {
    const read = this.start.secrets.check();
    if (read === undefined) return false;
    if ("problem" in read) this.output.log(read.problem);
    else
      this.output.log(
        `The secret file has changed: ${read.secrets.length === 1 ? "one secret is" : "two secrets are"} valid now.`,
      );
    return true;
  }

  private perform(added: readonly KeeperEffect[]): void {
    const { effects } = this;
    effects.push(...added);
    for (let effect = effects[0]; effect !== undefined; effect = effects[0]) {
      if (effect.kind === "save" && !this.save(effect.record)) return;
      effects.shift();
      this.performOne(effect);
    }
  }

  /**
   * Returns false if the record cannot be saved. The nodes then keep running, but the box closes its links: other boxes
   * must not learn of a change that a crash would undo.
   */
  private save(record: BoxRecord): boolean {
    const { directory } = this.start;
    try {
      this.store.save(record);
      this.keeper.isUnsaved = this.store.isBehind;
      return true;
    } catch (error) {
      this.obstacle = `cannot write to ${directory}: ${messageOf(error)}`;
      this.closePeers();
      return false;
    }
  }

  private performOne(effect: KeeperEffect): void {
    switch (effect.kind) {
      case "save":
        this.follow(effect.record);
        break;
      case "command":
        this.nodes
          .linkOf(effect.port)
          ?.call(...effect.words)
          .catch(() => undefined);
        break;
      case "begin":
        void this.take(effect.step).then((problem) => {
          this.ended = { problem };
          this.news.resolve();
        });
        break;
      case "backup":
        this.backups.begin(this.nodePort);
        break;
      case "checkBackup":
        this.backups.check(this.keeper.record!.site.id);
        break;
      case "log":
        this.output.log(effect.text);
        break;
      case "edited":
        this.desk.onEnded(effect);
        break;
      case "end":
        this.output.log(effect.text);
        this.ending = "gone";
        break;
      default:
        unreachable(effect);
    }
  }

  /** Performs one step that the keeper has chosen. Returns the reason if it fails, or undefined on success. */
  private async take(step: Step): Promise<string | undefined> {
    if (step.kind === "restart") {
      this.restartProblem = await this.restartObstacle();
      const isWanted = this.keeper.report().wantsRestart;
      if (this.restartProblem === undefined && isWanted) this.ending ??= "restart";
      return this.restartProblem;
    }
    const link = this.nodes.linkOf(step.port);
    if (link === undefined) return "the node does not exist";
    if (step.kind === "setAside")
      return failureOf(() => this.nodes.setAside(step.port, step.hasGoodCopy));
    return takeStep(step, { link, remove: () => this.nodes.remove(step.port) });
  }

  /** Returns why the box would fail to start again after a restart. */
  private async restartObstacle(): Promise<string | undefined> {
    const { directory, options, secrets } = this.start;
    const read = readSecrets(secrets.path);
    if ("problem" in read) return read.problem;
    if (this.keeper.lines().some(({ isOwn, isLeaving }) => isOwn && isLeaving)) {
      return "this box is leaving";
    }
    const site = this.keeper.record?.site;
    return (
      directoryProblem(options.directory) ??
      settingsProblem(directory, options, site) ??
      (await this.nodes.databasesProblem()) ??
      (await this.executable.problem())
    );
  }

  /** The port of a local node that answers, or the box's first port if none does. */
  private get nodePort(): number {
    return this.keeper.report().nodes[0]?.port ?? this.start.options.port;
  }

  private get outlook(): Outlook {
    const { obstacle, health } = this;
    const { outlook } = this.keeper;
    if (obstacle !== undefined) return { state: "waiting", text: obstacle };
    const isOutdated = outlook.state === "healthy" && health.level !== "healthy";
    return isOutdated ? { state: "idle", text: CANNOT_HELP } : outlook;
  }

  private get health(): Health {
    const { obstacle } = this;
    if (obstacle === undefined) return this.keeper.healthAt(performance.now());
    // Effects stay queued while the record cannot be saved.
    const code = this.effects.length > 0 ? "box-unwritable" : "box-unbound";
    return healthFrom("at-risk", [usualCause(code, { obstacle })]);
  }

  /**
   * The status of each member box. Empty while an error (`obstacle`) stops the rounds, because the keeper's view is
   * then stale.
   */
  private get boxes(): BoxLine[] {
    return this.obstacle === undefined ? this.keeper.lines() : [];
  }

  private get advice(): string[] {
    return adviceOf(this.start.options, this.keeper.record, this.keeper.lines());
  }

  private async answer(
    operatorRequest: OperatorRequest | undefined,
    request?: ShareRequest,
  ): Promise<ControlReply> {
    // A round that has already begun needs no second one.
    if (this.keeper.rest.isResting || this.freshRound === this.nextRound.promise)
      this.news.resolve();
    if (this.freshRound !== undefined) await atMost(this.freshRound, FRESH_ROUND_MS_MAX);
    const outcome = operatorRequest && (await this.grant(operatorRequest));
    const share = request && (await this.desk.answer(request));
    const overview = request?.kind === "show" ? this.desk.overview(this.start.options) : undefined;
    return { ...outcome, share, overview, state: this.state() };
  }

  private runRound(): Promise<void> {
    this.news.resolve();
    return this.nextRound.promise;
  }

  private async grant(
    operatorRequest: OperatorRequest,
  ): Promise<Pick<ControlReply, "refusal" | "reshape">> {
    if (operatorRequest.kind !== "stay" && operatorRequest.kind !== "restart") {
      // Run a fresh round before deciding, because the operator may have stopped or started a box since the last one.
      await this.runRound();
    }
    const obstacle = operatorRequest.kind === "restart" ? await this.restartObstacle() : undefined;
    if (obstacle !== undefined)
      return { refusal: `${obstacle}\nThe box keeps running, and was not restarted.` };
    if (this.ending === "restart") return { refusal: "the box is restarting" };
    if (this.ending !== undefined) return { refusal: "the box is stopping" };
    if (this.obstacle !== undefined) return { refusal: this.obstacle };
    const result = this.keeper.submit(operatorRequest);
    if ("refusal" in result) return result;
    this.restartProblem = undefined;
    this.perform(result.effects);
    this.news.resolve();
    return { reshape: result.reshape };
  }

  private state(): BoxState {
    const { ending, keeper, nodes, runId, restartProblem } = this;
    const running = this.hasPolled ? "running" : "starting";
    return {
      pid: process.pid,
      runId,
      version: atollVersion,
      port: this.start.options.port,
      phase: ending === undefined ? running : ending === "restart" ? "restarting" : "stopping",
      outlook: this.outlook,
      health: this.health,
      boxes: this.boxes,
      isAnswered: this.silences?.length === 0 && this.obstacle === undefined,
      hasLateAnswer: this.silences?.includes(silences.mute),
      settlesInMs: keeper.settlesInMs,
      wantsRestart: keeper.report().wantsRestart,
      restartProblem,
      isDurable: keeper.record?.site.isDurable === true,
      mayFound: keeper.mayFound,
      ...keeper.shapeStatus,
      nodePids: nodes.running.map(({ pid }) => pid),
      advice: this.advice,
      protection: [
        ...protectionLines(this.start.options, keeper.record),
        `Copies           ${keeper.lastComparison()}`,
        ...reshapingLines(keeper.shapeStatus?.reshaping),
        ...memoryLines(this.boxes),
        ...this.backups.lines,
        ...this.uplink.lines,
        ...keeper.hiddenSamples().map((text) => `Hidden samples   ${text}`),
      ],
      dashboard: addressLines(servedPorts(nodes.running), 17),
    };
  }
}

/** Waits for the promise, but no longer than `limitMs`. */
function atMost(promise: Promise<void>, limitMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs);
    void promise.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
