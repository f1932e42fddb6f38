import { expect, test } from "bun:test";
import { StatusLine } from "../../../src/terminal/status-line.ts";

function open(columns: number | undefined) {
  const screen = { columns, writes: [] as string[] };
  const line = new StatusLine(
    (text) => screen.writes.push(text),
    () => screen.columns,
  );
  return { screen, line };
}

test("without a terminal each status is a line", () => {
  const { screen, line } = open(undefined);
  line.set("one");
  line.set("two");
  line.clear();
  expect(screen.writes).toEqual(["one\n", "two\n"]);
});

test("on a terminal the status fits into a row, and makes room for other lines", () => {
  const { screen, line } = open(5);
  line.set("123456");
  line.print("text\n");
  line.set("end");
  line.keep();
  expect(screen.writes).toEqual(["\r\x1b[J1234", "\r\x1b[J", "text\n", "\r\x1b[Jend", "\n"]);
});

test("all rows are erased after the window has become narrower", () => {
  const { screen, line } = open(80);
  line.set("x".repeat(25));
  screen.columns = 10;
  line.clear();
  expect(screen.writes.at(-1)).toBe("\r\x1b[2A\x1b[J");
});

test("a narrow window keeps the ending", () => {
  const { screen, line } = open(15);
  line.set("cluster ok | 3 primaries", " | down");
  expect(screen.writes[0]).toEndWith("cluster | down");
});
