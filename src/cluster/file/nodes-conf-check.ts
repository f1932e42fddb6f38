/** Decides whether a nodes.conf that parses is also what its node has saved. A node with half of it would forget its votes. */
import { wholenessOf, withChecksum } from "../../base/hashes/checksums.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import type { ClusterConfig } from "./nodes-conf.ts";

/** Redis takes any number of such lines, and passes over variables that it does not know. */
const prefix = "vars";
const editingAdvice = ". If you have edited it, also remove its first and its last line";

export function withClusterChecksum(text: string): string {
  return withChecksum(text, prefix);
}

export type Finding =
  | { readonly kind: "good" }
  /** Outside the durable mode, an operator may edit the file. */
  | { readonly kind: "edited" }
  | { readonly kind: "damaged"; readonly reason: string };

/** `wantsDurable` is the directive: a damaged file may have lost its own record of the mode. */
export function checkClusterConfig(
  text: string,
  { hardState }: ClusterConfig,
  { wantsDurable, isInSite }: { readonly wantsDurable: boolean; readonly isInSite: boolean },
): Finding {
  const damaged = (reason: string): Finding => ({ kind: "damaged", reason });
  const isDurable = wantsDurable || hardState !== undefined;
  // Outside of a site, only the durable mode writes a checksum.
  const mayBeEdited = isInSite && !isDurable;
  const wholeness = wholenessOf(text, prefix);
  // No editor writes zeros. The parser ends a line at the first one, so a node could lose its slots without an error.
  if (isInSite && wholeness !== "whole" && /\0\s*[^\s\0]/.test(cleanText(text)))
    return damaged("a part of it is overwritten with zeros");
  switch (wholeness) {
    case "whole":
      return { kind: "good" };
    case "cut":
      return mayBeEdited && /\nvars currentEpoch [^\n]*\n/.test(text)
        ? { kind: "edited" }
        : damaged("it has lost its end");
    case "changed":
      if (mayBeEdited) return { kind: "edited" };
      return damaged(`it does not match its checksum${isDurable ? "" : editingAdvice}`);
    case "unproven":
      if (isDurable && !/\nvars [^\n]*\n\s*$/.test(text)) return damaged("it has lost its end");
      // A node saves a term before it stores data of that term.
      if (hardState !== undefined && hardState.heldTerm > hardState.term)
        return damaged("its terms contradict each other");
      return { kind: "good" };
  }
}
