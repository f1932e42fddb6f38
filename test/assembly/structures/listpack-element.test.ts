/** The bytes of one element, as the specification of listpacks has them: encoding, data, length. */
import { expect } from "bun:test";
import { testEngines } from "../../support/engine/transcript.ts";

const elements = [
  ["127", "7f 01"],
  ["128", "c080 02"],
  ["-4096", "d000 02"],
  ["4096", "f1 0010 03"],
  ["32768", "f2 008000 04"],
  ["8388608", "f3 00008000 05"],
  ["2147483648", "f4 0000008000000000 09"],
  ["01", "82 3031 03"],
  ["a".repeat(64), `e040 ${"61".repeat(64)} 42`],
  ["a".repeat(126), `e07e ${"61".repeat(126)} 0180`],
] as const;

testEngines("an element takes its shortest encoding, and reads as it was written", (session) => {
  for (const [text, bytes] of elements) {
    session.call("RPUSH", "l", text);
    const payload = Buffer.from(session.call("DUMP", "l") as string, "latin1");
    // The element stands between the listpack's count and its end mark. Version and checksum follow.
    expect(payload.subarray(0, -10).toString("hex")).toEndWith(
      `0100${bytes.replaceAll(" ", "")}ff`,
    );
    expect(session.call("LPOP", "l")).toBe(text);
  }
});
