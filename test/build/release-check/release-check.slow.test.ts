/** Checks the release of a small repository, whose parts are scripts of one line. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeFiles } from "../../../build/release/contents.ts";
import { CURRENT, OLDER, PREVIOUS, SKIPPED_TESTS } from "../../../build/release-check/parts.ts";
import { checkRelease } from "../../../build/release-check/release-check.ts";
import { attempt } from "../../../src/base/attempt.ts";
import { describeWith } from "../../support/run/needs.ts";
import { commitAll } from "../../support/run/programs.ts";
import { until } from "../../support/servers/server.ts";

let directory: string;
let firstCommit: string;

const write = (files) => writeFiles(directory, 0o755, files);
const read = (path: string) => readFileSync(join(directory, path), "utf8");
const part = (name: string, ...args: string[]) => ({ name, needs: "machine", minutes: 1, args });
const script = (name: string, code = "0") => part(name, "-e", code);
/** It runs until the file `build/out/end` exists. */
const HELD = `Bun.spawnSync(["sh", "-c", "touch build/out/started; until [ -e build/out/end ]; do sleep 0.05; done"])`;
const untilStarted = () => until(() => existsSync(join(directory, "build/out/started")));
const release = (version: string) => `#!/bin/sh\necho 'Redis server (Atoll ${version})'\n`;

async function check(parts, args = [], interruption = new AbortController().signal, lines = []) {
  const isChecked = await checkRelease(args, {
    directory,
    parts,
    previous: { version: "1.0.0", commit: firstCommit },
    older: { version: "0.9.0", commit: firstCommit },
    cores: 2,
    interruption,
    say: (line) => lines.push(line),
  });
  const text = lines.join("\n");
  const [, ...ran] = text.match(/(?<= running +)\w[^,]*/g) ?? [];
  const [buildLog, ...logs] = (text.match(/(?<=output in ).*/g) ?? []).map(read);
  return { isChecked, text, ran, buildLog, logs };
}

describeWith({ programs: ["git", "tar", "setsid"] }, "the check of a release", () => {
  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), "atoll-check-"));
    write({
      ".gitignore": "build/out",
      "build/executable.ts": `await Bun.write("build/out/atoll", process.env.RELEASE_CHECK_COMMIT);`,
      "build/run.mjs": `import { cpSync } from "node:fs"; cpSync("atoll", "build/out/atoll");`,
      atoll: release("1.0.0"),
    });
    firstCommit = await commitAll(directory);
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  test("resumes, and keeps its results until the code changes", async () => {
    const parts = [script("a/1", "console.error(6 * 7)"), script("ab/1")];
    const first = await check(parts, ["a"]);
    expect(first).toMatchObject({ isChecked: false, ran: ["a/1"] });
    expect(first.logs[0]).toEndWith("\n42\n");
    expect(first.text).toMatch(/^This run took \d+\.\d min\.$/m);
    write({ "README.md": "", "docs/page.txt": "", "src/notes.md": "" });
    await commitAll(directory);
    write({ "docs/draft.txt": "" });
    expect(await check(parts)).toMatchObject({ isChecked: true, ran: ["ab/1"] });

    write({ "src/new.ts": "" });
    expect((await check(parts, ["--status"])).isChecked).toBe(false);
    await expect(check(parts)).rejects.toThrow("src/new.ts is not in one");
    await commitAll(directory);
    const later = await check(parts, ["--skip-outdated"]);
    expect(later).toMatchObject({ isChecked: false, ran: [] });
    expect(later.text).toMatch(new RegExp(`outdated a/1 +commit ${firstCommit.slice(0, 8)}`));
    expect(await check(parts)).toMatchObject({ isChecked: true, ran: ["a/1", "ab/1"] });
  });

  test("counts the last run, and mentions earlier failures and missed goals", async () => {
    const passing = [script("a", "console.log('<= 2', 'MISSED')")];
    await check(passing);
    expect((await check([script("a", "process.exit(3)")], ["--again"])).isChecked).toBe(false);
    const { isChecked, text } = await check(passing);
    expect(isChecked).toBe(true);
    expect(text).toContain("missed goals: 1, earlier failures on the same code: 1");
    appendFileSync(join(directory, "build/out/release-check/results.jsonl"), '{"part":"a"');
    await expect(check(passing)).rejects.toThrow(/line 4 .* is damaged/);
  });

  test("committed results count on another machine, in any order and repeated", async () => {
    const parts = [script("a")];
    await check([script("a", "process.exit(3)")]);
    await check(parts);
    const [failed, passed] = read("build/out/release-check/results.jsonl").split("\n");
    const onOtherCode = JSON.stringify({
      ...JSON.parse(failed),
      code: "",
      startedAt: new Date().toISOString(),
    });
    write({ "test/release-results.jsonl": [passed, failed, failed, onOtherCode].join("\n") });
    await commitAll(directory);
    rmSync(join(directory, "build/out"), { recursive: true });
    const { isChecked, ran, text } = await check(parts);
    expect([isChecked, ran]).toEqual([true, []]);
    expect(text).toContain("earlier failures on the same code: 1");
  });

  test("refuses a result that could hide a failure, and reads one as an editor saves it", async () => {
    const parts = [script("a")];
    await check(parts);
    const file = "build/out/release-check/results.jsonl";
    const line = read(file).trim();
    for (const [text, error] of [
      ["null", "is damaged"],
      [line.replace("seconds", "other"), "is damaged"],
      [line.replace(/"\d{4}-/, '"2996-'), "after this machine's clock"],
    ]) {
      write({ [file]: text });
      await expect(check(parts)).rejects.toThrow(error);
    }
    write({ [file]: `\ufeff${line}\r\n\r\n` });
    expect(await check(parts)).toMatchObject({ isChecked: true, ran: [] });
  });

  test("runs parts side by side with different ports, and refuses a second check", async () => {
    const parts = [script("a", HELD), script("b", "await Bun.write('build/out/b', '')")];
    const first = check(parts.map((each) => ({ ...each, needs: "core" })));
    await until(() => existsSync(join(directory, "build/out/b")));
    const second = await check([script("c")]).catch(String);
    write({ "build/out/end": "" });
    const { isChecked, logs } = await first;
    expect(second).toContain("another check is running");
    expect(isChecked).toBe(true);
    expect(logs.map((log) => /WORKER_ID=(\d+)/.exec(log)[1]).sort()).toEqual(["1", "2"]);
  });

  test("documents that change during a run affect neither the results nor the executable", async () => {
    write({
      "show.ts": `await import("./build/executable.ts");
        for (const path of [process.argv[2], process.env.ATOLL_BINARY, "build/out/atoll"])
          console.log(await Bun.file(path).text());`,
    });
    const commit = await commitAll(directory);
    const run = check([script("a", HELD), part("b", "show.ts", CURRENT)]);
    await untilStarted();
    write({ "README.md": "committed" });
    await commitAll(directory);
    write({ "docs/page.txt": "", "build/out/atoll": "built by hand", "build/out/end": "" });
    const { isChecked, logs } = await run;
    expect(isChecked).toBe(true);
    expect(logs[1]).toEndWith(`\n${commit}:${directory}`.repeat(3).concat("\n"));
  });

  test("stops and fails a part that exceeds its time limit", async () => {
    // This makes the limit a fraction of a second.
    const { text } = await check([{ ...script("a", HELD), minutes: -0.9996 }]);
    expect(text).toMatch(/^failed +a .*it did not end within 1 min/m);
  });

  test("fails a part that skips a test, or during which the code changes", async () => {
    write({ "a.soak.ts": `import { test } from "bun:test"; test.skip("a", () => {});` });
    await commitAll(directory);
    const { text } = await check([
      { ...part("skips", "test", "./a.soak.ts"), failsOn: SKIPPED_TESTS },
      script("edits", "await Bun.write('atoll', '')"),
    ]);
    expect(text).toMatch(/^failed +skips .*"1 skip"/m);
    expect(text).toMatch(/^failed +edits .*the code changed/m);
  });

  test("ignores a variable that would shorten a soak", async () => {
    using stack = new DisposableStack();
    process.env["SOAK_SHORTCUT"] = "1";
    stack.defer(() => delete process.env["SOAK_SHORTCUT"]);
    const { logs } = await check([script("a", "console.log(process.env.SOAK_SHORTCUT)")]);
    expect(logs[0]).toEndWith("\nundefined\n");
  });

  test("builds the previous release once from its commit, and refuses another release", async () => {
    write({ atoll: release("2.0.0"), "show.ts": "console.log(process.argv[2])" });
    await commitAll(directory);
    const parts = [part("a", "show.ts", PREVIOUS)];
    await expect(check(parts, ["--previous", join(directory, "atoll")])).rejects.toThrow(
      "is not release 1.0.0",
    );
    const runs = [await check(parts), await check(parts, ["--again"])];
    expect(runs.map(({ buildLog }) => buildLog.includes("git archive"))).toEqual([true, false]);
    expect(runs[1].logs[0]).toEndWith(`/atoll-${firstCommit}\n`);

    write({ "build/out/older": release("0.9.0") });
    const older = join(directory, "build/out/older");
    const { logs } = await check([part("b", "show.ts", OLDER)], ["--older", older]);
    expect(logs[0]).toEndWith(`\n${older}\n`);
  });

  test("an interruption ends the part and its daemons, and records nothing", async () => {
    write({
      "daemons.sh": `child='echo $$ >> build/out/pids; exec sleep 600'
        setsid sh -c "$child" & env -i sh -c "$child" & wait`,
    });
    await commitAll(directory);
    const code = "process.on('SIGTERM', () => process.exit(0)); Bun.spawn(['sh', 'daemons.sh'])";
    const parts = [script("a", code), script("b")];
    const controller = new AbortController();
    const ended = check(parts, [], controller.signal).catch(String);
    const pids = () => attempt(() => read("build/out/pids").match(/\d+/g)) ?? [];
    await until(() => pids().length === 2);
    controller.abort("interrupted");
    expect(await ended).toBe("interrupted");
    await until(
      () => !pids().some((pid) => attempt(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"))),
    );
    expect((await check(parts, ["--status"])).text).toContain("2 of 2 parts did not run");
  });
});
