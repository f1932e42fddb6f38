/** Whom a box calls, and by which name the others should call it. */

import { addressText, firstLabel, splitAddress } from "../base/net/address.ts";
import { isLoopback } from "../base/net/ip.ts";
import { boxesMax, callBackMs, calledMs, staleNamesMs } from "./limits.ts";
import type { Answer, BoxReport, BoxSettings } from "./report.ts";
import type { Member } from "./site.ts";

export class Contacts {
  /** Members that have called, and that do not answer under their names: the address, and until when, by box ID. */
  private readonly callers = new Map<string, { readonly name: string; readonly untilMs: number }>();
  /** Our addresses at which members have called, and when. */
  private readonly calledAt = new Map<string, number>();
  private named: readonly string[] = [];
  private answeringByName = new Set<string>();
  private firstMs: number | undefined;
  private isYoung = true;

  constructor(private readonly settings: BoxSettings) {}

  /** `others` are the other members. */
  all(others: readonly Member[]): string[] {
    this.named = [...this.settings.list, ...others.map(({ name }) => name)];
    return [...new Set([...this.named, ...Array.from(this.callers.values(), ({ name }) => name)])];
  }

  onCall({ id, port }: BoxReport, ip: string, nowMs: number): void {
    const isFull = this.callers.size >= boxesMax && !this.callers.has(id);
    if (isFull || this.answeringByName.has(id)) return;
    this.callers.set(id, { name: addressText(ip, port), untilMs: nowMs + callBackMs });
  }

  onCalledAt(ownIp: string, nowMs: number): void {
    this.calledAt.set(ownIp, nowMs);
  }

  /**
   * Returns the address at which the others call this box, if its own calls come from another one. So it is with cable and
   * WiFi in one subnet. The nodes would otherwise be known by the address that nobody has chosen.
   */
  calledIp(answers: readonly Answer[], runId: string): string | undefined {
    const sources = answers.flatMap((answer) =>
      "report" in answer && answer.report.runId !== runId ? answer.ownIp : [],
    );
    if (sources.length === 0) return undefined;
    return [...this.calledAt.keys()].find((ip) => !sources.includes(ip) && !isLoopback(ip));
  }

  onAnswers(answers: readonly Answer[], nowMs: number): void {
    this.firstMs ??= nowMs;
    this.isYoung = nowMs - this.firstMs < staleNamesMs;
    for (const [ip, atMs] of this.calledAt) if (nowMs - atMs > calledMs) this.calledAt.delete(ip);
    this.answeringByName = new Set(
      answers.flatMap((answer) =>
        "report" in answer && this.named.includes(answer.contact) ? answer.report.id : [],
      ),
    );
    for (const [id, { untilMs }] of this.callers) {
      if (nowMs > untilMs || this.answeringByName.has(id)) this.callers.delete(id);
    }
  }

  /** Returns this box's entry in its list, or else its address. A name in the list is kept while it cannot be resolved. */
  ownName({ runId, name }: BoxReport, answers: readonly Answer[]): string | undefined {
    const { list, port } = this.settings;
    const reached = answers.flatMap((answer) => ("report" in answer ? answer : []));
    // A new pod may have the last address of another, whose name still leads there. Its host name then says who it is.
    const matches = list.filter((entry) => this.isMachineName(entry));
    const expected = this.isYoung && matches.length === 1 ? matches[0] : undefined;
    const entries = reached
      .filter(({ contact, report }) => report.runId === runId && list.includes(contact))
      .map(({ contact }) => contact)
      .filter((entry) => expected === undefined || entry === expected || entry === name);
    const mayKeep = name === expected || !reached.some(({ contact }) => contact === name);
    if (entries.length === 0 && name !== undefined && list.includes(name) && mayKeep) return name;
    const names =
      entries.length > 0 ? entries : reached.map(({ ownIp }) => addressText(ownIp, port));
    return name !== undefined && names.includes(name) ? name : (names[0] ?? name);
  }

  private isMachineName(entry: string): boolean {
    const { host, port } = splitAddress(entry);
    const { machineName, port: ownPort } = this.settings;
    return (
      port === ownPort && machineName !== undefined && firstLabel(host) === firstLabel(machineName)
    );
  }
}
