/**
 * The protocol at one end of a link between boxes, independent of the socket. Each authenticated record is a report in
 * MessagePack: the connecting side sends its report, and the listening side answers with its own.
 *
 * If that answer has `hasHeartbeats` set, the connecting side may also send heartbeats, which get no answer. A
 * heartbeat is a record of eight bytes: the sender's time in milliseconds, as a big-endian double.
 * A box that sends this field, even as false, also accepts shortened reports (`deltas.ts`), in either direction.
 */

import { tlsWriteBytesMax } from "../../base/limits.ts";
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
  onFault(silence: Silence): void;
}

const faultSilences: Readonly<Record<SealFault, Silence>> = {
  "no-secret": silences.stranger,
  "other-site": silences.stranger,
  "wrong-secret": silences.otherSecret,
  altered: silences.altered,
};

const HEARTBEAT_BYTES = 8;

export class Channel {
  private readonly heartbeat = Buffer.alloc(HEARTBEAT_BYTES);
  private readonly seal: SealedLink;
  private session: TlsSession | undefined;
  private readonly deltas = new ReportDeltas();
  private peerAcceptsDeltas = false;
  private isEnded = false;

  constructor(
    private readonly role: Role,
    private readonly settings: Pick<LinkSettings, "secrets" | "tls" | "needsTls" | "codec">,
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

  get usesTls(): boolean {
    return this.seal.usesTls;
  }

  send(report: BoxReport): void {
    const bytes = this.settings.codec.encode(report);
    this.sendRecord(this.peerAcceptsDeltas ? this.deltas.shorten(bytes) : bytes);
  }

  sendHeartbeat(wallMs: number): void {
    this.heartbeat.writeDoubleBE(wallMs);
    this.sendRecord(this.heartbeat);
  }

  private sendRecord(bytes: Uint8Array): void {
    const record = this.seal.seal(bytes);
    if (this.isRefused) this.owner.onFault(silences.noTls);
    else if (this.session === undefined) this.owner.write(record);
    else
      for (let at = 0; at < record.length; at += tlsWriteBytesMax)
        this.session.send(record, at, Math.min(tlsWriteBytesMax, record.length - at));
  }

  private get isRefused(): boolean {
    return !this.seal.usesTls && this.settings.needsTls?.() === true;
  }

  receive(chunk: Uint8Array): void {
    if (this.session === undefined) this.unseal(chunk);
    else if (!this.isEnded) this.session.receive(chunk);
  }

  private onSecretProven(): void {
    const { owner, settings, role } = this;
    if (this.isRefused) owner.onFault(silences.noTls);
    else if (!this.seal.usesTls) owner.onProven();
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
      if (record.length === HEARTBEAT_BYTES && owner.onHeartbeat !== undefined) {
        this.heartbeat.set(record);
        owner.onHeartbeat(this.heartbeat.readDoubleBE());
        continue;
      }
      const bytes = this.deltas.restore(record);
      const report = bytes && this.settings.codec.decode(bytes);
      this.peerAcceptsDeltas ||= report?.hasHeartbeats !== undefined;
      if (report === undefined) owner.onFault(silences.unreadable);
      else owner.onReport(report);
    }
    if (fault !== undefined && !this.isEnded) owner.onFault(faultSilences[fault]);
  }

  /** Shuts the channel down. Its owner gets no more events, not even for the rest of the current chunk. */
  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.session?.close(() => undefined);
  }
}
