/**
 * The error that `RespClient` throws. Its message is meant for display; callers should branch on `code` and `refusal`.
 */
import { messageOf } from "../base/attempt.ts";

/**
 * `refused`: an error reply. `unexpected`: a reply of the wrong type. `lost`: the connection has ended, or any other
 * error.
 */
type FailureCode = "unreachable" | "timeout" | "refused" | "unexpected" | "lost";

/** The error replies that a tool has advice for. */
const refusals = [
  ["loading", /^LOADING/],
  ["needs-password", /^NOAUTH/],
  ["wrong-password", /^WRONGPASS/],
  // Redis has no code for this one.
  ["has-no-password", /without any password/],
] as const;

export type KnownErrorReply = (typeof refusals)[number][0];

export class CallFailure extends Error {
  constructor(
    readonly code: FailureCode,
    message: string,
    /** For `unreachable` the system's reason, and for `refused` the server's reply. */
    readonly detail = "",
  ) {
    super(message);
  }

  static from(error: unknown): CallFailure {
    return error instanceof CallFailure ? error : new CallFailure("lost", messageOf(error));
  }

  get refusal(): KnownErrorReply | undefined {
    if (this.code !== "refused") return undefined;
    return refusals.find(([, pattern]) => pattern.test(this.detail))?.[0];
  }
}
