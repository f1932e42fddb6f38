/**
 * The settings, callbacks and failure reasons shared by the classes that implement the links between boxes (`Peers`).
 */

import type { BoxReport } from "../../keeper/report.ts";
import type { Secrets } from "../../secret/secret.ts";
import type { SecretTls } from "../../secret/secret-tls.ts";
import type { ReportCodec } from "./codec.ts";
import type { boxLinkTimes } from "./limits.ts";

export interface LinkSettings {
  /** The first client port. */
  readonly port: number;
  /** The address to listen on and to dial from. If undefined, the box listens on all addresses. */
  readonly bind?: string | undefined;
  readonly secrets: () => Secrets;
  readonly tls: SecretTls;
  readonly codec: ReportCodec;
  /** Answers the call of a box at `ip`, which has dialled `ownIp`. */
  readonly onCall: (report: BoxReport, ip: string, ownIp: string) => BoxReport;
  /** Called instead of `onCall` if the caller's release is too old. */
  readonly onRefusedCall?: (ip: string) => void;
  /** Called when a call arrives. If it returns a promise, the answer waits for that. */
  readonly beforeAnswer?: (report: BoxReport) => Promise<void> | undefined;
  /**
   * Called when a heartbeat from the box with this run ID arrives at our address `ownIp`. `wallMs` is the time of
   * sending, by the sender's clock.
   */
  readonly onHeartbeat?: (runId: string, wallMs: number, ownIp: string) => void;
  /** Called when an outgoing link has closed and the first attempt to reconnect has failed. */
  readonly onLoss?: () => void;
  /** Called when a link has come up, so that the next round can begin early. */
  readonly onNews: () => void;
  readonly log: (text: string) => void;
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly times: typeof boxLinkTimes;
}
