/**
 * The protocol at one end of a link between boxes, independent of the socket. Each authenticated record is a report in
 * MessagePack: the connecting side sends its report, and the listening side answers with its own.
 *
 * If that answer has `hasHeartbeats` set, the connecting side may also send heartbeats, which get no answer. A
 * heartbeat is a record of eight bytes: the sender's time in milliseconds, as a big-endian double.
 *
 * Reports may be shortened (`deltas.ts`). A box whose release is too old gets the record `REFUSAL` as its answer.
 */

import { equal } from "../../base/bytes/bytes.ts";
import { tlsWriteBytesMax } from "../../base/limits.ts";
import { deflatedReportsRelease, isAtLeast } from "../../base/version.ts";
import { type Silence, silences } from "../../health/box-phrases.ts";
import type { BoxReport } from "../../keeper/report.ts";
import { type Role, SealedLink, type SealFault } from "../../secret/sealed.ts";
import { includesSecret } from "../../secret/secret.ts";
import type { TlsSession } from "../../tls/session.ts";
import { ReportDeltas } from "./deltas.ts";
import { boxReportBytesMax } from "./limits.ts";
import type { LinkSettings } from "./settings.ts";

export interface ChannelOwner {
  write(bytes: Uint8Array): void;
  onProven(): void;
  onReport(report: BoxReport): void;
  onHeartbeat?(wallMs: number): void;
  /** Called with the reason when the link has failed. The owner must then close it. */
  onFault(silence: Silence, refusedNodeIds?: readonly string[]): void;
}

const faultSilences: Readonly<Record<SealFault, Silence>> = {
  "no-secret": silences.stranger,
  "other-site": silences.stranger,
  "wrong-secret": silences.otherSecret,
  altered: silences.altered,
};

const HEARTBEAT_BYTES = 8;
/** MessagePack's nil. Releases before 0.6.0 show it as a report that they cannot read. */
const REFUSAL = Uint8Array.of(0xc0);

export class Channel {
  private readonly heartbeat = Buffer.alloc(HEARTBEAT_BYTES);
  private readonly seal: SealedLink;
  private session: TlsSession | undefined;
  private readonly deltas = new ReportDeltas();
  private isEnded = false;

  constructor(
    private readonly role: Role,
    private readonly settings: Pick<LinkSettings, "secrets" | "tls" | "codec">,
    private readonly owner: ChannelOwner,
  ) {
    const recordBytesMax = boxReportBytesMax;
    this.seal = new SealedLink({
      role,
      secrets: settings.secrets(),
      purpose: "box",
      recordBytesMax,
      offersTls: true,
    });
    if (role === "connecting") owner.write(this.seal.hello);
  }

  get hasRemovedSecret(): boolean {
    const { secret } = this.seal;
    return secret !== undefined && !includesSecret(this.settings.secrets(), secret);
  }

  send(report: BoxReport): void {
    this.sendRecord(this.deltas.shorten(this.settings.codec.encode(report)));
  }

  sendHeartbeat(wallMs: number): void {
    this.heartbeat.writeDoubleBE(wallMs);
    this.sendRecord(this.heartbeat);
  }

  private sendRecord(bytes: Uint8Array): void {
    const record = this.seal.seal(bytes);
    for (let at = 0; at < record.length; at += tlsWriteBytesMax)
      this.session?.send(record, at, Math.min(tlsWriteBytesMax, record.length - at));
  }

  receive(chunk: Uint8Array): void {
    if (this.session === undefined) this.unseal(chunk);
    else if (!this.isEnded) this.session.receive(chunk);
  }

  private onSecretProven(): void {
    const { owner, settings, role } = this;
    // Only release 0.1.0 lacks TLS, and no report may travel without it.
    if (!this.seal.usesTls) owner.onFault(silences.olderRelease);
    else {
      this.session = settings.tls.toPeer(role === "listening" ? "server" : "client")({
        onEstablished: () => this.isEnded || owner.onProven(),
        onPlaintext: (bytes) => this.unseal(bytes),
        onCiphertext: (bytes, length) =>
          this.isEnded || owner.write(Buffer.copyBytesFrom(bytes, 0, length)),
        onSessionDrain: () => undefined,
        onSessionEnd: (fault) =>
          this.isEnded || owner.onFault(fault ? silences.altered : silences.mute),
      });
      this.session.begin();
    }
  }

  private unseal(chunk: Uint8Array): void {
    if (this.isEnded) return;
    const { seal, owner } = this;
    const wasProven = seal.secret !== undefined;
    const { reply, records, fault } = seal.receive(chunk);
    if (reply !== undefined) owner.write(reply);
    // Close the link if its secret has been removed from the secret file. Do not report that as a wrong secret, because
    // the other box may have the new secret too. The next handshake will tell.
    if (this.hasRemovedSecret) owner.onFault(silences.mute);
    else if (!wasProven && seal.secret !== undefined) this.onSecretProven();
    for (const record of records) {
      if (this.isEnded) return;
      this.onRecord(record);
    }
    if (fault !== undefined && !this.isEnded) owner.onFault(faultSilences[fault]);
  }

  private onRecord(record: Uint8Array): void {
    const { owner } = this;
    if (record.length === HEARTBEAT_BYTES && owner.onHeartbeat !== undefined) {
      this.heartbeat.set(record);
      owner.onHeartbeat(this.heartbeat.readDoubleBE());
    } else if (equal(record, REFUSAL)) owner.onFault(silences.newerRelease);
    else this.onReport(this.deltas.restore(record));
  }

  private onReport(bytes: Uint8Array | undefined): void {
    const { owner } = this;
    const report = bytes && this.settings.codec.decode(bytes);
    if (report === undefined) owner.onFault(silences.unreadable);
    else if ("refusedNodeIds" in report) {
      if (this.role === "listening") this.sendRecord(REFUSAL);
      owner.onFault(silences.olderRelease, report.refusedNodeIds);
    } else {
      this.deltas.mayDeflate ||= isAtLeast(report.release, deflatedReportsRelease);
      owner.onReport(report);
    }
  }

  /** Shuts the channel down. Its owner gets no more events, not even for the rest of the current chunk. */
  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.session?.close(() => undefined);
  }
}
