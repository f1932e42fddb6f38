/** Sanitizes error messages from other servers before they are included in a reply or in the log. */

/**
 * Cuts off the arguments that a server repeats when it does not know a command. After `rename-command`, those of AUTH,
 * HELLO, MIGRATE or CONFIG SET are passwords. The server shortens and changes them, so a search for the password would
 * miss some.
 */
export function withoutEcho(error: string): string {
  const at = error.indexOf(", with args beginning with:");
  return at < 0 ? error : error.slice(0, at);
}
