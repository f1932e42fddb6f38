/**
 * The keeper of one box. All boxes derive the same next step from each other's reports, and the box that it concerns
 * takes it when it has the turn.
 *
 * One round is `look`, calling all `contacts` with the `report`, and `round` with their answers. The next begins after
 * `pauseMs`, or when the rest ends that a healthy box may take (`rest.ts`). `onCall` and `wish` may come at any time.
 *
 * A box without a record only looks for its site (`founding.ts`). With its first record it is a member, and never
 * founds again (`membership.ts`).
 */

import { assert } from "../base/assert.ts";
import { comparisonText } from "../resp/comparison-info.ts";
import type { Health } from "../resp/keeper-info.ts";
import type { SiteOrders } from "../resp/site-orders.ts";
import { BackupSchedule } from "./backups.ts";
import { farewells, firstSlots, isFailing, isReached, meetings } from "./chores.ts";
import { SiteClock } from "./clock.ts";
import { Contacts } from "./contacts.ts";
import { commonDatabases } from "./databases.ts";
import { isWhole } from "./decide.ts";
import { mayTellMode, switchProblem } from "./durable.ts";
import type { BoxLine, KeeperEffect, Outlook, Wish } from "./effects.ts";
import { Founding, isSameList } from "./founding.ts";
import { healthOf } from "./health.ts";
import { Judge } from "./judge.ts";
import {
  busyPauseMs,
  idlePauseMs,
  retryDoublingsMax,
  staleMs,
  steadyTimeouts,
  turnMsMin,
  turnTimeouts,
  urgentPauseMs,
} from "./limits.ts";
import { canEncrypt, dismissal, Membership, removalProblem } from "./membership.ts";
import { Readiness } from "./readiness.ts";
import {
  type AbsentNode,
  type Answer,
  type BoxReport,
  type BoxSettings,
  calmed,
  type Look,
  type NodeReport,
  reportOf,
} from "./report.ts";
import { type QuietRound, Rest } from "./rest.ts";
import {
  compareVersions,
  isNewerText,
  noText,
  type SharedReport,
  type SharedText,
} from "./shared-state.ts";
import { type TextChange, TextEditor } from "./shared-text.ts";
import type { BoxRecord, Site } from "./site.ts";
import { Survey } from "./survey.ts";
import { Backing } from "./turn.ts";
import { UplinkDuty } from "./uplink.ts";
import { keyOf, type Task } from "./verdict.ts";
import { firstVoterId, ownVoterId, voterIdsOf } from "./voters.ts";
import { Watch } from "./watch.ts";

/** The last step has failed so many times in a row. */
interface Failure {
  readonly key: string;
  readonly text: string;
  readonly count: number;
  readonly retryMs: number;
}

export class Keeper {
  outlook: Outlook;
  pauseMs = urgentPauseMs;
  readonly clock = new SiteClock();
  readonly backups = new BackupSchedule();
  readonly uplink = new UplinkDuty();
  readonly rest: Rest;
  /** Set by the box while its disk lacks the latest record. */
  isUnsaved = false;
  /** Set by the box: see `SharedReport`. */
  ownUsers: readonly string[] | undefined;
  private readonly editor: TextEditor;
  private health: Health = { level: "down", reason: "this box is looking for the others" };
  /** When the last round has ended. */
  private roundMs = 0;
  private calledIp: string | undefined;
  private readonly watch: Watch;
  private stage: Founding | Membership;
  private readonly book: Contacts;
  private readonly backing: Backing;
  private readonly judge: Judge;
  private seen: Look = { nodes: [], absent: [], freeBytes: 0 };
  private nodes: readonly NodeReport[] = [];
  /** What this box's nodes think of the others. */
  private opinions: Pick<BoxReport, "ownerIds" | "reachedIds" | "suspectedIds"> = {};
  private failedPrimaryIds: readonly string[] = [];
  private survey: Survey | undefined;
  readonly readiness = new Readiness();
  private name: string | undefined;
  private wantsRestart = false;
  /** The step for which this box asks for the turn. */
  private asked: string | undefined;
  private doing: Task | undefined;
  private failure: Failure | undefined;

  constructor(
    private readonly settings: BoxSettings,
    private readonly runId: string,
    record: BoxRecord | undefined,
  ) {
    this.editor = new TextEditor(runId);
    this.rest = new Rest(Math.min(idlePauseMs, settings.nodeTimeoutMs / 5));
    this.book = new Contacts(settings);
    this.backing = new Backing(Math.max(turnMsMin, turnTimeouts * settings.nodeTimeoutMs));
    this.judge = new Judge(settings.nodeTimeoutMs);
    this.watch = new Watch(settings.nodeTimeoutMs);
    const founding = new Founding(settings.nodeTimeoutMs, settings.former, settings.requiresTls);
    const membership = record && new Membership(record);
    this.stage = membership ?? founding;
    this.name = membership?.own.name;
    this.outlook = { state: "forming", text: founding.text };
  }

  get record(): BoxRecord | undefined {
    return this.stage instanceof Membership ? this.stage.record : undefined;
  }

  get shared(): SharedText {
    return this.record?.shared ?? noText;
  }

  private get sharedReport(): SharedReport {
    const { promised, version } = this.shared;
    return {
      promised,
      version,
      isUnsaved: this.isUnsaved,
      ownUsers: this.ownUsers,
      isProposing: this.editor.isProposing,
      ticket: this.editor.ticket,
    };
  }

  /** The users in the own files of each member. Undefined for one that has not said. */
  get usersOfMembers(): (readonly string[] | undefined)[] {
    const { boxes = [], awaited = [] } = this.survey ?? {};
    return [...boxes.map(({ report }) => report.shared?.ownUsers), ...awaited.map(() => undefined)];
  }

  /** Called before the box starts its nodes, so that they begin with the latest text, and with the modes that the site has. */
  catchUp(answers: readonly Answer[]): KeeperEffect[] {
    const { stage, record: before } = this;
    if (stage instanceof Founding) return [];
    stage.learnText(answers);
    const sites = answers.flatMap((answer) => ("report" in answer && answer.report.site) || []);
    if (sites.some(({ id, isEncrypted }) => isEncrypted && id === stage.site.id))
      stage.merge({ ...stage.site, isEncrypted: true });
    if (sites.some(({ id, isDurable }) => isDurable && id === stage.site.id))
      stage.merge({ ...stage.site, isDurable: true });
    return this.saving(before);
  }

  /** Begins a change of the shared text. The effect "edited" reports its end. */
  edit(change: TextChange, nowMs: number): { id: string } | { refusal: string } {
    if (!this.record?.site.isEncrypted)
      return {
        refusal: "not all boxes have a release that shares its configuration; upgrade them first",
      };
    this.rest.end();
    const id = this.editor.add(change, nowMs);
    return id === undefined ? { refusal: "too many changes are waiting" } : { id };
  }

  look(look: Look): void {
    this.rest.end();
    this.seen = look;
    // A report that followed the order of the nodes' replies would seem to change.
    const nodes = look.nodes.toSorted((left, right) => left.port - right.port);
    const isCalm = this.outlook.state === "healthy";
    this.nodes = nodes.map((node) => reportOf(isCalm ? calmed(node, this.nodes) : node));
    this.clock.setWall(look.wallOffsetMs);
    const lines = nodes.flatMap(({ view }) => view);
    const idsOf = (some: typeof lines): string[] => [...new Set(some.map(({ id }) => id))];
    const owners = lines.filter(({ slots }) => slots.length > 0);
    const failing = lines.filter(isFailing);
    this.opinions = {
      ownerIds: idsOf(owners),
      reachedIds: idsOf(owners.filter(isReached)),
      suspectedIds: idsOf(failing),
    };
    this.failedPrimaryIds = idsOf(failing.filter(({ isPrimary }) => isPrimary));
  }

  contacts(): string[] {
    const members = this.record?.site.members ?? [];
    return this.book.all(
      members.filter(({ id, state }) => state !== "gone" && id !== this.record?.id),
    );
  }

  report(): BoxReport {
    const { runId, name, stage, nodes, wantsRestart, doing, record, seen } = this;
    const { port, isWitness, list, shape, nodeTimeoutMs, hasOwnPassword, release } = this.settings;
    // The record may have nodes that the last look did not know.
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
      databases: this.settings.databases,
      wantsDurable: this.settings.wantsDurable === true,
      lacksLog: this.settings.lacksLog,
      proposal: stage instanceof Founding ? stage.proposal : undefined,
      site: record?.site,
      shared: this.sharedReport,
      nodes,
      absent,
      freeBytes: seen.freeBytes,
      ...this.opinions,
      silentIds: this.survey?.silent.map(({ member }) => member.id),
      doubtedIds: this.watch.doubtedIds,
      diskTrouble: seen.diskTrouble,
      clockTrouble: this.clock.trouble(this.roundMs),
      level: this.health.level,
      release,
      nodeTimeoutMs,
      hasOwnPassword,
      ownSettings: this.settings.ownSettings,
      sentinelName: this.settings.sentinelName ?? "",
      backup: this.backups.report,
      uplink: this.uplink.report,
      hasHeartbeats: seen.changeCount !== undefined || undefined,
      wantsRestart,
      wantsTurn: (this.asked ?? doing) !== undefined,
      backs: this.backing.runId,
      doing: doing?.text,
      problem: this.failure?.text,
    };
  }

  /** `ip` is the caller's address, and `ownIp` the one that it has called. */
  onCall(caller: BoxReport, ip: string, nowMs: number, ownIp?: string): BoxReport {
    this.hear(caller, ip, nowMs, ownIp);
    const knownMs = Math.max(this.roundMs, this.rest.nodesConfirmedMs);
    const isStale = this.survey !== undefined && nowMs - knownMs > staleMs;
    const { version, text, editIds } = this.shared;
    const isBehind = caller.shared && compareVersions(version, caller.shared.version) > 0;
    const shared = { ...this.sharedReport, ...(isBehind && { content: { text, editIds } }) };
    // An earlier release would join any site that it is shown, and run nodes without the mode.
    const isShutOut =
      this.record?.site.isDurable && caller.wantsDurable === undefined && caller.site === undefined;
    return {
      ...this.report(),
      ...(isShutOut && { site: undefined }),
      shared,
      clock: this.clock.reading(nowMs),
      ...(isStale && { isStale }),
    };
  }

  /** Must be called as soon as a call arrives. Returns true if it has ended the rest. */
  isWokenBy(caller: BoxReport, nowMs: number): boolean {
    const { isResting } = this.rest;
    if (caller.runId !== this.runId) this.rest.onCall(caller, nowMs);
    return isResting && !this.rest.isResting;
  }

  /** A member has sent a heartbeat to our address `ownIp`, at `wallMs` by its clock. */
  onHeartbeat(runId: string, wallMs: number, nowMs: number, ownIp?: string): void {
    this.rest.onHeartbeat(runId, wallMs, nowMs);
    if (ownIp !== undefined) this.book.onCalledAt(ownIp, nowMs);
  }

  /** Returns true if the caller has a new verdict or text, so that the next round should begin now. */
  isNews({ runId, level, shared }: BoxReport): boolean {
    const known = this.survey?.boxes.find(({ report }) => report.runId === runId)?.report;
    if (known === undefined || runId === this.runId) return false;
    return known.level !== level || (shared !== undefined && isNewerText(shared, this.shared));
  }

  /** "Healthy" holds only for as long as the rounds or the heartbeats go on. */
  healthAt(nowMs: number): Health {
    const knownMs = Math.max(this.roundMs, this.rest.confirmedMs);
    const isOld = this.health.level === "healthy" && nowMs - knownMs > staleMs;
    return isOld
      ? { level: "at-risk", reason: "this box is slow to look at the site" }
      : this.health;
  }

  /** Returns the keeper's part of what the box tells its nodes. */
  orders(nowMs: number): SiteOrders {
    const { survey, seen, calledIp } = this;
    return {
      health: this.healthAt(nowMs),
      voterIds: survey && voterIdsOf(survey),
      isUnfit: (seen.diskTrouble ?? this.clock.trouble(nowMs)) !== undefined,
      ip: calledIp,
      backup: this.backups.standing,
      isEncrypted: this.record?.site.isEncrypted,
      isDurable: survey?.site.isDurable && mayTellMode(survey),
      ...survey?.sentinelOrders(),
    };
  }

  private hear(caller: BoxReport, ip: string, nowMs: number, ownIp: string | undefined): void {
    const { record, runId, settings } = this;
    if (caller.runId === runId || caller.site === undefined) return;
    const isMember = caller.site.id === record?.site.id;
    // All boxes of the list may have lost their disks, while one that joined later has the site.
    const isGuide = record === undefined && isSameList(caller.list, settings.list);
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
        : this.keep(stage, answers, nowMs);
    this.backing.hear(this.report(), nowMs);
    const all = [...this.saving(before), ...effects];
    this.rest.onRound(all.length === 0 ? this.quietRound(answers) : undefined, nowMs);
    return all;
  }

  /** Returns undefined if the keeper has work, or waits for something that has no deadline here. */
  private quietRound(answers: readonly Answer[]): QuietRound | undefined {
    const { offsetMs } = this.clock;
    const isWaiting =
      this.outlook.state !== "healthy" ||
      this.isUnsaved ||
      this.wantsRestart ||
      this.editor.isBusy ||
      this.watch.isWaiting ||
      this.backing.runId !== undefined ||
      // A replica may still wait for the site's time, which it gets with the next orders.
      this.nodes.some(({ site }) => site?.refusal !== undefined);
    if (isWaiting || offsetMs === undefined) return undefined;
    const backupMs = this.backups.dueMs(offsetMs, this.settings.isWitness);
    const dueMs = Math.min(backupMs, this.uplink.dueMs);
    return { own: this.report(), look: this.seen, answers, siteOffsetMs: offsetMs, dueMs };
  }

  wish(wish: Wish): { refusal: string } | { effects: KeeperEffect[] } {
    const { survey, stage, record: before } = this;
    if (survey === undefined || stage instanceof Founding)
      return { refusal: "this box is in no site yet" };
    const { id, state } = stage.own;
    if (state === "gone") return { refusal: "this box has left its site" };
    if (wish.kind === "dismiss") {
      const result = dismissal(survey, wish.name, wish.losesData);
      if (result.kind === "refused") return { refusal: result.reason };
      stage.merge(result.site);
    } else if (wish.kind === "durable") {
      const refusal = stage.site.isDurable ? undefined : switchProblem(survey);
      if (refusal !== undefined) return { refusal };
      if (wish.isTrial) return { effects: [] };
      stage.merge({ ...stage.site, isDurable: true });
    } else if (wish.kind === "leave") {
      const refusal = removalProblem(survey, id);
      if (refusal !== undefined) return { refusal };
      if (this.seen.diskTrouble !== undefined) {
        const remedy =
          "stop it when its primaries have moved, and run atoll leave --box on another box";
        return { refusal: `this box ${this.seen.diskTrouble}; ${remedy}` };
      }
      stage.setState(id, "leaving");
    } else {
      this.wantsRestart = wish.kind === "restart";
      if (wish.kind === "stay" && state === "leaving") stage.setState(id, "member");
    }
    this.rest.end();
    this.outlook = { state: "working", text: "looking at the site again" };
    return { effects: this.saving(before) };
  }

  /** For so long, a refusal to give up a box may end by itself. */
  get settlesInMs(): number {
    return this.judge.settlesInMs;
  }

  /** Says when the copies were last compared. */
  lastComparison(): string {
    const owners = this.survey?.owners ?? [];
    const replicas = this.survey?.nodes.filter(({ primaryId }) => primaryId !== undefined) ?? [];
    return comparisonText(
      owners.map(({ comparison }) => comparison),
      owners.length + replicas.length,
    );
  }

  /** Returns a sentence for each primary of the site that has hidden samples. */
  hiddenSamples(): string[] {
    const nodes = this.survey?.nodes ?? [];
    return nodes.flatMap(({ shown, hiddenSamples }) =>
      hiddenSamples ? `${shown} ${hiddenSamples}` : [],
    );
  }

  lines(): BoxLine[] {
    return this.survey?.lines() ?? [];
  }

  /** The record is saved before all other effects, so that no other box learns what a crash could take back. */
  private saving(before: BoxRecord | undefined): KeeperEffect[] {
    const { record } = this;
    return record === undefined || record === before ? [] : [{ kind: "save", record }];
  }

  private search(founding: Founding, answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    this.name = this.book.ownName(this.report(), answers);
    this.pauseMs = answers.every((answer) => "report" in answer) ? urgentPauseMs : busyPauseMs;
    const found = founding.round(this.report(), answers, nowMs);
    this.outlook = { state: "forming", text: found ? "the nodes start" : founding.text };
    if (found === undefined) return [];
    const { record, isNew } = found;
    const membership = new Membership(record);
    membership.setVoter(firstVoterId(record.site, membership.own));
    membership.learnText(answers);
    this.stage = membership;
    return [{ kind: "log", text: `${isNew ? "Created" : "Joined"} the site ${record.site.id}.` }];
  }

  private keep(membership: Membership, answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    const { id, site } = membership.record;
    const copies = answers.flatMap((answer) => {
      const report = "report" in answer && answer.report.id !== id ? answer.report : undefined;
      return report?.site?.id === site.id ? report.site : [];
    });
    for (const copy of copies) membership.merge(copy);
    if (membership.own.state === "gone") return this.end(membership, copies);
    this.name = this.book.ownName(this.report(), answers);
    assert(this.name !== undefined, "a member never loses its name");
    membership.takeName(this.name, this.runId, this.settings.list);
    const effects = this.finishStep(membership, nowMs);
    const { version } = membership.shared;
    membership.learnText(answers);
    this.calledIp = this.book.calledIp(answers, this.runId);
    const survey = this.takeSurvey(membership, answers, nowMs);
    const { level: before } = this.health;
    if (this.backups.round(survey, nowMs, this.clock.offsetMs)) effects.push({ kind: "backup" });
    else if (!this.settings.isWitness && this.backups.beginsCheck(nowMs))
      effects.push({ kind: "checkBackup" });
    this.uplink.round(survey, nowMs);
    this.health = healthOf(survey, this.backups);
    // A change of its own entry that the box cannot save would silence it.
    if (this.seen.diskTrouble === undefined)
      membership.setVoter(ownVoterId(survey, this.seen.nodes));
    if (!site.wasWhole && isWhole(survey)) membership.merge({ ...site, wasWhole: true });
    effects.push(...this.share(membership, survey, nowMs));
    const { outlook, due } = this.judge.judge(survey, this.health, nowMs);
    this.outlook = outlook;
    if (outlook.state === "healthy") this.failure = undefined;
    if (survey.twins === undefined) effects.push(...meetings(survey, this.seen.nodes));
    if (survey.twins === undefined && !this.judge.isPaused) {
      effects.push(...farewells(survey, this.seen.nodes), ...firstSlots(survey));
    }
    effects.push(...this.take(membership, due, survey, nowMs));
    const idleMs = this.rest.periodMs;
    const isFounding = survey.isUnused && survey.awaited.length === 0;
    // The others learn of a new verdict with the next call.
    const isUrgent =
      this.asked !== undefined ||
      isFounding ||
      this.health.level !== before ||
      this.editor.isBusy ||
      membership.shared.version !== version;
    const isBusy = this.outlook.state === "working" || this.outlook.state === "forming";
    this.pauseMs = Math.min(idleMs, isUrgent ? urgentPauseMs : isBusy ? busyPauseMs : idleMs);
    return effects;
  }

  private share(membership: Membership, survey: Survey, nowMs: number): KeeperEffect[] {
    const { editor } = this;
    if (!membership.site.isEncrypted && canEncrypt(survey))
      membership.merge({ ...membership.site, isEncrypted: true });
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
    clock.compare(this.survey, nowMs);
    watch.observe(this.survey, this.failedPrimaryIds, nowMs);
    this.readiness.observe(this.survey, nowMs);
    return this.survey;
  }

  /** The box goes on answering until another one knows that it is gone. Otherwise they would wait for it for ever. */
  private end(membership: Membership, copies: readonly Site[]): KeeperEffect[] {
    const { id, hasEnded } = membership.record;
    const isKnown = copies.some(({ members }) =>
      members.some((each) => each.id === id && each.state === "gone"),
    );
    this.asked = undefined;
    this.outlook = { state: "working", text: "telling the other boxes that this one has left" };
    if (!isKnown && !hasEnded) return [];
    membership.end();
    return [{ kind: "end", text: "This box is no member of its site any more." }];
  }

  private finishStep(membership: Membership, nowMs: number): KeeperEffect[] {
    const { doing, seen, failure } = this;
    if (doing === undefined || seen.ended === undefined) return [];
    const { problem } = seen.ended;
    if (doing.action.kind === "restart") this.wantsRestart = false;
    this.doing = undefined;
    this.failure = undefined;
    if (problem === undefined) {
      if (doing.action.kind === "removeNode") membership.addNodes(-1);
      return [];
    }
    const count = failure?.count ?? 0;
    const waitMs = membership.site.wasWhole
      ? this.settings.nodeTimeoutMs * steadyTimeouts
      : busyPauseMs;
    const text = `could not ${doing.text}: ${problem}`;
    this.failure = {
      key: keyOf(doing),
      text,
      count: count + 1,
      retryMs: nowMs + waitMs * 2 ** Math.min(count, retryDoublingsMax),
    };
    return [{ kind: "log", text: `The keeper ${text}` }];
  }

  /** Asks for the turn if the step is this box's, and takes it if the last round has brought the turn. */
  private take(
    membership: Membership,
    task: Task | undefined,
    survey: Survey,
    nowMs: number,
  ): KeeperEffect[] {
    const { runId, asked } = this;
    this.asked = undefined;
    if (task === undefined) return [];
    assert(this.doing === undefined, "no step is due while one runs");
    const { action, text, box } = task;
    const key = keyOf(task);
    // Another step may be urgent, and does not wait for the one that has failed.
    if (key !== this.failure?.key) this.failure = undefined;
    if (box.report.runId !== runId || nowMs < (this.failure?.retryMs ?? 0)) return [];
    const backers = survey.boxes.filter(({ report }) => report.backs === runId);
    // Two rounds in a row must find the same step, so it is checked against reports from after the request.
    if (key !== asked || !survey.isMajority(backers.length)) {
      // Boxes that ask together could split the backing for ever, so the lowest run ID goes first.
      const yields = survey.boxes.some(({ report }) => report.wantsTurn && report.runId < runId);
      if (!yields) this.asked = key;
      return [];
    }
    const log = { kind: "log", text: `Keeper: ${text}.` } as const;
    if (action.kind === "addNode") membership.addNodes(1);
    else if (action.kind === "dismiss") membership.setState(action.memberId, "gone");
    else if (action.kind === "depart") membership.setState(membership.own.id, "gone");
    else {
      this.doing = task;
      return [log, { kind: "begin", step: action }];
    }
    return [log];
  }
}
