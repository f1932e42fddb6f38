/**
 * Maintains the outgoing link to one box, identified by name, for `Peers`. Dialling runs in the background, so that it
 * does not delay the keeper's rounds.
 */

import { backOff } from "../../base/backoff.ts";
import { splitAddress } from "../../base/net/address.ts";
import { type Silence, silences } from "../../health/box-phrases.ts";
import type { Answer, BoxReport } from "../../keeper/report.ts";
import { BOX_PORT_DISTANCE } from "../options.ts";
import { addressesFor } from "./addresses.ts";
import { OutgoingLink } from "./outgoing.ts";
import type { LinkSettings } from "./settings.ts";

/** If the addresses of a name fail for different reasons, the reason that comes first in this list is reported. */
const byWeight: readonly Silence[] = Object.values(silences);

export class Contact {
  private link: OutgoingLink | undefined;
  private silence: Silence = silences.mute;
  /** The nodes of a box whose release is too old. They may outlive its process, so only a valid report clears this. */
  private refusedNodeIds: readonly string[] | undefined;
  /** The connection attempts of the current dial, one per address. Replacing this array cancels that dial. */
  private attempts: OutgoingLink[] = [];
  private timer: Timer | undefined;
  private pauseMs: number;
  private lookup: Promise<string[]> | undefined;
  private resolvedAtMs = 0;
  /** Settles when the first dial has ended, or has taken too long. */
  private readonly firstDial = Promise.withResolvers<void>();
  private isAwaited = true;
  private isFirstRedial = false;
  /** Set if the link leads back to this process. Until `untilMs`, calls on it are answered without the network. */
  private loop: { readonly link: OutgoingLink; readonly untilMs: number } | undefined;
  /**
   * The link to send heartbeats on. It is set only if the last answer came from another box that can rest.
   */
  private heartbeatLink: OutgoingLink | undefined;

  constructor(
    private readonly name: string,
    private readonly settings: LinkSettings,
  ) {
    this.pauseMs = settings.times.redialMs;
    setTimeout(this.firstDial.resolve, settings.times.firstWaitMs).unref();
    void this.dial();
  }

  get hasRemovedSecret(): boolean {
    return this.link?.hasRemovedSecret ?? false;
  }

  async call(own: BoxReport): Promise<Answer> {
    const { answerMs, redialMs, resolveMs } = this.settings.times;
    const deadlineMs = performance.now() + answerMs;
    if (this.isAwaited) await this.firstDial.promise;
    this.isAwaited = false;
    const { link, name: contact } = this;
    if (link === undefined) return this.noAnswer(this.silence);
    void this.checkAddress(link);
    const { ip, ownIp } = link;
    if (link === this.loop?.link && performance.now() < this.loop.untilMs)
      return { contact, report: own, ip, ownIp };
    const report = await link.call(own, deadlineMs - performance.now());
    this.refusedNodeIds = link.refusedNodeIds ?? this.refusedNodeIds;
    if (typeof report === "string") return this.noAnswer(report);
    this.refusedNodeIds = undefined;
    // The backoff is reset by a valid report, not by the handshake. Otherwise a box that sends invalid reports would be
    // redialled in a tight loop.
    this.pauseMs = redialMs;
    this.heartbeatLink = report.hasHeartbeats && report.runId !== own.runId ? link : undefined;
    const receivedMs = performance.now();
    // If this box has called itself, answer further calls locally for a while.
    if (report.id === own.id && report.runId === own.runId)
      this.loop = { link, untilMs: receivedMs + resolveMs };
    // If this process was suspended, the answer has been waiting in the socket, and the sender's clock would seem to be
    // behind. So ignore the clock reading in a late answer.
    const timely = receivedMs > deadlineMs ? { ...report, clock: undefined } : report;
    return { contact, report: timely, ip, ownIp, receivedMs };
  }

  private noAnswer(silence: Silence): Answer {
    const { name: contact, refusedNodeIds } = this;
    return { contact, silence, ...(refusedNodeIds && { refusedNodeIds }) };
  }

  sendHeartbeat(wallMs: number): void {
    this.heartbeatLink?.sendHeartbeat(wallMs);
  }

  /**
   * Dials again now, unless the link is open. That also replaces a running dial, which may be waiting for a lost
   * packet.
   */
  hurry(): void {
    if (this.link !== undefined) return;
    this.pauseMs = this.settings.times.redialMs;
    void this.dial();
  }

  close(): void {
    const { link } = this;
    this.link = undefined;
    link?.close();
    this.stopDialling();
    this.firstDial.resolve();
  }

  private stopDialling(): void {
    clearTimeout(this.timer);
    const { attempts } = this;
    this.attempts = [];
    for (const each of attempts) if (each !== this.link) each.close();
  }

  private async dial(): Promise<void> {
    this.stopDialling();
    const { attempts, settings } = this;
    const port = splitAddress(this.name).port + BOX_PORT_DISTANCE;
    for (const address of await this.resolve()) {
      if (attempts !== this.attempts) return;
      const link = new OutgoingLink(address, port, settings, () => this.onProven(link));
      attempts.push(link);
      void link.ended.then((silence) => link === this.link && this.onFailure(silence));
      await Promise.race([link.ended, Bun.sleep(settings.times.headStartMs)]);
    }
    const reasons = await Promise.all(attempts.map(({ ended }) => ended));
    if (attempts !== this.attempts) return;
    this.onFailure(byWeight.find((each) => reasons.includes(each)) ?? silences.unresolved);
  }

  private onProven(link: OutgoingLink): void {
    this.link = link;
    this.stopDialling();
    this.firstDial.resolve();
    if (!this.isAwaited) this.settings.onNews();
  }

  private onFailure(silence: Silence): void {
    // Report a lost link only after the first redial has failed too. A connection that was merely reset is back after
    // one dial, and should not affect the site's health.
    if (this.isFirstRedial && this.link === undefined) this.settings.onLoss?.();
    this.isFirstRedial = this.link !== undefined;
    this.link = undefined;
    this.silence = silence;
    this.firstDial.resolve();
    this.timer = setTimeout(() => void this.dial(), this.pauseMs);
    this.pauseMs = backOff(this.pauseMs, this.settings.times.redialMsMax);
  }

  /**
   * Resolves the box's name, with at most one DNS lookup at a time. While the name server does not answer, each lookup
   * blocks one of the runtime's few threads.
   */
  private resolve(): Promise<string[]> {
    this.lookup ??= addressesFor(this.name, this.settings).finally(() => {
      this.lookup = undefined;
      this.resolvedAtMs = performance.now();
    });
    return this.lookup;
  }

  /** Closes the link if the name no longer resolves to its address. If the lookup fails, the link stays open. */
  private async checkAddress(link: OutgoingLink): Promise<void> {
    if (performance.now() - this.resolvedAtMs < this.settings.times.resolveMs) return;
    const addresses = await this.resolve();
    if (addresses.length > 0 && !addresses.includes(link.ip)) link.close();
  }
}
