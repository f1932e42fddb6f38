/** What the terminal gets to show the edited line. */
import { expect, test } from "bun:test";
import { LineView } from "../../../../../src/cli/client/terminal/line-view.ts";

test("a long line is shown over several rows, and a hint only where there is room", () => {
  const view = new LineView();
  const line = { prompt: "> ", text: "12345678901", textBeforeCursor: "1", hint: " key" };
  expect(view.draw(line, 10)).toBe("\r\x1b[J> 12345678901\x1b[1A\r\x1b[3C");
  expect(view.draw({ ...line, text: "1", hint: " a long hint" }, 10)).toBe(
    "\r\x1b[J> 1\x1b[0;90;49m a long\x1b[0m\r\x1b[3C",
  );
});
