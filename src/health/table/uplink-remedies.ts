/** The templates of the remedies for the causes in `uplink-causes.ts`. Each is a clause without a full stop. */

export const uplinkRemedies = {} as const;
