import { expect, test } from "bun:test";
import { fields, linesOf, textOf } from "../../../../src/node/info/fields.ts";

test("a template shows the current values, whichever of them have changed", () => {
  const text = (bytes, share, name) => fields`
    bytes:${bytes}
    bytes_human:${bytes}|human
    share:${share}|0.00%
    seconds:${share}|0.000000
    name:${name}
  `;
  const first = "bytes:1536\r\nbytes_human:1.50K\r\nshare:0.50%\r\nseconds:0.500000\r\nname:a\r\n";
  expect(text(1536, 0.5, "a")).toBe(first);
  expect(text(1536, 0.5, "a")).toBe(first);
  expect(linesOf(text(7, 0.5, "a")).slice(0, 3)).toEqual([
    "bytes:7",
    "bytes_human:7B",
    "share:0.50%",
  ]);
  expect(text(1536, 0.5, "")).toBe(first.replace("name:a", "name:"));
});

test("a text cannot add a line", () => {
  expect(fields`name:${"a\r\nrole:master"}\n`).toBe("name:a__role:master\r\n");
  expect(textOf(["name:a\nb", "c:1"])).toBe("name:a_b\r\nc:1\r\n");
});
