/**
 * Defines the directives for passwords, ACL users and restricted commands. The comment on each one is its description
 * in the manual.
 */
import { enumeration, integer, natural64, optionalText, text } from "../kinds.ts";

/** Passwords, users, and commands that are disabled by default. */
export const securityDirectives = {
  /** The password of the user `default`. */
  requirepass: optionalText({ sensitive: true, binary: true }),
  /** The file that defines the ACL users, which `ACL LOAD` reads and `ACL SAVE` writes. */
  aclfile: text("", { immutable: true }),
  /** The number of refused commands and logins that `ACL LOG` keeps. */
  "acllog-max-len": integer(128, natural64, "count"),
  /** Whether a new ACL user starts with access to all channels or to none. */
  "acl-pubsub-default": enumeration("resetchannels", ["allchannels", "resetchannels"]),
  /** Whether clients may change protected directives, such as `dir`; `local` allows it only from this machine. */
  "enable-protected-configs": enumeration("no", ["no", "yes", "local"], { immutable: true }),
  /** Whether clients may run `DEBUG`; `local` allows it only from this machine. */
  "enable-debug-command": enumeration("no", ["no", "yes", "local"], { immutable: true }),
};
