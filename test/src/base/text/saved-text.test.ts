import { expect, test } from "bun:test";
import {
  cleanText,
  encodingProblem,
  outsideQuotes,
  utf16Decoder,
} from "../../../../src/base/text/saved-text.ts";
import { unmarkedCause, unmarkedForms } from "../../../support/samples/saved-forms.ts";

test.each([
  ["no last line feed", "a 1\nb 2"],
  ["CRLF", "a 1\r\nb 2\r\n"],
  ["CR", "a 1\rb 2\r"],
  ["byte order marks of joined files", "\xef\xbb\xbfa 1\n\xef\xbb\xbfb 2\n"],
  ["UTF-16LE", Buffer.from("\ufeffa 1\r\nb 2", "utf16le").toString("latin1")],
  ["UTF-16BE", Buffer.from("\ufeffa 1\nb 2", "utf16le").swap16().toString("latin1")],
])("a text with %s is cleaned", (_, saved) => {
  expect(cleanText(saved)).toBe("a 1\nb 2\n");
});

test.each(["replicaof host\r 6379\n", 'requirepass "a\rb"\n', "requirepass \xff\x80\n"])(
  "%j stays as it is",
  (saved) => {
    expect(cleanText(saved)).toBe(saved);
  },
);

test("quotes protect no carriage return in a comment, or in a format without quotes", () => {
  expect(cleanText("# it's\rport 1")).toBe("# it's\nport 1\n");
  expect(cleanText('a "\rb', { hasQuotes: false })).toBe('a "\nb\n');
});

test("an escaped quote closes nothing, and an open quote lasts to the end", () => {
  expect(outsideQuotes(String.raw`a "b\" c" d 'e f`)).toBe('a "" d ""');
});

test("UTF-16 may be cut inside a character", () => {
  const decode = utf16Decoder("\xff\xfe")!;
  expect(decode("\xff\xfe\xe4", false) + decode("\0", true)).toBe("\xc3\xa4");
});

test.each(unmarkedForms)("%s is not decoded, and has a problem", (_, save) => {
  expect(utf16Decoder(save("port 1\n"))).toBeUndefined();
  expect(encodingProblem(save("port 1\n"))).toMatch(unmarkedCause);
});

test("a binary password keeps its bytes, also after the mark of UTF-8", () => {
  const line = "a\0\xe4\xff\xfe\x93\0b\n";
  expect(encodingProblem(line)).toBeUndefined();
  expect(cleanText(`\xef\xbb\xbf${line}`)).toBe(line);
});
