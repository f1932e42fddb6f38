/**
 * The keeper of one box. All boxes derive the same next step from each other's reports, and the box that it concerns
 * takes it when it has the turn.
 *
 * One round is `look`, calling all `contacts` with the `report`, and `round` with their answers. The next begins after
 * `pauseMs`. `onCall` and `wish` may come at any time.
 */
import { farewells, firstSlots, isReached, meetings } from "./chores.ts";
import { Contacts } from "./contacts.ts";
import { isWhole } from "./decide.ts";
import type { BoxLine, KeeperEffect, Outlook, Wish } from "./effects.ts";
import { isSameList, searchSite } from "./founding.ts";
import { Judge } from "./judge.ts";
import {
  busyPauseMs,
  idlePauseMs,
  retryDoublingsMax,
  steadyTimeouts,
  turnMsMin,
  turnTimeouts,
  urgentPauseMs,
} from "./limits.ts";
import { changeMember, dismissal, firstRecord, removalProblem, renamed } from "./membership.ts";
import {
  type AbsentNode,
  type Answer,
  type BoxReport,
  type BoxSettings,
  type Look,
  type NodeReport,
  reportOf,
} from "./report.ts";
import { type BoxRecord, type Member, mergeSites, type Site } from "./site.ts";
import { Survey } from "./survey.ts";
import { Backing } from "./turn.ts";
import { keyOf, type Task } from "./verdict.ts";

/** The last step has failed so many times in a row. */
interface Failure {
  readonly key: string;
  readonly text: string;
  readonly count: number;
  readonly retryMs: number;
}

export class Keeper {
  outlook: Outlook = { state: "forming", text: "looking for the other boxes" };
  pauseMs = urgentPauseMs;
  private readonly book: Contacts;
  private readonly backing: Backing;
  private readonly judge: Judge;
  private seen: Look = { nodes: [], absent: [], freeBytes: 0 };
  private nodes: readonly NodeReport[] = [];
  private ownerIds: readonly string[] = [];
  private reachedIds: readonly string[] = [];
  private survey: Survey | undefined;
  private name: string | undefined;
  private proposal: string | undefined;
  private firstRoundMs: number | undefined;
  private wantsRestart = false;
  /** The step for which this box asks for the turn. */
  private asked: string | undefined;
  private doing: Task | undefined;
  private failure: Failure | undefined;

  constructor(
    private readonly settings: BoxSettings,
    private readonly runId: string,
    public record: BoxRecord | undefined,
  ) {
    this.book = new Contacts(settings);
    this.backing = new Backing(Math.max(turnMsMin, turnTimeouts * settings.nodeTimeoutMs));
    this.judge = new Judge(settings.nodeTimeoutMs);
    this.name = this.member?.name;
  }

  look(look: Look): void {
    this.seen = look;
    this.nodes = look.nodes.map(reportOf).sort((left, right) => left.port - right.port);
    const owners = look.nodes.flatMap(({ view }) => view.filter(({ slots }) => slots.length > 0));
    this.ownerIds = [...new Set(owners.map(({ id }) => id))];
    this.reachedIds = [...new Set(owners.filter(isReached).map(({ id }) => id))];
  }

  contacts(): string[] {
    const members = this.record?.site.members ?? [];
    return this.book.all(
      members.filter(({ id, state }) => state !== "gone" && id !== this.record?.id),
    );
  }

  report(): BoxReport {
    const { runId, name, proposal, nodes, ownerIds, wantsRestart, doing, record, seen } = this;
    const { port, isWitness, list, shape, nodeTimeoutMs, hasOwnPassword } = this.settings;
    // The record may have nodes that the last look did not know.
    const absent: AbsentNode[] = [];
    for (let each = port; each < port + (record?.nodeCount ?? 0); each++) {
      if (nodes.some((node) => node.port === each)) continue;
      const reason = seen.absent.find((node) => node.port === each)?.reason ?? "starting";
      absent.push({ port: each, reason });
    }
    return {
      id: record?.id ?? runId,
      runId,
      name,
      port,
      isWitness,
      list,
      shape,
      proposal,
      site: record?.site,
      nodes,
      absent,
      freeBytes: seen.freeBytes,
      ownerIds,
      reachedIds: this.reachedIds,
      nodeTimeoutMs,
      hasOwnPassword,
      wantsRestart,
      wantsTurn: (this.asked ?? doing) !== undefined,
      backs: this.backing.runId,
      doing: doing?.text,
      problem: this.failure?.text,
    };
  }

  onCall(caller: BoxReport, ip: string, nowMs: number): BoxReport {
    const { record, runId, settings } = this;
    if (caller.runId === runId || caller.site === undefined) return this.report();
    const isMember = caller.site.id === record?.site.id;
    // All boxes of the list may have lost their disks, while one that joined later has the site.
    const isGuide = record === undefined && isSameList(caller.list, settings.list);
    if (isMember || isGuide) this.book.onCall(caller, ip, nowMs);
    if (isMember) this.backing.hear(caller, nowMs);
    return this.report();
  }

  round(answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    this.firstRoundMs ??= nowMs;
    this.book.onAnswers(answers, nowMs);
    const before = this.record;
    const effects = before === undefined ? this.search(answers, nowMs) : this.keep(answers, nowMs);
    this.backing.hear(this.report(), nowMs);
    return [...this.saving(before), ...effects];
  }

  wish(wish: Wish): { refusal: string } | { effects: KeeperEffect[] } {
    const { survey, record: before, member } = this;
    if (survey === undefined || member === undefined)
      return { refusal: "this box is in no site yet" };
    if (member.state === "gone") return { refusal: "this box has left its site" };
    if (wish.kind === "dismiss") {
      const site = dismissal(survey, wish.name, wish.losesData);
      if (typeof site === "string") return { refusal: site };
      this.merge(site);
    } else if (wish.kind === "leave") {
      const refusal = removalProblem(survey, member.id);
      if (refusal !== undefined) return { refusal };
      this.changeMember(member.id, { state: "leaving" });
    } else {
      this.wantsRestart = wish.kind === "restart";
      if (wish.kind === "stay" && member.state === "leaving")
        this.changeMember(member.id, { state: "member" });
    }
    this.outlook = { state: "working", text: "looking at the site again" };
    return { effects: this.saving(before) };
  }

  /** For so long, a refusal to give up a box may end by itself. */
  get settlesInMs(): number {
    return this.judge.settlesInMs;
  }

  lines(): BoxLine[] {
    return this.survey?.lines() ?? [];
  }

  private get member(): Member | undefined {
    return this.record?.site.members.find(({ id }) => id === this.record?.id);
  }

  private saving(before: BoxRecord | undefined): KeeperEffect[] {
    const { record } = this;
    return record === undefined || record === before ? [] : [{ kind: "save", record }];
  }

  private merge(other: Site): void {
    const site = mergeSites(this.record!.site, other);
    if (site !== this.record!.site) this.record = { ...this.record!, site };
  }

  private changeMember(id: string, change: Partial<Member>): void {
    this.merge(changeMember(this.record!.site, id, change));
  }

  private search(answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    const { list, nodeTimeoutMs } = this.settings;
    this.name = this.book.ownName(this.report(), answers);
    const found = searchSite(this.report(), answers);
    const isAnswered = answers.every((answer) => "report" in answer);
    this.pauseMs = isAnswered ? urgentPauseMs : busyPauseMs;
    this.proposal = "waiting" in found ? found.proposal : undefined;
    if ("waiting" in found) {
      this.outlook = { state: "forming", text: found.waiting };
      return [];
    }
    // A silent entry may be this box, under a name that cannot be resolved yet.
    const isNameSure =
      list.includes(this.name!) || isAnswered || nowMs - this.firstRoundMs! >= nodeTimeoutMs;
    if (!isNameSure) return [];
    this.record = firstRecord(this.report(), this.name!, found.site);
    this.outlook = { state: "forming", text: "the nodes start" };
    return [
      { kind: "log", text: `${found.isNew ? "Founded" : "Joined"} the site ${found.site.id}.` },
    ];
  }

  private keep(answers: readonly Answer[], nowMs: number): KeeperEffect[] {
    const { id, site } = this.record!;
    const copies = answers.flatMap((answer) => {
      const report = "report" in answer && answer.report.id !== id ? answer.report : undefined;
      return report?.site?.id === site.id ? report.site : [];
    });
    for (const copy of copies) this.merge(copy);
    if (this.member!.state === "gone") return this.end(copies);
    this.name = this.book.ownName(this.report(), answers)!;
    this.merge(renamed(this.record!.site, this.member!, this.name));
    const effects = this.finishStep(nowMs);
    const survey = new Survey(this.record!.site, this.report(), answers);
    this.survey = survey;
    if (!site.wasWhole && isWhole(survey)) this.merge({ ...site, wasWhole: true });
    const { outlook, due } = this.judge.judge(survey, nowMs);
    this.outlook = outlook;
    if (outlook.state === "healthy") this.failure = undefined;
    if (survey.twins === undefined) effects.push(...meetings(survey, this.seen.nodes));
    if (survey.twins === undefined && !this.judge.isPaused) {
      effects.push(...farewells(survey, this.seen.nodes), ...firstSlots(survey));
    }
    effects.push(...this.take(due, survey, nowMs));
    const idleMs = Math.min(idlePauseMs, this.settings.nodeTimeoutMs / 5);
    const isUrgent = this.asked !== undefined || (survey.isUnused && survey.awaited.length === 0);
    const isBusy = this.outlook.state === "working" || this.outlook.state === "forming";
    this.pauseMs = Math.min(idleMs, isUrgent ? urgentPauseMs : isBusy ? busyPauseMs : idleMs);
    return effects;
  }

  /** The box goes on answering until another one knows that it is gone. */
  private end(copies: readonly Site[]): KeeperEffect[] {
    const { id, hasEnded } = this.record!;
    const isKnown = copies.some(({ members }) =>
      members.some((each) => each.id === id && each.state === "gone"),
    );
    this.asked = undefined;
    this.outlook = { state: "working", text: "telling the other boxes that this one has left" };
    if (!isKnown && !hasEnded) return [];
    this.record = { ...this.record!, hasEnded: true };
    return [{ kind: "end", text: "This box is no member of its site any more." }];
  }

  private finishStep(nowMs: number): KeeperEffect[] {
    const { doing, seen, failure } = this;
    if (doing === undefined || seen.ended === undefined) return [];
    const { problem } = seen.ended;
    if (doing.action.kind === "restart") this.wantsRestart = false;
    this.doing = undefined;
    this.failure = undefined;
    if (problem === undefined) {
      if (doing.action.kind === "removeNode")
        this.record = { ...this.record!, nodeCount: this.record!.nodeCount - 1 };
      return [];
    }
    const count = failure?.count ?? 0;
    const waitMs = this.record!.site.wasWhole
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
  private take(task: Task | undefined, survey: Survey, nowMs: number): KeeperEffect[] {
    const { runId, asked } = this;
    this.asked = undefined;
    if (task === undefined) return [];
    const { action, text, box } = task;
    const key = keyOf(task);
    // Another step may be urgent, and does not wait for the one that has failed.
    if (key !== this.failure?.key) this.failure = undefined;
    if (box.report.runId !== runId || nowMs < (this.failure?.retryMs ?? 0)) return [];
    const backers = survey.boxes.filter(({ report }) => report.backs === runId);
    if (key !== asked || !survey.isMajority(backers.length)) {
      const yields = survey.boxes.some(({ report }) => report.wantsTurn && report.runId < runId);
      if (!yields) this.asked = key;
      return [];
    }
    const log = { kind: "log", text: `Keeper: ${text}.` } as const;
    if (action.kind === "addNode")
      this.record = { ...this.record!, nodeCount: this.record!.nodeCount + 1 };
    else if (action.kind === "dismiss") this.changeMember(action.memberId, { state: "gone" });
    else if (action.kind === "depart") this.changeMember(this.record!.id, { state: "gone" });
    else {
      this.doing = task;
      return [log, { kind: "begin", step: action }];
    }
    return [log];
  }
}
