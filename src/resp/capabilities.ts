/** Words by which a node tells tools and other nodes what it can do. */

/** In the reply to CLUSTER SYNCSLOTS CAPABILITIES. A source without it replaces the target's libraries. */
export const keepsLibraries = "keeps-libraries";
