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

export const PASSWORD_ORIGIN = "REDISCLI_AUTH or --password";

/** Returns what to do if this message quotes a server's refusal of the login, or else undefined. */
export function loginAdvice(message: string): string | undefined {
  if (/(?:^|\s)NOAUTH /.test(message)) return `Give the password with ${PASSWORD_ORIGIN}.`;
  if (/(?:^|\s)WRONGPASS /.test(message))
    return `Give the right password with ${PASSWORD_ORIGIN}, and check --user.`;
  return undefined;
}

/** Adds `loginAdvice` to the last message of a tool that has the usual options for a login. */
export function withLoginAdvice(message: string): string {
  const advice = loginAdvice(message);
  return advice === undefined ? message : `${message.replace(/\.*$/, "")}. ${advice}`;
}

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
