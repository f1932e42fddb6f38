/** The templates of the remedies for the findings in `finding-causes.ts`. Each consists of whole sentences. */

export const findingRemedies = {} as const;
