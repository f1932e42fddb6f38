/**
 * One end of a link between boxes, without its socket. Each sealed record is a report in MessagePack: the connecting side
 * sends its own, and the listening side answers with its own.
 */
import { decode, encode } from "@msgpack/msgpack";
import { attempt } from "../../base/attempt.ts";
import { checkMessagePack } from "../../base/message-pack.ts";
import type { BoxReport } from "../../keeper/report.ts";
import { type Role, SealedLink, type SealFault } from "../../secret/sealed.ts";
import { includesSecret, type Secrets } from "../../secret/secret.ts";
import { boxReportBytesMax } from "./limits.ts";
import { reportSchema } from "./schema.ts";
import { type Silence, silences } from "./settings.ts";

export interface ChannelOwner {
  write(bytes: Uint8Array): void;
  onProven(): void;
  onReport(report: BoxReport): void;
  /** The owner must close the link. */
  onFault(silence: Silence): void;
}

const packLimits = { depthMax: 16, elementsMax: boxReportBytesMax / 4, allowsMaps: true };
const faultSilences: Readonly<Record<SealFault, Silence>> = {
  "no-secret": silences.stranger,
  "other-site": silences.stranger,
  "wrong-secret": silences.otherSecret,
  altered: silences.altered,
};

export class Channel {
  private readonly seal: SealedLink;
  private isEnded = false;
  /** An idle site repeats its reports. To encode and check them again would be most of a box's work. */
  private sent: { readonly text: string; readonly bytes: Uint8Array } | undefined;
  private received: { readonly bytes: Buffer; readonly report: BoxReport | undefined } | undefined;

  constructor(
    role: Role,
    private readonly secrets: () => Secrets,
    private readonly owner: ChannelOwner,
  ) {
    const recordBytesMax = boxReportBytesMax;
    this.seal = new SealedLink({ role, secrets: secrets(), purpose: "box", recordBytesMax });
    if (role === "connecting") owner.write(this.seal.hello);
  }

  get hasRemovedSecret(): boolean {
    const { secret } = this.seal;
    return secret !== undefined && !includesSecret(this.secrets(), secret);
  }

  send(report: BoxReport): void {
    const text = JSON.stringify(report);
    if (text !== this.sent?.text) {
      this.sent = { text, bytes: encode(report, { ignoreUndefined: true }) };
    }
    this.owner.write(this.seal.seal(this.sent.bytes));
  }

  receive(chunk: Uint8Array): void {
    if (this.isEnded) return;
    const { seal, owner } = this;
    const wasProven = seal.secret !== undefined;
    const { reply, records, fault } = seal.receive(chunk);
    if (reply !== undefined) owner.write(reply);
    // The other box may have the new secret as well. The next handshake shows that.
    if (this.hasRemovedSecret) owner.onFault(silences.mute);
    else if (!wasProven && seal.secret !== undefined) owner.onProven();
    for (const record of records) {
      if (this.isEnded) return;
      if (!this.received?.bytes.equals(record)) {
        this.received = { bytes: Buffer.from(record), report: attempt(() => readReport(record)) };
      }
      const { report } = this.received;
      if (report === undefined) owner.onFault(silences.unreadable);
      else owner.onReport(report);
    }
    if (fault !== undefined && !this.isEnded) owner.onFault(faultSilences[fault]);
  }

  /** No more events follow, also for the rest of the current chunk. */
  end(): void {
    this.isEnded = true;
  }
}

function readReport(bytes: Uint8Array): BoxReport | undefined {
  if (checkMessagePack(bytes, packLimits) !== undefined) return undefined;
  return reportSchema.safeParse(decode(bytes)).data;
}
