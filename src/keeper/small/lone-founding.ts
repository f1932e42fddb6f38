/**
 * Decides whether `atoll found` may create a site on this box alone. A box that has lost its disk looks just like a new
 * one, so any sign of an existing site is a reason to refuse.
 */
import { boxesMin, callBackMs, listeningMs } from "../limits.ts";
import type { Answer, BoxReport, BoxSettings } from "../report.ts";
import { shortName } from "../site.ts";

export class LoneFounding {
  /** How much longer the box must listen for calls from an existing site. */
  listensForMs = listeningMs;
  private answers: readonly Answer[] = [];
  private firstRoundMs: number | undefined;
  private lastCall: { readonly ip: string; readonly atMs: number } | undefined;

  constructor(private readonly settings: BoxSettings) {}

  onRound(answers: readonly Answer[], nowMs: number): void {
    this.answers = answers;
    this.firstRoundMs ??= nowMs;
    this.listensForMs = Math.max(0, this.firstRoundMs + listeningMs - nowMs);
    if (nowMs - (this.lastCall?.atMs ?? nowMs) > callBackMs) this.lastCall = undefined;
  }

  onCall(caller: BoxReport, ip: string, nowMs: number): void {
    if (knowsSite(caller)) this.noteSite(ip, nowMs);
  }

  /** Notes that the box at `ip` belongs to a site, or may belong to one. */
  noteSite(ip: string, nowMs: number): void {
    this.lastCall = { ip, atMs: nowMs };
  }

  /**
   * Returns true if the caller's site has a member that this box lists. A list that is too short to found a site may
   * name only this box, so calling back is the only way to find that site.
   */
  isGuide({ site }: BoxReport): boolean {
    const { list } = this.settings;
    return list.length < boxesMin && site?.members.some(({ name }) => list.includes(name)) === true;
  }

  /** Returns why the box must not found a site, apart from the time for which it must listen first. */
  problem(own: BoxReport): string | undefined {
    return this.signOfSite(own) ?? this.misfit(own);
  }

  private signOfSite({ port }: BoxReport): string | undefined {
    const { former } = this.settings;
    if (former !== undefined)
      return `the nodes of this box hold the data of a site; start the other boxes of that site. ${former.rescue}`;
    if (this.lastCall !== undefined)
      return (
        `a box of an existing site has called from ${this.lastCall.ip} within the last minute; ` +
        "run atoll status there"
      );
    for (const answer of this.answers) {
      const shown = shortName(answer.contact, port);
      if ("silence" in answer)
        return `${shown} ${answer.silence}, and may hold a site already; start it, or list only this box in --join`;
      if (knowsSite(answer.report))
        return `${shown} belongs to a site already; run atoll status to see why this box has not joined it`;
    }
    return undefined;
  }

  private misfit(own: BoxReport): string | undefined {
    if (own.isWitness) return "a witness holds no data; run this command on a box that does";
    if ((own.shape.shards ?? 1) > 1)
      return (
        "a site of one box has one shard; start this box without --shards, " +
        "and run atoll reshape when the site has grown"
      );
    if (own.shape.replicas !== undefined)
      return (
        "a fixed number of replicas could keep the site from getting automatic failover; " +
        "start this box without --replicas, and run atoll reshape when the site has grown"
      );
    if (own.list.length >= boxesMin)
      return "three or more listed boxes create their site together; to begin with one, list only this box in --join";
    // If a script runs the command on both listed boxes at once, only one of them may accept it.
    const heads = this.answers.flatMap((answer) =>
      "report" in answer && answer.report.list[0] === answer.report.name ? answer.report.id : [],
    );
    if (heads.length === 0 || heads.some((id) => id !== own.id))
      return "the box that creates the site must come first in --join, on all boxes";
    return undefined;
  }
}

function knowsSite({ site, appliesTo }: BoxReport): boolean {
  return (site ?? appliesTo) !== undefined;
}
