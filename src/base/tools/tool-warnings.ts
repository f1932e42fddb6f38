/** Warnings of `atoll cluster` on which the dashboard acts. The tool's JSON has only texts, so both use these. */

export const deletedNodeUnaware =
  "*** The deleted node cannot be reached, so it still considers itself a member. Delete its nodes.conf " +
  "before it starts again.";
