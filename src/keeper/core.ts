/**
 * The keeper of one box: the state machine that decides how to form and repair the cluster, while `src/box/box.ts` does
 * the I/O. All boxes derive the same next step from each other's reports. The box that must perform it first obtains
 * the turn, a site-wide lock (`turn.ts`).
 *
 * In one round, the box passes the state of its nodes to `observe`, sends its `call` to all `contacts`, and passes
 * their answers to `round`. The next round begins after `pauseMs` or, in a healthy site, when a heartbeat-only rest
 * ends (`rest.ts`). `learnFromCall`, `onCall`, `edit` and `submit` may be called at any time.
 *
 * A box without a stored record only searches for its site (`founding.ts`). Once it has a record it is a member, and
 * never founds a site again (`membership.ts`). Between the two, it may have to wait for its admission (`admission.ts`).
 */

import { assert } from "../base/assert.ts";
import { usualCause } from "../health/cause.ts";
import { type Health, healthFrom } from "../health/site.ts";
import { comparisonText } from "../resp/comparison-info.ts";
import type { SiteInstructions } from "../resp/site-instructions.ts";
import { mayJoin, withRecovery } from "./admission.ts";
import { BackupSchedule } from "./backups.ts";
import { farewells, firstSlots, meetings } from "./chores.ts";
import { SiteClock } from "./clock.ts";
import { Contacts, loneIpOf } from "./contacts.ts";
import { commonDatabases } from "./databases.ts";
import { isWhole } from "./decide.ts";
import { dismissal } from "./dismissal.ts";
import { durablePlanOf } from "./durable.ts";
import type { BoxLine, KeeperEffect, OperatorRequest, Outlook } from "./effects.ts";
import { Founding, firstRecord, isSameList, loneRecord } from "./founding.ts";
import { healthOf } from "./health.ts";
import { Judge } from "./judge.ts";
import {
  busyPauseMs,
  idlePauseMs,
  staleMs,
  turnMsMin,
  turnTimeouts,
  urgentPauseMs,
} from "./limits.ts";
import { Membership, removalProblem } from "./membership.ts";
import { type MemoryPlan, planMemory } from "./memory-plan.ts";
import { BECOMES_DURABLE, modeToTell, requestMode, withFirstMode } from "./mode-switch.ts";
import { type Opinions, opinionsOf } from "./opinions.ts";
import { Outranking } from "./outranking.ts";
import { OwnSteps } from "./own-steps.ts";
import { Readiness } from "./readiness.ts";
import { ForcedFailovers } from "./recovery.ts";
import {
  type AbsentNode,
  type Answer,
  type BoxReport,
  type BoxSettings,
  calmed,
  deathsIn,
  type NodeReport,
  type Observation,
  reportOf,
} from "./report.ts";
import { ownHeldSlots } from "./reshape/pooled-memory.ts";
import type { ReshapePreview } from "./reshape/preview.ts";
import { requestReshape, shapeStatus } from "./reshape/request.ts";
import { advanceReshaping } from "./reshape/stages.ts";
import { type QuietRound, Rest } from "./rest.ts";
import { type ConfigChange, ConfigEditor, isSpreading } from "./shared-config.ts";
import {
  compareVersions,
  isNewerConfig,
  noConfig,
  type SharedConfig,
  type SharedReport,
} from "./shared-state.ts";
import { SilentBoxes } from "./silent-boxes.ts";
import type { BoxRecord } from "./site.ts";
import { Growth, isSoleVoter } from "./small/growth.ts";
import { acceptSize } from "./small/intended-size.ts";
import { LoneFounding } from "./small/lone-founding.ts";
import { Survey } from "./survey.ts";
import { Backing } from "./turn.ts";
import { UplinkDuty } from "./uplink.ts";
import { firstVoterId, ownVoterId, voterIdsOf, voterlessIdsOf, withBoxVoters } from "./voters.ts";
import { Watch } from "./watch.ts";

const FOUND_ALONE =
  "if this box replaces one of an existing site, start the other boxes of that site; " +
  "only to begin a new site with this box alone, run atoll found";
const NOT_JOINED = "this box has not joined a site yet";

export class Keeper {
  outlook: Outlook;
  pauseMs = urgentPauseMs;
  readonly clock = new SiteClock();
  readonly backups = new BackupSchedule();
  readonly uplink = new UplinkDuty();
  readonly rest: Rest;
  /** Set by the box while the latest record has not been written to disk. */
  isUnsaved = false;
  /** The users defined in this box's local files. The box sets this field, and it is sent in the `SharedReport`. */
  ownUsers: readonly string[] | undefined;
  /** The directives that those files set. They are reported in the same way. */
  ownDirectives: readonly string[] | undefined;
  /** The memory plan of the last round. */
  memory: MemoryPlan = { boxes: [], shards: new Map(), followsData: false };
  private readonly editor: ConfigEditor;
  private health: Health = healthFrom("down", [usualCause("box-searching", {})]);
  /** The time at which the last round ended. */
  private roundMs = 0;
  private calledIp: string | undefined;
  private readonly watch: Watch;
  private stage: Founding | Membership;
  private readonly book: Contacts;
  private readonly backing: Backing;
  private readonly judge: Judge;
  private readonly steps: OwnSteps;
  private readonly lone: LoneFounding;
  private readonly growth = new Growth();
  private readonly outranking = new Outranking();
  private readonly forced = new ForcedFailovers();
  private readonly silentBoxes = new SilentBoxes();
  private seen: Observation = { nodes: [], absent: [], freeBytes: 0 };
  private nodes: readonly NodeReport[] = [];
  private opinions: Opinions = { reported: {}, failedPrimaryIds: [] };
  private survey: Survey | undefined;
  readonly readiness = new Readiness();
  private name: string | undefined;

  constructor(
    private readonly settings: BoxSettings,
    private readonly runId: string,
    record: BoxRecord | undefined,
  ) {
    this.editor = new ConfigEditor(runId);
    this.rest = new Rest(Math.min(idlePauseMs, settings.nodeTimeoutMs / 5));
    this.book = new Contacts(settings);
    this.lone = new LoneFounding(settings);
    this.backing = new Backing(Math.max(turnMsMin, turnTimeouts * settings.nodeTimeoutMs));
    this.judge = new Judge(settings.nodeTimeoutMs);
    this.steps = new OwnSteps(runId, settings.nodeTimeoutMs);
    this.watch = new Watch(settings.nodeTimeoutMs);
    const founding = new Founding(settings.nodeTimeoutMs, settings.former);
    const membership = record && new Membership(record);
    this.stage = membership ?? founding;
    this.name = membership?.own.name;
    this.outlook = { state: "forming", text: founding.text };
  }

  get record(): BoxRecord | undefined {
    return this.stage instanceof Membership ? this.stage.record : undefined;
  }

  get shared(): SharedConfig {
    return this.record?.shared ?? noConfig;
  }

  /**
   * The membership, if it may change between two rounds. Before the first round it may not, because a saved record
   * starts the nodes.
   */
  private get member(): Membership | undefined {
    const { stage } = this;
    if (stage instanceof Founding || this.survey === undefined) return undefined;
    return stage.record.isApplicant || stage.own.state === "gone" ? undefined : stage;
  }

  private get wallMs(): number {
    return this.roundMs + (this.seen.wallOffsetMs ?? 0);
  }

  private get sharedReport(): SharedReport {
    const { promised, version } = this.shared;
    return {
      promised,
      version,
      isUnsaved: this.isUnsaved,
      ownDirectives: this.ownDirectives,
      ownUsers: this.ownUsers,
      isProposing: this.editor.isProposing,
      ticket: this.editor.ticket,
    };
  }

  /**
   * For each member box, the users defined in its local files. An entry is undefined if that box has not reported them.
   */
  get usersOfMembers(): (readonly string[] | undefined)[] {
    const { boxes = [], awaited = [] } = this.survey ?? {};
    return [...boxes.map(({ report }) => report.shared.ownUsers), ...awaited.map(() => undefined)];
  }

  /**
   * Updates the record from the other boxes' answers before this box starts its nodes. The nodes then begin with the
   * latest shared configuration, and in durable mode if the site has enabled that. A box that has been
   * removed starts no nodes.
   */
  catchUp(answers: readonly Answer[]): KeeperEffect[] {
    const { stage, record: before } = this;
    if (stage instanceof Founding) return [];
    stage.learnSite(answers);
    stage.learnConfig(answers);
    return this.saving(before);
  }

  /** Begins a change of the shared configuration. A later "edited" effect reports the outcome. */
  edit(
    change: ConfigChange,
    nowMs: number,
  ): { id: string; effects: KeeperEffect[] } | { refusal: string } {
    const { record: before, member, survey, editor } = this;
    if (before === undefined || before.isApplicant) return { refusal: NOT_JOINED };
    this.rest.end();
    const id = editor.add(change, nowMs);
    if (id === undefined)
      return { refusal: "too many configuration changes are waiting; try again shortly" };
    // In a run of changes, the round that has ended the last one already shows whether another box comes first.
    if (member !== undefined && survey !== undefined && nowMs - this.roundMs <= busyPauseMs)
      member.setShared(editor.begin(member.shared, survey, nowMs));
    return { id, effects: this.saving(before) };
  }

  /**
   * Takes over a higher promise or a newer shared configuration from a call. The box must perform the effects before it
   * answers. It passes a new configuration to its nodes at once, and `next` says how it finds out that they have it. In
   * a healthy site, a poll of the nodes for `observe` is enough, so a run of changes shares the usual rounds.
   */
  learnFromCall(caller: BoxReport): { effects: KeeperEffect[]; next?: "poll" | "round" } {
    const { record: before, shared } = this;
    this.member?.learnConfigOfCaller(caller);
    const effects = this.saving(before);
    if (this.shared.version === shared.version) return { effects };
    return { effects, next: this.outlook.state === "healthy" ? "poll" : "round" };
  }

  observe(observation: Observation): void {
    this.rest.end();
    this.seen = observation;
    // Sort by port. Otherwise the report would seem to change whenever the nodes reply in a different order.
    const nodes = observation.nodes.toSorted((left, right) => left.port - right.port);
    const isCalm = this.outlook.state === "healthy";
    this.nodes = nodes.map((node) => reportOf(isCalm ? calmed(node, this.nodes) : node));
    this.clock.setWall(observation.wallOffsetMs);
    this.opinions = opinionsOf(nodes);
  }

  contacts(): string[] {
    const members = this.record?.site.members ?? [];
    // A box of a small site also calls itself, because no other box may be there to tell it its address.
    const skippedId = this.survey?.isSmall ? undefined : this.record?.id;
    return this.book.all(members.filter(({ id, state }) => state !== "gone" && id !== skippedId));
  }

  report(): BoxReport {
    const { runId, name, stage, nodes, record, seen } = this;
    const { port, isWitness, list, shape, nodeTimeoutMs, hasOwnPassword, release } = this.settings;
    // Nodes may have been added to the record since the last poll. Report those as starting.
    const absent: AbsentNode[] = [];
    for (let each = port; each < port + (record?.nodeCount ?? 0); each++) {
      if (nodes.some((node) => node.port === each)) continue;
      absent.push(
        seen.absent.find((node) => node.port === each) ?? { port: each, reason: "starting" },
      );
    }
    return {
      id: record?.id ?? runId,
      runId,
      name,
      port,
      isWitness,
      list,
      shape,
      hasPlainClients: this.settings.hasPlainClients,
      databases: this.settings.databases,
      wantsDurable: this.settings.wantsDurable === true,
      lacksLog: this.settings.lacksLog,
      proposal: stage instanceof Founding ? stage.proposal : undefined,
      site: record?.isApplicant ? undefined : record?.site,
      appliesTo: record?.isApplicant ? record.site.id : undefined,
      applicants: this.survey?.heardApplicants ?? [],
      shared: this.sharedReport,
      nodes,
      absent,
      freeBytes: seen.freeBytes,
      memory: seen.memory,
      diskFreeBytes: seen.diskFreeBytes,
      nodeCountMax: this.settings.nodeCountMax,
      ...this.opinions.reported,
      silentIds: this.survey?.silent.map(({ member }) => member.id),
      doubtedIds: this.watch.doubtedIds,
      diskTrouble: seen.diskTrouble,
      asideFolder: seen.asideFolder,
      confirmedAside: seen.confirmedAside,
      clockTrouble: this.clock.trouble(this.roundMs),
      level: this.health.level,
      release,
      bootId: this.settings.bootId,
      nodeTimeoutMs,
      hasOwnPassword,
      ownSettings: this.settings.ownSettings,
      sentinelName: this.settings.sentinelName ?? "",
      backup: this.backups.report,
      uplink: this.uplink.report,
      hasHeartbeats: seen.changeCount !== undefined,
      backs: this.backing.runId,
      ...this.steps.report,
    };
  }

  /**
   * Returns the report with which this box calls the others. It includes the clock, although only answers need it.
   * Calls and answers then have the same byte layout, and share one entry in the receiver's cache of decoded reports.
   */
  call(nowMs: number): BoxReport {
    return this.message(this.editor.offersContent, nowMs);
  }

  private message(hasContent: boolean, nowMs: number): BoxReport {
    const { text, editIds } = this.shared;
    const shared = { ...this.sharedReport, ...(hasContent && { content: { text, editIds } }) };
    return { ...this.report(), shared, clock: this.clock.reading(nowMs) };
  }

  /**
   * Handles a call from another box, and returns the report to answer with. `ip` is the caller's address, and `ownIp`
   * is the local address that it dialled.
   */
  onCall(caller: BoxReport, ip: string, nowMs: number, ownIp?: string): BoxReport {
    this.hear(caller, ip, nowMs, ownIp);
    const knownMs = Math.max(this.roundMs, this.rest.nodesConfirmedMs);
    const isStale = this.survey !== undefined && nowMs - knownMs > staleMs;
    const isBehind = compareVersions(this.shared.version, caller.shared.version) > 0;
    return { ...this.message(isBehind, nowMs), ...(isStale && { isStale }) };
  }

  /** Handles a call from a box whose release is too old. It may belong to the site that this box has lost. */
  onRefusedCall(ip: string, nowMs: number): void {
    this.lone.noteSite(ip, nowMs);
  }

  /**
   * Must be called as soon as a call from another box arrives. Returns true if the call has ended this box's
   * heartbeat-only rest, so that a full round must run.
   */
  isWokenBy(caller: BoxReport, nowMs: number): boolean {
    const { isResting } = this.rest;
    if (caller.runId !== this.runId) this.rest.onCall(caller, nowMs);
    return isResting && !this.rest.isResting;
  }

  /**
   * Handles a heartbeat that a member has sent to our address `ownIp`. `wallMs` is the time of sending, by the sender's
   * clock.
   */
  onHeartbeat(runId: string, wallMs: number, nowMs: number, ownIp?: string): void {
    this.rest.onHeartbeat(runId, wallMs, nowMs);
    this.silentBoxes.hear(runId, this.rest.heardMsOf(runId) ?? nowMs);
    if (ownIp !== undefined) this.book.onCalledAt(ownIp, nowMs);
  }

  /**
   * Returns true if the calling box reports a changed health level, a dead primary or a newer shared configuration, in
   * which case the next round should begin now.
   */
  isNews(caller: BoxReport): boolean {
    const { runId, level, shared } = caller;
    const known = this.survey?.boxes.find(({ report }) => report.runId === runId)?.report;
    if (known === undefined || runId === this.runId) return false;
    if (deathsIn(caller).length > deathsIn(known).length) return true;
    return known.level !== level || isNewerConfig(shared, this.shared);
  }

  /**
   * Returns the site's health. "Healthy" turns into "at risk" unless a recent round or recent heartbeats have confirmed
   * it.
   */
  healthAt(nowMs: number): Health {
    const knownMs = Math.max(this.roundMs, this.rest.confirmedMs);
    const isOld = this.health.level === "healthy" && nowMs - knownMs > staleMs;
    return isOld ? healthFrom("at-risk", [usualCause("box-unchecked", {})]) : this.health;
  }

  /** Returns the keeper's part of the instructions that the box sends to its nodes with CLUSTER KEEPER. */
  instructions(nowMs: number): SiteInstructions {
    const { survey, seen, calledIp, record } = this;
    const soleVoterIds = record && this.growth.voterIds(record.site);
    return {
      health: this.healthAt(nowMs),
      voterIds: soleVoterIds ?? (survey && voterIdsOf(survey)),
      isSoleVoter: (record && isSoleVoter(record)) || undefined,
      isAlone: survey?.servesAlone || undefined,
      keepsVoters: survey && voterlessIdsOf(survey.site) && true,
      isUnfit: (seen.diskTrouble ?? this.clock.trouble(nowMs)) !== undefined,
      ip: calledIp,
      backup: this.backups.status,
      ...(survey && modeToTell(survey)),
      durablePlan: survey && durablePlanOf(survey, soleVoterIds),
      deaths: survey?.deaths.length ? survey.deaths : undefined,
      silentNodeIds: this.silentBoxes.nodeIdsAt(nowMs),
      refusedNodeIds: survey?.refusedNodeIds.length ? survey.refusedNodeIds : undefined,
      ...survey?.sentinelInstructions(),
    };
  }

  private hear(caller: BoxReport, ip: string, nowMs: number, ownIp: string | undefined): void {
    const { record, runId, settings } = this;
    if (caller.runId === runId) return;
    this.silentBoxes.hear(caller.runId, nowMs);
    if (record === undefined) this.lone.onCall(caller, ip, nowMs);
    const isApplicant = record && caller.appliesTo === record.site.id;
    if (isApplicant && !this.survey?.isMajority()) this.book.onCall(caller, ip, nowMs);
    if (caller.site === undefined) return;
    const isMember = caller.site.id === record?.site.id;
    // A box without a record also calls back any member that has the same `--join` list. All boxes in that list may
    // have lost their disks, so that only a box which joined later still knows the site.
    const isGuide =
      record === undefined && (isSameList(caller.list, settings.list) || this.lone.isGuide(caller));
    if (isMember || isGuide) this.book.onCall(caller, ip, nowMs);
    if (isMember) this.backing.hear(caller, nowMs);
    if (isMember && ownIp !== undefined) this.book.onCalledAt(ownIp, nowMs);
  }

  round(answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    this.book.onAnswers(answers, nowMs);
    this.roundMs = nowMs;
    const { stage, record: before } = this;
    const effects =
      stage instanceof Founding
        ? this.search(stage, answers, nowMs)
        : stage.record.isApplicant
          ? this.apply(stage, answers)
          : this.keep(stage, answers, nowMs);
    this.backing.hear(this.report(), nowMs);
    const all = [...this.saving(before), ...effects];
    this.rest.onRound(all.length === 0 ? this.quietRound(answers) : undefined, nowMs);
    return all;
  }

  /**
   * Summarizes this round so that `Rest` can decide whether to switch to heartbeats. Returns undefined if the keeper
   * has work to do, or is waiting for something that `dueMs` does not cover.
   */
  private quietRound(answers: readonly Answer[]): QuietRound | undefined {
    const { offsetMs } = this.clock;
    const isWaiting =
      this.outlook.state !== "healthy" ||
      this.isUnsaved ||
      this.steps.wantsRestart ||
      this.editor.isBusy ||
      this.watch.isWaiting ||
      this.memory.followsData ||
      this.backing.runId !== undefined ||
      // Keep running rounds while a node reports a reason to refuse writes. A replica may still be waiting for the
      // site's time, which it gets with the next CLUSTER KEEPER command.
      this.nodes.some(({ site }) => site.refusal !== undefined);
    if (isWaiting || offsetMs === undefined) return undefined;
    const backupMs = this.backups.dueMs(offsetMs, this.settings.isWitness);
    const dueMs = Math.min(backupMs, this.uplink.dueMs);
    return { own: this.report(), observation: this.seen, answers, siteOffsetMs: offsetMs, dueMs };
  }

  submit(
    request: OperatorRequest,
  ): { refusal: string } | { effects: KeeperEffect[]; reshape?: ReshapePreview | undefined } {
    if (request.kind === "found") return this.foundAlone();
    const { survey, stage, record: before } = this;
    if (survey === undefined || stage instanceof Founding) return { refusal: NOT_JOINED };
    if (stage.record.isApplicant && request.kind !== "dismiss") return { refusal: NOT_JOINED };
    const { id, state } = stage.own;
    if (state === "gone") return { refusal: "this box has left its site" };
    let reshape: ReshapePreview | undefined;
    if (request.kind === "dismiss") {
      const result = dismissal(
        survey,
        request.name,
        request.losesData,
        request.others,
        this.wallMs,
        request.isAlone,
      );
      if (result.kind === "refused") return { refusal: result.reason };
      stage.merge(result.site);
    } else if (request.kind === "reshape") {
      const result = requestReshape(survey, stage.site, request);
      if (result.kind === "refused") return { refusal: result.reason };
      reshape = result.preview;
      if (request.isTrial) return { effects: [], reshape };
      stage.merge(result.site);
    } else if (request.kind === "acceptSize") {
      const result = acceptSize(survey, stage.site, request.boxCount);
      if (result.kind === "refused") return { refusal: result.reason };
      if (request.isTrial) return { effects: [] };
      stage.merge(result.site);
    } else if (request.kind === "durable") {
      const result = requestMode(survey, stage.site, request.isOff !== true);
      if (result.kind === "refused") return { refusal: result.reason };
      if (request.isTrial) return { effects: [] };
      stage.merge(result.site);
    } else if (request.kind === "leave") {
      const refusal = removalProblem(survey, id);
      if (refusal !== undefined) return { refusal };
      if (this.seen.diskTrouble !== undefined) {
        const remedy =
          "stop it when its primaries have moved, " +
          `and run atoll leave --box ${stage.own.name} on another box`;
        return { refusal: `this box ${this.seen.diskTrouble}; ${remedy}` };
      }
      stage.setState(id, "leaving");
    } else {
      this.steps.wantsRestart = request.kind === "restart";
      if (request.kind === "stay" && state === "leaving") stage.setState(id, "member");
    }
    this.rest.end();
    this.outlook = { state: "working", text: "checking the site again" };
    return { effects: this.saving(before), reshape };
  }

  get shapeStatus(): ReturnType<typeof shapeStatus> | undefined {
    return this.survey && this.record && shapeStatus(this.survey, this.record.site);
  }

  /** True if the box waits for `atoll found`. */
  get mayFound(): boolean {
    return this.record === undefined && this.lone.problem(this.report()) === undefined;
  }

  private foundAlone(): { refusal: string } | { effects: KeeperEffect[] } {
    if (this.record !== undefined)
      return { refusal: "this box has a site already; atoll status shows it" };
    const refusal = this.lone.problem(this.report());
    if (refusal !== undefined) return { refusal };
    if (this.lone.listensForMs > 0)
      return { refusal: "this box is still listening for an existing site; try again shortly" };
    const effects = this.join(loneRecord(this.report()), [], true);
    this.outlook = { state: "forming", text: "the nodes are starting" };
    return { effects: [...this.saving(undefined), ...effects] };
  }

  /**
   * How much longer a failover may still be in progress. During this time, a refused request to remove an unreachable
   * box may succeed if it is retried. Before `atoll found`, it is the time for which the box must still listen.
   */
  get settlesInMs(): number {
    return this.mayFound ? this.lone.listensForMs : this.judge.settlesInMs;
  }

  /** Returns a status text that says when the data of primaries and replicas was last compared. */
  lastComparison(): string {
    const owners = this.survey?.owners ?? [];
    const replicas = this.survey?.nodes.filter(({ primaryId }) => primaryId !== undefined) ?? [];
    return comparisonText(
      owners.map(({ comparison }) => comparison),
      owners.length + replicas.length,
    );
  }

  /** Returns a message for each primary of the site that has hidden time series samples. */
  hiddenSamples(): string[] {
    const nodes = this.survey?.nodes ?? [];
    return nodes.flatMap(({ shown, hiddenSamples }) =>
      hiddenSamples ? `${shown} ${hiddenSamples}` : [],
    );
  }

  memberLines(): BoxLine[] {
    return this.lines().filter(({ isApplicant }) => !isApplicant);
  }

  lines(): BoxLine[] {
    return this.survey?.lines() ?? [];
  }

  /**
   * Returns a "save" effect if the record has changed. It must come before all other effects, so that no other box
   * learns of a change that a crash could undo.
   */
  private saving(before: BoxRecord | undefined): KeeperEffect[] {
    const { record } = this;
    return record === undefined || record === before ? [] : [{ kind: "save", record }];
  }

  private search(founding: Founding, answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    this.name = this.book.ownName(this.report(), answers);
    this.pauseMs = answers.every((answer) => "report" in answer) ? urgentPauseMs : busyPauseMs;
    const found = founding.round(this.report(), answers, nowMs);
    this.lone.onRound(answers, nowMs);
    if (this.mayFound) this.pauseMs = busyPauseMs;
    const text = this.mayFound ? `${founding.text}; ${FOUND_ALONE}` : founding.text;
    this.outlook = { state: "forming", text: found ? "the nodes are starting" : text };
    if (found === undefined) return [];
    const { record, isNew } = found;
    if (!record.isApplicant) return this.join(record, answers, isNew);
    this.stage = new Membership(record);
    return this.apply(this.stage, answers);
  }

  private apply(membership: Membership, answers: readonly Answer[]): KeeperEffect[] {
    membership.learnSite(answers);
    this.name = this.book.ownName(this.report(), answers) ?? membership.own.name;
    const survey = new Survey(membership.publicSite, this.report(), answers);
    // An admitted box also needs an answer, which brings the shared configuration before its nodes start.
    if (survey.boxes.length > 0 && mayJoin(survey, membership.record.id))
      return this.join(firstRecord(survey.own, this.name, survey.site), answers, false);
    this.survey = survey;
    this.health = healthOf(survey);
    this.outlook = {
      state: "waiting",
      text: [
        ...survey.absences(),
        "this box joins once the site has a majority, or has been recovered",
      ].join("; "),
    };
    this.pauseMs = this.rest.periodMs;
    return [];
  }

  private join(record: BoxRecord, answers: readonly Answer[], isNew: boolean): KeeperEffect[] {
    const membership = new Membership(record);
    membership.setVoter(firstVoterId(record.site, membership.own));
    membership.setMemory(this.report());
    membership.learnConfig(answers);
    this.stage = membership;
    return [{ kind: "log", text: `${isNew ? "Created" : "Joined"} the site ${record.site.id}.` }];
  }

  private keep(membership: Membership, answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    const { site } = membership;
    membership.learnSite(answers);
    if (membership.own.state === "gone") return this.end(membership, answers);
    this.name = this.book.ownName(this.report(), answers);
    assert(this.name !== undefined, "a member never loses its name");
    membership.takeName(this.name, this.runId, this.settings.list);
    const effects = this.steps.finish(membership, this.seen.ended, nowMs);
    const { version } = membership.shared;
    membership.learnConfig(answers);
    this.calledIp = this.book.calledIp(answers, this.runId);
    const survey = this.takeSurvey(membership, answers, nowMs);
    this.calledIp ??= loneIpOf(survey, this.seen.outerIp);
    // The rest of this round would still count the old majority.
    if (this.growth.round(membership, survey))
      return [...effects, { kind: "log", text: "All boxes vote now, so failover is automatic." }];
    if (this.forced.admit(survey))
      membership.merge(withRecovery(membership.site, survey, this.wallMs));
    effects.push(...this.outranking.round(membership, survey, this.seen.nodes));
    const { level: before } = this.health;
    if (this.backups.round(survey, nowMs, this.clock.offsetMs)) effects.push({ kind: "backup" });
    else if (!this.settings.isWitness && this.backups.beginsCheck(nowMs))
      effects.push({ kind: "checkBackup" });
    this.uplink.round(survey, nowMs);
    this.renewHealth(survey);
    // Do not update our member entry while the disk is failing. A box that cannot save a change to its own entry has
    // to stop answering the others.
    if (this.seen.diskTrouble === undefined) {
      membership.setVoter(ownVoterId(survey, this.seen.nodes));
      membership.setMemory(survey.own);
      membership.setHeldSlots(ownHeldSlots(survey, membership.own));
    }
    const next =
      advanceReshaping(survey) ??
      withFirstMode(survey, membership.shared.text) ??
      withBoxVoters(survey);
    if (next !== undefined) membership.merge(next);
    if (membership.site.isDurableByDefault && !site.isDurable)
      effects.push({ kind: "log", text: BECOMES_DURABLE });
    if (!site.wasWhole && isWhole(survey)) membership.merge({ ...membership.site, wasWhole: true });
    const learnedConfig = membership.shared;
    effects.push(...this.share(membership, survey, nowMs));
    const { outlook, due } = this.judge.judge(survey, this.health, nowMs);
    this.outlook = outlook;
    if (outlook.state === "healthy") this.steps.forgetFailure();
    if (survey.twins === undefined) effects.push(...meetings(survey, this.seen.nodes));
    if (survey.twins === undefined && !this.judge.isPaused) {
      effects.push(...farewells(survey, this.seen.nodes), ...firstSlots(survey));
    }
    effects.push(...this.steps.take(membership, due, survey, nowMs));
    const idleMs = Math.min(this.rest.periodMs, this.silentBoxes.pauseMsMax(nowMs));
    const isFounding = survey.isUnused && survey.awaited.length === 0;
    // Decide whether the next round should follow quickly. A change of health is one reason, because the other boxes
    // learn of it with our next call.
    const isUrgent =
      this.steps.isAsking ||
      isFounding ||
      membership.site.reshaping !== site.reshaping ||
      membership.site.modeVersion !== site.modeVersion ||
      this.health.level !== before ||
      this.editor.isBusy ||
      membership.shared.version !== version;
    // An early election takes only a moment, and the verdict "down" should not outlast it.
    const isElecting = this.judge.settlesInMs > 0 && survey.deaths.length > 0;
    const isBusy = isElecting || ["working", "forming"].includes(this.outlook.state);
    this.pauseMs = Math.min(idleMs, isUrgent ? urgentPauseMs : isBusy ? busyPauseMs : idleMs);
    // Our own ballot has made a step, and the next call is all that it needs for the following one.
    if (membership.shared !== learnedConfig) this.pauseMs = 0;
    return effects;
  }

  /**
   * A change of the configuration that is on its way to the nodes does not put a healthy site at risk. Each change
   * would otherwise alter the verdict twice, and set off further rounds on all boxes.
   */
  private renewHealth(survey: Survey): void {
    const health = healthOf(survey, this.backups);
    const isPassing =
      this.health.level === "healthy" &&
      health.causes.length === 1 &&
      health.causes[0]?.code === "config-behind" &&
      isSpreading(survey);
    this.health = isPassing ? { ...this.health, notes: health.notes } : health;
  }

  private share(membership: Membership, survey: Survey, nowMs: number): KeeperEffect[] {
    const { editor } = this;
    const databases = commonDatabases(survey);
    if (databases > (membership.site.databases ?? 1))
      membership.merge({ ...membership.site, databases });
    membership.setShared(editor.advance(membership.shared, survey, nowMs));
    return editor
      .takeEnded(membership.shared, survey, nowMs)
      .map((end) => ({ kind: "edited", ...end }));
  }

  private takeSurvey({ site }: Membership, answers: readonly Answer[], nowMs: number): Survey {
    const { watch, clock } = this;
    this.survey = new Survey(site, this.report(), answers, watch.overdue);
    this.memory = planMemory(this.survey);
    clock.compare(this.survey, nowMs);
    watch.observe(this.survey, this.opinions.failedPrimaryIds, nowMs);
    this.readiness.observe(this.survey, nowMs);
    if (site.isDurable && this.settings.hasDefaultTimeout)
      this.silentBoxes.observe(this.survey, nowMs);
    return this.survey;
  }

  /**
   * Shuts down a box that has left the site. It keeps answering until another box has recorded its departure, because
   * the others would otherwise wait for it for ever.
   */
  private end(membership: Membership, answers: readonly Answer[]): KeeperEffect[] {
    const { id, hasEnded } = membership.record;
    const copies = answers.flatMap(
      (answer) => ("report" in answer && answer.report.id !== id && answer.report.site) || [],
    );
    const isKnown = copies.some(({ members }) =>
      members.some((each) => each.id === id && each.state === "gone"),
    );
    this.steps.stopAsking();
    this.outlook = { state: "working", text: "telling the other boxes that this one has left" };
    if (!isKnown && !hasEnded) return [];
    membership.end();
    return [{ kind: "end", text: "This box is no longer a member of its site." }];
  }
}
