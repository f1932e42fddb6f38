/**
 * Builds the AUTH command and the login arguments of MIGRATE. All tools use these functions instead of building their
 * own.
 */
import type { TlsOptions } from "./tls-options.ts";

export interface Login {
  /** The user of the password, if it is not `default`. */
  readonly user?: string | undefined;
  /** Without a password, the tool does not log in. */
  readonly password?: string | undefined;
}

/** All that a tool needs to be let in by a server. */
export interface Access extends Login {
  readonly tls?: TlsOptions | undefined;
}

/** Returns undefined if there is no password. The words keep the encoding of `login`. */
export function authCommand({ user, password }: Login): string[] | undefined {
  if (password === undefined) return undefined;
  return user === undefined ? ["AUTH", password] : ["AUTH", user, password];
}

/** Returns the options of MIGRATE with which the source logs in at the target. */
export function migrateLogin({ user, password }: Login): string[] {
  if (password === undefined) return [];
  return user === undefined ? ["AUTH", password] : ["AUTH2", user, password];
}

/** Treats an empty password as none. A named user still logs in, because a user with `nopass` accepts any password. */
export function withOptionalPassword({ user, password = "" }: Login): Login {
  return user === undefined && password === "" ? {} : { user, password };
}

/** Names a command and its subcommand for a message, which must not show a password. */
export function commandName(words: readonly string[]): string {
  return words.slice(0, words[0] === "AUTH" ? 1 : 2).join(" ");
}
