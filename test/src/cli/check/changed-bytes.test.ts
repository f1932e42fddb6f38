import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { changedFrom } from "../../../../src/cli/check/changed-bytes.ts";
import { CheckedFile } from "../../../../src/io/files/checked-file.ts";
import { RunningSum } from "../../../../src/persistence/position-sums.ts";
import { withDirectory } from "../../../support/servers/append-only.ts";

test("a change counts from the last checksum that matches", () =>
  withDirectory(async (directory) => {
    const sum = new RunningSum(0);
    let text = "";
    for (const write of ["first", "second", "third"]) {
      sum.add(latin1(write));
      const line = sum.line();
      sum.add(line);
      text += write + latin1Text(line);
    }
    const found = [text, text.replace("second", "sekond")].map((content) => {
      writeFileSync(join(directory, "log"), content);
      const file = CheckedFile.open(join(directory, "log"));
      const offset = changedFrom(file, false);
      file.close();
      return offset;
    });
    expect(found).toEqual([undefined, text.indexOf("second")]);
  }));
