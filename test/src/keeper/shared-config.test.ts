/** Tests the timeouts of a change to the shared configuration. The simulator tests the other rules. */
import { expect, test } from "bun:test";
import { sharedEditMsMax, sharedStoreMsMax } from "../../../src/keeper/limits.ts";
import { ConfigEditor } from "../../../src/keeper/shared-config.ts";
import { noConfig } from "../../../src/keeper/shared-state.ts";

/** What the answering boxes of a site of three report. */
function surveyOf(...texts) {
  const boxes = texts.map((shared) => ({ report: { shared } }));
  return { boxes, cuts: [], nodes: [], isMajority: (some = boxes) => some.length >= 2 };
}

function promisedEdit() {
  const editor = new ConfigEditor("run");
  const id = editor.add(() => "hz 20", 0);
  const promised = editor.advance(noConfig, surveyOf(noConfig, noConfig), 0);
  return { editor, id, promised };
}

test("without the majority's promise, a change ends early", () => {
  const { editor, id, promised } = promisedEdit();
  const own = editor.advance(promised, surveyOf(promised), 0);
  expect(editor.takeEnded(own, surveyOf(own), sharedEditMsMax)).toEqual([
    { id, problem: expect.stringContaining("Nothing has changed") },
  ]);
});

test.each([true, false])("a majority that has promised gets longer; it stores: %p", (stores) => {
  const { editor, id, promised } = promisedEdit();
  const own = editor.advance(promised, surveyOf(promised, promised), 0);
  expect(editor.takeEnded(own, surveyOf(own, promised), sharedStoreMsMax - 1)).toEqual([]);
  const survey = surveyOf(own, stores ? own : promised);
  editor.advance(own, survey, sharedStoreMsMax);
  const problem = stores ? undefined : expect.stringContaining("may still take effect");
  expect(editor.takeEnded(own, survey, sharedStoreMsMax)).toEqual([{ id, problem }]);
});
