/** Stores the record of `ExpiryHold` beside the RDB file: a line with `releasedMs`, then one for each gap. */
import { readFileSync, rmSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { HoldFile, HoldRecord } from "../../node/expiry-hold.ts";
import { failureOf } from "./disk.ts";
import { runNow } from "./disk-steps.ts";
import { pathBytes } from "./path.ts";
import { replaceContent } from "./replace-file.ts";

function parseRecord(text: string): HoldRecord | undefined {
  if (!/^\d{1,16}\n(?:-?\d{1,16} \d{1,16} \d{1,16}\n)+$/.test(text)) return undefined;
  const [released, ...lines] = text.trimEnd().split("\n");
  const gaps = lines.map((line) => {
    const [fromMs = 0, untilMs = 0, ranMs = 0] = line.split(" ").map(Number);
    return { fromMs, untilMs, ranMs };
  });
  return { releasedMs: Number(released), gaps };
}

function formatRecord({ releasedMs, gaps }: HoldRecord): string {
  const rows = [
    [releasedMs],
    ...gaps.map(({ fromMs, untilMs, ranMs }) => [fromMs, untilMs, ranMs]),
  ];
  return rows.map((row) => `${row.map(Math.floor).join(" ")}\n`).join("");
}

export function holdFileBeside(rdbPath: string): HoldFile {
  const path = `${rdbPath}.hidden`;
  return {
    read: () => parseRecord(attempt(() => readFileSync(pathBytes(path), "latin1")) ?? ""),
    write: (record) =>
      failureOf(() => {
        if (record.gaps.length === 0) rmSync(pathBytes(path), { force: true });
        else runNow(replaceContent(path, latin1(formatRecord(record)), ".tmp"));
      }),
  };
}
