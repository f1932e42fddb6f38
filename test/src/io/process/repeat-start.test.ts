import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../../../build/tools.ts";

const parent = mkdtempSync(join(tmpdir(), "atoll-repeat-start-"));
afterAll(() => rmSync(parent, { recursive: true }));

const SHELL_LINE = `trap '' HUP; BYTE=$'\\xff' exec ./redis-server script.ts '' $'\\xfe' <<< input 9< <(echo piped)`;

/** Runs `start` in a script that a shell has started through a link. Returns what the script finds afterwards. */
async function stateAfter(start: string) {
  const cwd = mkdtempSync(join(parent, "run-"));
  symlinkSync(process.execPath, join(cwd, "redis-server"));
  writeFileSync(
    join(cwd, "script.ts"),
    `import { readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
    import { repeatStart } from ${JSON.stringify(join(root, "src/io/process/repeat-start.ts"))};
    const second = { SECOND: "1" };
    if (!process.env.SECOND) { ${start} }
    const read = (name) => readFileSync("/proc/self/" + name, "latin1");
    console.log(JSON.stringify({
      pid: process.pid,
      isSecond: "SECOND" in process.env,
      name: read("comm"),
      words: read("cmdline"),
      variable: read("environ").match(/BYTE=./),
      signals: read("status").match(/^Sig(?:Blk|Ign).*/gm),
      descriptors: readdirSync("/proc/self/fd").length,
      flags: read("fdinfo/9").match(/flags.*/),
      input: readFileSync(0, "latin1") + readFileSync(9, "latin1"),
    }));`,
  );
  await using child = Bun.spawn(["bash", "-c", SHELL_LINE], { cwd, stderr: "pipe" });
  expect(await child.stderr.text()).toBe("");
  const { pid, ...state } = await child.stdout.json();
  expect(pid).toBe(child.pid);
  return state;
}

test("the second start keeps the name, arguments, variables, signals and descriptors", async () => {
  const plain = await stateAfter("");
  expect(plain).toMatchObject({
    name: "redis-server\n",
    variable: ["BYTE=\xff"],
    input: "input\npiped\n",
  });
  expect(await stateAfter("repeatStart(second)")).toEqual({ ...plain, isSecond: true });
});

test.each([
  ["the executable was deleted", 'rmSync("redis-server");'],
  [
    "the executable was replaced",
    'rmSync("redis-server"); symlinkSync("/bin/false", "redis-server");',
  ],
  ["the system refuses the call", 'second.TOO_LONG = "x".repeat(4 << 20);'],
])("the process continues unchanged if %s", async (_, fault) => {
  expect(await stateAfter(`${fault} repeatStart(second)`)).toEqual(await stateAfter(""));
});
