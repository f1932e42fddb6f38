/** The tools find the keys of a file by themselves, and must come to the same verdict as the engine's loader. */
import { expect, test } from "bun:test";
import { LoadStatus } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { checkKeys } from "../../../../src/backup/file-check.ts";
import { FileWalk, LoadFault } from "../../../../src/backup/file-walk.ts";
import { RdbInput } from "../../../../src/backup/rdb/input.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { startOneEngine } from "../../../support/engine/harness.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { key, rdbFile, text } from "../../../support/engine/rdb-file.ts";
import { foreign, samples } from "../../../support/engine/rdb-samples.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";

const { engine } = await startOneEngine();
engine.setSetting(Setting.RdbLoadUnknown, 1);
engine.setSetting(Setting.RdbChecksum, 0);
const input = new RdbInput();

function loaded(file: Buffer): number | "refused" {
  engine.rdbReader.begin(NOW, { check: true });
  return engine.rdbReader.push(file) === LoadStatus.Done ? engine.rdbReader.keys : "refused";
}

function checked(file: Buffer): number | "refused" {
  engine.rdbReader.begin(NOW, { check: true });
  input.open((start) => [file.subarray(start, start + 20), file.subarray(start + 20)]);
  try {
    return [...checkKeys(engine, new FileWalk(engine, input))].length;
  } catch (error) {
    if (error instanceof LoadFault) return "refused";
    throw error;
  }
}

test.each([
  ...samples.map(({ name, file }) => [name, file]),
  ...foreign.map(([name, signature, record]) => [
    name,
    rdbFile(signature, record, key(0, "last", text("v"))),
  ]),
])("%s: whole, cut off and damaged", (_, file) => {
  expect(checked(file)).toBeGreaterThan(0);
  expect(checked(file)).toBe(loaded(file));
  const random = new Prng(testSeed);
  for (let round = 0; round < orSoak(60, 3000); round++) {
    const at = random.below(file.length);
    expect(checked(file.subarray(0, at))).toBe("refused");
    const damaged = Buffer.from(file.with(at, random.below(256)));
    expect(checked(damaged), `${damaged[at]} at ${at}`).toBe(loaded(damaged));
  }
});
