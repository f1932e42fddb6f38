/** The form of a row in the table of causes (`src/health/table.ts`). */

export interface Row<RemedyCode extends string = string> {
  /** Describes the cause without naming a box, a node or a key. The manual and a centre's list of sites show it. */
  readonly summary: string;
  /** Every remedy that this cause may be given. The code that finds the cause chooses among them. */
  readonly remedies: readonly RemedyCode[];
}

/** The row of a cause that one process finds and another shows. */
export interface ReportedRow<RemedyCode extends string = string> extends Row<RemedyCode> {
  /** The template of the clause that describes the cause. `{subject}` is the box, node or key that it concerns. */
  readonly text: string;
  /** True if the remedies are shown on a line of their own, to keep the one-line reason of a site short. */
  readonly isAdviceApart?: boolean;
  /** The released code under which a centre learns of this cause, if that is not the cause's own code. */
  readonly group?: string;
}
