import { expect, test } from "bun:test";
import { sameClaims, sameInfo, samePending } from "./moments.ts";

const reply = (lines: string): Buffer => Buffer.from(`${lines.replaceAll(" ", "\r\n")}\r\n`);

test("near times are the same, wherever they lie", () => {
  const seen = (time: number): Buffer => reply(`*2 $9 seen-time :${time}`);
  for (let time = 1_800_000_000_000; time < 1_800_000_200_000; time += 1000) {
    expect(sameInfo(seen(time - 1), seen(time))).toBe(true);
  }
  expect(sameInfo(seen(1_800_000_000_000), seen(1_800_001_000_000))).toBe(false);
});

test("counts beside the times must be equal", () => {
  expect(sameInfo(reply("*4 $7 pending :1 $4 idle :5"), reply("*4 $7 pending :2 $4 idle :5"))).toBe(
    false,
  );
  const pending = (idle: number, count: number): Buffer =>
    reply(`*1 *4 $3 1-0 $1 c :${idle} :${count}`);
  expect(samePending(pending(49_999, 1), pending(50_001, 1))).toBe(true);
  expect(samePending(pending(0, 1), pending(0, 2))).toBe(false);
});

test("CLAIM 0 may take the entries in any order", () => {
  const one = "*4 $3 1-0 *0 :7 :1";
  const two = "*4 $3 2-0 *0 :9 :1";
  const replies = [reply(`*2 ${one} ${two}`), reply(`*2 ${two} ${one}`)] as const;
  expect(sameClaims(["CLAIM", "0"], ...replies)).toBe(true);
  expect(sameClaims(["CLAIM", "5"], ...replies)).toBe(false);
});
