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
import {
  bytes,
  float64,
  key,
  length,
  listpack,
  rdbFile,
  streamId,
  text,
} from "../../../support/engine/rdb-file.ts";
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

const names = Array.from({ length: 1200 }, (_, index) => String(index).padEnd(1000, "x"));
const huge = text("x".repeat(1_100_000));
const collection = (elements: Buffer[]) => bytes(length(elements.length), ...elements);
const members = (isBad: boolean, ...rest: Buffer[]) =>
  collection([...names, isBad ? names[0] : "new"].map((name) => bytes(text(name), ...rest)));

function stream(isBad: boolean): Buffer {
  const entry = text(listpack(1, 0, 1, "f".repeat(60), 0, 2, 0, 0, "v".repeat(60), 4));
  const times = [...Array.from({ length: 7000 }, (_, index) => index + 1), isBad ? 1 : 7001];
  const nodes = times.map((ms) => bytes(text(streamId(ms, 0)), entry));
  return bytes(collection(nodes), ...[7001, 7001, 0, 1, 0, 0, 0, 7001, 0].map(length));
}

test.each<[string, number, (isBad: boolean) => Buffer]>([
  ["set with a repeated member", 2, (isBad) => members(isBad)],
  ["hash with a repeated field", 4, (isBad) => members(isBad, text("v"))],
  ["sorted set with a repeated member", 5, (isBad) => members(isBad, float64(1))],
  ["member without a score", 5, (isBad) => collection([bytes(huge, float64(isBad ? NaN : 1))])],
  ["node that is no listpack", 18, (isBad) => collection([bytes(length(isBad ? 2 : 1), huge)])],
  ["stream whose last node repeats the first", 19, stream],
])("a large %s is refused", (_, type, make) => {
  const [good, bad] = [false, true].map((isBad) =>
    rdbFile("REDIS0010", key(type, "k", make(isBad))),
  );
  expect([loaded(good), loaded(bad)]).toEqual([1, "refused"]);
  expect([checked(good), checked(bad)]).toEqual([1, "refused"]);
});
