import { expect, test } from "bun:test";
import { latin1 } from "../../../../../src/base/bytes/bytes.ts";
import { decodeReplies } from "../../../../../src/dashboard/page/data/replies.ts";
import { hrefOf } from "../../../../../src/dashboard/page/data/route.ts";
import {
  bytesOf,
  byteText,
  fromTyped,
  shown,
  unicodeOf,
} from "../../../../../src/dashboard/page/data/text.ts";
import { ReplyReader } from "../../../../../src/resp/reader.ts";

test("the page decodes RESP2 as the node does", () => {
  const bytes = latin1(
    "+OK\r\n-ERR x\r\n:-1\r\n$-1\r\n*-1\r\n*0\r\n$0\r\n\r\n*2\r\n*1\r\n$4\r\n\r\n\x80\0\r\n:9007199254740993\r\n",
  );
  expect(decodeReplies(bytes)).toEqual([...new ReplyReader({}).read(bytes)]);
  expect(() => decodeReplies(latin1("*2\r\n:1\r\n"))).toThrow("incomplete");
});

test("all bytes survive the way to text and back", () => {
  const bytes = Uint8Array.from({ length: 200_000 }, (_, at) => at);
  expect(bytesOf(byteText(bytes))).toEqual(bytes);
  expect(unicodeOf(fromTyped("\ufeffé😀"))).toBe("\ufeffé😀");
  expect(unicodeOf("\xff")).toBeUndefined();
});

test("what cannot be seen, or turns the text around, is shown as an escape", () => {
  expect(shown(fromTyped("größe 😀"))).toBe("größe 😀");
  expect(shown(`${fromTyped("a\u202e\u200b\u00a0")}\n\0\xff\xed\xa0\x80`)).toBe(
    String.raw`a\xe2\x80\xae\xe2\x80\x8b\xc2\xa0\n\x00\xff\xed\xa0\x80`,
  );
  expect(shown("abcdef", 3)).toBe("abc…");
});

test("a view's address keeps any text", () => {
  expect(hrefOf("overview")).toBe("#/");
  expect(hrefOf("keys", { key: "a:b&c#d %3A", type: undefined })).toBe(
    "#/keys?key=a:b%26c%23d+%253A",
  );
});
