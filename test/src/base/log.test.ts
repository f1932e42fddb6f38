import { expect, test } from "bun:test";
import { Logger } from "../../../src/base/log.ts";
import { Prng } from "../../../src/base/prng.ts";

const nowMs = Date.UTC(2026, 0, 1, 2, 3, 4, 56);
const bytesOf = (text: string): string => Buffer.from(text).toString("latin1");

/** Returns what `use` has written, in a time zone three and a half hours behind UTC. */
function written(use: (log: Logger) => void): string {
  let text = "";
  const localTime = () => ({ year: 2025, month: 11, day: 31, hours: 22, minutes: 33, seconds: 4 });
  const write = (line: string): void => {
    text += line;
  };
  use(new Logger({ pid: 7 }, { nowMs: () => nowMs, localTime, write }));
  return text;
}

test.each([
  ["line ends", "a\r\n1:M forged", "a\\r\\n1:M forged"],
  ["commands for terminals", "\x1b[2J\x07\0\t\x7f", "\\x1b[2J\\x07\\x00\\t\\x7f"],
  [
    "controls of Unicode",
    bytesOf("\u009b\u2028\u202e"),
    "\\xc2\\x9b\\xe2\\x80\\xa8\\xe2\\x80\\xae",
  ],
  ["bytes that are not UTF-8", "\x9b \xe9 \xc0\x8a", "\\x9b \\xe9 \\xc0\\x8a"],
  ["other alphabets", bytesOf("售罄 é ś 🙂"), bytesOf("售罄 é ś 🙂")],
  ["a text of the runtime", "\u010a 售", bytesOf("\u010a 售")],
])("a line with %s", (_, text, shown) => {
  expect(written((log) => log.warning(text))).toBe(`7:C 31 Dec 2025 22:33:04.056 # ${shown}\n`);
});

test("any bytes give one line of valid UTF-8, also when the text is cut", () => {
  const random = new Prng(17);
  const decoder = new TextDecoder("utf-8", { fatal: true });
  for (let round = 0; round < 300; round++) {
    const noise = Array.from({ length: random.below(40) }, () => random.below(256));
    const text = String.fromCharCode(...noise) + bytesOf("售".repeat(400));
    const line = written((log) => log.notice(text));
    expect(decoder.decode(Buffer.from(line, "latin1"))).toMatch(/^\P{Cc}+\n$/u);
  }
});

test.each([
  ["legacy", "milliseconds", `7:S ${nowMs} * a "b" \\\\n`],
  [
    "logfmt",
    "legacy",
    'pid=7 role=replica timestamp="31 Dec 2025 22:33:04.056" level=notice message="a \\"b\\" \\\\\\\\n"',
  ],
  [
    "json",
    "iso8601",
    '{"pid":7,"role":"replica","timestamp":"2025-12-31T22:33:04.056-03:30","level":"notice","message":"a \\"b\\" \\\\\\\\n"}',
  ],
] as const)("log-format %s with log-timestamp-format %s", (format, timeFormat, expected) => {
  const text = written((log) => {
    Object.assign(log, { format, timeFormat, role: "S" });
    log.notice('a "b" \\\n');
    if (format !== "legacy") log.raw("a logo\n");
  });
  expect(text).toBe(`${expected}\n`);
});

test("loglevel nothing", () => {
  const text = written((log) => {
    log.level = "nothing";
    log.warning("a");
    log.raw("b");
  });
  expect(text).toBe("");
});
