/**
 * Adds a checksum to nodes.conf, and checks that a file which parses is really what the node saved. A node that started
 * from a truncated file would forget its votes.
 */
import { wholenessOf, withChecksum } from "../../base/hashes/checksums.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import type { ClusterConfig } from "./nodes-conf.ts";

/**
 * The checksum lines start with `vars`, because Redis accepts any number of such lines and ignores variables that it
 * does not know.
 */
const prefix = "vars";
const editingAdvice = ". If you have edited it, also remove its first and its last line";

export function withClusterChecksum(text: string): string {
  return withChecksum(text, prefix);
}

export type Finding =
  | { readonly kind: "good" }
  /** The file seems to have been edited by hand, which is allowed outside durable mode. */
  | { readonly kind: "edited" }
  | { readonly kind: "damaged"; readonly reason: string };

/**
 * Classifies nodes.conf as good, edited or damaged. `wantsDurable` is the value of `cluster-durable`. It is needed
 * because a damaged file may have lost its own record of the mode.
 */
export function checkClusterConfig(
  text: string,
  { hardState }: ClusterConfig,
  { wantsDurable, isInSite }: { readonly wantsDurable: boolean; readonly isInSite: boolean },
): Finding {
  const damaged = (reason: string): Finding => ({ kind: "damaged", reason });
  const isDurable = wantsDurable || hardState !== undefined;
  // A file with a checksum may be edited only in a site that is not durable. Outside a site, a checksum shows that the
  // file was written in durable mode.
  const mayBeEdited = isInSite && !isDurable;
  const wholeness = wholenessOf(text, prefix);
  // NUL bytes mean damage, because no editor writes them. The parser ends a line at the first NUL, so a node could lose
  // its slots without an error.
  if (isInSite && wholeness !== "whole" && /\0\s*[^\s\0]/.test(cleanText(text)))
    return damaged("a part of it is overwritten with zeros");
  switch (wholeness) {
    case "whole":
      return { kind: "good" };
    case "cut":
      return mayBeEdited && /\nvars currentEpoch [^\n]*\n/.test(text)
        ? { kind: "edited" }
        : damaged("it is truncated");
    case "changed":
      if (mayBeEdited) return { kind: "edited" };
      return damaged(`it does not match its checksum${isDurable ? "" : editingAdvice}`);
    case "unproven":
      if (isDurable && !/\nvars [^\n]*\n\s*$/.test(text)) return damaged("it is truncated");
      // `heldTerm` can never exceed `term` in an intact file, because a node saves a term before it stores data of that
      // term.
      if (hardState !== undefined && hardState.heldTerm > hardState.term)
        return damaged("the election terms that it records for durable mode contradict each other");
      return { kind: "good" };
  }
}
