/** What an `OwnerLink` tells the client to which it belongs. `Pipeline` implements it. */
import type { Call } from "./call.ts";

/** What a caller may do with the link that reports to it. */
export interface ReportingLink {
  readonly ownerId: string;
  /** The reason why the link was closed. Undefined while it is open. */
  readonly loss: string | undefined;
  /** True once a login has succeeded. */
  readonly hasOpened: boolean;
  /** Whether the link has carried writes, and whether a WAIT has confirmed all of them. */
  writes: "none" | "unconfirmed" | "confirmed";
  readonly isIdle: boolean;
  readonly isPaused: boolean;
  /** True while the rest of a long reply is awaited. */
  readonly isInLongReply: boolean;
  /** Returns true if the next reply that the client awaits from this link is that of this call. */
  isAt(call: Call): boolean;
  setPaused(isPaused: boolean): void;
  close(reason: string): void;
}

/**
 * The client to which a link belongs. The link reports the outcome of each call exactly once, and then calls `settle`.
 */
export interface Caller {
  /** Number of reply bytes that the client can still accept (`ClientLink.replyRoom`). Infinity without such a limit. */
  readonly replyRoom: number;
  /**
   * Returns false if the client has no room for this many bytes of the call's reply. The reply is then discarded, and
   * `onSkipped` is called.
   */
  admits(call: Call, bytes: number): boolean;
  /**
   * Returns true if the call's long reply can go to the client before it is complete. The link then passes all of it to
   * `onPiece`, and calls `onLastPiece` instead of `onReply`.
   */
  beginPieces(call: Call): boolean;
  onPiece(bytes: Uint8Array, start: number, end: number): void;
  onLastPiece(call: Call, link: ReportingLink, replyBytes: number): void;
  /**
   * Called when the owner has aborted a reply because it was too large. The owner's error is then passed to `onReply`.
   */
  onTooLarge(): void;
  onSkipped(call: Call, bytes: number): void;
  /** Delivers the call's reply. `bytes` is valid only until this method returns. */
  onReply(call: Call, link: ReportingLink, bytes: Uint8Array, start: number, end: number): void;
  /** Called when the owner has refused to run the command. `text` is its error. */
  onRefused(call: Call, link: ReportingLink, text: string): void;
  /** The command has not run, because the owner has refused the login with this error. */
  onDenied(call: Call, link: ReportingLink, text: string): void;
  onLost(call: Call, link: ReportingLink, mayHaveRun: boolean): void;
  /** Called after a link has reported all outcomes that are currently available. */
  settle(link?: ReportingLink): void;
}

const ignore = (): undefined => undefined;
/** The caller of a command whose reply is not needed. */
export const nobody: Caller = {
  replyRoom: Number.POSITIVE_INFINITY,
  admits: () => false,
  beginPieces: () => false,
  onPiece: ignore,
  onLastPiece: ignore,
  onTooLarge: ignore,
  onSkipped: ignore,
  onReply: ignore,
  onRefused: ignore,
  onDenied: ignore,
  onLost: ignore,
  settle: ignore,
};
