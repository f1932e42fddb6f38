/** What the parts of `Peers` share. */

import type { BoxReport } from "../../keeper/report.ts";
import { faultTexts } from "../../secret/sealed.ts";
import type { Secrets } from "../../secret/secret.ts";
import type { SecretTls } from "../../secret/secret-tls.ts";
import type { ReportCodec } from "./codec.ts";
import type { boxLinkTimes } from "./limits.ts";

export interface LinkSettings {
  /** The first client port. */
  readonly port: number;
  /** The address to listen on and to dial from. Without it, all addresses. */
  readonly bind?: string | undefined;
  readonly secrets: () => Secrets;
  readonly tls: SecretTls;
  readonly codec: ReportCodec;
  /** Returns true if a box of a release without TLS must be refused. */
  readonly needsTls?: () => boolean;
  /** Answers the call of a box at `ip`, which has dialled `ownIp`. */
  readonly onCall: (report: BoxReport, ip: string, ownIp: string) => BoxReport;
  /** Called when a call arrives. If it returns a promise, the answer waits for that. */
  readonly beforeAnswer?: (report: BoxReport) => Promise<void> | undefined;
  /** The box with this run ID has sent a heartbeat to `ownIp`, at `wallMs` by its clock. */
  readonly onHeartbeat?: (runId: string, wallMs: number, ownIp: string) => void;
  /** A link that this box had dialled has ended, and the first attempt to replace it has failed. */
  readonly onLoss?: () => void;
  /** A link has come up, so the next round should begin early. */
  readonly onNews: () => void;
  readonly log: (text: string) => void;
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly times: typeof boxLinkTimes;
}

/** Why a box gives no answer, as clauses that follow its name. They are ordered from the most to the least informative. */
export const silences = {
  otherSecret: faultTexts["wrong-secret"],
  unreadable: "sends a report that this version of Atoll cannot read",
  noTls: "has a release without TLS, and this site is encrypted",
  altered: faultTexts.altered,
  stranger: "is not an Atoll box",
  refused: "refuses the connection",
  mute: "does not answer",
  unreachable: "cannot be reached",
  unresolved: "cannot be resolved",
} as const;

export type Silence = (typeof silences)[keyof typeof silences];
