/** The templates of the remedies for the causes in `site-causes.ts`. Each is a clause without a full stop. */

export const siteRemedies = {} as const;
