import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../../../build/tools.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-own-program-"));
afterAll(() => rmSync(directory, { recursive: true }));

/** Runs `start` in a script. The second run of the script prints what it has got. */
async function secondRun(start: string) {
  const script = join(directory, "script.ts");
  writeFileSync(
    script,
    `import * as own from ${JSON.stringify(join(root, "src/io/process/own-program.ts"))};
    const env = { SECOND: "1" };
    if (process.env.SECOND) console.log(JSON.stringify([process.pid, process.argv0, own.ownWords()]));
    else ${start};`,
  );
  const child = Bun.spawn([process.execPath, script, "up", "a b"], { argv0: "called-so" });
  const [pid, name, words] = JSON.parse(await child.stdout.text());
  await child.exited;
  return { isSameProcess: pid === child.pid, name, words };
}

test.each(["undefined", "own.RUNNING_PROGRAM"])(
  "it starts itself with the program %s",
  async (program) => {
    const start = `Bun.spawnSync(own.ownCommand(["server"], ${program}), { env, stdout: "inherit" })`;
    expect(await secondRun(start)).toMatchObject({ isSameProcess: false, words: ["server"] });
  },
);

test("a new run keeps the process, its name and its words", async () => {
  expect(await secondRun("own.execAgain(env)")).toEqual({
    isSameProcess: true,
    name: "called-so",
    words: ["up", "a b"],
  });
});
