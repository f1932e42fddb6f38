/** The table of parts must keep up with the scripts that it runs. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { partsNamed, releaseParts } from "../../../build/release-check/parts.ts";
import { OLDER_RELEASE, PREVIOUS_RELEASE } from "../../../build/release-check/previous.ts";
import { filesOf } from "../../../build/runner/selection.ts";
import { root } from "../../../build/tools.ts";
import { Prng } from "../../../src/base/prng.ts";
import { accidents } from "../../servers/cluster/accidents.ts";
import { faults as partitions } from "../../servers/cluster/partitions.ts";
import { siteAccidents } from "../../servers/site/accidents.ts";
import { faultNames } from "../../servers/site/faults.ts";
import { deckOf, shareOf } from "../../support/run/deck.ts";

const parts = releaseParts();
const textOf = (path: string) => readFileSync(join(root, path), "utf8");

function expectAmongArguments(group: string, wanted: readonly string[]): void {
  const words = partsNamed([group], parts).flatMap(({ args }) => args.join().split(","));
  expect(wanted).not.toBeEmpty();
  expect(wanted.filter((word) => !words.includes(word))).toEqual([]);
}

test("each part has its own name, and a script that exists", () => {
  expect(new Set(parts.map(({ name }) => name)).size).toBe(parts.length);
  const scripts = parts.map(({ args }) => args.find((arg) => arg.endsWith(".ts")));
  expect(scripts.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test("an unknown name is refused", () => {
  expect(() => partsNamed(["soak/jso"], parts)).toThrow('"soak/jso"');
});

test("each soak runs exactly once", () => {
  const named = partsNamed(["soak"], parts).map(({ args }) => args.at(-1));
  expect(named.map((path) => path.replace("./", "")).sort()).toEqual(filesOf("test/**/*.soak.ts"));
});

test("each mode of the simulator has a part", () => {
  const modes = textOf("test/simulator/main.ts").match(/(?<=--)[a-z-]+(?= {2}.*\.ts`\))/g);
  const names = parts.map(({ name }) => name);
  expect(modes.filter((mode) => !names.includes(`simulator/${mode}`))).toEqual([]);
});

test("a soak is shortened only by variables that it reads", () => {
  const unread = partsNamed(["soak"], parts).flatMap(({ args, env }) => {
    const text = textOf(args.at(-1));
    const isRead = (name) =>
      text.includes(`"${name}"`) || (name === "ATOLL_SEEDS" && text.includes("scenario("));
    return Object.keys(env).filter((name) => name !== "ATOLL_SOAK" && !isRead(name));
  });
  expect(unread).toEqual([]);
});

test("bad days have all kinds of faults with durable writes, and all without", () => {
  for (const names of [["bad-days/durable"], ["bad-days/one-shard", "bad-days/three-shards"]]) {
    const shared = partsNamed(names, parts).flatMap(({ args }) =>
      shareOf(faultNames, args[args.indexOf("--share") + 1]),
    );
    expect(shared.sort()).toEqual(faultNames.toSorted());
  }
  expect(() => shareOf(faultNames, "4/3")).toThrow('"4/3"');
});

test.each([
  ["accidents", accidents],
  ["partitions", partitions],
  ["site", Object.keys(siteAccidents)],
])("the soak of %s is long enough for all kinds", (name, kinds) => {
  const [{ env }] = partsNamed([`soak/${name}`], parts);
  const drawn = Array.from({ length: Number(env.SOAK_ROUNDS) }, deckOf(kinds, new Prng(1)));
  expect(new Set(drawn)).toEqual(new Set(kinds));
});

test("each benchmark behind the published figures runs", () => {
  const lists = textOf("docs/reference/performance.md").match(/(?<=--tests )[a-z,-]+/g);
  expectAmongArguments("bench", lists.join().split(","));
});

test("the two earlier releases are those of the changelog, which dates each release", () => {
  const [, ...released] = textOf("CHANGELOG.md").match(/(?<=^## )\d.*/gm);
  expect(released[0]).toStartWith(`${PREVIOUS_RELEASE.version} `);
  expect(released[1]).toStartWith(`${OLDER_RELEASE.version} `);
  for (const heading of released) expect(heading).toMatch(/ \(\d{4}-\d\d-\d\d\)$/);
});
