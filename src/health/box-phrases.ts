/**
 * The fixed phrases by which boxes report a silent box and a bad disk, and the cause that each stands for. They serve
 * as the values of an enumeration, which boxes and tools of all releases exchange, and are printed after the box's
 * name.
 */
import { type Cause, usualCause } from "./cause.ts";

/** The reasons why a box gives no answer, from the most to the least informative. */
export const silences = {
  otherSecret: "has another secret",
  unreadable: "sends a report that this version of Atoll cannot read",
  noTls: "has a release without TLS, and this site is encrypted",
  altered: "sent a message that was altered on its way",
  stranger: "is not an Atoll box",
  refused: "refuses the connection",
  mute: "does not answer",
  unreachable: "cannot be reached",
  unresolved: "cannot be resolved",
} as const;

export type Silence = (typeof silences)[keyof typeof silences];

/** The reasons why the box that answers at a member's address does not count as that member. */
export const mismatches = {
  notDurable: "runs a release without the durable mode, and cannot join",
  emptied: "has come back with an empty disk",
  otherBox: "is now the address of a different box",
  otherSite: "belongs to another site",
} as const;

export type Absence = Silence | (typeof mismatches)[keyof typeof mismatches];

export function absenceCause(subject: string, silence: Absence): Cause {
  switch (silence) {
    case silences.otherSecret:
      return usualCause("wrong-secret", { subject });
    case mismatches.emptied:
      return usualCause("box-emptied", { subject });
    case silences.unreadable:
    case silences.noTls:
    case mismatches.notDurable:
      return usualCause("box-release", { subject, silence });
    case silences.stranger:
    case mismatches.otherBox:
    case mismatches.otherSite:
      return usualCause("box-stranger", { subject, silence });
    default:
      return usualCause("box-silent", { subject, silence });
  }
}

export const FULL_DISK = "has a full disk";

export function diskCause(subject: string, trouble: string): Cause {
  return trouble === FULL_DISK
    ? usualCause("disk-full", { subject })
    : usualCause("disk-failing", { subject, trouble });
}
