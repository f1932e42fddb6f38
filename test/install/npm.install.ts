/** Installs Atoll with npm, from a packed file and from git, and uses it outside the checkout. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { buildExecutable } from "../../build/executable.ts";
import { root } from "../../build/tools.ts";
import { buildStale, modulePath, serverModules } from "../../build/wasm.ts";
import { isSoak } from "../support/run/effort.ts";
import { freePorts } from "../support/run/ports.ts";
import { commitAll, outputOf, runProgram } from "../support/run/programs.ts";
import { untilTool } from "../support/tools/status.ts";
import { expectKeyAfterKilledPrimary } from "./first-cluster.ts";
import { SLOW_MS } from "./slow.ts";

const work = mkdtempSync(join(tmpdir(), "atoll-npm-"));
afterAll(() => rmSync(work, { recursive: true }));

/** Returns the path of the installed command. */
async function install(prefix: string, ...args: string[]): Promise<string> {
  await outputOf(["npm", "install", "-g", "--prefix", join(work, prefix), ...args], { cwd: work });
  return join(work, prefix, "bin", "atoll");
}

describe("from the file of npm pack", () => {
  let atoll: string;

  beforeAll(async () => {
    const printed = await outputOf(["npm", "pack", "--json", "--pack-destination", work], {
      cwd: root,
    });
    const [{ filename }] = JSON.parse(printed);
    atoll = await install("a prefix", "--ignore-scripts", "--offline", join(work, filename));
  }, SLOW_MS);

  test("it is the executable of the checkout, and needs no Node.js", async () => {
    const version = await outputOf([await buildExecutable(), "--version"]);
    expect(await outputOf([atoll, "--version"], { env: { PATH: "/nowhere" } })).toBe(version);
  });

  test("a link to it has the meaning of its name", async () => {
    symlinkSync(atoll, join(work, "redis-cli"));
    expect(await outputOf([join(work, "redis-cli"), "--version"])).toStartWith("redis-cli 7.0");
  });

  // CI has this failover below, with the executable that is installed from git.
  if (isSoak) test("a key survives its primary", () => expectKeyAfterKilledPrimary(atoll), SLOW_MS);

  test(
    "atoll up has its own name, stops on a signal, and writes nothing to the prefix",
    async () => {
      const files = () => outputOf(["find", join(work, "a prefix"), "-printf", "%p %T@\n"]);
      const before = await files();
      const port = String(freePorts(6));
      const cwd = mkdtempSync(join(work, "cwd-"));
      const up = Bun.spawn([atoll, "up", "--port", port], { cwd, stdout: "ignore" });
      try {
        await untilTool(
          async () => (await runProgram([atoll, "status"], { cwd })).code === 0,
          120_000,
        );
        expect(readFileSync(`/proc/${up.pid}/comm`, "utf8")).toBe("atoll\n");
      } finally {
        up.kill("SIGTERM");
        await up.exited;
      }
      expect(await runProgram([atoll, "ping", "-p", port])).toMatchObject({ code: 1 });
      expect(existsSync(join(cwd, "atoll-data", port, "dump.rdb"))).toBe(true);
      expect(await files()).toBe(before);
    },
    SLOW_MS,
  );
});

/**
 * Adds the checkout's engines to the repository, so that the installation runs the compiler only for Lua. They
 * are links, because git keeps no modification times, and the build would consider copies stale.
 */
async function addCompiledModules(repository: string): Promise<void> {
  await buildStale(serverModules);
  mkdirSync(join(repository, "build", "out"));
  for (const module of serverModules.filter((name) => name !== "lua").map(modulePath)) {
    for (const path of [module, `${module}.inputs.json`])
      symlinkSync(path, join(repository, relative(root, path)));
  }
  await outputOf(["sh", "-ec", "git init -q; git add --force build/out"], { cwd: repository });
}

test(
  "from a git URL, it names that commit, and a key survives its primary",
  async () => {
    const repository = join(work, "repository");
    mkdirSync(repository);
    const names = [
      "package.json",
      "package-lock.json",
      "tsconfig.json",
      ".npmrc",
      ".gitignore",
      "LICENSE",
    ];
    for (const name of [...names, "src", "assembly", "build"]) {
      const filter = (path: string) => path !== join(root, "build", "out");
      cpSync(join(root, name), join(repository, name), { recursive: true, filter });
    }
    if (!isSoak) await addCompiledModules(repository);
    const commit = await commitAll(repository);
    // Servers often have this setting, and the build needs the other packages all the same.
    const atoll = await install(
      "git",
      "--omit=dev",
      "--prefer-offline",
      `git+file://${repository}`,
    );
    rmSync(repository, { recursive: true });
    expect(await outputOf([atoll, "--version"])).toContain(` sha=${commit.slice(0, 8)}:0 `);
    await expectKeyAfterKilledPrimary(atoll);
  },
  SLOW_MS,
);
