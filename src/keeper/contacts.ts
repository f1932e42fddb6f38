/**
 * The keeper's address book. It tracks which addresses this box calls, and the name under which the other boxes should
 * call it.
 */

import { addressText, firstLabel, splitAddress } from "../base/net/address.ts";
import { isLoopback } from "../base/net/ip.ts";
import { boxesMax, callBackMs, calledMs, staleNamesMs } from "./limits.ts";
import type { Answer, BoxReport, BoxSettings } from "./report.ts";
import type { Member } from "./site.ts";
import type { Survey } from "./survey.ts";

export class Contacts {
  /**
   * Members that have called us but cannot be reached under their recorded names, by box ID. Each entry has the address
   * to call back, and the time at which it expires.
   */
  private readonly callers = new Map<string, { readonly name: string; readonly untilMs: number }>();
  /** For each local IP address, the time at which a member last called us on it. */
  private readonly calledAt = new Map<string, number>();
  private named: readonly string[] = [];
  private answeringByName = new Set<string>();
  private firstMs: number | undefined;
  private isYoung = true;

  constructor(private readonly settings: BoxSettings) {}

  /** Returns all names and addresses to call: the `--join` list, the other members (`others`), and recent callers. */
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
   * Returns the address at which the others call this box, if its outgoing calls use a different source address. That
   * happens with Ethernet and WiFi in the same subnet. The nodes must then announce this address, or they would be
   * known by one that the operator did not choose.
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

  /**
   * Returns this box's name: the entry of the `--join` list that leads to it, or else its IP address and port. The box
   * keeps a name from the list even while that name cannot be resolved.
   */
  ownName({ runId, name }: BoxReport, answers: readonly Answer[]): string | undefined {
    const { list, port } = this.settings;
    const reached = answers.flatMap((answer) => ("report" in answer ? answer : []));
    // A new Kubernetes pod may get the previous IP address of another pod, whose DNS name still points there. So
    // shortly after the start, the machine's host name decides which entry of the list is this box.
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

/**
 * Returns the address that the nodes of a single box announce, because no other node tells them theirs. On Debian, a
 * machine's own name leads to a loopback address. That is of no use to other machines, so `outerIp` replaces it.
 */
export function loneIpOf(
  { isSmall, boxes, silent }: Survey,
  outerIp: string | undefined,
): string | undefined {
  const [box] = boxes;
  if (!isSmall || boxes.length + silent.length > 1 || box?.ip === undefined) return undefined;
  const isMeant = [box.ip, "localhost"].includes(splitAddress(box.member.name).host);
  return isMeant || !isLoopback(box.ip) ? box.ip : outerIp;
}
