/**
 * Warnings of `atoll cluster` that the dashboard needs to recognize. The tool's JSON output identifies a warning only
 * by its text, so both sides use these constants.
 */

export const deletedNodeUnaware =
  "*** The deleted node cannot be reached, so it still considers itself a member. Delete its nodes.conf " +
  "before it starts again.";
