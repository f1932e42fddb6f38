/** Editing a line. */
import { expect, test } from "bun:test";
import { LineBuffer } from "../../../../../src/cli/client/terminal/line-buffer.ts";

test("a line is edited by characters as they are seen", () => {
  const line = new LineBuffer("set ke\u0301y 世界");
  line.deleteBefore();
  expect(line.text).toBe("set ke\u0301y 世");
  line.deletePreviousWord();
  line.move(-2);
  line.deleteBefore();
  expect([line.text, line.textBeforeCursor]).toEqual(["set ky ", "set k"]);
  line.swap();
  expect(line.text).toBe("set yk ");
  line.moveToStart();
  line.moveToNextWord();
  line.insert("bit");
  line.deleteToEnd();
  expect(line.text).toBe("setbit");
});
