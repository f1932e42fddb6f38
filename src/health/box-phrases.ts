/**
 * The fixed phrases by which boxes report a silent box and a bad disk, and the cause that each stands for. They serve
 * as the values of an enumeration, which boxes and tools exchange, and are printed after the box's name.
 */
import { atollVersion, previousRelease } from "../base/version.ts";
import { type Cause, usualCause } from "./cause.ts";

/** The reasons why a box gives no answer, from the most to the least informative. */
export const silences = {
  otherSecret: "has another secret",
  olderRelease: `runs a release before ${previousRelease}, which does not work beside ${atollVersion}`,
  newerRelease: `runs a later release, which does not work beside ${atollVersion}`,
  unreadable: "sends a report that this version of Atoll cannot read",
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
  emptied: "has come back with an empty disk",
  otherBox: "is now the address of a different box",
  otherSite: "belongs to another site",
} as const;

export type Absence = Silence | (typeof mismatches)[keyof typeof mismatches];

/** Returns true if the box is running, but its release and ours do not work together. */
export function hasOtherRelease(silence: string | undefined): boolean {
  return silence === silences.olderRelease || silence === silences.newerRelease;
}

export function absenceCause(subject: string, silence: Absence): Cause {
  switch (silence) {
    case silences.otherSecret:
      return usualCause("wrong-secret", { subject });
    case mismatches.emptied:
      return usualCause("box-emptied", { subject });
    case silences.unreadable:
    case silences.olderRelease:
    case silences.newerRelease:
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
