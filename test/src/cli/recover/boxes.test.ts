import { expect, test } from "bun:test";
import { boxesToRemove } from "../../../../src/cli/recover/boxes.ts";
import { removalProblem } from "../../../../src/keeper/membership.ts";
import { surveyOf } from "../../keeper/sites.ts";

test.each([true, false])(
  "recover and the keeper agree about a dead fourth copy; reshaped: %p",
  (isReshaped) => {
    const shape = { shards: 1, replicas: 3 };
    const reshaping = isReshaped ? { stage: "done", voterlessIds: [] } : undefined;
    const survey = surveyOf(
      { a: "X", b: "x", c: "x", d: "silent x" },
      { site: { shape, reshaping } },
    );
    expect(removalProblem(survey, "d") === undefined).toBe(isReshaped);
    expect(boxesToRemove({ boxes: survey.lines(), shape, isReshaped }, true)).toEqual(
      isReshaped ? ["d:7000"] : [],
    );
  },
);
