/** Stores the record of `ExpiryHold` beside the RDB file, as one line of three numbers. */
import { readFileSync, rmSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { HoldFile } from "../../node/expiry-hold.ts";
import { failureOf } from "./disk.ts";
import { runNow } from "./disk-steps.ts";
import { pathBytes } from "./path.ts";
import { replaceContent } from "./replace-file.ts";

export function holdFileBeside(rdbPath: string): HoldFile {
  const path = `${rdbPath}.hidden`;
  return {
    read() {
      const text = attempt(() => readFileSync(pathBytes(path), "latin1")) ?? "";
      const match = /^(-?\d{1,16}) (\d{1,16}) (\d{1,16})\n$/.exec(text);
      if (match === null) return undefined;
      return { fromMs: Number(match[1]), untilMs: Number(match[2]), ranMs: Number(match[3]) };
    },
    write: (record) =>
      failureOf(() => {
        if (record === undefined) rmSync(pathBytes(path), { force: true });
        else {
          const line = `${record.fromMs} ${record.untilMs} ${record.ranMs}\n`;
          runNow(replaceContent(path, latin1(line), ".tmp"));
        }
      }),
  };
}
