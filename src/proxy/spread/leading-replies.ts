/**
 * Examines the replies that come before a call's own: those to ASKING and SCRIPT LOAD, and those within a transaction
 * or to a script's probe. They tell an `OwnerLink` whether the owner has run the command.
 */
import { type Call, crossSlotText, refusalIn } from "./call.ts";

/** What an error that is a call's own reply means. */
export type Meaning =
  | { readonly kind: "reply" }
  | { readonly kind: "refused"; readonly text: string }
  /** MULTI was refused, so the commands have run individually. The error from EXEC would suggest that none ran. */
  | { readonly kind: "unknown" };

export class LeadingReplies {
  private count = 0;
  /** The first error that determines the outcome of the transaction, or the error returned for the probe. */
  private error: string | undefined;
  /** True if the first reply after the prefix, normally the one to MULTI, was an error. */
  private isMultiRefused = false;

  /** Returns true if the next reply is the call's own. */
  areOver(call: Call): boolean {
    return this.count === call.prefixReplies + countOf(call);
  }

  /** Notes one of these replies. `error` is its text, or "" if it is no error. */
  add(call: Call, error: string): void {
    const index = this.count++ - call.prefixReplies;
    if (index < 0 || error === "") return;
    if (index === 0) this.isMultiRefused = true;
    const decides = call.usedGuard === "transaction" || error === crossSlotText;
    if (decides || refusalIn(error) !== undefined) this.error ??= error;
  }

  meaningOf({ usedGuard }: Call, error: string): Meaning {
    if (this.isMultiRefused && usedGuard !== "probe") return { kind: "unknown" };
    const text = refusalOf(usedGuard, error, this.error);
    return text === undefined ? { kind: "reply" } : { kind: "refused", text };
  }

  /** Prepares for the next call. */
  reset(): void {
    this.count = 0;
    this.error = undefined;
    this.isMultiRefused = false;
  }
}

/** Returns the number of replies within a transaction, or to a probe, that precede the call's own. */
function countOf({ usedGuard, leadingReplies, redirect }: Call): number {
  if (usedGuard === undefined) return leadingReplies;
  return usedGuard === "transaction" || redirect?.asks ? 2 : 1;
}

/**
 * Returns the reason why the owner refused the command, or undefined if the errors do not prove a refusal. `error` is
 * the final reply, and `leading` is an earlier error from the call's transaction or probe.
 */
function refusalOf(
  guard: Call["guard"],
  error: string,
  leading: string | undefined,
): string | undefined {
  if (guard === "transaction" && error.startsWith("EXECABORT"))
    return leading ?? error.replace(/^EXECABORT .*? because of: /, "");
  if (guard === "probe" && leading !== error) return undefined;
  if (leading !== undefined && error.startsWith("EXECABORT")) return leading;
  return refusalIn(error) === undefined ? undefined : error;
}
