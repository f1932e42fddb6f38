/** The tools still behave as `record.ts` has recorded those of release 0.5.0. Their JSON may have more fields. */
import { beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { SITE_TIMEOUT_MS } from "../../support/site/site.ts";
import { accepts } from "./flags.ts";
import { play, scenarios } from "./scenarios.ts";
import { Transcript } from "./transcript.ts";

const rows = readFileSync(join(import.meta.dir, "0.5.0.jsonl"), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line));
const recorded = (kind: string) =>
  rows.filter(([each]) => each === kind).map((row) => row.slice(1));

let program: string;
beforeAll(async () => {
  program = await useExecutable();
}, 120_000);

test("each released subcommand and flag is still accepted", async () => {
  await using tools = new Transcript(program);
  for (const [name] of recorded("subcommand"))
    expect(await tools.must(`${name} --help`)).toMatch(/^usage: /im);
  for (const [line] of recorded("flags")) expect(await accepts(tools, line), line).toBe(true);
});

test.each(Object.keys(scenarios))(
  "the outputs and exit codes still hold: %s",
  async (name) => {
    const expected = Object.fromEntries(recorded(name));
    const found = await play(name, program);
    expect(Object.keys(found)).toEqual(Object.keys(expected));
    expect(found).toMatchObject(expected);
  },
  SITE_TIMEOUT_MS,
);
