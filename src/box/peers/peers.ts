/**
 * The connections between boxes. The only request is "here is my report, give me yours". Each box dials the ones that
 * it calls and keeps these links, so two boxes have one for each direction.
 */

import { silences } from "../../health/box-phrases.ts";
import { addressesOf } from "../../io/net/addresses.ts";
import type { Answer, BoxReport } from "../../keeper/report.ts";
import { SecretTls } from "../../secret/secret-tls.ts";
import { plainIp } from "./addresses.ts";
import { Callers } from "./callers.ts";
import { ReportCodec } from "./codec.ts";
import { Contact } from "./contact.ts";
import { boxLinkTimes } from "./limits.ts";
import type { LinkSettings } from "./settings.ts";

type ForTests = "resolve" | "times";
export type PeersOptions = Omit<LinkSettings, ForTests | "tls" | "codec"> &
  Partial<Pick<LinkSettings, ForTests>>;

const allAddresses: readonly string[] = ["*", "0.0.0.0", "::"];

export class Peers {
  private readonly contacts = new Map<string, Contact>();
  private readonly callers: Callers;
  private isClosed = false;

  /** Returns the reason if the box port cannot be opened. */
  static open(options: PeersOptions): Peers | string {
    const bind = plainIp(options.bind ?? "*");
    const peers = new Peers({
      resolve: addressesOf,
      times: boxLinkTimes,
      tls: new SecretTls(() => ({ secrets: options.secrets() })),
      codec: new ReportCodec(),
      ...options,
      bind: allAddresses.includes(bind) ? undefined : bind,
    });
    return peers.callers.listen() ?? peers;
  }

  private constructor(private readonly settings: LinkSettings) {
    this.callers = new Callers(settings, () => {
      // A new caller may be a box that has just started. We do not know which of our contacts it is, so redial all that
      // are disconnected.
      for (const contact of this.contacts.values()) contact.hurry();
      settings.onNews();
    });
  }

  /**
   * Sends the report to each named box, and returns one result per name, in the same order, within a second. Links to
   * boxes that are not in `names` are closed.
   */
  async call(names: readonly string[], report: BoxReport): Promise<Answer[]> {
    if (this.isClosed) return names.map((contact) => ({ contact, silence: silences.mute }));
    const { contacts, settings } = this;
    for (const [name, contact] of contacts) {
      if (names.includes(name) && !contact.hasRemovedSecret) continue;
      contact.close();
      contacts.delete(name);
    }
    return await Promise.all(
      names.map((name) => {
        const contact = contacts.get(name) ?? new Contact(name, settings);
        contacts.set(name, contact);
        return contact.call(report);
      }),
    );
  }

  /** Sends a heartbeat to each box that can rest. `wallMs` is this machine's wall-clock time. */
  sendHeartbeats(wallMs: number): void {
    for (const contact of this.contacts.values()) contact.sendHeartbeat(wallMs);
  }

  /**
   * Reads the heartbeats that have arrived, and passes them to `onHeartbeat`. They must be polled because they do not
   * wake the process.
   */
  readHeartbeats(): void {
    this.callers.readHeartbeats();
  }

  close(): void {
    this.isClosed = true;
    this.callers.close();
    for (const contact of this.contacts.values()) contact.close();
    this.contacts.clear();
  }
}
